# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_core_node SOURCES
    expiring_nodes.c findings.c findings_checks.c lifecycle.c node.c quarantine_admin.c records_service.c rsa_keys.c status.c tidy.c
    cluster/autopilot.c cluster/discover.c cluster/join_ask.c cluster/leadership.c cluster/locate.c cluster/reports.c
    events/deliver.c events/dispatch.c events/event_id.c events/event_json.c events/event_protobuf.c events/events.c events/grant.c events/horizon.c
    events/index.c events/offer.c events/outbox.c events/rights.c events/subscription.c events/tenant.c
    expiring/describe.c expiring/kinds.c expiring/scan.c expiring/service.c expiring/sources.c expiring/summary.c expiring/table.c
    expiry/expiry.c expiry/expiry_adopt.c expiry/expiry_queue.c expiry/expiry_release.c expiry/expiry_reserve.c
    expiry/expiry_retry.c expiry/expiry_tokens.c
    expiry/expiry_warn.c
    health/audit_watch.c health/key_watch.c health/libraries.c health/log_stream.c health/usage.c health/watchdog.c
    keys/ceremony.c keys/realm_make.c keys/rekey.c keys/rekey_repeat.c keys/rekey_verify.c keys/root_token.c keys/rotate.c keys/rotate_root.c keys/rotator.c
    keys/seal_take_over.c
    namespace/namespace_admin.c namespace/namespace_end.c namespace/namespace_jobs.c namespace/realm_keeper.c namespace/realm_measure.c
    namespace/realm_open.c namespace/realm_order.c namespace/realm_restore.c namespace/realm_wipe.c
    seal/authority.c seal/join.c seal/join_leader.c seal/join_trust.c seal/recipients.c seal/seal.c seal/seal_auto.c seal/seal_copies.c
    seal/seal_init.c seal/seal_keep.c seal/seal_migrate.c seal/seal_monitor.c seal/seal_peers.c seal/seal_recovery.c seal/seal_reload.c
    seal/seal_foreign.c seal/seal_renew.c
    site/activation.c site/announce.c site/announcement.c site/checks.c site/contacts.c site/copy.c site/follow.c site/handover.c site/history.c
    site/join.c site/link.c site/map.c site/members.c site/message.c site/outage.c site/peers.c site/problems.c site/promote.c site/role.c
    site/serve.c site/serve_copy.c site/serve_log.c site/site.c site/slice.c site/state.c site/status.c site/transitions.c
    site_change/site_change.c
    snapshot/beside.c snapshot/present_keys.c snapshot/quarantine.c snapshot/restore.c snapshot/revocations.c snapshot/snapshot.c snapshot/snapshot_auto.c snapshot/snapshot_auto_work.c
    state/data_dir.c state/drain.c state/proposal.c state/service.c state/state.c state/version.c
    LINK coffer_core_pipeline coffer_seal coffer_snapshot_store coffer_event coffer_aws coffer_http_client coffer_archive)
# The date of the last commit, not of the build: the same source gives the same program.
execute_process(COMMAND ${CMAKE_COMMAND} -E env TZ=UTC git -C ${CMAKE_SOURCE_DIR} log -1 --format=%cd
    --date=format-local:%Y-%m-%dT%H:%M:%SZ OUTPUT_VARIABLE COFFER_BUILD_DATE OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
if(DEFINED ENV{SOURCE_DATE_EPOCH}) # gives the same date for a source tree without git history
    string(TIMESTAMP COFFER_BUILD_DATE "%Y-%m-%dT%H:%M:%SZ" UTC)
elseif(NOT COFFER_BUILD_DATE)
    set(COFFER_BUILD_DATE "unknown")
endif()
set_source_files_properties(state/version.c PROPERTIES COMPILE_DEFINITIONS COFFER_BUILD_DATE="${COFFER_BUILD_DATE}")
