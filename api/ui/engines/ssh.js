// SPDX-License-Identifier: Apache-2.0
// SSH: a public key in, a signed one out.
import {read, Refused, write} from "../base/api.js";
import {again, go, h, link} from "../base/dom.js";
import {createForm, form} from "../base/form.js";
import {commaList, nameFrom, text, textArea} from "../base/inputs.js";
import {listing} from "../base/list.js";
import {action, button, copier, download, empty, head, panel} from "../base/parts.js";

/** ssh finds the certificate of id_ed25519 by this name, beside it. */
const fileOf = key => `id_${/^(?:sk-)?(?:ssh-|ecdsa)?(ed25519|rsa|)/.exec(key)[1] || "ecdsa"}-cert.pub`;

/** What everybody may know; null where there is none yet. */
async function authorityOf(mount) {
  const answer = await read(`${mount}public_key`).catch(error => {
    if (error instanceof Refused && [400, 404].includes(error.status)) return null;
    throw error;
  });
  return answer?.file.text() ?? null;
}

function signing(mount, roles) {
  const sign = async ({role, public_key: key, valid_principals: user}) => {
    const {signed_key: signed} = (await write(`${mount}sign/${role}`, {public_key: key, ...(user && {valid_principals: user})})).data;
    const file = fileOf(key.trim());
    return [h("p", null, "Save it beside your key, as ", h("code", null, `~/.ssh/${file}`), ". ssh then uses it automatically."),
      h("pre", null, signed), h("div", {className: "actions"}, button("Download", () => download(file, signed), {type: "button", kind: "main"}), copier(() => signed))];
  };
  return form({verb: "Sign", submit: sign, fields: [h("h2", null, "Sign your key"), nameFrom("role", "Role", roles),
    textArea("public_key", "Public key", {required: true, placeholder: "ssh-ed25519 AAAA…", help: "The content of ~/.ssh/id_ed25519.pub", "data-first": ""}),
    text("valid_principals", "Log in as", {help: "Leave empty for the role's default"})]});
}

const serverNeeds = authority => panel("Server setup", h("p", null, "Save this key in a file on each server, and set TrustedUserCAKeys in sshd_config to that file."), h("pre", null, authority), copier(() => authority));

/** A role for people: they get a terminal. */
const rolePage = mount => [
  head("New role", {trail: [["Secrets", link("secrets")], [mount, link("ssh", mount)]], about: "Anyone with access to this role can have their key signed to log in as these users."}),
  createForm({
    fields: [text("name", "Name", {required: true, "data-first": ""}),
      commaList("allowed_users", "Users on the servers", {required: true, placeholder: "deploy", help: "One or more, separated by commas. The first is the default."}),
      text("ttl", "Certificates are valid for", {value: "8h"})],
    what: ({name}) => `the role ${name}`, path: ({name}) => `${mount}roles/${name}`, href: ({name}) => link("paths", mount, {at: "/roles/{role}", role: name}),
    body: ({allowed_users: users, ttl}) => ({key_type: "ca", allow_user_certificates: true, allowed_users: users.join(), default_user: users[0], ttl, default_extensions: {"permit-pty": ""}}),
    done: () => go(link("ssh", mount)), actions: action("All options", link("paths", mount, {at: "/roles/{role}", verb: "post"}), {kind: "quiet"}),
  }),
];

async function overview(mount) {
  const [roles, authority] = await Promise.all([listing(`${mount}roles`, [`${mount}sign/`]), authorityOf(mount)]);
  const hasNoRoles = roles.names.length === 0 && !roles.refused;
  const create = button("Create the authority", async () => {
    // The server would put a new one in the place of a colleague's.
    if (await authorityOf(mount)) throw new Error(`Somebody else has created an authority in ${mount} meanwhile. Nothing was changed: reload the page.`);
    await write(`${mount}config/ca`, {key_type: "ed25519"});
    again();
  }, {kind: "main", needs: `write ${mount}config/ca`});
  const newRole = (kind = "") => action("New role", link("ssh", mount, {new: "role"}), {kind, image: "plus", needs: `write ${mount}roles/*`});
  return [
    head(mount, {trail: [["Secrets", link("secrets")]], about: "Signs SSH keys. Servers that trust this authority accept a signed key until its certificate expires.",
      actions: [authority && !hasNoRoles && newRole(), action("All settings", link("paths", mount), {image: "sliders"})]}),
    !authority ? empty("This engine has no certificate authority yet.", create)
      : [hasNoRoles ? empty("There are no roles yet. A role defines which users people may log in as.", newRole("main")) : signing(mount, roles), serverNeeds(authority)],
  ];
}

export default (mount, {new: made}) => (made ? rolePage(mount) : overview(mount));
