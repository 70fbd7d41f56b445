// SPDX-License-Identifier: Apache-2.0
// SSH: a public key in, a signed one out.
import {names, orElse, read, Refused, write} from "../base/api.js";
import {again, go, h, link} from "../base/dom.js";
import {action, button, choice, copier, download, empty, field, head, panel} from "../base/parts.js";

/** ssh finds the certificate of id_ed25519 by this name, beside it. */
const fileOf = key => `id_${/^(?:sk-)?(?:ssh-|ecdsa)?(ed25519|rsa|)/.exec(key)[1] || "ecdsa"}-cert.pub`;

/** What everybody may know; null where there is none yet. */
async function authorityOf(mount) {
  const answer = await read(`${mount}public_key`).catch(error => {
    if (error instanceof Refused) return null;
    throw error;
  });
  return answer?.file.text() ?? null;
}

function signing(mount, roles) {
  const role = roles ? choice(roles, roles[0], {name: "role"}) : h("input", {name: "role", required: true, autocomplete: "off"});
  const key = h("textarea", {name: "public_key", rows: 4, placeholder: "ssh-ed25519 AAAA…", spellcheck: false, "data-first": ""});
  const user = h("input", {name: "valid_principals", autocomplete: "off"});
  const out = h("div", {role: "status"});
  const sign = async () => {
    const {signed_key: signed} = (await write(`${mount}sign/${role.value}`, {public_key: key.value, ...(user.value && {valid_principals: user.value})})).data;
    const file = fileOf(key.value.trim());
    out.replaceChildren(h("p", null, "Save it beside your key, as ", h("code", null, `~/.ssh/${file}`), ". ssh then uses it automatically."),
      h("pre", null, signed), h("div", {className: "actions"}, button("Download", () => download(file, signed), {type: "button", kind: "main"}), copier(() => signed)));
  };
  return panel("Sign your key", h("form", null, field("Role", role), field("Public key", key, "The content of ~/.ssh/id_ed25519.pub"), field("Log in as", user, "Leave empty for the role's default"),
    h("div", {className: "actions"}, button("Sign", sign, {kind: "main"}))), out);
}

const serverNeeds = authority => panel("Server setup", h("p", null, "Save this key in a file on each server, and set TrustedUserCAKeys in sshd_config to that file."), h("pre", null, authority), copier(() => authority));

/** A role for people: they get a terminal. */
function rolePage(mount) {
  const name = h("input", {name: "name", required: true, autocomplete: "off", "data-first": ""});
  const users = h("input", {name: "allowed_users", required: true, autocomplete: "off", placeholder: "deploy"});
  const ttl = h("input", {name: "ttl", value: "8h", autocomplete: "off"});
  return [head("New role", {trail: [["Secrets", link("secrets")], [mount, link("ssh", mount)]], about: "Anyone with access to this role can have their key signed to log in as these users."}),
    h("form", {className: "panel"}, field("Name", name), field("Users on the servers", users, "One or more, separated by commas. The first is the default."), field("Certificates are valid for", ttl),
      h("div", {className: "actions"}, button("Create", async () => {
        if (!name.value || !users.value) throw new Error("Give the role a name, and at least one user.");
        await write(`${mount}roles/${name.value}`, {key_type: "ca", allow_user_certificates: true, allowed_users: users.value.replace(/\s/g, ""),
          default_user: users.value.split(",")[0].trim(), ttl: ttl.value, default_extensions: {"permit-pty": ""}});
        go(link("ssh", mount));
      }, {kind: "main"}), action("All options", link("paths", mount, {at: "/roles/{role}", verb: "post"}), {kind: "quiet"})))];
}

async function overview(mount) {
  const [roles, authority] = await Promise.all([orElse(null, names(`${mount}roles`)), authorityOf(mount)]);
  const create = button("Create the authority", async () => {
    await write(`${mount}config/ca`, {key_type: "ed25519"});
    again();
  }, {kind: "main"});
  const newRole = (kind = "") => action("New role", link("ssh", mount, {new: "role"}), {kind, image: "plus"});
  return [
    head(mount, {trail: [["Secrets", link("secrets")]], about: "Signs SSH keys. Servers that trust this authority accept a signed key until its certificate expires.",
      actions: [authority && roles?.length !== 0 && newRole(), action("All settings", link("paths", mount), {image: "sliders"})]}),
    !authority ? empty("This engine has no certificate authority yet.", create)
      : [roles?.length === 0 ? empty("There are no roles yet. A role defines which users people may log in as.", newRole("main")) : signing(mount, roles), serverNeeds(authority)],
  ];
}

export default (mount, {new: made}) => (made ? rolePage(mount) : overview(mount));
