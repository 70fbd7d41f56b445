# SPDX-License-Identifier: Apache-2.0
#
# The differences between Coffer's and OpenBao's answers that are wanted. Whatever differs and is not here is a bug.
#
#   why:      the reason, in a sentence
#   at:       the place in the answer: status, "header location", errors.0, data.keys.1 …; with * and ?
#   request:  method and path as the scenario has them; with * and ?. All, without.
#   coffer:   what each of them says there, as JSON, with * and ?; "(nothing)" where there is no such place.
#   bao:
#   in:       the scenarios where it is seen; all, without. One of them that does not show it any more fails.

# ---- What each server is ----

- why: It is the version of the one and of the other.
  at: "*running_plugin_version"
  coffer: '"v*+builtin.coffer"'
  bao: '"v*+builtin.bao"'
  in: [sys_mounts, sys_auth, policy_rules, http, kv_upgrade, tune, identity, identity_groups, identity_tokens, jwt, mfa, namespaces_mounts, namespaces_identity, namespaces_logins]

- why: Each says its own version.
  at: version
  request: "* sys/*"
  coffer: '"2.*"'
  bao: '"2.*"'
  in: [lifecycle, http, namespaces_routes]

- why: The versions that each has had.
  at: ["data.keys.0", "data.key_info.*"]
  request: "* sys/version-history*"
  in: [version_history]

- why: Vault gives the time of its build, which its command line prints; OpenBao that of its last commit.
  at: [build_date, commit_date]
  in: [lifecycle, http, namespaces_routes]

- why: Fields of Vault, which its clients read; OpenBao has left them out.
  at: [clock_skew_ms, echo_duration_ms, enterprise, performance_standby, performance_standby_last_remote_wal]
  request: "GET sys/*"
  bao: "(nothing)"
  in: [lifecycle, http, namespaces_routes]

- why: Coffer says whether its disk has room, for whoever watches it.
  at: disk_space
  request: GET sys/health*
  bao: "(nothing)"
  in: [lifecycle]

- why: Replication is not enabled, and Vault says so with this word.
  at: "replication_*_mode"
  coffer: '"disabled"'
  in: [lifecycle]

- why: Names that differ only in case are different people on a new mount, which says so. OpenBao has the setting from 2.7.3 on.
  at: "*case_sensitive_alias"
  coffer: "true"
  bao: "(nothing)"

- why: Coffer says who holds a lease, in the words of a token's lookup.
  at: [data.display_name, data.entity_id, "data.meta*"]
  request: "* *sys/leases/lookup"
  bao: "(nothing)"
  in: [leases, namespaces_leases]

- why: Whoever is turned away for a moment is told when to come again.
  at: header retry-after
  coffer: '"1"'
  bao: "(nothing)"
  in: [lifecycle, namespaces_locks, namespaces_seals, namespaces_keys]

- why: OpenBao lists them in an order that changes from one request to the next; here they are sorted.
  at: "data.keys.*"
  request: ["LIST *sys/namespaces*", "SCAN *sys/namespaces*", "GET *sys/namespaces[?]list=true", "GET *sys/internal/ui/namespaces"]

- why: Coffer says of a namespace with a seal of its own whether it is sealed, so that a list of them takes one request.
  at: [data.sealed, "data.key_info.*.sealed"]
  request: "* sys/namespaces*"
  bao: "(nothing)"
  in: [namespaces_seals, namespaces_keys]

- why: OpenBao names the first mount in the namespace that is in the way.
  at: errors.0
  request: POST sys/mounts/team1
  coffer: '"existing mount at team1/"'
  bao: '"existing mount at team1/auth/token/"'
  in: [namespaces]

- why: Tokens are made alike in all namespaces.
  at: "*token/.config.token_type"
  coffer: '"default-service"'
  bao: '"default"'
  in: [namespaces_mounts]

- why: What each has encrypted when it makes a namespace is its own business.
  at: [encryptions, data.encryptions]
  request: GET sys/key-status
  in: [namespaces_keys]

- why: Coffer gives the same fields whether or not it was begun.
  at: ["data.*"]
  request: [GET sys/rotate/root/init, GET sys/generate-root-token/attempt]
  bao: "(nothing)"
  in: [namespaces_keys]

- why: What a client asks for that cannot be is its mistake, not the server's.
  at: status
  request: "* sys/namespaces/*"
  coffer: "400"
  bao: "500"
  in: [namespaces_seals]

- why: The same, in the same words, but for the frame that OpenBao puts around failures of its own.
  at: errors.0
  request: "* sys/namespaces/*"
  bao: '"1 error occurred:*'
  in: [namespaces_seals]

- why: Coffer says what to do.
  at: errors.0
  request: POST sys/namespaces/team1/unseal
  coffer: '"invalid key: failed to decrypt keys from storage: *"'
  bao: '"unable to retrieve stored keys: invalid key: failed to decrypt keys from storage: *"'
  in: [namespaces_seals]

- why: Asking again does not help, as it does when a whole server is sealed.
  at: [status, errors.0]
  request: DELETE sys/namespaces/team1
  in: [namespaces_seals]

- why: It is not the server that is sealed.
  at: errors.0
  request: GET auth/token/lookup-self
  coffer: '"namespace is sealed"'
  bao: '"error performing token check: failed to read entry: Vault is sealed"'
  in: [namespaces_seals]

- why: What another namespace has is answered like what there is not, which is the client's mistake, not the server's.
  at: [status, errors.0, warnings.0, auth, data, lease_duration, lease_id, renewable, request_id, wrap_info]
  request: ["POST auth/token/*-accessor", POST sys/capabilities-accessor, POST identity/entity-alias]
  in: [namespaces_tokens, namespaces_identity]

