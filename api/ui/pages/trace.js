// SPDX-License-Identifier: Apache-2.0
// Traces a leaked credential to its holder. The value may be a token, so it is never put into the URL.
import {REVOKING} from "../base/answer.js";
import {dataAt, each, mounts, orElse, write} from "../base/api.js";
import {h} from "../base/dom.js";
import {expiry, holdingsHref, publicName, revokeOne, search, titleOf, unreadNotice} from "../base/holdings.js";
import {action, badge, button, empty, field, head, panel, table} from "../base/parts.js";
import {when} from "../base/when.js";

const NONE = "No credential matches. Revoked and expired ones are not listed. Static roles, batch tokens and some AWS sessions cannot be found this way, even if they work. "
  + "Search the audit log with coffer audit search -value.";

const CONSEQUENCES = {
  lease: REVOKING,
  token: "Its child tokens end too, and so do the credentials that any of them obtained. Credentials marked \"outlives its login\", certificates without a lease, "
    + "secret IDs and orphan tokens keep working.",
  secret_id: "Tokens from earlier logins keep working.",
};

const code = text => text && h("code", null, text);
const who = origin => origin && [origin.person_name ?? origin.display_name, origin.role && `, role ${origin.role}`, ", from ", code(origin.login_path)];

const holdingsLink = (text, origin) => origin?.entity_id && action(text, holdingsHref(origin));

function result(credential) {
  const {id, holder, created_by: creator} = credential, state = h("span", null, credential.state, " ", credential.revoke_error);
  const end = async () => {
    const answer = await revokeOne(credential);
    state.replaceChildren(answer?.warnings?.length > 0 ? badge("revoked, with a warning", "warn") : badge("revoked", "bad"));
    revoking[0].remove();
  };
  const about = [CONSEQUENCES[credential.type], credential.revoke_note].filter(Boolean).join(" ");
  const revoking = button(credential.type === "token" ? "Revoke this token" : "Revoke only this", end, {kind: "danger", asks: [`Revoke ${publicName(credential)}?`, {about, verb: "Revoke"}]});
  const facts = [
    ["Held by", who(holder) ?? (!creator && "not recorded, or in a parent namespace")], ["Created by", who(creator)], ["State", state],
    ["Accessor of its token", credential.type === "lease" && code(holder?.accessor)],
    ["Names", code(credential.names.join(", "))], ["ID", code(id)], ["Issued", credential.issue_time && when(credential.issue_time)], ["Expires", expiry(credential)],
  ];
  return panel(titleOf(credential), table(null, facts.filter(([, value]) => value)),
    h("div", {className: "actions"}, holdingsLink("Everything that its holder has", holder), holdingsLink("Everything that its creator has", creator), revoking));
}

/** The search skips revoked certificates, so the PKI mounts are asked for a value that may be a serial number. */
async function revokedCertificates(value) {
  const serial = /^[\da-f]{2}([:-]?[\da-f]{2}){0,19}$/i.test(value) && value.toLowerCase().match(/[\da-f]{2}/g).join(":");
  const paths = serial ? Object.entries((await mounts()).secret).filter(([, {type}]) => type === "pki").map(([path]) => path) : [];
  const times = await each(paths, async path => (await orElse(null, dataAt(`${path}cert/${serial}`)))?.revocation_time);
  return paths.flatMap((path, n) => (times[n] > 0 ? [panel(`Certificate at ${path}`,
    table(null, [["State", [badge("revoked", "bad"), " ", when(new Date(times[n] * 1000).toISOString())]], ["Serial number", code(serial)]]))] : []));
}

export default function tracePage() {
  const input = h("input", {name: "value", autocomplete: "off", spellcheck: false, "data-first": ""}), results = h("div", {role: "status"});
  const find = async () => {
    const {value} = input;
    results.replaceChildren();
    const found = await search(cursor => write("sys/leases/find", {value, cursor}));
    const panels = found.credentials.length > 0 ? found.credentials.map(result) : await revokedCertificates(value.trim());
    if (input.value === value) results.replaceChildren(h("div", null, unreadNotice(found), panels.length > 0 ? panels : empty(NONE)));
  };
  return [
    head("Trace a key", {about: "Find out who holds a credential, and revoke it."}),
    h("form", {className: "panel", oninput: () => results.replaceChildren()}, field("Credential", input, "An access key ID, an IAM or database user, a certificate's serial number, a lease ID, a token, a secret ID or an accessor."),
      h("div", {className: "actions"}, button("Trace", find, {kind: "main"}))),
    results,
  ];
}
