# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_core_records SOURCES
    approval/approval_count.c approval/approval_describe.c approval/approval_store.c
    audit/audit.c audit/audit_data.c audit/audit_entry.c audit/audit_hash.c audit/audit_headers.c audit/audit_keys.c audit/audit_memo.c
    audit/audit_config.c audit/audit_policies.c audit/audit_preview.c audit/audit_redact.c
    audit/audit_store.c audit/audit_writer.c
    browser/cors.c browser/ui_headers.c
    credential/credential.c credential/credential_certificate.c credential/credential_look_up.c credential/credential_source.c
    credential/credential_walk.c credential/entity_sweep.c credential/index_backfill.c credential/index_record.c credential/lease_search.c
    credential/credential_chain.c credential/login_sweep.c credential/user_logins.c
    event/event.c event/event_backfill.c event/event_outcome.c event/event_record.c event/event_timer.c
    expiry/expiry_order.c expiry/grace.c expiry/lease_wish.c expiry/quarantine_record.c
    external_key/contact.c external_key/store.c external_key/use.c
    identity/history.c identity/alias_index.c identity/holder.c identity/login_alias.c identity/member.c identity/origin.c
    identity/person.c identity/registry.c
    lease/due_list.c lease/held.c lease/lease.c lease/lease_abandon.c lease/lease_attempt.c lease/lease_begin.c lease/lease_event.c
    lease/lease_failing.c lease/lease_grace.c lease/lease_index.c lease/lease_list.c lease/lease_lock.c lease/lease_names.c lease/lease_revoke.c
    lease/lease_revoke_request.c lease/lease_state.c lease/lease_sweep.c lease/lease_tombstone.c lease/lease_walk.c lease/orphans.c
    lease/orphans_claims.c lease/lease_remains.c lease/revoke_command.c lease/timer.c lease/timer_run.c lease/token_family.c
    lease/token_link.c lease/token_sweeps.c
    list/list_filter.c list/reply_list.c
    mfa/mfa.c mfa/mfa_check.c mfa/mfa_login.c
    mount/mount.c mount/mount_cache.c mount/mount_keys.c mount/mount_record.c mount/mount_table.c mount/mount_type.c
    mount_admin/mount_admin.c mount_admin/mount_carry.c mount_admin/mount_disable.c mount_admin/mount_migrations.c mount_admin/mount_move.c
    mount_admin/mount_plugin.c mount_admin/mount_rows.c mount_admin/mount_settings.c mount_admin/mount_upgrade.c
    namespace/namespace.c namespace/namespace_cache.c namespace/namespace_former.c namespace/namespace_registry.c namespace/namespace_rules.c
    namespace/namespace_size.c namespace/realm.c namespace/realm_usage.c
    oidc/issuer.c oidc/mount_token.c oidc/signing_key.c
    plugin/catalog.c plugin/monitor.c plugin/needs.c plugin/uses.c
    policy/login_denial.c policy/login_policies.c policy/password.c policy/password_store.c
    policy/entity_logins.c policy/person_visibility.c policy/principal.c policy/salvage_lock.c
    policy/policy.c policy/policy_acl.c policy/policy_closure.c policy/policy_decide.c policy/policy_describe.c
    policy/policy_beat.c policy/policy_carry.c policy/policy_guards.c policy/policy_names.c policy/policy_place.c
    policy/policy_escape.c policy/policy_events.c policy/policy_match.c policy/policy_parameters.c policy/policy_spelling.c
    policy/policy_record.c policy/policy_restricts.c policy/policy_rights.c policy/policy_sample.c policy/policy_store.c policy/policy_values.c
    policy_advice/policy_carried.c
    policy_advice/partition.c policy_advice/policy_origin.c policy_advice/policy_scope.c policy_advice/policy_survey.c policy_advice/region.c
    policy_advice/policy_bypass.c policy_advice/policy_diff.c policy_advice/policy_explain.c policy_advice/policy_findings.c
    policy_advice/policy_foreign.c policy_advice/policy_second_paths.c policy_advice/policy_simulate.c
    quota/quota.c quota/quota_leases.c quota/quota_table.c
    request/request_client.c request/request_each.c request/request_room.c request/request_run.c request/request_state.c
    request/request_storage_quota.c
    rotation/root_rotation.c rotation/rotation.c rotation/static_index.c
    site/operation_token.c site/site_record.c site/timeline.c
    token/cubbyhole.c token/held.c token/lockout.c token/recent_login.c token/token.c token/token_batch.c token/token_batch_keys.c token/token_create.c token/token_end.c
    token/index_progress.c token/login_stamp.c token/token_grace.c token/token_name.c
    LINK coffer_core_engine coffer_archive coffer_config coffer_target coffer_plugin coffer_external_key)
