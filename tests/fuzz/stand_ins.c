/* SPDX-License-Identifier: Apache-2.0 */
#include "stand_ins.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "listener.h"
#include "template.h"

#define WEB_ADDRESS "192.0.2.1"
#define REPLIES_MAX 64

/* ---- Replies ---- */

static struct {
    pthread_mutex_t mutex;
    struct reply {
        struct buf key, headers, text;
    } list[REPLIES_MAX];
    size_t n, n_kept;
} replies = {.mutex = PTHREAD_MUTEX_INITIALIZER};

static void reply_close(struct reply *reply)
{
    buf_close(&reply->key);
    buf_close(&reply->headers);
    buf_close(&reply->text);
}

void stand_ins_add(const char *key, const char *headers, const struct buf *reply)
{
    pthread_mutex_lock(&replies.mutex);
    if (replies.n < REPLIES_MAX && key[0] != '\0') {
        struct reply *added = &replies.list[replies.n++];
        buf_puts(&added->key, key);
        buf_puts(&added->headers, headers);
        buf_put(&added->text, reply->data, reply->len);
    }
    pthread_mutex_unlock(&replies.mutex);
}

void stand_ins_keep(void)
{
    replies.n_kept = replies.n;
}

void stand_ins_forget(void)
{
    pthread_mutex_lock(&replies.mutex);
    while (replies.n > replies.n_kept)
        reply_close(&replies.list[--replies.n]);
    pthread_mutex_unlock(&replies.mutex);
}

/* Returns a copy, which is empty if there is no reply. */
static struct reply find_reply(const void *request, size_t len)
{
    struct reply copy = {0};
    pthread_mutex_lock(&replies.mutex);
    for (size_t i = replies.n; i-- > 0;) {
        const struct reply *reply = &replies.list[i];
        if (memmem(request, len, reply->key.data, reply->key.len) == NULL)
            continue;
        buf_put(&copy.headers, reply->headers.data, reply->headers.len);
        buf_put(&copy.text, reply->text.data, reply->text.len);
        break;
    }
    pthread_mutex_unlock(&replies.mutex);
    return copy;
}

/* Splits "200 body". */
static long split_code(struct buf *text, struct reader *ret_rest)
{
    char *start = buf_str(text), *rest;
    long code = strtol(start, &rest, 10);
    rest += *rest == ' ';
    *ret_rest = reader_of(rest, text->len - (size_t)(rest - start));
    return code;
}

static void send_and_close(int fd, struct buf *bytes)
{
    (void)send(fd, bytes->data, bytes->len, MSG_NOSIGNAL);
    buf_close(bytes);
}

/* ---- HTTP ---- */

static void serve_http(int fd)
{
    char request[LISTENER_REQUEST_MAX];
    struct buf out = BUF_INIT;
    struct reader body;
    if (!listener_read_http(fd, request))
        return;
    struct reply reply = find_reply(request, strcspn(request, "\r"));
    long status = split_code(&reply.text, &body);
    buf_printf(&out, "HTTP/1.1 %ld x\r\n%sConnection: close\r\n\r\n", status != 0 ? status : 404,
               buf_str(&reply.headers));
    buf_put(&out, body.at, (size_t)(body.end - body.at));
    send_and_close(fd, &out);
    reply_close(&reply);
}

/* ---- DNS: RFC 1035, 4.1. The message is always well-formed, or the resolver would wait for a better one. ---- */

enum { DNS_HEADER_SIZE = 12, DNS_A = 1, DNS_TXT = 16, DNS_AAAA = 28, DNS_REPLY = 0x8180, DNS_NO_NAME = 3 };

static void put_dns_record(struct buf *out, uint16_t type, const struct buf *data)
{
    size_t len = type == DNS_A ? 4 : type == DNS_AAAA ? 16 : data->len % 256;
    buf_put_u16(out, 0xc000 | DNS_HEADER_SIZE); /* the question's name */
    buf_put_u16(out, type);
    buf_put_u16(out, 1); /* class */
    buf_put_u32(out, 0); /* TTL */
    buf_put_u16(out, (uint16_t)(len + (type == DNS_TXT)));
    if (type == DNS_TXT)
        buf_put_u8(out, (uint8_t)len);
    for (size_t i = 0; i < len; i++)
        buf_put_u8(out, i < data->len ? data->data[i] : 0);
}