- why: A member that does not exist, or only in another namespace, is the client's mistake, and the error says so.
  at: [status, errors.0]
  request: POST identity/group
  in: [identity_groups, namespaces_identity]

- why: A namespace that there is not is answered alike, whichever header names it.
  at: [status, errors.0, header x-vault-inline-auth-failed]
  request: GET team1/kv/a
  in: [namespaces_logins]

# ---- kv ----

- why: Who created or deleted a version, as Vault tells it.
  at: ["data.versions.*.created_by*", "data.versions.*.deleted_by*"]
  bao: "(nothing)"
  in: [kv2, kv2_metadata, kv_upgrade]

# ---- Policies ----

- why: An exception that is carved out of a grant holds on that grant's other paths to the same thing.
  at: "*"
  request: POST auth/people/users/Alice/policies
  in: [policy_rules]

- why: A denial beats a grant that it lies wholly inside, and one that can match nothing as written is read as it was meant.
  at: "*"
  request: ["GET cased/team/*/db", GET auth/people/users/aliCE]
  in: [policy_rules]

- why: What is wrong with a template is said with its place.
  at: errors.0
  request: POST sys/policies/acl/bad
  coffer: '"failed to parse policy: path \"kv/?\": unable to compile template for list_scan_response_keys_filter_path: template, character *"'
  bao: '"failed to parse policy: path \"kv/?\": unable to compile template for list_scan_response_keys_filter_path: *"'
  in: [list_filter]

# ---- Identity ----

- why: Names that are made up are as Vault makes them; OpenBao adds its namespace.
  at: ["*name", "*entity", "data.keys.*"]
  coffer: '"*_<mount>"'
  bao: '"*_<mount>.root"'
  in: [identity, identity_groups, identity_tokens]

- why: An empty map is none. OpenBao says so, too, once it has read the record again.
  at: "*metadata"
  coffer: "null"
  bao: "{}"
  in: [identity, namespaces_identity]

- why: The alias that is not to be kept goes; OpenBao keeps both, and templates then mean whichever comes first.
  at: "*"
  request: ["GET identity/entity/id/$bob", "GET identity/entity-alias/id/$anns"]
  coffer: "*"
  in: [identity]

- why: A group is not written when one of its members is deleted, or a large one would be written all the time.
  at: data.modify_index
  request: "GET identity/group/*"
  in: [identity_groups]

- why: What an older token was made with does not undo what a newer login has said of groups.
  at: [auth.policies.3, auth.identity_policies.0, "data.member_entity_ids*"]
  request: [POST auth/token/renew-self, GET identity/group/id/$group]
  coffer: "[(n]*"
  in: [jwt]

- why: Every answer ends its last line, and none is kept by those that it passes.
  at: [ends in a newline, header cache-control]
  request: ["GET identity/oidc/.well-known/*", "POST identity/oidc/introspect"]
  in: [identity_oidc, namespaces_identity, namespaces_logins]

- why: Discovery names all that the provider supports (RFC 9700, 2.1.1).
  at: ["code_challenge_methods_supported*", "grant_types_supported*"]
  request: "GET identity/oidc/provider/*/.well-known/openid-configuration"
  in: [identity_provider, namespaces_identity]

- why: A provider's answers also end their last line, and are not cached.
  at: [ends in a newline, header cache-control]
  request: "* identity/oidc/provider/*"
  in: [identity_provider, namespaces_identity]

- why: OpenBao's sentences are those of its libraries.
  at: [error, errors.0]
  request: ["POST identity/oidc/introspect", "POST identity/oidc/role/bad"]
  coffer: '"error *: *'
  bao: '"error *: *'
  in: [identity_oidc]

# ---- Starting and sealing ----

- why: Coffer says which parameter is wrong.
  at: [errors, errors.0]
  request: "GET sys/health?*=nonsense"
  coffer: '*is not a status code"'
  in: [lifecycle]

- why: The same, seen from OpenBao's side, whose list of errors is empty.
  at: errors
  request: "GET sys/health?*=nonsense"
  coffer: "(nothing)"
  bao: "[]"
  in: [lifecycle]

- why: OpenBao's sentence is one of its decoder, in terms of Go's types.
  at: errors.0
  bao: '"failed to decode JSON input: json: cannot unmarshal *'
  in: [lifecycle]

- why: A sealed server cannot tell whether the caller might seal it, so it says that it is sealed, as it does to all else.
  at: [status, is JSON, ends in a newline, errors.0]
  request: POST sys/seal
  in: [lifecycle]

- why: A server that is open has no use for a key, be it good or bad, and answers how it stands.
  at: "*"
  request: PUT sys/unseal
  coffer: "*"
  bao: "[(4\"]*"
  in: [lifecycle]

# ---- Raft ----

- why: Coffer tells more of each member, for whoever watches them.
  at: [data.config.servers.*.behind, data.config.servers.*.format, data.config.servers.*.last_contact_ms, data.config.servers.*.non_leader,
    data.config.servers.*.sealed, data.config.servers.*.since, nodes.*.clock_skew_ms, data.nodes.*.clock_skew_ms]
  request: [GET sys/storage/raft/configuration, GET sys/ha-status]
  bao: "(nothing)"
  in: [raft]

- why: It is the place in the log where the members last changed; OpenBao always says 0.
  at: data.config.index
  request: GET sys/storage/raft/configuration
  bao: "0"
  in: [raft]

