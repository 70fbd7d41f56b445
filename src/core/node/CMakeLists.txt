# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_core_node SOURCES
    data_dir.c findings.c findings_checks.c lifecycle.c log_stream.c metrics.c node.c proposal.c tidy.c usage.c version.c watchdog.c
    cluster/authority.c cluster/autopilot.c cluster/discover.c cluster/drain.c cluster/join.c cluster/join_ask.c cluster/join_leader.c
    cluster/join_trust.c cluster/leadership.c cluster/locate.c
    events/deliver.c events/dispatch.c events/event_id.c events/event_json.c events/event_protobuf.c events/events.c events/filter.c
    events/filter_parse.c events/grant.c events/horizon.c events/index.c events/offer.c events/outbox.c events/rights.c events/subscription.c
    events/tenant.c
    expiry/expiry.c expiry/expiry_adopt.c expiry/expiry_queue.c expiry/expiry_release.c expiry/expiry_retry.c expiry/expiry_tokens.c
    expiry/expiry_warn.c
    namespace/namespace_admin.c namespace/namespace_end.c namespace/namespace_jobs.c namespace/realm_keeper.c namespace/realm_make.c
    namespace/realm_measure.c namespace/realm_open.c namespace/realm_order.c namespace/realm_restore.c namespace/realm_wipe.c
    seal/ceremony.c seal/hsm.c seal/recipients.c seal/rekey.c seal/rekey_verify.c seal/root_token.c seal/rotate.c seal/rotate_root.c seal/rotator.c
    seal/seal.c seal/seal_auto.c seal/seal_awskms.c seal/seal_copies.c seal/seal_init.c seal/seal_keep.c seal/seal_migrate.c seal/seal_monitor.c
    seal/seal_peers.c seal/seal_pkcs11.c seal/seal_plugin.c seal/seal_recovery.c seal/seal_reload.c seal/seal_renew.c seal/seal_setting.c
    seal/seal_static.c seal/seal_take_over.c seal/seal_transit.c seal/seal_type.c seal/seal_wrap.c seal/shares.c
    site/activation.c site/announce.c site/announcement.c site/change.c site/checks.c site/contacts.c site/copy.c site/follow.c site/handover.c
    site/history.c site/join.c site/link.c site/map.c site/members.c site/message.c site/outage.c site/peers.c site/problems.c site/promote.c
    site/role.c site/serve.c site/serve_copy.c site/serve_log.c site/site.c site/slice.c site/state.c site/status.c site/transitions.c
    snapshot/beside.c snapshot/quarantine.c snapshot/quarantine_recovery.c snapshot/restore.c snapshot/snapshot.c snapshot/snapshot_auto.c
    snapshot/snapshot_auto_work.c snapshot/snapshot_local.c snapshot/snapshot_s3.c snapshot/snapshot_s3_call.c
    LINK coffer_core_pipeline coffer_aws coffer_http_client coffer_archive)
target_include_directories(coffer_core_node SYSTEM PRIVATE ${P11_INCLUDE})
# The date of the last commit, not of the build: the same source gives the same program.
execute_process(COMMAND ${CMAKE_COMMAND} -E env TZ=UTC git -C ${CMAKE_SOURCE_DIR} log -1 --format=%cd
    --date=format-local:%Y-%m-%dT%H:%M:%SZ OUTPUT_VARIABLE COFFER_BUILD_DATE OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
if(DEFINED ENV{SOURCE_DATE_EPOCH}) # the same, where the source lies without its history
    string(TIMESTAMP COFFER_BUILD_DATE "%Y-%m-%dT%H:%M:%SZ" UTC)
elseif(NOT COFFER_BUILD_DATE)
    set(COFFER_BUILD_DATE "unknown")
endif()
set_source_files_properties(version.c PROPERTIES COMPILE_DEFINITIONS COFFER_BUILD_DATE="${COFFER_BUILD_DATE}")
