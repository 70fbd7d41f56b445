/* SPDX-License-Identifier: Apache-2.0 */
/*
 * detect.h — detectors that decide whether a change affects a record. The rows in rules/ say which records each
 * detector receives.
 */
#ifndef COFFER_CLI_UPGRADE_DETECT_H
#define COFFER_CLI_UPGRADE_DETECT_H

#include "cli/upgrade/rules.h"

upgrade_detector detect_namespaced;
upgrade_detector detect_templated_deny;
upgrade_detector detect_templated_grant;
upgrade_detector detect_parameter_limits;
upgrade_detector detect_respelled_name;
upgrade_detector detect_serious_findings;
upgrade_detector detect_inherited_mfa;
upgrade_detector detect_pod_token;
upgrade_detector detect_ignored_userfilter;
upgrade_detector detect_kv_mount_limit;
upgrade_detector detect_kv_smaller_limit;
upgrade_detector detect_reordered_subject;
upgrade_detector detect_dropped_key_usage;
upgrade_detector detect_enabled;
upgrade_detector detect_acme_without_server_auth;
upgrade_detector detect_aws_engine_without_key;
upgrade_detector detect_aws_auth_without_key;
upgrade_detector detect_renamed_session;
upgrade_detector detect_iam_endpoint;
upgrade_detector detect_revoked_sessions;
upgrade_detector detect_default_region;
upgrade_detector detect_iam_user;
upgrade_detector detect_iam_user_with_several_policies;
upgrade_detector detect_expiration;
upgrade_detector detect_connection_files;
upgrade_detector detect_connection_socket;
upgrade_detector detect_connection_environment;
upgrade_detector detect_refused_connection;
upgrade_detector detect_unverified_rotation;
upgrade_detector detect_mongodb;

/* These take connections, roles and static roles. They match built-in drivers only, not installed plugins. */
upgrade_detector detect_postgresql;
upgrade_detector detect_mysql;
upgrade_detector detect_builtin_database;
upgrade_detector detect_no_object_owner;
upgrade_detector detect_custom_revocation;
upgrade_detector detect_possible_replica;
upgrade_detector detect_forced_rotation;
upgrade_detector detect_ended_sessions;
upgrade_detector detect_custom_postgresql_revocation;
upgrade_detector detect_expiration_without_renewal;

#endif
