// SPDX-License-Identifier: Apache-2.0
// My account: the password and the authenticator of whoever is logged in.
import {ask, write} from "../base/api.js";
import {again, h, link} from "../base/dom.js";
import {form} from "../base/form.js";
import {password} from "../base/inputs.js";
import {announce} from "../base/messages.js";
import {head, panel} from "../base/parts.js";
import {may} from "../base/rights.js";
import {authenticatorsPanel, generatePath} from "./people/authenticators.js";
import {mountsOf} from "./people/methods.js";

const passwordForm = path => form({
  fields: [password("password", "New password", {required: true}), password("repeated", "Repeat it", {required: true})], verb: "Change password", name: path, className: "",
  async submit(values, {discard}) {
    if (values.password !== values.repeated) throw new Error("The two passwords differ.");
    await write(path, {password: values.password});
    discard();
    announce("", "Your password was changed. Your other sessions have ended. This one works until it expires, and is not renewed.");
    again();
  },
});

async function passwordPanel(token) {
  const [, mount, name] = /^auth\/(.+\/)login\/([^/]+)$/.exec(token.path) ?? [], path = `auth/${mount}users/${name}/password`;
  const isUserpass = (await mountsOf(["userpass"])).some(one => one.path === mount);
  return panel("Password", isUserpass && await may(`update ${path}`) ? passwordForm(path)
    : h("p", null, mount ? "You cannot change it here: your directory manages it, or your policies do not allow it." : "You did not log in with a password that Coffer stores."));
}

const howToEnrol = async () => (await may("update identity/mfa/method/totp") && await may(`update ${generatePath()}`)
  ? ["There is no MFA method yet. ", h("a", {href: link("mfa", "method")}, "Create one"), ", and then enrol here."]
  : ["To enrol one, you need an MFA method from your administrator, and the right to update ", h("code", null, generatePath()), "."]);

async function ownAuthenticators(token) {
  const reason = token.entity_id ? await howToEnrol() : "This token belongs to no person, so it cannot have one.";
  return (token.entity_id && await authenticatorsPanel()) || panel("Authenticator", h("p", null, reason));
}

export default async function accountPage() {
  const token = (await ask("GET", "auth/token/lookup-self", {prefer: "return=representation"})).data;
  return [head("My account", {about: `Logged in as ${token.person_name ?? token.display_name}`}), await Promise.all([passwordPanel(token), ownAuthenticators(token)])];
}