- why: Nodes are known by their ids; those of another machine would not know its name.
  at: ["*nodes.0.hostname"]
  request: GET sys/ha-status
  coffer: '"node1"'
  in: [raft]

- why: The version of the one and of the other; nodes are not upgraded by the cluster.
  at: ["*nodes.0.version", "*nodes.0.upgrade_version"]
  request: GET sys/ha-status
  bao: '"2.*"'
  in: [raft]

- why: OpenBao does not take 0 for an answer, and keeps what was there.
  at: data.min_quorum
  request: GET sys/storage/raft/autopilot/configuration
  coffer: "0"
  bao: "3"
  in: [raft]

- why: A server is not taken out after less than a minute, as Vault's documentation has it and OpenBao no longer checks.
  at: [status, is JSON, ends in a newline, errors.0]
  request: POST sys/storage/raft/autopilot/configuration
  coffer: '[4t"]*'
  bao: '[2f(]*'
  in: [raft]

- why: What a joining node's id must be is said whole.
  at: errors.0
  request: "POST sys/storage/raft/bootstrap/*"
  coffer: '"server_id must be *'
  bao: '"no server*id provided"'
  in: [raft]

- why: A file that is no snapshot is the client's mistake, not the server's.
  at: [status, errors.0]
  request: "POST sys/storage/raft/snapshot*"
  bao: '*[5d]*'
  in: [raft]

# ---- HTTP ----

- why: A body that is not JSON is refused in Coffer's words, with line and column; OpenBao's are those of Go's parser.
  at: errors.0
  coffer: '"failed to decode JSON input: line *'
  bao: '"failed to decode JSON input: *'
  in: [http, kv2, lifecycle]

- why: What follows the JSON object is not overlooked.
  at: [status, is JSON, ends in a newline, errors.0]
  request: "POST */*"
  coffer: '[4t"]*'
  bao: '[2f(]*'
  in: [http]

- why: Who writes a duration in a form that there is not learns which there are.
  at: errors.0
  coffer: '*time: invalid duration *: it is written *'
  bao: '*time: invalid duration *'
  in: [tokens]

- why: A setting that is not known is said in the answer to every write, also where OpenBao has nothing to answer.
  at: [status, is JSON, ends in a newline, auth, data, lease_duration, lease_id, renewable, request_id, warnings.0, wrap_info]
  bao: '[2f(]*'
  in: [cors, approle, kv2_metadata, policies, quotas, sys_mounts, userpass]

- why: OpenBao ends no line where an engine gave the status, or the whole body; Coffer's bodies all end in one.
  at: ends in a newline
  coffer: "true"
  bao: "false"
  in: [kv2, kv2_metadata, approle, kv_upgrade, state, leases_failing]

- why: There is no page at the root; an answer in JSON is one that clients can read.
  at: [is JSON, header content-type, errors, text]
  request: "GET /"
  in: [http]

- why: Go's router sends whoever leaves out the last slash to where nothing is, too; Coffer says so at once.
  at: [status, is JSON, ends in a newline, header content-type, header location, errors.0, text]
  request: [GET sys, POST sys/audit-hash]
  in: [http, audit]

- why: A redirect's body is a page for browsers; clients read the header.
  at: [ends in a newline, header content-type, text]
  request: "GET /v1/*//*"
  in: [http]

- why: A path has one spelling. One with . or .. in it is refused and not tidied up, for policies speak of paths.
  at: [status, is JSON, header content-type, header location, errors.0, text]
  request: "GET /v1/*/.*"
  coffer: '*'
  in: [http]

- why: A path that is no text is refused with a reason; OpenBao's refusal is an empty one, or it looks up what cannot be there.
  at: [status, is JSON, ends in a newline, header *, errors, errors.0, text]
  request: "GET /v1/cubbyhole/*%[0zf]*"
  in: [http]

- why: HEAD is a GET without the body, as HTTP has it.
  at: status
  request: HEAD sys/mounts
  coffer: "200"
  bao: "405"
  in: [http]

- why: Vault's older names of sys/leases/…, which its clients still use; OpenBao has dropped them.
  at: [status, is JSON, ends in a newline, errors.0]
  request: "PUT sys/re[nv]*"
  coffer: '*'
  bao: '*'
  in: [leases]

# ---- Parameters ----

- why: OpenBao's sentence is one of its decoder, in terms of Go's types. Coffer says what was expected.
  at: errors.0
  coffer: '"*error converting input for field \"*\": expected *'
  bao: '"*error converting input for field \"*'

- why: The same of what a lease's id and a secret id's metadata must be.
  at: errors.0
  coffer: '"*error converting input for field \"*\": expected *'
  bao: '"*invalid *'
  in: [leases, approle, audit]

- why: A text is expected and not something else, which is the client's mistake, not the server's.
  at: status
  request: "POST auth/*/login*"
  coffer: "400"
  bao: "500"
  in: [userpass, approle]

- why: An address that is none, in Coffer's words.
  at: errors.0
  coffer: '"error parsing address \"*\": *'
  bao: '"error parsing address \"*\": *'
  in: [userpass, approle]

- why: Every list that can be long is read page by page, so there is nothing to warn of.
  at: [warnings, warnings.0]
  request: "LIST *?limit=5"
  in: [lists]

# ---- Mounts ----

- why: Wrapping by the seal is shown and without effect in both; Coffer does not claim it of sys/.
  at: ["*sys/.seal_wrap", data.seal_wrap, seal_wrap]
  request: "GET sys/*mounts*"
  coffer: "false"
  bao: "true"
  in: [sys_mounts, sys_auth, http, namespaces_mounts]

