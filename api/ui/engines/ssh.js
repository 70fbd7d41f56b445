// SPDX-License-Identifier: Apache-2.0
// The SSH engine's page, which signs public keys.
import {described, each, orElse, read, Refused, revokeAt, write} from "../base/api.js";
import {again, h, link} from "../base/dom.js";
import {download} from "../base/download.js";
import {form} from "../base/form.js";
import {nameFrom, text, textArea} from "../base/inputs.js";
import {listing} from "../base/list.js";
import {action, button, copier, empty, head, notice, panel, table} from "../base/parts.js";
import {ifAllowed, may} from "../base/rights.js";
import {namespace} from "../base/session.js";
import {when} from "../base/when.js";

const ROLES_READ_MAX = 50; // with more roles, none is read: each would take a request

/** Returns the file name under which ssh looks for a key's certificate, such as id_ed25519-cert.pub. */
const fileOf = key => `id_${/^(?:sk-)?(?:ssh-|ecdsa)?(ed25519|rsa|)/.exec(key)[1] || "ecdsa"}-cert.pub`;

/** Returns the authority's public key, which needs no permission, or null if there is no authority yet. */
async function authorityOf(mount) {
  const answer = await read(`${mount}public_key`).catch(error => {
    if (error instanceof Refused && [400, 404].includes(error.status)) return null;
    throw error;
  });
  return answer?.file.text() ?? null;
}

const roleLink = (mount, role) => link("paths", mount, {at: "/roles/{role}", role});

/** Leaves out the roles that are known not to sign users' keys. The list has each role's type, but only a read shows that a role is just for hosts. */
async function userRoles(mount, {names, refused}) {
  if (refused) return {names, refused};
  const info = await described(`${mount}roles`), signers = names.filter(name => info[name]?.key_type !== "otp");
  const isReadable = await Promise.all(signers.map(name => signers.length <= ROLES_READ_MAX && may(`read ${mount}roles/${name}`)));
  const roles = await each([...signers.keys()], n => isReadable[n] && orElse(null, read(`${mount}roles/${signers[n]}`)));
  return {names: signers.filter((_, n) => roles[n]?.data?.allow_user_certificates !== false)};
}

/** After the revocation, a notice replaces the whole view of the certificate, which is of no use any more. */
const revocation = (id, shown) => button("Revoke", async () => {
  await revokeAt("sys/leases/revoke", {lease_id: id});
  shown.replaceChildren(notice("", h("p", null, "The certificate was revoked. Servers refuse it once they have fetched the revocation list.")));
}, {type: "button", kind: "danger", needs: "update sys/leases/revoke",
  asks: ["Revoke this certificate?", {about: "Servers that fetch the revocation list will refuse it. Open sessions go on. This cannot be undone.", verb: "Revoke"}]});

function signedView(mount, role, file, {lease_id: lease, data: {signed_key: signed, serial_number: serial, expiration}}) {
  const shown = h("div"), facts = [["Serial number", [h("code", null, serial), h("small", null, ` (${BigInt(`0x${serial}`)} in sshd's log)`)]], ["Expires", when(expiration * 1000)]];
  if (!lease) facts.push(["Revocation", ["Not possible: this role gives its certificates no lease. ", ifAllowed(`update ${mount}roles/${role}`, h("a", {href: roleLink(mount, role)}, "Change the role"))]]);
  shown.append(h("p", null, "Save it beside your key, as ", h("code", null, `~/.ssh/${file}`), ". ssh then uses it automatically."), h("pre", null, signed), table(null, facts),
    h("div", {className: "actions"}, button("Download", () => download(file, signed), {type: "button", kind: "main"}), copier(() => signed), lease && revocation(lease, shown)));
  return shown;
}

function signing(mount, roles) {
  if (roles.names.length === 0 && !roles.refused) return empty("No role signs the keys of users. The present ones are for hosts or one-time passwords.");
  const sign = async ({role, public_key: key, valid_principals: user}) =>
    signedView(mount, role, fileOf(key.trim()), await write(`${mount}sign/${role}`, {public_key: key, ...(user && {valid_principals: user})}));
  return form({verb: "Sign", submit: sign, fields: [h("h2", null, "Sign your key"), nameFrom("role", "Role", roles),
    textArea("public_key", "Public key", {required: true, placeholder: "ssh-ed25519 AAAA…", help: "The content of ~/.ssh/id_ed25519.pub", "data-first": ""}),
    text("valid_principals", "Log in as", {help: "Leave empty for the role's default"})]});
}

function serverNeeds(mount, authority) {
  const list = `${location.origin}/v1/${namespace() ? `${namespace()}/` : ""}${mount}krl`;
  return panel("Server setup", h("p", null, "Save this key in a file on each server, and set TrustedUserCAKeys in sshd_config to that file."), h("pre", null, authority), copier(() => authority),
    h("h3", null, "Revocation list"), h("p", null, "A server refuses revoked certificates only if it fetches this list regularly, which needs no token. ",
      "The scripts in Coffer's deploy/ssh folder set that up: see “Revoke SSH certificates” in the manual."), h("pre", null, list), copier(() => list, "Copy", "the list's address"));
}

const rolesPanel = (mount, roles) => roles.length > 0 && ifAllowed(`read ${mount}roles/*`,
  panel("Roles", h("ul", {className: "known"}, roles.map(role => h("li", null, h("a", {href: roleLink(mount, role)}, role))))));

export default async function sshPage(mount) {
  const [roles, authority] = await Promise.all([listing(`${mount}roles`, [`${mount}sign/`]), authorityOf(mount)]);
  const hasNoRoles = roles.names.length === 0 && !roles.refused;
  const create = button("Create the authority", async () => {
    // The server refuses a second authority too, but its message advises deleting the one that a colleague has just created.
    if (await authorityOf(mount)) throw new Error(`Somebody else has created an authority in ${mount} meanwhile. Nothing was changed: reload the page.`);
    await write(`${mount}config/ca`, {key_type: "ed25519"});
    again();
  }, {kind: "main", needs: `write ${mount}config/ca`});
  const newRole = (kind = "") => action("New role", link("paths", mount, {at: "/roles/{role}", verb: "post"}), {kind, image: "plus", needs: `write ${mount}roles/*`});
  return [
    head(mount, {trail: [["Secrets", link("secrets")]], about: "Signs SSH keys. Servers that trust this authority accept a signed key until its certificate expires.",
      actions: [authority && action("Revocable certificates", link("leases", mount), {image: "clock", needs: `list sys/leases/lookup/${mount}*`}),
        authority && !hasNoRoles && newRole(), action("All settings", link("paths", mount), {image: "sliders"})]}),
    !authority ? empty("This engine has no certificate authority yet.", create)
      : [hasNoRoles ? empty("There are no roles yet. A role defines which users people may log in as.", newRole("main")) : signing(mount, await userRoles(mount, roles)), rolesPanel(mount, roles.names), serverNeeds(mount, authority)],
  ];
}
