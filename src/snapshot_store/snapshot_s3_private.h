/* SPDX-License-Identifier: Apache-2.0 */
/*
 * snapshot_s3_private.h — one request to S3, signed by libcurl.
 */
#ifndef COFFER_CORE_SNAPSHOT_S3_PRIVATE_H
#define COFFER_CORE_SNAPSHOT_S3_PRIVATE_H

#include "snapshot_store/snapshot_store.h"

#define S3_REGION   "us-east-1" /* unless the configuration says another */
#define S3_TEXT_MAX 256

struct s3_request {
    const char *method;
    const char *address;           /* its query in the order of names, for that is what is signed */
    const struct file_range *file; /* the body; or */
    const char *text;              /* this XML; or NULL: none */
    bool makes_object;             /* then it says how that is encrypted */
    bool is_last_deed;             /* done, if it is quick, even when the job is off */
};

struct s3_answer {
    char etag[S3_TEXT_MAX];
    char upload_id[S3_TEXT_MAX];
};

/* Waits. ERR_UPSTREAM with S3's reason; what aws_keys_find() says without credentials; ERR_IO. */
int s3_run(struct auto_job *job, const struct s3_request *request, struct s3_answer *ret_answer,
           struct err *err) MUST_CHECK;

#endif
