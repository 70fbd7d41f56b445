// SPDX-License-Identifier: Apache-2.0
// One-time passwords: the current code of a shared account, and keys for authenticator apps.
import {attempt, dataAt, read, write} from "../base/api.js";
import {go, h, link} from "../base/dom.js";
import {createForm, deletion, form} from "../base/form.js";
import {icon} from "../base/icons.js";
import {password, select, text} from "../base/inputs.js";
import {filtered, listing, listView, longList} from "../base/list.js";
import {guarded, markSaved} from "../base/once.js";
import {action, button, copier, countdown, empty, head, notice, panel} from "../base/parts.js";
import {newKeyView} from "../base/totp_key.js";

const trailOf = mount => [["Secrets", link("secrets")], [mount, link("totp", mount)]];

async function overview(mount) {
  const row = name => h("a", {href: link("totp", mount + name)}, icon("clock"), name);
  const keys = await listing(`${mount}keys`, [`${mount}code/`]);
  return [
    head(mount, {trail: [["Secrets", link("secrets")]], about: "Generates and verifies time-based one-time passwords.", actions: [
      action("New key", link("totp", mount, {new: 1}), {kind: "main", image: "plus", needs: `write ${mount}keys/*`}), action("All settings", link("paths", mount), {image: "sliders"})]}),
    listView(keys, all => filtered("Find a key", all, hits => longList(hits, row)), empty("There are no keys yet.")),
    keys.refused && form({fields: [text("name", "Key, by its name", {required: true})], verb: "Open", kind: "", submit: ({name}) => go(link("totp", mount + name))}),
  ];
}

const generatedView = async (name, page, key) =>
  guarded(`the key ${name}`, await newKeyView(key, action("Continue", page, {kind: "main", onclick: ({target}) => markSaved(target)})));

/** Services show a key as a URL, or in groups of four characters. */
function keyOf({source, secret, issuer, account_name}) {
  if (source === "generate") return {generate: true, issuer, account_name};
  return secret.trim().startsWith("otpauth:") ? {url: secret.trim()} : {key: secret.replace(/\s/g, "").toUpperCase()};
}

function newPage(mount) {
  const isGenerated = ({source}) => source === "generate", href = ({name}) => link("totp", mount + name);
  return [head("New key", {trail: trailOf(mount)}), createForm({
    fields: [
      text("name", "Name", {required: true, "data-first": ""}),
      select("source", "Purpose", [["import", "Show codes for another service"], ["generate", "Verify codes from an app"]]),
      password("secret", "Key from that service", {required: true, when: values => !isGenerated(values), help: "The text beside its QR code, or an otpauth:// URL"}),
      text("issuer", "Issuer", {required: true, when: isGenerated, help: "The name of your service, as the app shows it"}),
      text("account_name", "Account", {required: true, when: isGenerated}),
    ],
    what: ({name}) => `the key ${name}`, path: ({name}) => `${mount}keys/${name}`, href, body: keyOf, cancel: link("totp", mount),
    done: (values, answer) => (isGenerated(values) ? generatedView(values.name, href(values), answer.data) : go(href(values))),
  })];
}

/** A code is removed when it expires. `generated` and `expire_time` are both by the server's clock, so the browser's clock does not matter. */
function codePanel(path) {
  const shown = h("div", {className: "actions", role: "status"});
  const show = async () => {
    shown.replaceChildren();
    const {code, generated, expire_time: end} = (await read(path)).data;
    shown.replaceChildren(h("span", null, h("code", {className: "otp"}, code), " ",
      h("small", null, "valid for ", countdown(end - generated, () => shown.replaceChildren("The code has expired.")))), copier(() => code) ?? "");
  };
  return panel("Current code", shown, h("div", {className: "actions"}, button("Show the code", show, {kind: "main", needs: `read ${path}`})));
}

const verification = path => form({
  fields: [h("h2", null, "Verify a code"), text("code", "Code", {required: true, inputMode: "numeric"})], verb: "Verify", kind: "", needs: `update ${path}`,
  submit: async body => ((await write(path, body)).data.valid ? "The code is valid." : notice("bad", h("p", null, "The code is not valid."))),
});

async function keyPage(mount, name) {
  const path = `${mount}keys/${name}`, {value: key} = await attempt(dataAt(path)); // a token may be allowed to use a key but not to read it
  if (key === null) throw new Error(`There is no key ${name} in ${mount}.`);
  const drop = deletion({what: `the key ${name} of ${mount}`, path, record: key, href: link("totp", mount), about: "Its codes can no longer be generated or verified. This cannot be undone."});
  return [head(name, {trail: trailOf(mount), about: key && [key.issuer, key.account_name].filter(Boolean).join(": "), actions: drop}),
    h("div", {className: "halves"}, codePanel(`${mount}code/${name}`), verification(`${mount}code/${name}`))];
}

export default function totpPage(place, query) {
  const [, mount, name] = /^(.*\/)([^/]*)$/.exec(place);
  if (query.new) return newPage(mount);
  return name ? keyPage(mount, name) : overview(mount);
}