- why: Coffer's sys/ sees no request header that would have to be passed through.
  at: "*passthrough_request_headers.0"
  request: "GET sys/*mounts*"
  coffer: "(nothing)"
  bao: '"Accept"'
  in: [sys_mounts, sys_auth, http, tune, namespaces_mounts]

- why: generic is an old name of kv. What is enabled by it is shown as what it is, and that is supported.
  at: ["*accessor", "*type", "*deprecation_status"]
  request: "GET sys/mounts*"
  coffer: '"*'
  bao: '[(\"][ng]*'
  in: [sys_mounts]

- why: Coffer names the forms that a duration may have, behind the same words.
  at: errors.0
  coffer: '"time: invalid duration *: it is written *'
  bao: '"time: invalid duration *'
  in: [sys_mounts, kv_upgrade]

- why: OpenBao's sentence does not say what is wrong.
  at: errors.0
  request: POST sys/mounts/a
  coffer: '"version must be 1 or 2, not *'
  bao: '"nil backend of type *'
  in: [sys_mounts]

- why: A time below zero is a mistake; OpenBao takes it.
  at: [status, is JSON, ends in a newline, errors.0]
  request: POST sys/mounts/kv/tune
  coffer: '[4t"]*'
  bao: '[2f(]*'
  in: [sys_mounts]

- why: OpenBao says the wrong numbers.
  at: warnings.0
  request: POST sys/mounts/*/tune
  coffer: '"Upgrading mount from version 1 to version 2. *'
  bao: '"Upgrading mount from version [01] to version 0. *'
  in: [kv_upgrade]

- why: A mount that is told which version it has is not upgraded; OpenBao says that it is.
  at: "*"
  request: POST sys/mounts/two/tune
  in: [kv_upgrade]

- why: A version is for kv alone; OpenBao says that it upgrades the mount, and does nothing.
  at: "*"
  request: POST sys/auth/up/tune
  in: [kv_upgrade]

- why: A version that is no number is one that there is not; OpenBao's sentence is one of Go's.
  at: errors.0
  request: POST sys/mounts/kv/tune
  coffer: '"invalid version provided: x"'
  in: [kv_upgrade]

- why: A number that is none, without the names of Go's functions.
  at: errors.0
  request: POST sys/auth/up/tune
  coffer: '"unable to parse user lockout threshold: *'
  bao: '"unable to parse user lockout threshold: strconv*'
  in: [tune]

- why: Coffer says where the result of a move can be read; OpenBao writes it to its log.
  at: warnings.0
  request: POST sys/remount
  in: [namespaces_mounts, namespaces_remounts]

# ---- Policies ----

- why: What is built in was never written.
  at: ["*modified"]
  request: "GET sys/polic*/response-wrapping"
  coffer: "(nothing)"
  in: [policies, namespaces_mounts]

- why: The default policy has the same rules, and remarks of its own.
  at: data.key_info.default.policy
  request: "* sys/policies/detailed/acl*"
  in: [policy_versions]

- why: The policy root does not lie below a prefix.
  at: [data.key_info.root.*, data.keys.1]
  request: "LIST sys/policies/detailed/acl/*"
  coffer: "(nothing)"
  in: [policy_versions]

- why: An empty list is answered 404, as all others are.
  at: "*"
  request: LIST sys/policy/nothing
  in: [policy_versions]

- why: OpenBao's sentence is one of its HCL parser, in terms of Go. Coffer says the line and the column and what was expected.
  at: errors.0
  request: "POST sys/polic*"
  coffer: '"failed to parse policy: *'
  bao: '"failed to parse policy: *At *'
  in: [policies]

- why: OpenBao says the path twice.
  at: errors.0
  request: ["POST sys/polic*", "PATCH sys/polic*"]
  coffer: '"failed to parse policy: path \"*\": *'
  bao: '"failed to parse policy: path \"*\": path \"*\": *'
  in: [policies, policy_versions]

- why: A request without the token that it is about is the client's mistake, not the server's.
  at: [status, errors.0]
  request: POST sys/capabilities
  bao: '*[5n]*'
  in: [policies]

# ---- Tokens ----

- why: What is said of a chosen token is true of Coffer, which hashes all of them alike.
  at: warnings.0
  request: POST auth/token/create
  coffer: '"Make sure that the token cannot be guessed*'
  in: [token_rules, tokens]

- why: No method makes root tokens, so that whoever may write its roles does not become root.
  at: [status, is JSON, ends in a newline, errors.0]
  request: "POST auth/*/*/bad"
  coffer: '[4t"]*'
  bao: '[2f(]*'
  in: [userpass, approle]

# ---- kv ----

- why: There is no secret without a name, so there is none to delete.
  at: [status, is JSON, ends in a newline, errors.0]
  request: DELETE kv
  in: [kv1]

- why: Each command line has its own name.
  at: warnings.0
  coffer: '"Invalid path for a versioned K/V secrets engine. *''coffer kv *'
  bao: '"Invalid path for a versioned K/V secrets engine. *''bao kv *'
  in: [kv2, kv2_metadata, kv_upgrade]

- why: One sentence for all methods; OpenBao's puts two pairs of quotes around what it names.
  at: errors.0
  request: ["POST auth/jwt/role/*", "POST auth/kubernetes/role/*"]
  coffer: '"period of *'
  bao: '"*period* is greater than *'
  in: [jwt, kubernetes]

- why: What holds from now on is answered at once; OpenBao says it when it is asked the next time.
  at: data.expiry
  request: POST pki/config/crl
  coffer: '"72h"'
  bao: '""'
  in: [pki]

- why: A list is not an object, not even an empty one.
  at: "*"
  request: POST kv/data/list
  in: [kv2]

