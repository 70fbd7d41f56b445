# SPDX-License-Identifier: Apache-2.0
# request/request.c is where to begin to read.
coffer_layer(coffer_core SOURCES
    core.c data_dir.c lifecycle.c metrics.c metrics_routes.c usage.c version.c
    commit/commit.c commit/commit_flight.c commit/commit_pace.c commit/commit_queue.c
    request/request.c request/request_enter.c request/request_handle.c request/request_long.c request/request_queue.c request/request_run.c request/request_finish.c
    request/request_namespace.c namespace/namespace.c namespace/namespace_admin.c namespace/namespace_cache.c namespace/namespace_end.c namespace/namespace_former.c namespace/namespace_jobs.c namespace/namespace_rules.c namespace/namespace_size.c
    request/router.c request/field.c request/reply.c request/reply_list.c request/list_filter.c request/wrapping.c request/help.c request/openapi.c
    request/settings.c request/unsupported.c
    request/quota.c request/quota_leases.c request/quota_storage.c request/quota_table.c request/carried.c request/cors.c request/in_flight.c request/inline_login.c request/oauth.c request/tools.c request/ui_headers.c
    seal/seal.c seal/seal_auto.c seal/seal_copies.c seal/seal_monitor.c seal/seal_recovery.c seal/seal_init.c seal/seal_keep.c seal/seal_migrate.c seal/seal_renew.c seal/seal_setting.c seal/seal_take_over.c seal/seal_wrap.c
    seal/seal_type.c seal/seal_awskms.c seal/seal_pkcs11.c seal/hsm.c seal/seal_static.c seal/seal_transit.c
    seal/shares.c seal/recipients.c seal/ceremony.c seal/rekey.c seal/rekey_verify.c seal/root_token.c seal/rotate.c
    seal/rotate_root.c seal/rotator.c seal/realm.c seal/realm_make.c seal/realm_open.c seal/realm_order.c seal/realm_keeper.c seal/realm_restore.c seal/realm_usage.c seal/realm_wipe.c
    cluster/authority.c cluster/discover.c cluster/join.c cluster/join_ask.c cluster/join_leader.c cluster/join_trust.c cluster/autopilot.c cluster/drain.c cluster/leadership.c
    mount/mount.c mount/mount_admin.c mount/mount_carry.c mount/mount_disable.c mount/mount_migrations.c mount/mount_move.c mount/mount_record.c mount/mount_settings.c
    mount/mount_cache.c mount/mount_tidy.c mount/mount_type.c mount/mount_upgrade.c
    token/token.c token/token_create.c token/token_batch.c token/token_batch_keys.c token/token_end.c token/token_name.c token/token_params.c token/ttl.c
    token/lockout.c token/cubbyhole.c token/held.c
    policy/policy.c policy/policy_acl.c policy/policy_match.c policy/policy_decide.c policy/policy_describe.c
    policy/policy_closure.c policy/policy_parameters.c policy/policy_values.c
    policy/policy_record.c policy/policy_store.c policy/policy_rights.c policy/password.c policy/password_store.c identity/holder.c identity/member.c identity/registry.c identity/template.c
    lease/lease.c lease/lease_abandon.c lease/lease_begin.c lease/lease_failing.c lease/lease_revoke.c lease/lease_revoke_request.c lease/lease_rounds.c lease/lease_sweep.c lease/lease_walk.c lease/lease_wish.c
    lease/lease_list.c lease/orphans.c lease/orphans_claims.c
    lease/expiry.c lease/expiry_adopt.c lease/expiry_order.c lease/expiry_queue.c lease/expiry_tokens.c
    snapshot/snapshot.c snapshot/beside.c snapshot/snapshot_auto.c snapshot/snapshot_auto_work.c snapshot/snapshot_local.c
    snapshot/snapshot_s3.c snapshot/snapshot_s3_call.c snapshot/restore.c snapshot/quarantine.c snapshot/quarantine_recovery.c
    oidc/issuer.c oidc/mount_token.c oidc/signing_key.c
    rotation/root_rotation.c rotation/schedule.c
    totp/totp.c totp/totp_oath.c totp/totp_barcode.c mfa/mfa.c mfa/mfa_check.c mfa/mfa_login.c
    audit/audit.c audit/audit_entry.c audit/audit_hash.c audit/audit_data.c audit/audit_headers.c audit/audit_store.c
    audit/audit_writer.c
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
set_source_files_properties(version.c PROPERTIES COMPILE_DEFINITIONS COFFER_BUILD_DATE="${COFFER_BUILD_DATE}")
