// SPDX-License-Identifier: Apache-2.0
// The PKI pages: issue, view, download and revoke certificates, and see which expire soon.
import {names, read, write} from "../base/api.js";
import {again, h, link} from "../base/dom.js";
import {download} from "../base/download.js";
import {form} from "../base/form.js";
import {commaList, nameFrom, text} from "../base/inputs.js";
import {listing} from "../base/list.js";
import {action, button, head} from "../base/parts.js";
import {ifAllowed, may} from "../base/rights.js";
import {namesPanel, placeOf} from "../pages/paths/place.js";
import {certificatePage, detailsOf, issuedView} from "./pki/certificate.js";
import {certificateList} from "./pki/list.js";
import {checkValidity} from "./pki/validity.js";

const isAddress = name => /^[\d.]+$|:/.test(name);

async function issueForm(mount, onIssued) {
  const roles = await listing(`${mount}roles`, [`${mount}issue/`]);
  const issue = async ({role, common_name, alt_names: others, ttl}) => {
    const {data} = await write(`${mount}issue/${role}`, {common_name, alt_names: others.filter(name => !isAddress(name)).join(), ip_sans: others.filter(isAddress), ...(ttl && {ttl})});
    onIssued(data.serial_number).catch(() => {}); // the private key must be shown, whatever happens to the list
    return issuedView(mount, common_name, data);
  };
  return ifAllowed(`update ${mount}issue/*`, form({
    fields: [h("h2", null, "Issue a certificate"), nameFrom("role", "Role", roles, roles.names.length === 0 && !roles.refused && {help: "There are no roles yet"}),
      text("common_name", "Name", {placeholder: "shop.example.com"}), commaList("alt_names", "Other names", {help: "Host names and IP addresses, separated by commas"}),
      text("ttl", "Valid for", {help: "For example 720h. Leave empty for the role's default"})],
    verb: "Issue", submit: issue,
  }));
}

/** The list of roles is hidden from users who may only issue with them. */
const rolesPanel = async mount => await may([`read ${mount}roles/*`, `write ${mount}roles/*`]) && namesPanel(await placeOf(mount, "/roles/{name}"));

/** Checks for an issuer first, because the server would add a second root next to one that a colleague has just created. */
async function createRoot(mount, {external_key_ref: key, ...values}) {
  await checkValidity(values, {mount});
  if ((await names(`${mount}issuers`)).length > 0) throw new Error(`Somebody else has created an authority in ${mount} meanwhile. Nothing was changed: reload the page.`);
  await write(`${mount}root/generate/${key ? "kms" : "internal"}`, {...values, ...(key && {external_key_ref: key})});
  again();
}

/** The form for a root certificate, which is all that a mount without an authority shows. */
const beginning = mount => form({
  fields: [h("h2", null, "This engine has no certificate authority yet"), text("common_name", "Common name", {required: true, placeholder: "Example Root CA"}),
    text("ttl", "Valid for", {value: "87600h", help: "87600h is ten years"}),
    text("external_key_ref", "Key in an HSM or KMS", {placeholder: "config:key",
      help: "A key from sys/external-keys that is granted to this engine. Leave empty to generate a key in Coffer"})],
  verb: "Create a root certificate", needs: [`update ${mount}root/generate/internal`, `update ${mount}root/generate/kms`], submit: values => createRoot(mount, values),
  actions: action("Import one, or have it signed elsewhere", link("paths", mount), {kind: "quiet"}),
});

async function overview(mount) {
  const issuers = await names(`${mount}issuers`);
  const top = head(mount, {trail: [["Secrets", link("secrets")]], actions: [issuers.length > 0 && button("Download the CA certificate", async () => {
    download("ca.pem", (await read(`${mount}cert/ca`)).data.certificate);
  }), action("All settings", link("paths", mount), {image: "sliders"})]});
  if (issuers.length === 0) return [top, beginning(mount)];
  const onIssued = async serial => {
    const info = list.add && await detailsOf(mount, serial); // a role with no_store leaves no stored certificate
    if (info) list.add(serial, info);
  };
  const [list, issuing, roles] = await Promise.all([certificateList(mount), issueForm(mount, onIssued), rolesPanel(mount)]);
  return [top, h("div", {className: "side"}, h("div", null, list.element), h("div", null, issuing, roles))];
}

export default function pkiPage(place) {
  const serial = /[^/]*$/.exec(place)[0];
  const mount = place.slice(0, place.length - serial.length);
  return serial ? certificatePage(mount, serial) : overview(mount);
}