- why: OpenBao's 404 of a patch has no body; Coffer's is as that of every other 404.
  at: [is JSON, ends in a newline, errors]
  request: "PATCH kv/*/nothing"
  in: [kv2, kv2_metadata]

- why: A number of versions is not below zero; OpenBao takes -1 for 4294967295.
  at: [status, is JSON, ends in a newline, errors.0]
  request: POST kv/*
  coffer: '[4t"]*'
  bao: '[2f(]*'
  in: [kv2_metadata]

- why: What the sentence says of a value that is no text is said without Go's types.
  at: errors.0
  request: POST kv/metadata/fresh
  coffer: '"custom_metadata validation failed: a value is not a string"'
  in: [kv2_metadata]

- why: A number is taken for its text by a patch as it is by a write; OpenBao fails.
  at: [status, is JSON, ends in a newline, errors.0]
  request: PATCH kv/metadata/numbers
  in: [kv2_metadata]

- why: A name with a slash at its end is a directory. OpenBao reads the key of the same name instead.
  at: ["*"]
  request: "GET kv/*/dir/"
  in: [kv2_metadata]

- why: And so nothing is known of it in a list.
  at: data.key_info.dir/*
  request: LIST kv/detailed-metadata
  in: [kv2_metadata]

# ---- Auth methods ----

- why: Whoever has no token is not told which paths there are.
  at: [status, errors.0]
  request: LIST auth/up/login
  in: [userpass]

- why: Logging in is a write. OpenBao takes a read for one, and fails.
  at: [status, errors.0]
  request: GET auth/app/login
  in: [approle]

- why: A path of Vault, which OpenBao has lost.
  at: "*"
  request: "* auth/app/role/two/bind-secret-id"
  in: [approle]

- why: The whole role and one parameter of it are checked in one place, and refused with one sentence.
  at: errors.0
  request: POST auth/app/role/two/token-ttl
  coffer: '"''token_ttl'' cannot be greater than ''token_max_ttl''"'
  in: [approle]

- why: OpenBao's sentence ends in a slip of its formatting.
  at: errors.0
  request: POST auth/app/login
  bao: '"source address *%!w(<nil>)"'
  in: [approle]

- why: What was asked for has been done when Coffer answers.
  at: warnings.0
  request: POST auth/app/tidy/secret-id
  in: [approle]

- why: What a client gets wrong in the headers of a login is its mistake, not the server's, and is said in Coffer's words.
  at: [status, errors.0]
  request: GET kv/a
  coffer: '*[4"]*'
  bao: '*[5f]*'
  in: [inline_auth]

- why: Every login that fails is marked, also one without a password.
  at: header x-vault-inline-auth-failed
  request: GET kv/a
  coffer: '"true"'
  bao: "(nothing)"
  in: [inline_auth]

# ---- Wrapping ----

- why: An empty wrapping token is as good as any other that is none.
  at: [status, errors.0]
  request: POST sys/wrapping/unwrap
  bao: '*[4e]*'
  in: [wrapping]

- why: Unwrapping uses the token up, so it is no read.
  at: [status, errors.0]
  request: GET sys/wrapping/unwrap
  in: [wrapping]

# ---- Audit ----

- why: What an option must be, said without the names of Go's functions.
  at: errors.0
  request: POST sys/audit/bad
  bao: '"strconv.*'
  in: [audit]

# ---- Browsers ----

- why: What a client asks for that there is not is its mistake, not the server's.
  at: status
  request: POST sys/config/cors
  coffer: "400"
  bao: "500"
  in: [cors]

- why: All answers of Coffer say that the connection is to be encrypted.
  at: header strict-transport-security
  request: "OPTIONS *"
  bao: "(nothing)"
  in: [cors]

# ---- The node ----

- why: Clients are not counted here, so they have no ids.
  at: "*.client_id"
  request: GET sys/in-flight-req
  coffer: '""'
  in: [state]

- why: Each shows the settings that it has.
  at: data.*
  request: GET sys/config/state/sanitized
  in: [state]

- why: It is the same machine, but from one moment to the next. Coffer does not guess what it is virtualized by.
  at: data.*
  request: GET sys/host-info
  in: [state]

- why: A limit that is none is the client's mistake, not the server's, and is told without Go's types.
  at: [status, errors.0]
  request: "GET sys/leases?type=irrevocable&limit=*"
  in: [leases_failing]

- why: Each has its own name.
  at: warnings.0
  request: "* sys/leases/tidy"
  coffer: '"Tidy operation * Coffer''s server logs."'
  bao: '"Tidy operation * OpenBao''s server logs."'
  in: [leases_failing]

- why: What was there before depends on which scenarios were played; and Coffer has no entities yet.
  at: data.counters.*.total
  request: GET sys/internal/counters/*

- why: A path of Vault, whose clients ask whether other clusters have a copy.
  at: "*"
  request: GET sys/replication/status
  in: [sys_internal]

- why: Whoever has no token is refused, which is no fault of the server.
  at: [status, errors.0]
  request: GET sys/internal/ui/namespaces
  bao: '*[5c]*'
  in: [sys_internal]

# ---- Plugins ----

- why: Without plugin_directory no plugin can be registered, whatever it is; Coffer says so at once.
  at: errors.0
  request: "PUT sys/plugins/catalog/*"
  coffer: '"external plugins are not supported: *'
  in: [plugins]

- why: What is built in stays. OpenBao says that it is gone, and it is there.
  at: "*"
  request: DELETE sys/plugins/catalog/secret/kv
  in: [plugins]

- why: Each says its own version.
  at: data.version
  request: GET sys/plugins/catalog/auth/userpass
  in: [plugins]

# ---- PGP keys ----

- why: What is wrong with a key is said in words of our own where OpenBao passes on those of its library.
  at: errors.0
  coffer: '"*error parsing given PGP key: it is *"'
  bao: '"*error parsing given PGP key: *"'
  in: [pgp, pgp_init]

- why: One sentence under both paths of a rekey; OpenBao's ends in a slip of its formatting under this one.
  at: errors.0
  request: POST sys/rotate/root/init
  coffer: '"incorrect number of PGP keys for rekey"'
  bao: '*count mismatch between number of provided PGP keys*'
  in: [pgp]

- why: The same fields under sys/generate-root and its other name.
  at: [data.encoded_token, data.encoded_root_token]
  request: "* sys/generate-root-token/attempt"
  coffer: '""'
  bao: "(nothing)"
  in: [pgp, namespaces_keys]

- why: A token is as long as Vault's.
  at: data.otp_length
  request: "* sys/generate-root-token/attempt"
  coffer: "28"
  bao: "26"
  in: [pgp]

- why: The same with the id of a namespace.
  at: data.otp_length
  request: "* sys/generate-root-token/attempt"
  coffer: "41"
  bao: "33"
  in: [namespaces_keys]

- why: The same fields under sys/rekey and its other name.
  at: data.verification_nonce
  request: "* sys/rotate/root/init"
  coffer: "(nothing)"
  bao: '""'
  in: [pgp]

# ---- transit ----

- why: What is encrypted for another mount is so with a key made up for it.
  at: "data.keys.*"
  request: "GET transit/byok-export/*"
  in: [transit_sign]

- why: What a client asks for that cannot be done is its mistake, not the server's.
  at: status
  request: "* transit/*"
  coffer: "400"
  bao: "500"
  in: [transit, transit_sign]

- why: The same, in the same words, but for the frame that OpenBao puts around failures of its own.
  at: errors.0
  request: "* transit/*"
  bao: '"1 error occurred:*'
  in: [transit, transit_sign]

- why: An item that fails makes it a 400, whatever was wrong with it.
  at: status
  request: POST transit/encrypt/rsa
  coffer: "400"
  bao: "200"
  in: [transit_sign]

- why: Where in a text the first character is that is no base64 helps nobody.
  at: [errors.0, "data.batch_results.*.error"]
  request: "* transit/*"
  coffer: '"*illegal base64 data"'
  bao: '"*illegal base64 data at input byte *"'
  in: [transit, transit_sign]

- why: Says which algorithm it was, where OpenBao shows a byte.
  at: errors.0
  request: POST transit/hmac/*
  bao: '"unsupported algorithm *'
  in: [transit_sign]

- why: Otherwise the key that is there would be taken for one of the type that was asked for.
  at: "*"
  request: PUT transit/keys/a
  in: [transit]

- why: Vault says as well that the key was there.
  at: [warnings, warnings.0]
  request: POST transit/keys/a
  in: [transit]

- why: Without the history of both.
  at: warnings.0
  request: POST transit/keys/a/config
  coffer: '"transit key numbering *'
  in: [transit]

- why: Every answer of Coffer ends alike.
  at: ends in a newline
  request: "POST transit/*crypt/*"
  in: [transit]

# ---- database ----

- why: What a client asks for that there is not is its mistake, not the server's.
  at: status
  request: "* db/*"
  coffer: "400"
  bao: "500"
  in: [database]

- why: The same, in the same words, but for the frame that OpenBao puts around failures of its own.
  at: errors.0
  request: "* db/*"
  bao: '"1 error occurred:*'
  in: [database]

- why: Why a database cannot be reached is said by its library, and which plugins there are by Coffer.
  at: errors.0
  request: "POST db/config/*"
  bao: '"error creating database object: *'
  in: [database]

- why: A password in an address of MySQL's form is noticed and hidden, too; OpenBao does so with URLs alone.
  at: "*"
  request: "* db/config/b"
  in: [database]

# ---- jwt ----

- why: Why a service cannot be reached is said, not only logged.
  at: errors.0
  request: POST auth/jwt/config
  bao: '"error checking jwks URL"'
  in: [jwt]

- why: Whether the keys' service answers is looked at, and not only whether it has an address.
  at: [data.status, warnings, warnings.0]
  request: GET auth/jwt/config
  in: [jwt]

- why: Says which claim it is.
  at: errors.0
  request: POST auth/jwt/role/globs
  bao: '"claim is not a string: 5"'
  in: [jwt]

- why: Who is in a group is not part of its record, which many would write at the same time.
  at: data.modify_index
  request: GET identity/group/id/*
  in: [jwt]

# ---- cert ----

- why: Says what is wrong with it.
  at: errors.0
  request: POST auth/cert/certs/*
  coffer: '"failed to parse certificate: *'
  bao: '"failed to parse certificate"'
  in: [cert]

# ---- kubernetes ----

- why: Annotations of service accounts as metadata, which Vault has and OpenBao has not.
  at: data.use_annotations_as_alias_metadata
  request: GET auth/kubernetes/config
  coffer: "false"
  bao: "(nothing)"
  in: [kubernetes]

# ---- pki ----

- why: A requested not_after ends within the maximum TTL, unless the role permits more.
  at: data.not_after_bound
  coffer: '"max-ttl"'
  bao: '"permit"'
  in: [pki, acme]

- why: The same. The date is cut before it is compared with the issuer's.
  at: errors.0
  request: POST below/issue/any
  coffer: '"cannot satisfy request, as TTL would result in notAfter of <time> *'
  bao: '"cannot satisfy request, as TTL would result in notAfter of 2999-*'
  in: [pki]

- why: Whoever asks for what is not allowed has made the mistake, not the server.
  at: status
  request: ["POST pki/roles/bad", "POST below/issue/any"]
  coffer: "400"
  bao: "500"
  in: [pki]

- why: An error is said as it is, and not as one of a list.
  at: errors.0
  request: ["* pki/*/missing*", "POST pki/roles/bad", "POST below/issue/any"]
  bao: '"1 error occurred:*'
  in: [pki]

