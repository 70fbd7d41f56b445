# SPDX-License-Identifier: Apache-2.0
# pipeline/request.c is where to begin to read.
coffer_layer(coffer_core SOURCES
    commit/commit.c commit/commit_flight.c commit/commit_pace.c commit/commit_queue.c
    engine/carried.c engine/field.c engine/oauth.c engine/reply.c engine/router.c engine/schedule.c engine/settings.c engine/template.c
    engine/token_params.c engine/tools.c engine/ttl.c
    engine/totp/totp.c engine/totp/totp_barcode.c engine/totp/totp_oath.c
    records/request_run.c
    records/audit/audit.c records/audit/audit_data.c records/audit/audit_entry.c records/audit/audit_hash.c records/audit/audit_headers.c
    records/audit/audit_store.c records/audit/audit_writer.c
    records/browser/cors.c records/browser/ui_headers.c
    records/identity/holder.c records/identity/member.c records/identity/registry.c
    records/lease/expiry_order.c records/lease/lease.c records/lease/lease_abandon.c records/lease/lease_begin.c records/lease/lease_failing.c
    records/lease/lease_list.c records/lease/lease_revoke.c records/lease/lease_revoke_request.c records/lease/lease_rounds.c
    records/lease/lease_sweep.c records/lease/lease_walk.c records/lease/lease_wish.c records/lease/orphans.c records/lease/orphans_claims.c
    records/list/list_filter.c records/list/reply_list.c
    records/mfa/mfa.c records/mfa/mfa_check.c records/mfa/mfa_login.c
    records/mount/mount.c records/mount/mount_admin.c records/mount/mount_cache.c records/mount/mount_carry.c records/mount/mount_disable.c
    records/mount/mount_migrations.c records/mount/mount_move.c records/mount/mount_record.c records/mount/mount_settings.c records/mount/mount_tidy.c
    records/mount/mount_type.c records/mount/mount_upgrade.c
    records/namespace/namespace.c records/namespace/namespace_cache.c records/namespace/namespace_former.c records/namespace/namespace_rules.c
    records/namespace/namespace_size.c records/namespace/realm.c records/namespace/realm_usage.c
    records/oidc/issuer.c records/oidc/mount_token.c records/oidc/signing_key.c
    records/policy/password.c records/policy/password_store.c records/policy/policy.c records/policy/policy_acl.c records/policy/policy_closure.c
    records/policy/policy_decide.c records/policy/policy_describe.c records/policy/policy_match.c records/policy/policy_parameters.c
    records/policy/policy_record.c records/policy/policy_rights.c records/policy/policy_store.c records/policy/policy_values.c
    records/quota/quota.c records/quota/quota_leases.c records/quota/quota_storage.c records/quota/quota_table.c
    records/rotation/root_rotation.c
    records/token/cubbyhole.c records/token/held.c records/token/lockout.c records/token/token.c records/token/token_batch.c
    records/token/token_batch_keys.c records/token/token_create.c records/token/token_end.c records/token/token_name.c
    pipeline/in_flight.c pipeline/inline_login.c pipeline/metrics_routes.c pipeline/request.c pipeline/request_enter.c pipeline/request_finish.c
    pipeline/request_handle.c pipeline/request_long.c pipeline/request_namespace.c pipeline/request_queue.c pipeline/unsupported.c pipeline/wrapping.c
    pipeline/help/help.c pipeline/help/openapi.c
    node/core.c node/data_dir.c node/lifecycle.c node/metrics.c node/usage.c node/version.c
    node/cluster/authority.c node/cluster/autopilot.c node/cluster/discover.c node/cluster/drain.c node/cluster/join.c node/cluster/join_ask.c
    node/cluster/join_leader.c node/cluster/join_trust.c node/cluster/leadership.c
    node/expiry/expiry.c node/expiry/expiry_adopt.c node/expiry/expiry_queue.c node/expiry/expiry_tokens.c
    node/namespace/namespace_admin.c node/namespace/namespace_end.c node/namespace/namespace_jobs.c node/namespace/realm_keeper.c
    node/namespace/realm_make.c node/namespace/realm_open.c node/namespace/realm_order.c node/namespace/realm_restore.c node/namespace/realm_wipe.c
    node/seal/ceremony.c node/seal/hsm.c node/seal/recipients.c node/seal/rekey.c node/seal/rekey_verify.c node/seal/root_token.c node/seal/rotate.c
    node/seal/rotate_root.c node/seal/rotator.c node/seal/seal.c node/seal/seal_auto.c node/seal/seal_awskms.c node/seal/seal_copies.c
    node/seal/seal_init.c node/seal/seal_keep.c node/seal/seal_migrate.c node/seal/seal_monitor.c node/seal/seal_pkcs11.c node/seal/seal_recovery.c
    node/seal/seal_renew.c node/seal/seal_setting.c node/seal/seal_static.c node/seal/seal_take_over.c node/seal/seal_transit.c node/seal/seal_type.c
    node/seal/seal_wrap.c node/seal/shares.c
    node/snapshot/beside.c node/snapshot/quarantine.c node/snapshot/quarantine_recovery.c node/snapshot/restore.c node/snapshot/snapshot.c
    node/snapshot/snapshot_auto.c node/snapshot/snapshot_auto_work.c node/snapshot/snapshot_local.c node/snapshot/snapshot_s3.c
    node/snapshot/snapshot_s3_call.c
    LINK coffer_raft coffer_storage coffer_config coffer_aws coffer_http_client coffer_archive)
target_include_directories(coffer_core SYSTEM PRIVATE ${P11_INCLUDE} ${OATH_INCLUDE} ${QRENCODE_INCLUDE} ${PNG_INCLUDE})
# The date of the last commit, not of the build: the same source gives the same program.
execute_process(COMMAND ${CMAKE_COMMAND} -E env TZ=UTC git -C ${CMAKE_SOURCE_DIR} log -1 --format=%cd
    --date=format-local:%Y-%m-%dT%H:%M:%SZ OUTPUT_VARIABLE COFFER_BUILD_DATE OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
if(DEFINED ENV{SOURCE_DATE_EPOCH}) # the same, where the source lies without its history
    string(TIMESTAMP COFFER_BUILD_DATE "%Y-%m-%dT%H:%M:%SZ" UTC)
elseif(NOT COFFER_BUILD_DATE)
    set(COFFER_BUILD_DATE "unknown")
endif()
set_source_files_properties(node/version.c PROPERTIES COMPILE_DEFINITIONS COFFER_BUILD_DATE="${COFFER_BUILD_DATE}")
