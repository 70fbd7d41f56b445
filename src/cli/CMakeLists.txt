# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_cli
    SOURCES client/advice.c client/api.c client/callback.c command/audit.c command/autopilot.c cli.c commands.c help/complete.c help/complete_install.c
            data_args.c help/help.c home.c command/generate_root.c command/debug.c command/import.c command/import_seal.c command/inspect.c command/keys.c command/kv.c
            command/kv_list.c command/kv_metadata.c command/kv_patch.c command/kv_place.c command/lease.c command/logical.c
            command/login.c command/login_aws.c command/login_browser.c help/man.c client/needed_policy.c command/monitor.c command/mounts.c command/namespace.c command/namespace_seal.c command/operator.c options.c
            output/output.c command/pgp_keys.c command/plugin.c command/policy.c program.c prompt.c command/raft.c command/rekey.c command/second_factor.c
            client/request.c command/seal_status.c output/secret_reply.c command/snapshot.c command/send_file.c command/ssh.c output/text.c
            output/text_json.c output/text_table.c output/text_yaml.c command/token.c command/transit.c client/token_helper.c
            client/failover.c command/lease_list.c command/lease_orphans.c command/lease_watch.c output/progress.c
            command/credentials.c command/entity.c command/entity_lookup.c command/entity_report.c command/entity_revoke.c command/lease_find.c
            command/kv_diff.c command/kv_edit.c command/kv_secret.c command/kv_slash.c command/kv_transfer.c editor.c tmpfs.c
            command/policy_access.c data/document.c data/dotenv_format.c data/dotenv_parse.c data/unicode.c data/yaml_parse.c
            client/pending.c output/field.c output/printable.c command/approval.c command/whoami.c help/complete_server.c help/complete_values.c
            audit/coverage.c audit/entry.c audit/exposure.c audit/files.c audit/filter.c audit/independent.c audit/kv_access.c audit/lines.c audit/merge.c
            audit/client.c audit/copies.c audit/expiring.c audit/moves.c audit/report.c audit/search.c audit/skim.c audit/unused.c audit/used_paths.c audit/values.c
            run/aws_cache.c run/aws_credentials.c run/child.c run/descendants.c run/environment.c run/files.c
            run/guardian.c run/lease.c run/manifest.c run/reference.c run/run.c run/secrets.c run/session.c run/supervisor.c
            run/aws_profile.c run/env_file.c run/expand.c run/folder.c run/start.c run/template.c run/watch_policy.c
            command/policy_folders.c output/csv.c
            export/commands.c export/diff.c export/directory.c export/file_name.c
            client/event_stream.c command/events.c command/expiring.c run/refresh.c run/watch.c
            setup/answers.c setup/certificates.c setup/configuration.c setup/files.c setup/next_steps.c setup/setup.c
            site/commands.c site/endpoint.c site/follow.c site/format.c site/join.c site/promote.c site/status.c site/switch.c
            upgrade/check.c upgrade/engine_limits.c upgrade/logins.c upgrade/policy.c upgrade/policy_exceptions.c upgrade/release.c
            upgrade/rules.c upgrade/scan.c
    LINK coffer_aws coffer_http_client coffer_archive coffer_config coffer_seal PkgConfig::YAML PkgConfig::ZLIB)
target_compile_definitions(coffer_cli PRIVATE COFFER_VERSION="${PROJECT_VERSION}")

# Each file in setup/templates becomes a string: coffer.hcl is template_coffer_hcl.
file(GLOB templates CONFIGURE_DEPENDS setup/templates/*)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${templates})
set(definitions "")
foreach(template IN LISTS templates)
    get_filename_component(name ${template} NAME)
    string(MAKE_C_IDENTIFIER template_${name} name)
    file(READ ${template} hex HEX)
    string(REGEX REPLACE "(..)" "0x\\1," hex "${hex}")
    string(APPEND definitions "const char ${name}[] = {${hex} 0};\n")
endforeach()
file(CONFIGURE OUTPUT setup_templates.c CONTENT "${definitions}")
target_sources(coffer_cli PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/setup_templates.c)
