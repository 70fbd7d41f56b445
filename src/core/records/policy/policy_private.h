/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_private.h — what policy.c reads out of a text, policy_acl.c makes one ACL of, with policy_match.c to find the
 * rule for a path, and policy_decide.c decides by.
 */
#ifndef COFFER_CORE_POLICY_PRIVATE_H
#define COFFER_CORE_POLICY_PRIVATE_H

#include <stdatomic.h>

#include "base/arena.h"
#include "core/records/policy/policy.h"

enum rule_kind {
    RULE_EXACT,    /* "secret/a" */
    RULE_PREFIX,   /* "secret/a*" */
    RULE_SEGMENTS, /* "secret/+/a", "secret/+/a*" */
};

/* The pattern of a rule, without a leading '/' and without the '*' at its end. */
struct rule_pattern {
    const char *text;
    size_t len;
    enum rule_kind kind;
    bool is_prefix;    /* there was a '*' at its end */
    bool is_filled;    /* it was a template */
    size_t first_wild; /* where the first '+', or the '*', stands */
    size_t n_plus;
};

/* What a rule says of the parameters, and of wrapping the answer. All of it may be absent. */
struct rule_limits {
    json_t *allowed, *denied; /* lower-case name → array of values; an empty array stands for any value */
    json_t *required;         /* array of lower-case names */
    int64_t min_wrap_s, max_wrap_s;
    int64_t page_limit;   /* names in one answer to a list; 0: any number */
    json_t *names_filter; /* a string: list_scan_response_keys_filter_path */
    json_t *event_types;  /* array of globs: subscribe_event_types */
    json_t *factors;      /* of its control groups: config/control_group.h */
    unsigned controlled;  /* the capabilities that some factor controls */
};

struct rule {
    struct rule_pattern pattern;
    unsigned capabilities; /* CAP_DENY alone, if it is there */
    struct rule_limits limits;
    int64_t expires_ns; /* 0: never */
};

struct policy {
    atomic_int refs;
    struct arena arena;
    const char *name;
    struct rule *rules;
    size_t n_rules;
    /* As its record has them: */
    int64_t expires_ns;                    /* 0: never */
    bool allows_slashes, allows_wildcards; /* in what takes the place of a template */
};

#define PARAMETER_NAME_MAX 255
/* Lower case, as names of parameters are compared; false when it is too long to be one. */
bool policy_fold_name(const char *name, char ret_folded[PARAMETER_NAME_MAX + 1]);

/* A rule's path as a pattern, of the arena. ERR_INVALID with Vault's sentence. */
int policy_read_pattern(struct arena *arena, const char *path, struct rule_pattern *ret_pattern,
                        struct err *err) MUST_CHECK;

/* Whether some path that begins with the prefix could fit the pattern. */
bool pattern_touches(const struct rule_pattern *pattern, const char *prefix);

bool policy_has_control_group(const struct policy *policy);
/* Releases what they hold, and zeroes them. */
void rule_limits_close(struct rule_limits *limits);

/* ---- policy_record.c ---- */

/* The record, expired or not. ERR_NOTFOUND without a sentence. */
int policy_record_load(struct request *req, const char *name, struct policy_record *ret_record) MUST_CHECK;
/* ERR_INVALID, with a message, if the record could not be written. */
int policy_record_check(struct request *req, const struct policy_record *record) MUST_CHECK;
/* Never changes: root, and the one of wrapping tokens. */
bool policy_is_builtin(const char *name);
bool policy_name_is_valid(const char *name);
bool policy_is_over(const struct request *req, int64_t expires_ns);
/* Of a valid name's record. */
const char *policy_path(struct request *req, const char *name);

/* ---- policy_store.c: ACLs are kept by their policies' tags, and by what their templates have become ---- */

/* The memory of a list or map of a rule, about; 0 for NULL. */
size_t policy_json_size(json_t *value);

struct buf;
/* The ACL of those of the names that there is a policy for. Puts what it is kept by into key; nothing: it is not. */
int acl_of_names(struct request *req, const json_t *names, struct buf *key, struct acl **ret_acl) MUST_CHECK;
/* A new reference; NULL also when one of its policies has expired since. */
struct acl *acl_kept(const struct request *req, const struct buf *key);
void acl_keep(const struct buf *key, struct acl *acl);

/* ---- policy_rights.c ---- */

