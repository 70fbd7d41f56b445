// SPDX-License-Identifier: Apache-2.0
// Certificates: issued, looked at, downloaded, revoked, and which of them end soon.
import {Refused, keys, names, read, write} from "../base/api.js";
import {go, h, link} from "../base/dom.js";
import {icon} from "../base/icons.js";
import {action, badge, button, choice, download, empty, field, head, longList, notice, panel, problem, when} from "../base/parts.js";
import {certificatePage, issuedView} from "./pki/certificate.js";

const DAY = 86400;

function ends(certificate) {
  const left = (Date.parse(certificate.not_after) - Date.now()) / 1000;
  return left < 0 ? badge("expired") : badge(["expires ", when(certificate.not_after)], left < 7 * DAY ? "bad" : left < 30 * DAY ? "warn" : "");
}

/** All certificates; those that end next come first, and those that have ended last. */
async function certificates(mount) {
  const info = (await read(`${mount}certs/detailed`, {list: "true"}).catch(error => {
    if (error instanceof Refused && error.status === 404) return null;
    throw error;
  }))?.data?.key_info ?? {};
  const now = Date.now();
  const rank = ({not_after: end}) => (Date.parse(end) < now ? 1e15 - Date.parse(end) / 1e3 : Date.parse(end));
  return Object.entries(info).map(([serial, of]) => ({...of, serial})).sort((a, b) => rank(a) - rank(b));
}

function listOf(mount, all) {
  const row = one => h("a", {href: link("pki", `${mount}${one.serial}`)}, icon("certificate"),
    h("span", null, one.common_name || one.dns_names?.[0] || one.serial), " ", h("small", null, ends(one)));
  const list = h("div", null, longList(all, row));
  const search = h("input", {type: "search", placeholder: "Find a certificate by name", ariaLabel: "Find a certificate by name", oninput() {
    const matches = one => [one.common_name, ...(one.dns_names ?? []), one.serial].join(" ").toLowerCase().includes(this.value.toLowerCase());
    list.replaceChildren(longList(all.filter(matches), row));
  }});
  return [h("div", {className: "find", role: "search"}, icon("search"), search), panel(null, list)];
}

async function issueForm(mount, shown) {
  const roles = await keys(`${mount}roles`);
  const role = roles.length > 0 ? choice(roles, roles[0], {name: "role"}) : h("input", {name: "role", required: true, autocomplete: "off"});
  const name = h("input", {name: "common_name", required: true, placeholder: "shop.example.com", autocomplete: "off", spellcheck: false});
  const others = h("input", {name: "alt_names", autocomplete: "off", spellcheck: false});
  const ttl = h("input", {name: "ttl", autocomplete: "off"});
  return panel("Issue a certificate", h("form", null, field("Role", role, roles.length === 0 && "There are no roles yet, or you may not list them."), field("Name", name),
    field("Other names", others, "Separated by commas"), field("Valid for", ttl, "For example 720h. Leave empty for the role's default"),
    h("div", {className: "actions"}, button("Issue", async () => {
      const body = {common_name: name.value, alt_names: others.value, ...(ttl.value && {ttl: ttl.value})};
      shown.replaceChildren(issuedView(mount, (await write(`${mount}issue/${role.value}`, body)).data));
      shown.scrollIntoView({block: "start"});
    }, {kind: "main"}), action("New role", link("paths", mount, {at: "/roles/{name}", verb: "post"}), {kind: "quiet"}))));
}

/** Where there is no authority yet, making one is all there is to do. */
function beginning(mount) {
  const name = h("input", {name: "common_name", placeholder: "Example Root CA", autocomplete: "off"});
  const ttl = h("input", {name: "ttl", value: "87600h", autocomplete: "off"});
  return panel("This engine has no certificate authority yet", h("form", null, field("Common name", name), field("Valid for", ttl, "87600h is ten years"),
    h("div", {className: "actions"}, button("Create a root certificate", async () => {
      await write(`${mount}root/generate/internal`, {common_name: name.value, ttl: ttl.value});
      go(link("pki", mount));
    }, {kind: "main"}), action("Import one, or have it signed elsewhere", link("paths", mount), {kind: "quiet"}))));
}

async function overview(mount) {
  const issuers = await names(`${mount}issuers`);
  const top = head(mount, {trail: [["Secrets", link("secrets")]], actions: [issuers.length > 0 && button("Download the CA certificate", async () => {
    download("ca.pem", (await read(`${mount}cert/ca`)).data.certificate);
  }), action("All settings", link("paths", mount), {image: "sliders"})]});
  if (issuers.length === 0) return [top, beginning(mount)];
  const shown = h("section", {role: "status"});
  const list = await certificates(mount).then(all => {
    const soon = all.filter(one => Date.parse(one.not_after) > Date.now() && Date.parse(one.not_after) < Date.now() + 7 * DAY * 1000).length;
    return [soon > 0 && notice("warn", h("p", null, soon === 1 ? "One certificate expires within a week." : `${soon} certificates expire within a week.`)),
      all.length > 0 ? listOf(mount, all) : empty("Nothing has been issued yet.")];
  }, problem);
  return [top, shown, h("div", {className: "side"}, h("div", null, list), await issueForm(mount, shown))];
}

export default function pkiPage(place) {
  const serial = /[^/]*$/.exec(place)[0];
  const mount = place.slice(0, place.length - serial.length);
  return serial ? certificatePage(mount, serial) : overview(mount);
}