- why: The same, in the same words, but for the frame that OpenBao puts around failures of its own.
  at: errors.0
  request: POST pki/config/acme
  bao: '"1 error occurred:*'
  in: [acme]

- why: Warnings are in Coffer's own words, and of what matters here.
  at: ["warnings", "warnings.*"]
  in: [pki, transit_sign, acme]

- why: What is not there says so as everywhere, and every answer ends its last line.
  at: [is JSON, ends in a newline, errors, header content-type]
  request: "* pki*/acme/*"
  in: [acme]

- why: A problem is said once, and not with its type in words.
  at: detail
  request: "GET pki*/acme/directory"
  in: [acme]

- why: A private key that is asked for as PKCS 8 is such in the bundle, too.
  at: ["data.certificate.0.PRIVATE KEY", "data.certificate.0.EC PRIVATE KEY"]
  request: POST pki/issue/web
  in: [pki]

- why: It is the mistake that pki/tidy names, too.
  at: errors.0
  request: POST pki/config/auto-tidy
  coffer: '"*_buffer must be greater than zero"'
  in: [pki]

- why: It says which setting is missing, and no more.
  at: errors.0
  request: POST pki/config/auto-tidy
  coffer: '"publish_stored_certificate_count_metrics needs *'
  in: [pki]

- why: The list of issuers says when each expires.
  at: data.key_info.*.not_after
  request: LIST */issuers
  bao: "(nothing)"
  in: [pki]

