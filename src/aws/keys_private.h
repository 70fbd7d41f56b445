/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keys_private.h — declarations shared by the files that find the process's own AWS credentials.
 *
 * Each credential source returns OK, or ERR_NOTFOUND without a message if it is not configured. Any other error means
 * that it is configured but failed. No further source is tried then, since its identity might have more permissions.
 */
#ifndef COFFER_AWS_KEYS_PRIVATE_H
#define COFFER_AWS_KEYS_PRIVATE_H

#include "aws/identity.h"

#define AWS_KEYS_TEXT_MAX 65536

/*
 * Returns the trimmed value of the first of two environment variables that is set, or "". old_name may be NULL. The
 * result is owned by the arena.
 */
const char *aws_env(struct arena *arena, const char *name, const char *old_name);
/* Trims the surrounding whitespace in place. */
char *aws_trimmed(char *text);

/* Returns `first` unless it is NULL or empty. */
const char *aws_first_set(const char *first, const char *otherwise);

/* ---- profile.c and region.c; results are owned by the arena, and "" where nothing is found ---- */

/* The path in an environment variable, or else ~/.aws/NAME. */
const char *aws_shared_file(struct arena *arena, const char *variable, const char *name);
struct aws_keys aws_profile_keys(struct arena *arena, const char *path, const char *profile);
/* The region of AWS_PROFILE, or of the default profile, in ~/.aws/config. */
const char *aws_configured_region(struct arena *arena);
/* Blocks, until the metadata service has answered once. */
const char *aws_instance_region(struct arena *arena);

/* ---- keys_given.c: temporary credentials; these functions block ---- */

/* Assumes the identity's role: with its web identity token if it has one, or else with the server's credentials. */
int aws_keys_of_role(struct arena *arena, const struct aws_account *sts, const struct aws_identity *identity,
                     struct aws_keys *ret, struct err *err) MUST_CHECK;
/* The container credentials of ECS and of EKS Pod Identity. */
int aws_keys_of_container(struct arena *arena, struct aws_keys *ret, struct err *err) MUST_CHECK;
int aws_keys_of_instance(struct arena *arena, struct aws_keys *ret, struct err *err) MUST_CHECK;

#endif