static void put_dns_reply(struct buf *out, struct reader query)
{
    uint16_t id = reader_u16(&query);
    (void)reader_bytes(&query, DNS_HEADER_SIZE - sizeof id);
    const unsigned char *question = query.at;
    for (uint8_t len; (len = reader_u8(&query)) != 0;)
        (void)reader_bytes(&query, len);
    uint16_t type = (uint16_t)(reader_u32(&query) >> 16);
    const char *key = type == DNS_A ? "dns-ipv4" : type == DNS_AAAA ? "dns-ipv6" : "dns-text";
    struct reply reply = find_reply(key, strlen(key));
    const uint16_t header[] = {id, DNS_REPLY | (reply.text.len > 0 ? 0 : DNS_NO_NAME), 1, reply.text.len > 0, 0, 0};
    for (size_t i = 0; i < sizeof header / sizeof header[0]; i++)
        buf_put_u16(out, header[i]);
    buf_put(out, question, (size_t)(query.at - question));
    if (reply.text.len > 0)
        put_dns_record(out, type, &reply.text);
    reply_close(&reply);
}

static void serve_dns(int fd)
{
    unsigned char query[512];
    struct sockaddr_in from;
    socklen_t from_len = sizeof from;
    struct buf out = BUF_INIT;
    ssize_t n = recvfrom(fd, query, sizeof query, 0, (struct sockaddr *)&from, &from_len);
    if (n <= DNS_HEADER_SIZE)
        return;
    put_dns_reply(&out, reader_of(query, (size_t)n));
    (void)sendto(fd, out.data, out.len, 0, (struct sockaddr *)&from, from_len);
    buf_close(&out);
}

/* ---- LDAP: RFC 4511. Each request gets its final result, or the client would wait for that. ---- */

enum { BER_SEQUENCE = 0x30, LDAP_BIND = 0x60, LDAP_BOUND = 0x61, LDAP_SEARCH = 0x63, LDAP_SEARCHED = 0x65 };

/* Reads the tag and length of an element, and returns its content. */
static struct reader read_element(struct reader *reader)
{
    (void)reader_u8(reader);
    size_t len = reader_u8(reader);
    if (len == 0x81)
        len = reader_u8(reader);
    else if (len == 0x82)
        len = reader_u16(reader);
    const void *content = reader_bytes(reader, len);
    return content != NULL ? reader_of(content, len) : reader_of("", 0);
}

static void put_ldap_message(struct buf *out, struct reader id, const void *operation, size_t len)
{
    struct buf message = BUF_INIT;
    template_put_der(&message, 0x02, id.at, (size_t)(id.end - id.at));
    buf_put(&message, operation, len);
    template_put_der(out, BER_SEQUENCE, message.data, message.len);
    buf_close(&message);
}

static void put_ldap_reply(struct buf *out, struct reader id, struct reader request, bool is_bind)
{
    struct reply reply = is_bind ? find_reply("ldap-bind", strlen("ldap-bind"))
                                 : find_reply(request.at, (size_t)(request.end - request.at));
    struct reader entries;
    uint8_t code = split_code(&reply.text, &entries) & 0x7f;
    const uint8_t result[] = {is_bind ? LDAP_BOUND : LDAP_SEARCHED, 7, 0x0a, 1, code, 0x04, 0, 0x04, 0};
    for (const unsigned char *entry = entries.at; !is_bind && (read_element(&entries), !entries.failed);
         entry = entries.at)
        put_ldap_message(out, id, entry, (size_t)(entries.at - entry));
    put_ldap_message(out, id, result, sizeof result);
    reply_close(&reply);
}

/* The client sends each request with one write, and waits for the result. */
static void serve_ldap(int fd)
{
    unsigned char bytes[LISTENER_REQUEST_MAX];
    for (ssize_t n; (n = read(fd, bytes, sizeof bytes)) > 0;) {
        struct reader all = reader_of(bytes, (size_t)n), request = read_element(&all), id = read_element(&request);
        struct buf out = BUF_INIT;
        uint8_t operation = reader_u8(&request);
        if (operation != LDAP_BIND && operation != LDAP_SEARCH)
            return;
        put_ldap_reply(&out, id, request, operation == LDAP_BIND);
        send_and_close(fd, &out);
    }
}

/* ---- Starting ---- */

static void add_loopback_address(const char *text)
{
    struct ifreq alias = {.ifr_name = "lo:1"};
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = inet_addr(text)};
    memcpy(&alias.ifr_addr, &address, sizeof address);
    int fd = socket(AF_INET, SOCK_DGRAM, 0);
    if (ioctl(fd, SIOCSIFADDR, &alias) != 0)
        abort();
    close(fd);
}

void stand_ins_start(void)
{
    add_loopback_address(WEB_ADDRESS);
    listener_start_at(WEB_ADDRESS, SOCK_STREAM, 80, serve_http);
    listener_start(SOCK_DGRAM, 53, serve_dns);
    listener_start(SOCK_STREAM, 389, serve_ldap);
}