void rights_cache_clear(void);
/* The two steps of policy_acl(), in the token's namespace, without caching anything that is about one entity. */
int rights_unfilled(struct request *req, struct token *token, struct acl **ret_acl) MUST_CHECK;
int rights_fill(struct request *req, const char *entity_id, struct acl **acl) MUST_CHECK;

/* ---- policy_match.c ---- */

/* All the rules of one pattern, from whichever policies, as one. */
struct acl_rule {
    struct rule_pattern pattern;
    unsigned capabilities;
    struct rule_limits limits; /* owned */
    const struct grant {
        const char *policy;
        unsigned capabilities;
        const json_t *factors; /* owned by the policy; or NULL */
    } * grants;
    size_t n_grants;
};

/* Finds the rule that decides: hashed exact patterns, a forest of prefixes, and the few with '+' one by one. */
struct matcher {
    const struct acl_rule **exact; /* open addressing; n_exact is a power of two, or 0 */
    size_t n_exact;
    const struct acl_rule **prefixes; /* sorted */
    size_t *parents;                  /* of each the longest other that is a prefix of it; SIZE_MAX for none */
    size_t n_prefixes;
    const struct acl_rule **segments; /* the one that wins comes first */
    size_t n_segments;
};

/* Indexes rules, each pattern once; all memory is the arena's. */
void matcher_build(struct matcher *matcher, struct arena *arena, const struct acl_rule *rules, size_t n);
/* NULL when no rule fits. as_list: a rule for the path without its last '/' counts too. */
const struct acl_rule *matcher_find(const struct matcher *matcher, const char *path, bool as_list);
/* The one whose pattern wins on a path that both fit; a, if they have the same. Either may be NULL. */
const struct acl_rule *matcher_better(const struct acl_rule *a, const struct acl_rule *b);
/* Whether the pattern matches, even if another rule would win. */
bool pattern_matches(const struct rule_pattern *pattern, const char *path, bool as_list);

/* ---- policy_parameters.c ---- */

/* The name of a parameter that violates required_, allowed_ or denied_parameters; NULL if none does. */
const char *parameter_refused(const struct rule_limits *limits, const struct field *fields, const json_t *body);

/* ---- policy_decide.c ---- */

unsigned capability_for(enum operation operation);

/* ---- policy_values.c: listed is an array of a rule, not empty; field is NULL for a value that is taken as it is ----
 */

bool value_is_denied(const json_t *listed, const struct field *field, const json_t *value);
bool value_is_allowed(const json_t *listed, const struct field *field, const json_t *value);

/* ---- policy_closure.c: what a rule denies whose template cannot be filled ---- */

struct acl_closure {
    const char *glob;   /* base/glob.h */
    const char *policy; /* the name of the one with the rule */
};

/* A rule's path as a glob that fits whatever it could match, with any text in place of a template. Of the arena. */
const char *closure_glob(struct arena *arena, const char *path);
/* One that fits the path, or NULL. as_list: as for matcher_find(). */
const struct acl_closure *closure_find(const struct acl *acl, const char *path, bool as_list);

/* ---- policy_acl.c ---- */

/* A rule, and the name of the policy that has it. */
struct acl_source {
    const struct rule *rule;
    const char *policy;
};

/* What the rules of a token's policies come to. Immutable once made; policy.h has what is done with one. */
struct acl {
    atomic_int refs;
    bool is_root;
    struct arena arena;
    struct policy **policies; /* referenced: patterns and names are theirs */
    size_t n_policies;
    int64_t made_ns;        /* rules that had expired by then are left out */
    int64_t expires_ns;     /* of the policy or rule that ends first; 0: none does */
    struct acl_rule *rules; /* sorted by pattern, each once */
    size_t n_rules;
    struct matcher matcher;
    struct acl_source *awaiting;    /* rules that await values, */
    struct acl_template *templates; /* and what of them is to be filled */
    size_t n_templates;
    struct acl_closure *closures; /* of the templates that could not be filled */
    size_t n_closures;
    /*
     * The same policies, but with the rules whose values have refused characters; NULL if there are none. A request
     * must be allowed by both, so such a rule can restrict but never grant.
     */
    struct acl *ceiling;
};

/* A new ACL in which each template stands for its own text. The arena is for temporary use. */
struct acl *acl_filled_literally(struct arena *arena, const struct acl *acl);
/* The union of the rules that have not expired by now. */
struct acl *acl_new_at(struct policy *const *policies, size_t n, int64_t now_ns);

#endif
