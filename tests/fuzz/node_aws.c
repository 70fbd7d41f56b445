/* SPDX-License-Identifier: Apache-2.0 */
#include "node_aws.h"

#include <pthread.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/buf.h"
#include "listener.h"

static struct {
    pthread_mutex_t mutex;
    int status;
    char text[512];
} said = {.mutex = PTHREAD_MUTEX_INITIALIZER, .status = 200, .text = "2099-01-01T00:00:00Z"};

void node_aws_say(int status, const char *text)
{
    pthread_mutex_lock(&said.mutex);
    said.status = status;
    snprintf(said.text, sizeof said.text, "%s", text);
    pthread_mutex_unlock(&said.mutex);
}

static void put_session(struct buf *body, const char *result, const char *text)
{
    buf_printf(body,
               "<%s><Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"
               "<SessionToken>t</SessionToken><Expiration>%s</Expiration></Credentials></%s>",
               result, text, text, result);
}

/* Every element that is looked for, whatever was asked. */
static void put_body(struct buf *body, const char *text)
{
    buf_printf(
        body,
        "<R><Error><Code>%s</Code><Message>%s</Message></Error>"
        "<CreateAccessKeyResult><AccessKey><AccessKeyId>%s</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"
        "</AccessKey></CreateAccessKeyResult><GetUserResult><User><UserName>%s</UserName></User></GetUserResult>"
        "<ListAccessKeysResult><AccessKeyMetadata><member><AccessKeyId>%s</AccessKeyId><CreateDate>%s</CreateDate>"
        "</member></AccessKeyMetadata></ListAccessKeysResult>",
        text, text, text, text, text, text);
    put_session(body, "AssumeRoleResult", text);
    put_session(body, "GetFederationTokenResult", text);
    put_session(body, "GetSessionTokenResult", text);
    buf_puts(body, "</R>");
}

static void answer(int fd)
{
    struct buf body = BUF_INIT, head = BUF_INIT;
    pthread_mutex_lock(&said.mutex);
    put_body(&body, said.text);
    buf_printf(&head, "HTTP/1.1 %d x\r\nContent-Length: %zu\r\nConnection: close\r\n\r\n", said.status, body.len);
    pthread_mutex_unlock(&said.mutex);
    buf_put(&head, body.data, body.len);
    (void)!write(fd, head.data, head.len);
    buf_close(&body);
    buf_close(&head);
}

static void serve(int fd)
{
    char request[LISTENER_REQUEST_MAX];
    if (listener_read_http(fd, request))
        answer(fd);
}

void node_aws_start(void)
{
    listener_start(SOCK_STREAM, NODE_AWS_PORT, serve);
}
