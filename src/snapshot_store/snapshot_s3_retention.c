/* SPDX-License-Identifier: Apache-2.0 */
/*
 * snapshot_s3_retention.c — deletes old snapshots from a bucket.
 *
 * The bucket is never listed, so objects of others are never touched. The status has two lists instead: the snapshots
 * that S3 has confirmed, and AUTO_LEFT, which may or may not exist. One rule holds for both: an object is deleted once
 * `retain` confirmed snapshots are newer, and its name is forgotten once S3 has confirmed that it is gone.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "base/str.h"
#include "snapshot_store/snapshot_s3_private.h"

#define KEPT         "kept"    /* of the status: the names of confirmed snapshots, the oldest first */
#define KEPT_IN      "kept_in" /* the address that they are below */
#define REFUSALS_MAX 10        /* in one run */

/* Snapshots at the address of a former configuration are forgotten, and stay there. */
static json_t *kept_names(struct auto_job *job, const char *base)
{
    json_t *names = json_object_get(job->status, KEPT);
    if (!json_is_array(names) || !json_str_is(job->status, KEPT_IN, base)) {
        names = json_array();
        json_object_set_new(job->status, KEPT, names);
        json_object_set_new(job->status, KEPT_IN, json_string(base));
    }
    return names;
}

void s3_note_saved(struct auto_job *job)
{
    char base[AUTO_URL_MAX];
    s3_base(job->config, base);
    json_array_append_new(kept_names(job, base), json_string(job->file_name));
}

/* ---- Deleting ---- */

struct trim {
    struct auto_job *job;
    char base[AUTO_URL_MAX];
    int n_failures;
    bool is_unreachable;
    struct err *err; /* of the first failure */
};

/*
 * S3 confirms a deletion with 204. Some compatible stores send an empty 200, as a server that does nothing might, so
 * the object is looked up then. Reading is not a required permission: a refusal of that lookup counts as gone.
 */
static int delete_object(struct auto_job *job, const char *address, struct s3_answer *answer, struct err *err)
{
    int rc = s3_run(job, &(struct s3_request){.action = S3_DELETE, .address = address}, answer, err);
    if (rc != OK || answer->status == 204 || answer->status == 404)
        return rc;
    rc = s3_run(job, &(struct s3_request){.action = S3_HEAD, .address = address}, answer, err);
    if (rc == OK)
        return err_set(err, ERR_UPSTREAM, "S3 accepted DeleteObject, but still has the object");
    return answer->status == 404 || answer->status == 403 ? OK : rc;
}

/* An object that cannot be deleted does not hold up the others, unless S3 does not answer or refuses many. */
static bool try_delete(struct trim *trim, const char *address)
{
    struct s3_answer answer;
    struct err why = {0};
    if (trim->is_unreachable || trim->n_failures >= REFUSALS_MAX)
        return false;
    int rc = delete_object(trim->job, address, &answer, &why);
    if (rc != OK && trim->n_failures++ == 0)
        err_set(trim->err, rc, "%s", err_text(&why));
    trim->is_unreachable = rc != OK && answer.status == 0;
    return rc == OK;
}

static void trim_confirmed(struct trim *trim, json_t *names, size_t retain)
{
    char address[2 * AUTO_URL_MAX];
    for (size_t i = 0; i + retain < json_array_size(names);) {
        snprintf(address, sizeof address, "%s%s", trim->base, json_string_value(json_array_get(names, i)));
        if (try_delete(trim, address))
            json_array_remove(names, i);
        else
            i++;
    }
}

/* Names and addresses end in "-<time in ns>.snap". */
static long long time_of(const char *name)
{
    const char *dash = strrchr(name, '-');
    return dash != NULL ? strtoll(dash + 1, NULL, 10) : 0;
}

static size_t count_newer(const json_t *names, const char *address)
{
    size_t n = 0;
    for (size_t i = 0; i < json_array_size(names); i++)
        n += time_of(json_string_value(json_array_get(names, i))) > time_of(address);
    return n;
}

static void trim_unconfirmed(struct trim *trim, const json_t *names, size_t retain)
{
    json_t *left = json_object_get(trim->job->status, AUTO_LEFT);
    for (size_t i = 0; i < json_array_size(left);) {
        const char *address = json_string_value(json_array_get(left, i));
        bool is_elsewhere = !str_starts_with(address, trim->base);
        if (is_elsewhere || (count_newer(names, address) >= retain && try_delete(trim, address)))
            json_array_remove(left, i);
        else
            i++;
    }
}

int s3_trim(struct auto_job *job, struct err *err)
{
    struct trim trim = {.job = job, .err = err};
    size_t retain = (size_t)json_int(job->config, "retain", 1);
    s3_base(job->config, trim.base);
    json_t *names = kept_names(job, trim.base);
    trim_confirmed(&trim, names, retain);
    trim_unconfirmed(&trim, names, retain);
    return trim.n_failures == 0 ? OK : err->code;
}
