/* SPDX-License-Identifier: Apache-2.0 */
/*
 * seal_keep.c — keeps up what an automatic seal is asked with: a token that ended while the node served would be missed
 * at its next start only.
 *
 * Every node does so from its start on, sealed or not, for its token may be its own; and of a seal that is being
 * replaced too, for that may open the cluster for long still.
 */
#include <stdlib.h>
#include <string.h>

#include "base/duration.h"
#include "base/job.h"
#include "base/log.h"
#include "core/node/seal/seal_private.h"

#define PAUSE_MAX_S  86400 /* so that nearly all of its time is left when the node stops for long */
#define RETRY_MAX_MS 60000 /* also after a refusal: the file may get a new token, with a short period */

struct seal_keeper {
    const struct seal_type *seal;
    const json_t *settings;
    struct background_job job;
    int64_t left_s;    /* what the last renewal gave */
    int64_t retry_ms;  /* the pause after the last failure; 0 after a success */
    char problem[256]; /* what was said last, to say it once */
};

static int64_t note_problem(struct seal_keeper *keeper, const struct err *err)
{
    char problem[sizeof keeper->problem];
    snprintf(problem, sizeof problem, "%s", err_text(err));
    if (strcmp(problem, keeper->problem) != 0)
        log_warn("seal",
                 "the token of seal \"%s\" cannot be renewed. Once it expires, it can no longer unseal this node: %s",
                 keeper->seal->name, problem);
    memcpy(keeper->problem, problem, sizeof problem);
    keeper->retry_ms = backoff_next_ms(1000, RETRY_MAX_MS, keeper->retry_ms);
    return keeper->retry_ms;
}

/* Some tokens have a last day, whatever is asked for. */
static void note_time(struct seal_keeper *keeper, int64_t left_s)
{
    char text[40];
    duration_format_short(left_s, text, sizeof text);
    if (left_s + 1 < keeper->left_s)
        log_warn("seal",
                 "the token of seal \"%s\" expires in %s and cannot be renewed beyond that. Configure another token "
                 "for the seal",
                 keeper->seal->name, text);
    keeper->left_s = left_s;
    keeper->retry_ms = 0;
    keeper->problem[0] = '\0';
}

/* Returns the milliseconds until the next renewal, or JOB_DONE. */
static int64_t renew(void *arg)
{
    struct seal_keeper *keeper = arg;
    struct err err = {0};
    int64_t left_s;
    if (keeper->seal->renew(keeper->settings, &left_s, &err) != OK)
        return note_problem(keeper, &err);
    if (left_s <= 0)
        return JOB_DONE;
    note_time(keeper, left_s);
    int64_t pause_s = left_s / 3;
    return 1000 * (pause_s < 1 ? 1 : pause_s > PAUSE_MAX_S ? PAUSE_MAX_S : pause_s);
}

struct seal_keeper *seal_keeper_start(const struct seal_type *seal, const json_t *settings)
{
    if (seal == NULL || seal->renew == NULL)
        return NULL;
    struct seal_keeper *keeper = must_have(calloc(1, sizeof *keeper));
    keeper->seal = seal;
    keeper->settings = settings;
    job_start(&keeper->job, "seal_keeper", 0, renew, keeper);
    return keeper;
}

void seal_keeper_stop(struct seal_keeper *keeper)
{
    if (keeper == NULL)
        return;
    job_stop(&keeper->job);
    free(keeper);
}