- why: Issuers that went are counted, too.
  at: data.expired_issuers_deleted_count
  request: GET pki/tidy-status
  bao: "(nothing)"
  in: [pki]

- why: Certificates are counted as soon as that is wanted, and not from the next start on.
  at: [data.current_cert_store_count, data.current_revoked_cert_count]
  request: GET pki/tidy-status
  bao: "null"
  in: [pki]

- why: Whoever keeps a delta until its end is to hear of the next one in time.
  at: "*X509 CRL.good for, in minutes"
  request: "GET pki/*delta*"
  coffer: "15.0"
  in: [pki]

- why: To tidy up is done when the answer comes, which is one like any other.
  at: ["ends in a newline", request_id]
  request: POST pki/tidy
  in: [pki]

# ---- ssh ----

- why: A user certificate without a lease cannot be revoked, so it lasts an hour by default.
  at: "data.signed_key.0.SSH.good for, in minutes"
  request: "POST ssh/*/any@all"
  coffer: "60"
  bao: "46080"
  in: [ssh]

- why: A one-time password is for a login that follows at once.
  at: lease_duration
  request: POST ssh/creds/otp
  coffer: "3600"
  bao: "2764800"
  in: [ssh]

- why: Who asks for what cannot be has made the mistake, not the server.
  at: status
  request: [POST ssh/config/ca, POST ssh/config/issuers, POST ssh/roles/bad, POST ssh/roles/otp]
  coffer: "400"
  bao: "500"
  in: [ssh]

- why: So its errors are not those of a mistake of the server's.
  at: errors.0
  request: [POST ssh/config/ca, POST ssh/config/issuers, POST ssh/roles/bad, POST ssh/roles/otp]
  bao: '"1 error occurred:*'
  in: [ssh]

- why: What is wrong with a key is said in Coffer's own words.
  at: errors.0
  request: [POST ssh/config/ca, POST ssh/sign/people, POST ssh/roles/people]
  coffer: '"*key*'
  bao: '"*key*'
  in: [ssh]

- why: Warnings are in Coffer's own words, and of what matters here.
  at: ["warnings", "warnings.*"]
  request: ["POST ssh/config/issuers", "DELETE ssh/issuer/*"]
  in: [ssh]

- why: The reply tells when the certificate expires, as that of pki does, so that the audit log has the time.
  at: data.expiration
  request: ["POST ssh/sign/*", "POST ssh/issue/*"]
  bao: "(nothing)"
  in: [ssh]

# ---- totp ----

- why: OpenBao leaves '&' in a query as it is, which ends the issuer's name there.
  at: data.url
  request: POST totp/keys/made
  coffer: '"*%26*"'
  bao: '"*&%20Co&*"'
  in: [totp]

# ---- cert ----

- why: Why a list cannot be read is said for people.
  at: errors.0
  request: POST auth/cert/crls/a
  coffer: '"failed to parse CRL: *"'
  bao: '"failed to parse CRL: *"'
  in: [cert]

# ---- Settings ----

- why: A write keeps the settings that it leaves out; OpenBao resets them on these paths.
  at: ["*allow_credentials", "*allowed_headers.1?", "data.bound_service_account_namespace_selector*", data.algorithm,
       "data.jwt_supported_algs*", data.default_role, "warnings*"]
  request: "GET *[?]kept"
  in: [cors, jwt, kubernetes, mfa]

- why: A web application may patch a secret.
  at: header access-control-allow-methods
  coffer: '"*,PATCH"'
  in: [cors]

# ---- mfa ----

