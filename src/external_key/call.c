/* SPDX-License-Identifier: Apache-2.0 */
#include "external_key/call.h"

#include <errno.h>
#include <openssl/evp.h>
#include <string.h>

#include "base/cond.h"
#include "base/failpoint.h"
#include "base/job.h"
#include "external_key/gate.h"

/* Owns copies of all inputs, since the caller may be gone before the provider returns. */
struct call {
    struct device device;
    enum call_kind kind;
    struct digest digest;
    struct call_result result;
    int rc;
    struct err err;

    pthread_mutex_t mutex; /* guards what follows */
    pthread_cond_t done;
    bool is_done, is_abandoned;
};

static struct call *call_new(const struct device *device, enum call_kind kind, const struct digest *digest)
{
    struct call *call = must_have(malloc(sizeof *call));
    *call = (struct call){.device = *device, .kind = kind, .mutex = PTHREAD_MUTEX_INITIALIZER};
    call->device.id = must_have(strdup(device->id));
    call->device.pinned_id = must_have(strdup(device->pinned_id));
    call->device.config = json_deep_copy(device->config);
    call->device.key = json_deep_copy(device->key);
    if (digest != NULL)
        call->digest = *digest;
    cond_init(&call->done);
    return call;
}

static void call_free(struct call *call)
{
    free((char *)call->device.id);
    free((char *)call->device.pinned_id);
    json_decref((json_t *)call->device.config);
    json_decref((json_t *)call->device.key);
    EVP_PKEY_free(call->result.description.public_key);
    buf_close(&call->result.signature);
    pthread_cond_destroy(&call->done);
    free(call);
}

static int call_provider(struct call *call)
{
    const struct device *device = &call->device;
    if (call->kind == CALL_SIGN)
        return device->provider->sign(device, &call->digest, &call->result.signature, &call->err);
    if (call->kind == CALL_DESCRIBE)
        return device->provider->describe(device, &call->result.description, &call->err);
    return device->provider->connect(device, &call->err);
}

static int64_t run_call(void *arg)
{
    struct call *call = arg;
    call->rc = call_provider(call);
    device_gate_leave(call->device.id);
    pthread_mutex_lock(&call->mutex);
    bool is_abandoned = call->is_abandoned;
    call->is_done = true;
    pthread_cond_signal(&call->done);
    pthread_mutex_unlock(&call->mutex);
    if (is_abandoned)
        call_free(call);
    return JOB_DONE;
}

/* If this returns false, the call belongs to its thread. */
static bool wait_for(struct call *call)
{
    const struct timespec deadline = cond_deadline(failpoint("external_key.timeout_soon") ? 300 : DEVICE_CALL_MS);
    pthread_mutex_lock(&call->mutex);
    while (!call->is_done && pthread_cond_timedwait(&call->done, &call->mutex, &deadline) != ETIMEDOUT)
        continue;
    bool is_done = call->is_done;
    call->is_abandoned = !is_done;
    pthread_mutex_unlock(&call->mutex);
    return is_done;
}

/* Consumes the call. */
static int run(struct call *call, struct call_result *ret, struct err *err)
{
    if (!job_start_detached("external-key", 0, run_call, call)) {
        device_gate_leave(call->device.id);
        call_free(call);
        return err_set(err, ERR_UPSTREAM, "there is no thread for a call to the device");
    }
    if (!wait_for(call))
        return err_set(err, ERR_UPSTREAM, "the device did not respond within %d s", DEVICE_CALL_MS / 1000);
    int rc = call->rc == OK ? OK : err_set(err, call->rc, "%s", err_text(&call->err));
    if (rc == OK) {
        *ret = call->result;
        call->result = (struct call_result){0};
    }
    call_free(call);
    return rc;
}

int device_call(const struct device *device, enum call_kind kind, const struct digest *digest, struct call_result *ret,
                struct err *err)
{
    int rc = device_gate_enter(device, err);
    if (rc != OK)
        return rc;
    rc = run(call_new(device, kind, digest), ret, err);
    device_gate_report(device, rc, err);
    return rc;
}
