// SPDX-License-Identifier: Apache-2.0
// Presets tailor the generated form of a record, so that no record needs a second form. All members are optional:
//
// - fields: the main fields, most important first; the others are folded. Each is an object, or a function from the place to one.
//   It overrides the field's schema (label, description, required), and may have `initial` (the value in a new record), `options`,
//   `when`, `concerns` (a pattern of the errors to show at it) and `input(field)`.
// - A field with `guide`, a function that makes its input, is not sent. It helps to fill in a new record: see connect().
// - A field with `isExtra` is not in the operation's schema: see send().
// - omitted(place): the names of fields that the form leaves out.
// - folded: the same overrides for fields that stay folded.
// - connect(inputs, place): links the inputs of a new record, given by name. Those of the path are named like "path:name".
// - prepare(changes, stored): returns the request's body, or throws. It must not add a value that the form does not show.
// - check(body, place): for an operation that stores no record. It throws if the request should not be sent.
// - send(write, body, stored): for a record that takes several requests. write(body) sends the operation's own.
// - what(place): the record's name in a sentence. creation: options of createForm(), for a path that creates records but cannot be read.
// - title, about, deletion, caveat: texts for the page's head, the question before deleting, and the message after a change.
// - name, verb, next(place): a new record's suggested name, its button, and the page after it. actions(place): buttons in the head.
import {dataAt} from "../../base/api.js";
import {h} from "../../base/dom.js";
import {suggester} from "../../base/inputs.js";
import {notice, sure} from "../../base/parts.js";
import {checkValidity} from "../../engines/pki/validity.js";
import {SCHEDULE} from "../snapshots/schedule.js";
import {AWS_ACCOUNT, AWS_ROLE} from "./presets/aws.js";
import {CONNECTION, DATABASE_ROLE} from "./presets/database.js";
import {GROUP, NEW_GROUP} from "./presets/groups.js";
import {ENGINE_TUNING, METHOD_TUNING} from "./presets/mounts.js";
import {JWT_ROLE, OWN_PROVIDER, PROVIDER, SSO_ROLE} from "./presets/oidc.js";

const LDAP = {
  fields: {url: {}, starttls: {}, certificate: {}, binddn: {}, bindpass: {}, userdn: {}, userattr: {}, groupdn: {}, token_policies: {},
    token_ttl: {description: "If empty, the login method's default applies: 32 days, unless that was changed."}, token_max_ttl: {}},
  caveat: "The directory was not contacted, so a wrong address or password shows only at a login. Try one now.",
};

const DOMAIN_RULES = ["allow_subdomains", "allow_bare_domains", "allow_glob_domains", "allow_any_name"];

const allows = (role, ...rules) => rules.some(name => String(role[name]) === "true");

/** Throws if the role's rules make a domain useless. A "*" matches only as a glob, or literally as the domain itself. */
function checkDomains(role) {
  const starred = role.allowed_domains.find(domain => domain.includes("*"));
  if (starred && !allows(role, "allow_glob_domains", "allow_bare_domains", "allow_any_name"))
    throw new Error(`${starred} would match no name. Enter the domain without "*" and allow its subdomains, or allow glob domains under "More settings".`);
  if (!allows(role, ...DOMAIN_RULES)) throw new Error("This role would refuse every name in its domains. Allow their subdomains, or the domains themselves.");
}

const CA_CERTIFICATE = {check: checkValidity};

const PKI_ROLE = {
  fields: {allowed_domains: {}, allow_subdomains: {initial: true}, allow_bare_domains: {}, key_type: {}, key_bits: {}, ttl: {}, max_ttl: {}},
  async prepare(changes, stored) {
    const role = {...stored, ...changes};
    if (stored && !["allowed_domains", ...DOMAIN_RULES].some(name => name in changes)) return changes;
    if (role.allowed_domains?.length > 0) checkDomains(role);
    else if (!allows(role, "allow_any_name")) // such a role has its uses, such as URIs or sign-verbatim
      await sure("Save a role without domains?", {about: 'It will refuse every host name, except perhaps localhost. To issue for yours, fill in "Allowed domains".', verb: "Save anyway"});
    return changes;
  },
};

/** Splits a list of users at commas and spaces, except inside a {{template}}. */
const usersIn = list => list?.match(/(?:\{\{.*?\}\}|[^\s,])+/g) ?? [];

const firstUser = list => usersIn(list).find(user => user !== "*") ?? "";

const signs = ({key_type: type}) => type !== "otp";

