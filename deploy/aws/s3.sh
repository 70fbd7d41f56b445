# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Shared by the machines and the workstation. The AWS CLI's exit code proves no transfer: "aws s3 cp" can exit with 0 after a closed
# connection or a timeout, and "aws s3api" does after any status 200.

# put_object FILE KEY: succeeds only if S3 confirms the object, of at most 5 GB. S3 refuses data that does not match Content-MD5.
# The ETag in its response is that MD5, unless the response says that the object is encrypted with KMS.
put_object() {
    local md5 reply
    md5=$(md5sum <"$1") && md5=${md5:0:32} || return
    # shellcheck disable=SC2001 # only Bash 5.2 can refer to the match
    reply=$(aws s3api put-object --bucket "$BUCKET" --key "$2" --body "$1" --query '[ETag, ServerSideEncryption]' --output text \
        --content-md5 "$(printf %b "$(sed 's/../\\x&/g' <<<"$md5")" | base64)") &&
        [[ $reply == \"$md5\"* || $reply == \"*\"?aws:kms* ]] && return
    echo "S3 did not confirm the upload of $2" >&2
    return 1
}

# get_object KEY ETAG FILE: succeeds only if the response is the object with that ETag.
get_object() {
    local etag
    etag=$(aws s3api get-object --bucket "$BUCKET" --key "$1" --query ETag --output text "$3") && [[ $etag == \"* && $etag == "$2" ]] && return
    echo "S3 did not deliver $1" >&2
    return 1
}
