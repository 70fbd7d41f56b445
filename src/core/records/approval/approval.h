/* SPDX-License-Identifier: Apache-2.0 */
/*
 * approval.h — requests that a control group holds, and who has approved them (docs/decisions/0052-approvals.md).
 *
 * A held request is a wrapping token, so it expires, is revoked and fails over like any token. The token lives in the
 * namespace of the requester's token, whose groups the policy names. Its path is APPROVAL_TOKEN_DIR and the requester's
 * entity, so the index of tokens by path lists and counts held requests. Its cubbyhole has two records:
 *
 *   approval   what is asked for and by whom, and the "approvals" and the "denial" so far
 *   request    the body and the requester's token, which only showing and executing it need
 *
 * Factors are not stored: approval_evaluate() reads the present policies and groups each time.
 * All results are owned by the request.
 */
#ifndef COFFER_CORE_RECORDS_APPROVAL_APPROVAL_H
#define COFFER_CORE_RECORDS_APPROVAL_APPROVAL_H

#include "core/records/token/token.h"

#define APPROVAL_TOKEN_DIR   "sys/control-group/pending/"
#define APPROVAL_BODY_MAX    65536 /* bytes of JSON */
#define APPROVAL_PENDING_MAX 100   /* for each entity */
#define APPROVAL_REASON_MAX  500   /* bytes */
#define APPROVAL_VOTES_MAX   200   /* approvals of one request */

enum approval_state {
    APPROVAL_PENDING,
    APPROVAL_APPROVED,
    APPROVAL_DENIED,
    APPROVAL_LAPSED, /* the requester's token has ended, or has lost the right to the path */
};

struct approval {
    const struct token *token; /* the wrapping token */
    json_t *record;
    /* From approval_evaluate() or approval_count(): */
    enum approval_state state;
    json_t *factors;   /* config/control_group.h, each with "approved_by": the names of those who count for it */
    json_t *approvers; /* {"entity_id", "entity_name", "person_name", "time"} of all who count for some factor */
};

/* ---- approval_store.c ---- */

bool approval_is_token(const struct token *token);
/* The path for the wrapping token of the caller's next request. ERR_BUSY if its entity has too many pending. */
int approval_reserve(struct request *req, const char **ret_token_path) MUST_CHECK;
/* Stores the request for its new wrapping token. guarded_path: as policies see it. */
int approval_create(struct request *req, const char *wrapping_token, const char *guarded_path, const char *reason,
                    struct approval *ret_approval) MUST_CHECK;
/* ERR_NOTFOUND, without a message, for other tokens, and for a request from before a restore or promotion. */
int approval_load(struct request *req, const struct token *token, struct approval *ret_approval) MUST_CHECK;
/* Appends the caller's approval, or sets its denial. Whether the caller may do so is not checked. */
int approval_add_vote(struct request *req, struct approval *approval) MUST_CHECK;
int approval_set_denial(struct request *req, struct approval *approval, const char *reason) MUST_CHECK;

/* What the requester sent: {"namespace", "path", "data", "wrap_ttl"}. */
int approval_load_request(struct request *req, const struct approval *approval, json_t **ret_request) MUST_CHECK;
/* The requester's token, which only the wrapping token can decrypt. request: from approval_load_request(). */
int approval_open_token(struct request *req, const json_t *request, const char *wrapping_token,
                        const char **ret_token) MUST_CHECK;
/* ERR_DENIED, with a message, if the requester's token has ended. */
int approval_check_requester(struct request *req, const struct approval *approval) MUST_CHECK;

/* Whether the caller's token is the very one that made the request. */
bool approval_is_by_caller(const struct request *req, const struct approval *approval);

/* Visits those of the request's namespace, in no order. */
typedef int approval_visitor(struct request *req, struct approval *approval, void *arg);
int approval_each(struct request *req, approval_visitor *visit, void *arg) MUST_CHECK;

/* ERR_INVALID for a reason that is too long, or could disguise itself on a terminal or page. */
int approval_check_reason(struct request *req, const char *reason) MUST_CHECK;

/* The namespace's max_ttl in seconds; 0 for none. */
int approval_get_max_ttl(struct request *req, int64_t *ret_max_ttl_s) MUST_CHECK;
int approval_set_max_ttl(struct request *req, int64_t max_ttl_s) MUST_CHECK;

/* ---- approval_count.c ---- */

enum operation approval_operation(const struct approval *approval);
/* Finds the factors that apply now, and counts the approvals for them. */
int approval_evaluate(struct request *req, struct approval *approval) MUST_CHECK;
/* Counts them for given factors; NULL for none. The state is never APPROVAL_LAPSED. */
int approval_count(struct request *req, struct approval *approval, const json_t *factors) MUST_CHECK;

/* Whether the caller's own policies would let it make the same request. */
int approval_caller_could_ask(struct request *req, const struct approval *approval, bool *ret_could) MUST_CHECK;
/* Whether they let it read the request's path, without an approval. */
int approval_caller_may_read(struct request *req, const struct approval *approval, bool *ret_may) MUST_CHECK;
/* The number of entities whose approval would count for a factor, up to the number that it needs. */
int approval_count_candidates(struct request *req, const struct approval *approval, const json_t *factor,
                              int64_t *ret_n) MUST_CHECK;

/* What the caller is to an evaluated request. */
struct approval_role {
    bool is_requester; /* by its entity */
    bool is_initiator; /* the requester, or linked to it by having created a token or secret ID */
    bool is_delegated; /* another entity created the caller's token, so that token may not approve */
    bool may_approve;
    bool has_approved;
};
int approval_role_of_caller(struct request *req, const struct approval *approval,
                            struct approval_role *ret_role) MUST_CHECK;

/* ---- approval_describe.c: of an evaluated request, and never with its body ---- */

/* "pending", … */
const char *approval_state_name(enum approval_state state);
/* The name of the entity in a record's "requester", vote or "denial"; "" if it is gone. */
const char *approval_entity_name(struct request *req, const json_t *origin);
/* A new reference. */
json_t *approval_describe(struct request *req, const struct approval *approval);
/* by_caller: whether the event is about the caller's approval or denial. */
void approval_add_event(struct request *req, const struct approval *approval, const char *type, bool by_caller);
/* Adds a warning to the response for each factor that has too few possible approvers. */
int approval_warn_if_unreachable(struct request *req, const struct approval *approval) MUST_CHECK;
/* Sets req->approval, for the audit log. */
void approval_note_for_audit(struct request *req, const struct approval *approval);

#endif
