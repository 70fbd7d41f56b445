// SPDX-License-Identifier: Apache-2.0
// The PKI pages: issue, view, download and revoke certificates, and see which expire soon.
import {attempt, described, names, read, write} from "../base/api.js";
import {again, h, link} from "../base/dom.js";
import {form} from "../base/form.js";
import {icon} from "../base/icons.js";
import {commaList, nameFrom, text} from "../base/inputs.js";
import {filtered, listing, longList} from "../base/list.js";
import {action, badge, button, download, empty, head, incomplete, notice, problem, when} from "../base/parts.js";
import {ifAllowed, may} from "../base/rights.js";
import {namesPanel, placeOf} from "../pages/paths/place.js";
import {certificatePage, issuedView} from "./pki/certificate.js";

const DAY_MS = 86400000;

const leftMs = ({not_after: end}) => Date.parse(end) - Date.now();
const isInForce = certificate => !certificate.isRevoked && leftMs(certificate) > 0;

function state(certificate) {
  if (!isInForce(certificate)) return badge(certificate.isRevoked ? "revoked" : "expired");
  const days = leftMs(certificate) / DAY_MS;
  return badge(["expires ", when(certificate.not_after)], days < 7 ? "bad" : days < 30 ? "warn" : "");
}

/** Sorts certificates by soonest expiry, with expired and revoked ones last. */
function sorted(info, revoked) {
  const rank = certificate => (isInForce(certificate) ? leftMs(certificate) : 1e15 - leftMs(certificate) / 1e3);
  return Object.entries(info).map(([serial, of]) => ({...of, serial, isRevoked: revoked.has(serial)})).sort((a, b) => rank(a) - rank(b));
}

function listOf(mount, all) {
  const row = one => h("a", {href: link("pki", `${mount}${one.serial}`)}, icon("certificate"),
    h("span", null, one.common_name || one.dns_names?.[0] || one.serial), " ", h("small", null, state(one)));
  const soon = all.filter(one => isInForce(one) && leftMs(one) < 7 * DAY_MS).length;
  return [soon > 0 && notice("warn", h("p", null, soon === 1 ? "One certificate expires within a week." : `${soon} certificates expire within a week.`)),
    filtered("Find a certificate by name", all, hits => longList(hits, row), {text: one => [one.common_name, ...(one.dns_names ?? []), one.serial].join(" ")})];
}

/** Lists the issued certificates. A user who may only issue gets a note instead. */
async function certificatesView(mount) {
  const [{value: info, refused}, revoked] = await Promise.all([attempt(described(`${mount}certs/detailed`)), attempt(names(`${mount}certs/revoked`))]);
  if (refused) return await may(`update ${mount}issue/*`) ? incomplete("Issued certificates are not shown", refused) : problem(refused);
  const all = sorted(info, new Set(revoked.value));
  return all.length === 0 ? empty("Nothing has been issued yet.") : [incomplete("Some of these may be revoked", revoked.refused), listOf(mount, all)];
}

const isAddress = name => /^[\d.]+$|:/.test(name);

async function issueForm(mount) {
  const roles = await listing(`${mount}roles`, [`${mount}issue/`]);
  const issue = async ({role, common_name, alt_names: others, ttl}) => issuedView(mount, (await write(`${mount}issue/${role}`,
    {common_name, alt_names: others.filter(name => !isAddress(name)).join(), ip_sans: others.filter(isAddress), ...(ttl && {ttl})})).data);
  return ifAllowed(`update ${mount}issue/*`, form({
    fields: [h("h2", null, "Issue a certificate"), nameFrom("role", "Role", roles, roles.names.length === 0 && !roles.refused && {help: "There are no roles yet"}),
      text("common_name", "Name", {placeholder: "shop.example.com"}), commaList("alt_names", "Other names", {help: "Host names and IP addresses, separated by commas"}),
      text("ttl", "Valid for", {help: "For example 720h. Leave empty for the role's default"})],
    verb: "Issue", submit: issue,
  }));
}

/** Hidden from users who may only use the roles. */
const rolesPanel = async mount => await may([`read ${mount}roles/*`, `write ${mount}roles/*`]) && namesPanel(await placeOf(mount, "/roles/{name}"));

/** Checks for an issuer first, because the server would add a second root next to one that a colleague has just created. */
async function createRoot(mount, {external_key_ref: key, ...values}) {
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
  const [list, issuing, roles] = await Promise.all([certificatesView(mount), issueForm(mount), rolesPanel(mount)]);
  return [top, h("div", {className: "side"}, h("div", null, list), h("div", null, issuing, roles))];
}

export default function pkiPage(place) {
  const serial = /[^/]*$/.exec(place)[0];
  const mount = place.slice(0, place.length - serial.length);
  return serial ? certificatePage(mount, serial) : overview(mount);
}
