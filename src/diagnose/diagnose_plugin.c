/* SPDX-License-Identifier: Apache-2.0 */
/* diagnose_plugin.c — whether the declared plugins may run, and how far this kernel confines them. None is started. */
#include <unistd.h>

#include "base/json.h"
#include "diagnose/diagnose_private.h"
#include "plugin/grpc/grpc.h"
#include "plugin/host.h"
#include "plugin/sandbox/sandbox.h"

static void report_confinement(struct report *report, const char *name, bool holds, const char *otherwise)
{
    report_add(report, holds ? VERDICT_OK : VERDICT_WARN, name, "%s", holds ? "enforced" : otherwise);
}

static void check_kernel(struct report *report)
{
    struct confinement holds = confinement_available();
    report_confinement(report, "Confine Files", holds.files,
                       "Landlock is not available, so plugins can read and write the server's files. It needs Linux "
                       "5.13, \"landlock\" among the kernel's security modules, and its system calls to be allowed");
    report_confinement(report, "Confine System Calls", holds.system_calls,
                       "seccomp is not available, so plugins can run programs and outlive the server");
    report_confinement(report, "Confine TCP Ports", holds.tcp_ports,
                       "\"ports\" has no effect; it needs Landlock in Linux 6.7");
    report_confinement(
        report, "Confine Unix Sockets", holds.unix_sockets,
        "plugins can connect to any Unix socket that the server's user can; that needs Landlock's ABI 9");
}

static void check_needs(struct report *report)
{
    struct err err = {0};
    const char *tmpdir = plugin_host_tmpdir();
    if (grpc_load(&err) != OK)
        report_add(report, VERDICT_FAIL, "Load Library", "%s", err_text(&err));
    if (access(tmpdir, W_OK) != 0)
        report_add(report, VERDICT_FAIL, "Check Socket Directory", "cannot write to %s. Set plugin_tmpdir", tmpdir);
}

static void check_plugin(struct report *report, struct plugin_spec spec)
{
    struct err err = {0};
    struct program program;
    json_t *plan = NULL;
    char label[300];
    snprintf(label, sizeof label, "%s/%s%s%s", plugin_type_names[spec.type], spec.name, *spec.version ? " " : "",
             spec.version);
    int rc = plan_new(spec, plugin_host_settings(), HOST_UNRESTRICTED, &plan, &err);
    if (rc == OK)
        rc = program_open(plan, &program, &err);
    if (rc != OK)
        report_add(report, VERDICT_FAIL, "Check Plugin", "%s: %s", label, err_text(&err));
    else if (json_is_false(json_object_get(plan, "confine")))
        report_add(report, VERDICT_WARN, "Check Plugin", "%s runs unconfined", label);
    else
        report_add(report, VERDICT_OK, "Check Plugin", "%s: %s", label, program.path);
    if (rc == OK)
        close(program.fd);
    json_decref(plan);
}

void diagnose_plugins(struct diagnosis *diagnosis)
{
    const json_t *declared = plugin_declared();
    bool lacks_some = json_flag(diagnosis->health, "plugins_missing", false);
    if (!plugin_host_is_configured() && !lacks_some)
        return;
    report_begin(diagnosis->report, "Check Plugins");
    if (lacks_some)
        report_add(diagnosis->report, VERDICT_FAIL, "Check Plugins Of Mounts",
                   "the running server cannot start a plugin that a mount needs. Its log and \"coffer operator raft "
                   "autopilot state\" name it");
    check_needs(diagnosis->report);
    check_kernel(diagnosis->report);
    for (size_t i = 0; i < json_array_size(declared); i++)
        check_plugin(diagnosis->report, plugin_spec_of(json_array_get(declared, i)));
    report_end(diagnosis->report);
}
