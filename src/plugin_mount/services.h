/* SPDX-License-Identifier: Apache-2.0 */
/*
 * services.h — what a mount's plugin calls: pb.Storage, pb.SystemView and pb.Events. Each call is a transaction of its
 * own, and does not say which request it belongs to.
 */
#ifndef COFFER_PLUGIN_MOUNT_SERVICES_H
#define COFFER_PLUGIN_MOUNT_SERVICES_H

#include "base/protobuf.h"
#include "core/engine/request.h"
#include "plugin/plugin.h"

/* Begins the text of a storage error that another try may not have. Plugins quote it, and the client then gets 503. */
#define STORAGE_UNAVAILABLE "the storage is unavailable"

extern const struct plugin_method service_methods[];

/* What a method works with. args is a well-formed message. */
struct service_call {
    const void *args;
    size_t len;
    struct buf *reply;
    const char *plugin_version;
};

/* A field of the arguments; empty if it is absent. */
struct protobuf_field service_arg(const struct service_call *call, uint32_t number);

/* The bodies of the methods, for backend_run(); arg is a struct service_call. They write a reply only on success. */
typedef int service_body(struct request *req, void *arg);
service_body storage_get, storage_put, storage_delete, storage_list, storage_list_page;
service_body view_default_ttl, view_max_ttl, view_tainted, view_environment, view_cluster, view_entity, view_groups,
    view_password;
service_body events_send;

/* Writes an entry in the request's transaction. ERR_INVALID if the key is too long. */
int storage_write(struct request *req, const void *key, size_t key_len, const void *value, size_t len) MUST_CHECK;

#endif
