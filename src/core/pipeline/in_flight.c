/* SPDX-License-Identifier: Apache-2.0 */
#include "core/pipeline/in_flight.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "core/context/core_private.h"
#include "core/pipeline/request_private.h"

#define IN_FLIGHT_LISTS 16

struct in_flight {
    struct {
        pthread_mutex_t lock;
        LIST_HEAD(, pipeline) requests;
    } lists[IN_FLIGHT_LISTS];
};

struct in_flight *in_flight_new(void)
{
    struct in_flight *all = must_have(calloc(1, sizeof *all));
    for (size_t i = 0; i < IN_FLIGHT_LISTS; i++) {
        pthread_mutex_init(&all->lists[i].lock, NULL);
        LIST_INIT(&all->lists[i].requests);
    }
    return all;
}

void in_flight_free(struct in_flight *all)
{
    for (size_t i = 0; i < IN_FLIGHT_LISTS; i++)
        pthread_mutex_destroy(&all->lists[i].lock);
    free(all);
}

static size_t list_of(const struct request *req)
{
    return (uintptr_t)req / 64 % IN_FLIGHT_LISTS;
}

void in_flight_add(struct request *req)
{
    size_t i = list_of(req);
    struct in_flight *all = req->core->in_flight;
    req->pipeline->started_wall_ns = clock_wall_ns();
    pthread_mutex_lock(&all->lists[i].lock);
    LIST_INSERT_HEAD(&all->lists[i].requests, req->pipeline, in_flight);
    pthread_mutex_unlock(&all->lists[i].lock);
    req->pipeline->is_in_flight = true;
}

void in_flight_remove(struct request *req)
{
    size_t i = list_of(req);
    struct in_flight *all = req->core->in_flight;
    if (!req->pipeline->is_in_flight)
        return;
    pthread_mutex_lock(&all->lists[i].lock);
    LIST_REMOVE(req->pipeline, in_flight);
    pthread_mutex_unlock(&all->lists[i].lock);
    req->pipeline->is_in_flight = false;
}

static json_t *describe(const struct request *req)
{
    char started[40], address[96], path[REQUEST_PATH_MAX + 8];
    clock_format_rfc3339(req->pipeline->started_wall_ns, started, sizeof started);
    bool is_v6 = req->remote_addr != NULL && strchr(req->remote_addr, ':') != NULL;
    snprintf(address, sizeof address, is_v6 ? "[%s]:%d" : "%s:%d", req->remote_addr != NULL ? req->remote_addr : "",
             req->remote_port);
    snprintf(path, sizeof path, "/v1/%s", req->raw_path);
    /* Clients are not counted here, so they have no ids. */
    return json_pack("{s:s, s:s, s:s, s:s, s:s}", "start_time", started, "client_remote_address", address,
                     "request_path", path, "request_method", req->method != NULL ? req->method : "", "client_id", "");
}

json_t *in_flight_describe(struct core *core)
{
    json_t *all = json_object();
    const struct pipeline *one;
    for (size_t i = 0; i < IN_FLIGHT_LISTS; i++) {
        pthread_mutex_lock(&core->in_flight->lists[i].lock);
        LIST_FOREACH(one, &core->in_flight->lists[i].requests, in_flight)
        json_object_set_new(all, one->request.id, describe(&one->request));
        pthread_mutex_unlock(&core->in_flight->lists[i].lock);
    }
    return all;
}