- why: A name that is taken, and a method that is in use, are the client's mistakes, not the server's.
  at: status
  request: [POST identity/mfa/method/totp/$other, DELETE identity/mfa/method/totp/$phone]
  coffer: "400"
  bao: "500"
  in: [mfa]

- why: So these errors are not those of a mistake of the server's.
  at: errors.0
  request: [POST identity/mfa/method/totp/$other, DELETE identity/mfa/method/totp/$phone]
  bao: '"1 error occurred:*'
  in: [mfa]

# ---- Control groups ----

- why: Coffer explains an invalid control group in its own words.
  at: errors.0
  request: POST sys/policies/acl/bad
  coffer: '"failed to parse policy: path *control_group*'
  in: [control_groups]

- why: Coffer also accepts Vault's forms of a factor, which OpenBao refuses.
  at: [status, is JSON, ends in a newline, errors.0]
  request: [POST sys/policies/acl/shared, POST sys/policies/acl/all, POST sys/policies/acl/ids]
  in: [control_groups]

- why: Coffer says that the request has not been executed and who must approve it, since a client may take the response for a success.
  at: [warnings, warnings.0, wrap_info.needs_approval, wrap_info.held_warning]
  request: [GET kv/*, POST kv/b, POST auth/token/create]
  in: [control_groups]

- why: Coffer says which capabilities need approval.
  at: "warnings*"
  request: POST sys/capabilities-self
  in: [control_groups]

- why: Coffer warns somebody outside the groups that their approval was not recorded.
  at: [warnings, warnings.0]
  request: POST sys/control-group/authorize
  in: [control_groups]

- why: Coffer also describes the request's state, factors and reason, for the command line and the web UI.
  at: [data.accessor, data.can_approve, data.creation_time, data.denial, data.expire_time, "data.factors.*", data.needs, data.own,
       data.reason, "data.requester.*", data.state, "data.authorizations.*.time"]
  request: POST sys/control-group/request
  bao: "(nothing)"
  in: [control_groups]

- why: Vault spells it "id" and OpenBao "ID". Coffer returns both.
  at: [data.request_entity.id, "data.request_entity.aliases.*.id"]
  request: POST sys/control-group/request
  bao: "(nothing)"
  in: [control_groups]

- why: It is the name of the approver's entity, as in Vault. OpenBao returns the display name of their token.
  at: data.authorizations.*.entity_name
  bao: '"userpass-*"'
  in: [control_groups]

- why: A mistake of the caller is a 400. Go's clients would repeat the request after a 500.
  at: status
  request: POST sys/control-group/authorize
  coffer: "400"
  bao: "500"
  in: [control_groups]

- why: Coffer returns the error without OpenBao's frame, and has the same one for an ordinary wrapping token on both routes.
  at: errors.0
  request: POST sys/control-group/*
  bao: '"1 error occurred:*'
  in: [control_groups]

- why: Coffer says why the wrapping token cannot be used for this. OpenBao calls it invalid, although it stays valid.
  at: errors.0
  request: [POST sys/wrapping/unwrap, POST sys/wrapping/rewrap]
  coffer: '"*approval*"'
  bao: '"wrapping token is not valid or does not exist"'
  in: [control_groups]

- why: Whoever has the wrapping token can look it up while the request is pending, and so wait for the approval.
  at: "*"
  request: POST sys/wrapping/lookup?pending
  in: [control_groups]

- why: Only the requester and possible approvers see a request, since its body may be secret.
  at: "*"
  request: POST sys/control-group/request?outsider
  in: [control_groups]

- why: An approver who may not read a kv secret sees only the keys of a held write, since clients send stored values again.
  at: data.request_data.*
  request: POST sys/control-group/request
  coffer: '"(hidden: you may not read this path)"'
  in: [control_groups]

- why: The first unwrap ends the request, so that it is executed at most once.
  at: "*"
  request: [POST sys/wrapping/unwrap?again, POST sys/control-group/request?again]
  in: [control_groups]

- why: Approvals are counted again at the unwrap, so that of somebody who has left the group no longer counts.
  at: "*"
  request: POST sys/wrapping/unwrap?left
  in: [control_groups]

- why: A token without an entity is refused, since nothing would keep its holder from approving their own request.
  at: "*"
  request: GET kv/a?no-entity
  in: [control_groups]

- why: A list is held like any other request. OpenBao 2.7.2 answers "unsupported path".
  at: "*"
  request: LIST kv/
  in: [control_groups]

- why: The unwrap returns the request's own response, which is 404 for a missing secret. OpenBao answers 204.
  at: [status, is JSON, ends in a newline, errors]
  request: POST sys/wrapping/unwrap?missing
  in: [control_groups]

- why: Without a ttl, a request is held for 24 hours. OpenBao 2.7.2 returns no wrapping token then.
  at: ["wrap_info*", request_id]
  request: GET kv/default
  in: [control_groups]

- why: Coffer says why an approved request is refused.
  at: errors.0
  request: POST sys/wrapping/unwrap?revoked
  coffer: '"permission denied: *"'
  in: [control_groups]

- why: A reference to an external key that does not exist is the client's error. OpenBao says so only when it generates a CA.
  at: [status, errors.0]
  request: POST pki/keys/generate/kms?missing
  in: [external_keys]

- why: Coffer adds which characters the name can have.
  at: errors.0
  coffer: '"1 error occurred:*unsupported path: a name here can have only *"'
  bao: '"1 error occurred:*unsupported path*"'

- why: Coffer adds the name by which people know an entity.
  at: "*.person_name"
  request: ["* *sys/leases/lookup*", "POST *sys/control-group/*", "POST *sys/wrapping/lookup*"]
  bao: "(nothing)"
