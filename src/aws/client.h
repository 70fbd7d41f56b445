/* SPDX-License-Identifier: Apache-2.0 */
/*
 * client.h — calls to AWS's Query APIs (IAM, STS, EC2): signed, bounded in time and size, repeated where that is right.
 * kms.h calls KMS through the same client.
 *
 * Each call is signed (see signature.h). A call that was throttled, or failed on AWS's side or on the way, is
 * repeated with growing, random pauses, and not before its Retry-After.
 * Protocol: https://docs.aws.amazon.com/IAM/latest/APIReference/
 *
 * Threads: a client belongs to one at a time; its calls block.
 */
#ifndef COFFER_AWS_CLIENT_H
#define COFFER_AWS_CLIENT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "aws/xml.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/host_access.h"

/* How long one attempt may take; what is planned around calls (a lease's deadline) counts on it. */
#define AWS_CALL_MS_MAX 10000

/* KMS and S3 have no Query API: they are for aws_target_of(), not for aws_call(). */
enum aws_service { AWS_IAM, AWS_STS, AWS_EC2, AWS_KMS, AWS_S3 };

struct aws_client;
struct aws_identity;
struct aws_keys;
struct target_caller;

/*
 * Called with may_go's argument when AWS does not know the client's key, or refuses a call of a session. OK: repeat the
 * call, perhaps with keys that it has set. ERR_UNAVAILABLE: the key will work soon. Otherwise the refusal stands.
 */
typedef int aws_key_refresh(struct aws_client *client, void *arg, const void *source);

struct aws_account {
    const char *access_key;
    const char *secret_key;
    const char *session_token; /* of temporary keys; or NULL */
    const char *region;        /* "" for us-east-1 */
    const char *iam_endpoint;  /* "" for AWS's own */
    const char *sts_endpoint;
    const char *ec2_endpoint;
    const char *kms_endpoint, *s3_endpoint;                      /* https:// may be left out */
    const char *sts_region;                                      /* "" for `region` */
    const json_t *sts_fallback_endpoints, *sts_fallback_regions; /* lists of texts, of pairs if both are; or NULL */
    int64_t max_retries;                                         /* below zero: as we think right */
    bool is_unsigned;                                            /* for the calls that AWS takes from anybody */
    struct host_access host;                                     /* what its owner may use of the server */

    /* With an identity, even an empty one, a setting or variable that cannot be honoured is an error, not skipped. */
    const struct aws_identity *identity; /* or NULL */
    bool uses_endpoint_variables;        /* AWS_ENDPOINT_URL, and except for IAM AWS_USE_..._ENDPOINT, are defaults */

    aws_key_refresh *refresh; /* as for aws_client_on_refused_key(); or NULL */
    const void *key_source;
};

/*
 * Copies the account; one without keys is whoever this server is in AWS (keys.h). may_go is asked before every attempt;
 * what it returns other than OK ends the call with that code. ERR_INVALID when there are no credentials or an endpoint
 * is no URL.
 */
int aws_client_new(const struct aws_account *account, int (*may_go)(void *arg), void *arg,
                   struct aws_client **ret_client, struct err *err) MUST_CHECK;
void aws_client_free(struct aws_client *client);
/*
 * From now on its calls go through the scheduler of their account and service (target/target.h). The first call takes a
 * slot there, which the client holds until it is freed or calls another service.
 */
void aws_client_schedule(struct aws_client *client, struct target_caller *caller);
/* Takes that slot ahead of the first call. Errors as of target_enter(). */
int aws_client_enter(struct aws_client *client, enum aws_service service, struct err *err) MUST_CHECK;
/* Uses other keys from now on (copied); the connection stays. token: of temporary ones; or "". */
void aws_client_set_keys(struct aws_client *client, const char *access_key, const char *secret_key, const char *token);
/* The same for an aws_key_refresh. ERR_NOTFOUND: the client has these keys already. */
int aws_client_switch_session(struct aws_client *client, const struct aws_keys *keys) MUST_CHECK;
/* Until the next aws_client_set_keys(). refresh may be NULL. */
void aws_client_on_refused_key(struct aws_client *client, aws_key_refresh *refresh, const void *source);

/* The id of the key that calls are signed with, or ""; until others are set. */
const char *aws_client_access_key(struct aws_client *client);
/* Whether that is a session's, to which AWS gives no other session of its own. */
bool aws_client_is_temporary(const struct aws_client *client);

/* Waits, unless may_go stops saying OK: then returns what it says. */
int aws_client_sleep(struct aws_client *client, int64_t ms) MUST_CHECK;

/* Where a call goes and for which region it is signed. Out of an account alone, so that tests can see it. */
struct aws_target {
    char url[512];
    char region[48];
    const char *service;   /* static: "iam" */
    int64_t not_before_ms; /* steady clock: the end of its last Retry-After */
};
int aws_target_of(const struct aws_account *account, enum aws_service service, struct aws_target *ret,
                  struct err *err) MUST_CHECK;
/* Whether all of its endpoints and regions can be. ERR_INVALID, with which cannot. */
int aws_account_check(const struct aws_account *account, struct err *err) MUST_CHECK;

/* ---- What a call says ---- */

struct aws_params {
    struct buf form;
};
#define AWS_PARAMS_INIT ((struct aws_params){BUF_INIT})
void aws_params_close(struct aws_params *params);
/* A value of NULL or "" adds nothing. */
void aws_param(struct aws_params *params, const char *name, const char *value);
/* "PolicyArns.member.1.arn=…": a list of strings; below is ".arn" or "". NULL adds nothing. */
void aws_param_list(struct aws_params *params, const char *name, const json_t *list, const char *below);
/* "Tags.member.1.Key=…&Tags.member.1.Value=…". */
void aws_param_tags(struct aws_params *params, const char *name, const json_t *tags);

/* ---- Calls ---- */

struct aws_answer {
    struct aws_xml *xml; /* NULL unless the call succeeded */
    json_t *json;        /* of KMS, instead of xml */
    char code[64];       /* AWS's error code, "NoSuchEntity"; or "" */
    bool is_throttled;   /* the last attempt was refused because of the rate */
    bool maybe_done;     /* an attempt may have taken effect although no answer came */
};
void aws_answer_close(struct aws_answer *answer);
bool aws_answer_is(const struct aws_answer *answer, const char *code);

enum aws_call_flag {
    AWS_ONCE = 1 << 0, /* must not be carried out twice: not repeated when an answer may have been lost */
};

/*
 * params may be NULL. ret is set whatever is returned; close it. Errors, with AWS's code and sentence:
 * ERR_NOTFOUND (NoSuchEntity), ERR_EXISTS (EntityAlreadyExists), ERR_INVALID (refused for another reason),
 * ERR_UNAVAILABLE (throttled to the end, or a new key is not known yet), ERR_UPSTREAM_BUSY (another transient refusal,
 * to the end), ERR_UPSTREAM (no usable answer), or what may_go or target_enter() said.
 */
int aws_call(struct aws_client *client, enum aws_service service, const char *action, const struct aws_params *params,
             unsigned flags, struct aws_answer *ret, struct err *err) MUST_CHECK;
/* An IAM call about a user, with at most one more parameter (name may be NULL); ret may be NULL. */
int aws_call_user(struct aws_client *client, const char *action, const char *user, const char *name, const char *value,
                  struct aws_answer *ret, struct err *err) MUST_CHECK;

#endif
