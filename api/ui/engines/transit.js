// SPDX-License-Identifier: Apache-2.0
// Encryption and signatures: text in, text out. The key stays where it is.
import {names, read, Refused, write} from "../base/api.js";
import {again, go, h, link} from "../base/dom.js";
import {icon} from "../base/icons.js";
import {action, badge, button, choice, copier, empty, field, head, longList, notice, panel, problem, sure} from "../base/parts.js";

const KINDS = [["aes256-gcm96", "Encrypt (AES-256)"], ["ed25519", "Sign (Ed25519)"], ["ecdsa-p256", "Sign (ECDSA P-256)"], ["rsa-4096", "Encrypt and sign (RSA 4096)"]];

/** The API takes and gives base64 of bytes; people have texts. */
function toBase64(text) {
  let bytes = "";
  for (const byte of new TextEncoder().encode(text)) bytes += String.fromCharCode(byte);
  return btoa(bytes);
}

function fromBase64(text) {
  try {
    return new TextDecoder("utf-8", {fatal: true}).decode(Uint8Array.from(atob(text), one => one.charCodeAt(0)));
  } catch {
    return `(binary data, in base64:)\n${text}`;
  }
}

function newKey(mount) {
  const name = h("input", {name: "name", required: true, autocomplete: "off", spellcheck: false});
  const type = choice(KINDS, KINDS[0][0], {name: "type"});
  return panel("New key", h("form", null, field("Name", name), field("Purpose", type), h("div", {className: "actions"}, button("Create", async () => {
    if (!name.value) throw new Error("Give the key a name.");
    await write(`${mount}keys/${name.value}`, {type: type.value});
    go(link("transit", mount + name.value));
  }, {kind: "main"}))));
}

async function overview(mount) {
  const all = await names(`${mount}keys`).catch(error => {
    if (error instanceof Refused) return error;
    throw error;
  });
  const list = all instanceof Error ? problem(all) : all.length === 0 ? empty("There are no keys yet.")
    : panel(null, longList(all, name => h("a", {href: link("transit", mount + name)}, icon("key"), name)));
  return [head(mount, {trail: [["Secrets", link("secrets")]], about: "Encrypts and signs data with keys that never leave this server.",
    actions: action("All settings", link("paths", mount), {image: "sliders"})}), h("div", {className: "side"}, h("div", null, list), newKey(mount))];
}

/** A field, a button, and what comes out. */
function machine(title, inputs, verb, work) {
  const out = h("div", {role: "status"});
  const areas = inputs.map(label => h("textarea", {rows: 4, name: label.toLowerCase(), spellcheck: false}));
  return panel(title, h("form", null, inputs.map((label, n) => field(label, areas[n])), h("div", {className: "actions"}, button(verb, async () => {
    out.replaceChildren();
    const result = await work(...areas.map(area => area.value));
    out.replaceChildren(...(typeof result === "string" ? [h("pre", {className: "result"}, result), copier(() => result)].filter(Boolean) : [result]));
  }, {kind: "main"}))), out);
}

async function keyPage(mount, name) {
  const key = (await read(`${mount}keys/${name}`).catch(error => {
    if (error instanceof Refused && error.status === 403) return {data: null}; // who may use a key need not know it
    throw error;
  })).data;
  const at = verb => `${mount}${verb}/${name}`;
  const rotate = async () => {
    if (!await sure(`Rotate ${name}?`, {about: "New data is encrypted with a new version of the key. Older data can still be decrypted.", verb: "Rotate"})) return;
    await write(`${mount}keys/${name}/rotate`);
    again();
  };
  return [
    head(name, {trail: [["Secrets", link("secrets")], [mount, link("transit", mount)]], about: key && [badge(key.type), ` version ${key.latest_version}`],
      actions: key && [button("Rotate", rotate), action("Settings", link("paths", mount, {at: "/keys/{name}", name}), {image: "sliders"})]}),
    h("div", {className: "halves"},
      (!key || key.supports_encryption) && machine("Encrypt", ["Text"], "Encrypt", async text => (await write(at("encrypt"), {plaintext: toBase64(text)})).data.ciphertext),
      (!key || key.supports_decryption) && machine("Decrypt", ["Encrypted text"], "Decrypt", async text => fromBase64((await write(at("decrypt"), {ciphertext: text.trim()})).data.plaintext)),
      (!key || key.supports_signing) && [
        machine("Sign", ["Text"], "Sign", async text => (await write(at("sign"), {input: toBase64(text)})).data.signature),
        machine("Verify", ["Text", "Signature"], "Verify", async (text, signature) => ((await write(at("verify"), {input: toBase64(text), signature: signature.trim()})).data.valid
          ? notice("", h("p", null, "The signature is valid.")) : notice("bad", h("p", null, "The signature does not match this text and key.")))),
      ]),
  ];
}

export default function transitPage(place) {
  const name = /[^/]*$/.exec(place)[0];
  const mount = place.slice(0, place.length - name.length);
  return name ? keyPage(mount, name) : overview(mount);
}
