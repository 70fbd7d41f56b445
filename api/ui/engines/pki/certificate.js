// SPDX-License-Identifier: Apache-2.0
// One certificate.
import {described, each, orElse, read, write} from "../../base/api.js";
import {again, h, link} from "../../base/dom.js";
import {download} from "../../base/download.js";
import {hiddenValues} from "../../base/hidden.js";
import {shownOnce} from "../../base/once.js";
import {badge, button, copier, head, notice, panel, table} from "../../base/parts.js";
import {when} from "../../base/when.js";
import {alternativeNames, isIssuedBy} from "./x509.js";

/** Fetches a certificate's names and dates from the detailed list, as a page of one entry that starts just before its serial. Undefined if it is not listed. */
export async function detailsOf(mount, serial) {
  const answer = await orElse(null, read(`${mount}certs/detailed`, {list: "true", after: serial.slice(0, -1), limit: 1}));
  return answer?.data?.key_info?.[serial];
}

const lines = parts => `${parts.map(part => part.trim()).join("\n")}\n`;

/** The certificate and the chain of its own issuer. Of several issuers with the same name and key, the default one is preferred. */
async function withChain(mount, pem) {
  const ids = Object.entries(await described(`${mount}issuers`)).sort(([, a], [, b]) => b.is_default - a.is_default).map(([id]) => id);
  const issuers = await each(ids, async id => (await read(`${mount}issuer/${id}/json`)).data);
  const itself = issuers.find(({certificate}) => certificate.trim() === pem.trim()), issuer = issuers.find(({certificate}) => isIssuedBy(pem, certificate));
  if (!itself && !issuer) throw new Error(`The issuer of this certificate is no longer in ${mount}, so its chain is not known.`);
  return lines(itself ? itself.ca_chain : [pem, ...issuer.ca_chain]);
}

const save = (label, name, get) => button(label, async () => download(name, await get()), {type: "button"});

const fileName = text => (text || "certificate").replace(/[^\w.-]+/g, "_");

/** Renders the response to an issue request, which holds the only copy of the private key. */
export function issuedView(mount, name, {certificate, private_key: key, ca_chain: chain = [], serial_number: serial}) {
  return shownOnce(`the private key of ${name || serial}`, panel(name ? `Your certificate for ${name}` : "Your certificate", notice("warn", h("p", null, "The private key is shown only once. Download it now: the server does not store it.")),
    h("div", {className: "actions"}, save("Download all in one file", "bundle.pem", () => lines([certificate, ...chain, key])), save("Certificate and chain", "certificate.pem", () => lines([certificate, ...chain])),
      save("Private key", "private-key.pem", () => lines([key])), h("a", {className: "button quiet", href: link("pki", mount + serial)}, "View details")),
    h("details", null, h("summary", null, "As text"), hiddenValues({certificate, private_key: key, chain: lines(chain)}))));
}

export async function certificatePage(mount, serial) {
  const [{data}, about = {}] = await Promise.all([read(`${mount}cert/${serial}`), detailsOf(mount, serial)]);
  const revoked = Number(data.revocation_time) > 0;
  const names = alternativeNames(data.certificate), title = about.common_name || names[0] || serial;
  const pem = () => data.certificate;
  const revocation = button("Revoke", () => write(`${mount}revoke`, {serial_number: serial}).then(again), {kind: "danger", needs: `update ${mount}revoke`,
    asks: [`Revoke the certificate of ${title}?`, {about: "Clients that check the revocation list will reject it. This cannot be undone.", verb: "Revoke"}]});
  const rows = [["Names", names.join(", ")], ["Issued by", about.issuer], ["Valid from", about.not_before && when(about.not_before)],
    ["Valid until", about.not_after && [when(about.not_after), ` – ${new Date(about.not_after).toLocaleString()}`]],
    ["Key", about.key_type && `${about.key_type} ${about.key_bits || ""}`], ["Serial number", h("code", null, serial)]];
  return [
    head(title, {trail: [["Secrets", link("secrets")], [mount, link("pki", mount)]], about: revoked ? [badge("revoked", "bad"), " ", when(data.revocation_time * 1000)] : null, actions: [
      save("Download", `${fileName(title)}.pem`, pem), save("With its chain", `${fileName(title)}-chain.pem`, () => withChain(mount, pem())),
      !revoked && revocation]}),
    panel(null, table(null, rows.filter(([, value]) => value))),
    panel("Certificate", h("pre", null, pem()), copier(pem)),
  ];
}
