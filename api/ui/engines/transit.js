// SPDX-License-Identifier: Apache-2.0
// The transit pages: encrypt, decrypt, sign and verify text. The key never leaves the server.
import {attempt, dataAt, write} from "../base/api.js";
import {go, h, link} from "../base/dom.js";
import {createForm, form} from "../base/form.js";
import {icon} from "../base/icons.js";
import {exactText, select, text, textArea} from "../base/inputs.js";
import {filtered, listing, listView, longList} from "../base/list.js";
import {announce} from "../base/messages.js";
import {action, badge, button, copier, empty, head, notice} from "../base/parts.js";
import {ifAllowed, may} from "../base/rights.js";

const USES = ["encrypt", "decrypt", "sign", "verify"];
const KINDS = [["aes256-gcm96", "Encrypt (AES-256)"], ["ed25519", "Sign (Ed25519)"], ["ecdsa-p256", "Sign (ECDSA P-256)"], ["rsa-4096", "Encrypt and sign (RSA 4096)"]];

/** The API takes and returns base64, but users type and read text. */
function toBase64(plain) {
  let bytes = "";
  for (const byte of new TextEncoder().encode(plain)) bytes += String.fromCharCode(byte);
  return btoa(bytes);
}

function fromBase64(encoded) {
  try {
    return new TextDecoder("utf-8", {fatal: true}).decode(Uint8Array.from(atob(encoded), one => one.charCodeAt(0)));
  } catch {
    return `(binary data, in base64:)\n${encoded}`;
  }
}

const newKey = mount => ifAllowed(`write ${mount}keys/*`, createForm({
  fields: [h("h2", null, "New key"), text("name", "Name", {required: true}), select("type", "Purpose", KINDS)],
  what: ({name}) => `the key ${name}`, path: ({name}) => `${mount}keys/${name}`, href: ({name}) => link("transit", mount + name),
}));

const openByName = mount => form({fields: [text("key", "Key, by its name", {required: true})], verb: "Open", kind: "", submit: ({key}) => go(link("transit", mount + key))});

async function overview(mount) {
  const keys = await listing(`${mount}keys`, USES.map(use => `${mount}${use}/`));
  const row = name => h("a", {href: link("transit", mount + name)}, icon("key"), name);
  const list = listView(keys, all => filtered("Find a key", all, hits => longList(hits, row)), empty("There are no keys yet."));
  return [head(mount, {trail: [["Secrets", link("secrets")]], about: "Encrypts and signs data with keys that never leave this server.",
    actions: action("All settings", link("paths", mount), {image: "sliders"})}), h("div", {className: "side"}, h("div", null, list, keys.refused && openByName(mount)), newKey(mount))];
}

const output = result => [h("pre", {className: "result"}, result), copier(() => result)];

const verdict = ({valid}) => (valid ? notice("", h("p", null, "The signature is valid.")) : notice("bad", h("p", null, "The signature does not match this text and key.")));

/** For each use: the key's property that allows it, its inputs, the request for their values, and the view of the answer. */
const TOOLS = {
  encrypt: ["supports_encryption", {plain: "Text"}, ({plain}) => ({plaintext: toBase64(plain)}), data => output(data.ciphertext)],
  decrypt: ["supports_decryption", {cipher: "Encrypted text"}, ({cipher}) => ({ciphertext: cipher.trim()}), data => output(fromBase64(data.plaintext))],
  sign: ["supports_signing", {plain: "Text"}, ({plain}) => ({input: toBase64(plain)}), data => output(data.signature)],
  verify: ["supports_signing", {plain: "Text", signature: "Signature"}, ({plain, signature}) => ({input: toBase64(plain), signature: signature.trim()}), verdict],
};

/** Keeps encrypt from creating a missing key: the server refuses this type for a new key, and ignores it for an existing one. */
const NO_NEW_KEY = {type: "ecdsa-p256"};

/** Encrypts without creating the key. If a policy forbids `type`, a read of the key checks that it exists instead. */
async function encrypt(path, body, keyPath) {
  if (!await may(`create ${path}`)) return write(path, body);
  return write(path, {...body, ...NO_NEW_KEY}).catch(async error => {
    const isForbidden = error.status === 403 && !error.approval;
    if (isForbidden && await dataAt(keyPath)) return write(path, body);
    throw isForbidden || error.message.includes(`key type ${NO_NEW_KEY.type} not supported`) ? new Error("This key does not exist. It may have been deleted. Nothing was encrypted.") : error;
  });
}

/** A derived key needs a context. If the key may not be read, it may be derived or not, so the input is optional. */
const contextInput = key => (!key || key.derived) && exactText("context", "Context",
  {required: Boolean(key), help: key ? "This key derives another for each context. Enter it as text, not in base64" : "Only for a derived key"});

function tool(use, mount, name, key) {
  const path = `${mount}${use}/${name}`;
  const [, inputs, request, view] = TOOLS[use], verb = use[0].toUpperCase() + use.slice(1), send = body => (use === "encrypt" ? encrypt(path, body, `${mount}keys/${name}`) : write(path, body));
  return ifAllowed(`write ${path}`, form({verb, fields: [h("h2", null, verb), Object.entries(inputs).map(([field, label]) => textArea(field, label)), contextInput(key)],
    submit: async ({context, ...values}) => view((await send({...request(values), ...(context && {context: toBase64(context)})})).data)}));
}

async function keyPage(mount, name) {
  const path = `${mount}keys/${name}`, {value: key, refused} = await attempt(dataAt(path)); // a token may be allowed to use a key but not to read it
  if (refused && !await may(USES.map(use => `write ${mount}${use}/${name}`))) throw refused;
  if (key === null) throw new Error(`There is no key ${name} in ${mount}.`);
  const version = h("span", null, key?.latest_version);
  const rotate = async () => { // the page stays, with what is typed and shown on it
    version.textContent = (await write(`${path}/rotate`)).data.latest_version;
    announce("", `${name} was rotated to version ${version.textContent}.`);
  };
  const rotation = button("Rotate", rotate, {needs: `update ${path}/rotate`,
    asks: [`Rotate ${name}?`, {about: "New data is encrypted with a new version of the key. Older data can still be decrypted.", verb: "Rotate"}]});
  return [
    head(name, {trail: [["Secrets", link("secrets")], [mount, link("transit", mount)]], about: key && [badge(key.type), " version ", version],
      actions: [rotation, key && action("Settings", link("paths", mount, {at: "/keys/{name}/config", name}), {image: "sliders"})]}),
    h("div", {className: "halves"}, USES.filter(use => !key || key[TOOLS[use][0]]).map(use => tool(use, mount, name, key))),
  ];
}

export default function transitPage(place) {
  const name = /[^/]*$/.exec(place)[0];
  const mount = place.slice(0, place.length - name.length);
  return name ? keyPage(mount, name) : overview(mount);
}
