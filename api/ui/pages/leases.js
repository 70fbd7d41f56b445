// SPDX-License-Identifier: Apache-2.0
// What is lent out: credentials and logins, by what they are for.
import {each, names, write} from "../base/api.js";
import {again, h, link} from "../base/dom.js";
import {icon} from "../base/icons.js";
import {badge, button, countdown, empty, head, panel, sure, table, when} from "../base/parts.js";

const LOOKED_UP = 300; // leases that are asked for one by one; of more, only the names are known

/** Everything that has leases below a prefix: [{prefix, leases: ["…"]}]. */
async function groupsBelow(prefix) {
  const keys = await names(`sys/leases/lookup/${prefix}`);
  const leases = keys.filter(key => !key.endsWith("/"));
  const below = await each(keys.filter(key => key.endsWith("/")), key => groupsBelow(prefix + key));
  return [...(leases.length > 0 ? [{prefix, leases}] : []), ...below.flat()];
}

/** What the server knows of leases; null in the place of one that has ended meanwhile. */
const lookUp = (prefix, leases) => each(leases, async key => (await write("sys/leases/lookup", {lease_id: prefix + key}).catch(() => null))?.data ?? null);

/** As whom somebody logged in; applications mostly have a role besides. */
function holderOf({display_name: name = "", meta}) {
  const role = meta?.role_name ?? meta?.role ?? "";
  return name.includes(role) ? name : `${name} ${role}`.trim();
}

/** "auth/userpass/login/ann/" → "Login of ann"; "database/creds/shop/" → "Credentials of shop" */
function purpose(prefix) {
  const steps = prefix.split("/").filter(Boolean);
  if (steps[0] === "auth") return steps[1] === "token" ? "Tokens created directly" : steps.length > 3 ? `Logins of ${steps.at(-1)}` : "Logins";
  return `Credentials for ${steps.at(-1)}`;
}

const revokeAll = (prefix, done) => button("Revoke all", async () => {
  if (!await sure(`Revoke everything below ${prefix}?`, {about: "These credentials or logins stop working immediately.", verb: "Revoke all"})) return;
  await write(`sys/leases/revoke-prefix/${prefix.replace(/\/$/, "")}`);
  done();
}, {kind: "quiet danger", ariaLabel: `Revoke all of ${prefix}`});

async function overview() {
  const top = head("Leases", {about: "Credentials and logins that are in use now. Each works until it expires or you revoke it."});
  const groups = await groupsBelow("");
  if (groups.length === 0) return [top, empty("There are no active leases.")];
  let rest = LOOKED_UP;
  const holders = await each(groups, async ({prefix, leases}) => {
    const isLogin = prefix.startsWith("auth/"); // its path says whose it is
    rest -= isLogin ? 0 : leases.length;
    if (isLogin || rest < 0) return "";
    return [...new Set((await lookUp(prefix, leases)).filter(Boolean).map(holderOf))].join(", ");
  });
  const body = table(["For", "Held by", "Path", "Leases", ""], groups.map(({prefix, leases}, n) => [
    h("a", {href: link("leases", prefix)}, purpose(prefix)), holders[n], h("code", null, prefix), leases.length.toLocaleString("en"), h("div", {className: "actions"}, revokeAll(prefix, again))]));
  return [top, filter("Filter by role, user or path", body), panel(null, body)];
}

/** A field that leaves those rows of a table that have what is typed. */
function filter(label, {tBodies: [body]}) {
  const search = h("input", {type: "search", placeholder: label, ariaLabel: "Filter", "data-first": "", oninput() {
    for (const row of body.rows) row.hidden = !row.textContent.toLowerCase().includes(this.value.toLowerCase());
  }});
  return h("div", {className: "find", role: "search"}, icon("search"), search);
}

function leaseRow(lease) {
  const {id, issue_time: issued, ttl, renewable, expire_time: ends, entity_id: entity} = lease;
  const time = h("span", null, ends ? countdown(ttl) : "never");
  const actions = h("div", {className: "actions"},
    renewable && button("Renew", async () => time.replaceChildren(countdown((await write("sys/leases/renew", {lease_id: id})).lease_duration)), {kind: "quiet"}),
    button("Revoke", async () => {
      await write("sys/leases/revoke", {lease_id: id});
      time.replaceChildren(badge("revoked", "bad"));
      actions.replaceChildren();
    }, {kind: "quiet danger"}));
  const holder = holderOf(lease);
  return [entity ? h("a", {href: link("people", `entity/${entity}`)}, holder) : holder, h("code", null, id.split("/").at(-1).slice(0, 16)), when(issued), time, actions];
}

async function groupPage(prefix) {
  const keys = await names(`sys/leases/lookup/${prefix}`);
  const folders = keys.filter(key => key.endsWith("/"));
  const all = keys.filter(key => !key.endsWith("/"));
  const known = (await lookUp(prefix, all.slice(0, LOOKED_UP))).filter(Boolean);
  const body = table(["Held by", "Lease", "Since", "Expires in", ""], known.map(leaseRow));
  return [
    head(purpose(prefix), {trail: [["Leases", link("leases")]], about: prefix, actions: keys.length > 0 && revokeAll(prefix, again)}),
    folders.length > 0 && panel("By role or person", h("ul", {className: "known"}, folders.map(key => h("li", null, h("a", {href: link("leases", prefix + key)}, key))))),
    known.length > 1 && filter("Filter by person or application", body), known.length > 0 && panel(null, body),
    all.length > LOOKED_UP && h("p", null, `${(all.length - LOOKED_UP).toLocaleString("en")} more are not shown.`),
    keys.length === 0 && empty("There are no active leases here."),
  ];
}

export default prefix => (prefix ? groupPage(prefix) : overview());