/** New roles are meant for people, so they permit a terminal. */
const SSH_ROLE = {
  about: "Anyone with access to this role can log in as these users.", deletion: "Certificates that it has signed stay valid until they expire or are revoked.",
  fields: {allowed_users: {}, default_user: {}, ttl: {initial: "8h", when: signs}, key_type: {initial: "ca", options: [["ca", "Signed certificates"], ["otp", "One-time passwords"]]},
    generate_lease: {label: "Certificates can be revoked", when: signs,
      description: "Each gets a lease, and is also revoked when the login that requested it ends. Servers must fetch the revocation list."},
    allow_user_certificates: {initial: true, when: signs}, allow_host_certificates: {when: signs},
    allowed_domains: {when: values => signs(values) && values.allow_host_certificates}, cidr_list: {when: values => !signs(values)}},
  folded: {default_extensions: {initial: {"permit-pty": ""}, when: signs}},
  connect({allowed_users: users, default_user: first}) {
    const suggest = suggester(first);
    users.input.addEventListener("input", () => suggest(firstUser(users.read())));
  },
  prepare(changes, stored) {
    if (!("allowed_users" in changes)) return changes;
    const users = usersIn(changes.allowed_users), user = changes.default_user ?? stored?.default_user;
    if (usersIn(stored?.allowed_users).includes(user) && !users.includes(user) && !users.includes("*"))
      throw new Error(`${user} is the default user, but would no longer be among the allowed users. Change or clear "Default user".`);
    return {...changes, allowed_users: users.join()};
  },
};

const ENFORCEMENT = {
  about: "Which logins need a code. Leave out those that programs use.",
  fields: {mfa_method_ids: {required: true}, auth_method_accessors: {}, identity_group_ids: {}, identity_entity_ids: {}, auth_method_types: {}},
  async prepare(changes, stored) {
    if (stored) return changes;
    const own = (await dataAt("identity/mfa/keys").catch(() => null))?.methods, isAtRisk = own && !own.some(one => one.has_key && changes.mfa_method_ids.includes(one.method_id));
    await sure("Require a code from now on?", {about: "Those who have not enrolled can no longer log in, until an administrator enrols them.", verb: "Require it",
      details: isAtRisk && notice("warn", h("p", null, "You have not enrolled. If this applies to your own login, you lock yourself out."))});
    return changes;
  },
};

const DEFAULT_VERSIONS = 10;

/** A lower limit takes effect only with a later save of a secret, whose author knows nothing of it. */
const KV_LIMITS = {
  async prepare(changes, stored) {
    const limit = Number(changes.max_versions) || DEFAULT_VERSIONS;
    const present = stored?.versions ? Object.keys(stored.versions).length : stored?.max_versions || DEFAULT_VERSIONS;
    if (stored && "max_versions" in changes && limit < present)
      await sure("Keep fewer versions?", {about: "When a secret is next saved, its versions beyond this limit are destroyed. That cannot be undone.", verb: "Keep fewer"});
    return changes;
  },
};

/** Keyed by "kind path". */
export const PRESETS = {
  "auth/jwt /role/{name}": JWT_ROLE,
  "auth/ldap /config": LDAP,
  "auth/oidc /config": PROVIDER,
  "auth/oidc /role/{name}": SSO_ROLE,
  "aws /config/root": AWS_ACCOUNT,
  "aws /roles/{name}": AWS_ROLE,
  "database /config/{name}": CONNECTION,
  "database /roles/{name}": DATABASE_ROLE,
  "identity /group": NEW_GROUP,
  "identity /group/id/{id}": GROUP,
  "identity /mfa/login-enforcement/{name}": ENFORCEMENT,
  "identity /oidc/provider/{name}": OWN_PROVIDER,
  "kv /config": KV_LIMITS,
  "kv /metadata/{path}": KV_LIMITS,
  "pki /issuer/{issuer_ref}/sign-intermediate": CA_CERTIFICATE,
  "pki /issuers/generate/root/{exported}": CA_CERTIFICATE,
  "pki /roles/{name}": PKI_ROLE,
  "pki /root/generate/{exported}": CA_CERTIFICATE,
  "pki /root/rotate/{exported}": CA_CERTIFICATE,
  "pki /root/sign-intermediate": CA_CERTIFICATE,
  "ssh /roles/{role}": SSH_ROLE,
  "sys /auth/{path}/tune": METHOD_TUNING,
  "sys /mounts/auth/{path}/tune": METHOD_TUNING,
  "sys /mounts/{path}/tune": ENGINE_TUNING,
  "sys /storage/raft/snapshot-auto/config/{name}": SCHEDULE,
};
