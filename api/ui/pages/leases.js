// SPDX-License-Identifier: Apache-2.0
// The leases of credentials and logins, grouped by purpose. All leases are loaded, so that the filter misses none.
import {REVOKING} from "../base/answer.js";
import {attempt, each, mounts, read, revokeAt, write} from "../base/api.js";
import {again, h, link} from "../base/dom.js";
import {filtered, folderListing, longTable, matches, wordsOf} from "../base/list.js";
import {announce} from "../base/messages.js";
import {badge, button, countdown, counted, empty, head, incomplete, problem, when} from "../base/parts.js";
import {may} from "../base/rights.js";

const LOOKUP = "sys/leases/lookup/";
const QUERY = {list: "true", detailed: "true", holders: "true", state: "pending,active,revoking,failing"};
const STATES = {pending: ["being created"], revoking: ["being revoked", "warn"], failing: ["cannot be revoked", "bad"]};

async function allPages(prefix) {
  const pages = [];
  let cursor = "";
  do {
    const {data} = await read(LOOKUP + prefix, {...QUERY, cursor});
    pages.push(data.leases);
    cursor = data.next_cursor;
  } while (cursor);
  return pages.flat();
}

/**
 * Returns the top-level folders that the token may list. The default policy's rule for sys/leases/lookup outranks a wildcard
 * below it, but only for the top-level list.
 */
async function topFolders() {
  const all = ["auth/", ...Object.keys((await mounts()).secret)], isListable = await Promise.all(all.map(name => may(`list ${LOOKUP}${name}`)));
  return all.filter((_, n) => isListable[n]);
}

/**
 * Returns {leases, refused}. If the prefix may not be listed, collects the leases of the subfolders known from policies and
 * mounts.
 */
async function leasesBelow(prefix) {
  const {value, refused} = await attempt(allPages(prefix));
  if (value) return {leases: value};
  const known = new Set([...(await folderListing(LOOKUP + prefix)).names.filter(name => name.endsWith("/")), ...(prefix ? [] : await topFolders())]);
  const leases = (await each([...known], name => leasesBelow(prefix + name))).flatMap(below => below.leases);
  return {leases: [...new Map(leases.map(lease => [lease.lease_id, lease])).values()], refused}; // deduplicated: one mount's path may lie inside another of these folders
}

const prefixOf = ({lease_id: id}) => id.replace(/[^/]*$/, "");
const isLogin = prefix => prefix.startsWith("auth/");

/** Returns the name of whoever logged in, plus the role, which applications usually have. */
function holderOf({display_name: name = "", meta}) {
  const role = meta?.role_name ?? meta?.role ?? "";
  return name.includes(role) ? name : `${name} ${role}`.trim();
}

const textOf = lease => `${prefixOf(lease)} ${lease.role} ${holderOf(lease)} ${STATES[lease.state]?.[0] ?? ""}`;
const identifiersOf = lease => [lease.lease_id, ...(lease.names ?? []), holderOf(lease)];

/**
 * Filters leases. An exact ID, key or holder selects only exact matches: "userpass-dev" must not revoke the leases of
 * "userpass-dev2".
 */
function select(leases, typed) {
  const exact = typed ? leases.filter(lease => identifiersOf(lease).includes(typed)) : [], words = wordsOf(typed);
  return exact.length > 0 ? exact : leases.filter(lease => matches(textOf(lease), words));
}

/** "auth/userpass/login/ann/" → "Logins of ann"; "database/creds/shop/" → "Credentials for shop" */
function purpose(prefix, role) {
  const steps = prefix.split("/").filter(Boolean);
  if (!isLogin(prefix)) return `Credentials for ${steps.at(-1)}`;
  if (steps[1] === "token") return role ? `Tokens of the role ${role}` : "Tokens created directly";
  return role ? `Logins with the role ${role}` : steps.length > 3 ? `Logins of ${steps.at(-1)}` : "Logins";
}

const revoke = ({lease_id}) => revokeAt("sys/leases/revoke", {lease_id});

async function revokeEach(leases) {
  const errors = (await each(leases, lease => revoke(lease).then(() => null, error => error))).filter(Boolean);
  announce(errors.length > 0 ? "warn" : "", `Revoked ${leases.length - errors.length} of ${counted(leases.length, "lease")}. ${errors[0]?.message ?? ""}`);
  again();
}

const LOGIN_CONSEQUENCE = "Tokens and credentials that were created with them stop working, too, except credentials that are marked "
  + "\"outlives its login\". To end those as well, revoke their holder under People.";
const consequence = prefix => (isLogin(prefix) ? LOGIN_CONSEQUENCE : REVOKING);

/**
 * All credentials of a role are revoked by prefix in one request. Logins are revoked one by one, because several roles share a
 * path. So are filtered leases.
 */
function revokeAll(leases, title, typed, {kind, named}) {
  const prefix = prefixOf(leases[0]), whole = !typed && !isLogin(prefix) && `sys/leases/revoke-prefix/${prefix.slice(0, -1)}`;
  const work = async () => (whole && await may(`sudo ${whole}`) ? revokeAt(whole).then(again) : revokeEach(leases));
  const text = typed ? `Revoke these ${leases.length.toLocaleString("en")}` : "Revoke all";
  return button(text, work, {kind, ariaLabel: named ? `${text}: ${title}` : null, needs: ["update sys/leases/revoke", ...(whole ? [`sudo ${whole}`] : [])],
    asks: [`${title}: revoke ${counted(leases.length, "lease")}${typed && ` matching "${typed}"`}?`, {about: consequence(prefix), verb: "Revoke"}]});
}

const SOME = 3; // the number of holders that a row names

function groupRow(leases, typed) {
  const prefix = prefixOf(leases[0]), role = isLogin(prefix) ? leases[0].role : "", title = purpose(prefix, role);
  const holders = [...new Set(leases.map(holderOf).filter(Boolean))];
  return [
    h("a", {href: link("leases", prefix, {role, ...(typed && {filter: typed})})}, title),
    holders.slice(0, SOME).join(", ") + (holders.length > SOME ? ` and ${holders.length - SOME} more` : ""), h("code", null, prefix), leases.length.toLocaleString("en"),
    h("div", {className: "actions"}, revokeAll(leases, title, typed, {kind: "quiet danger", named: true})),
  ];
}

function groupsView(leases, typed) {
  const groups = [...Map.groupBy(leases, lease => `${prefixOf(lease)} ${lease.role}`)].sort(([a], [b]) => a.localeCompare(b));
  return longTable(["For", "Held by", "Path", "Leases", ""], groups, ([, group]) => groupRow(group, typed));
}

/** Renders a lease's state or remaining time. The time is missing if the token may not look the lease up. */
function timeOf({state, expire_time: ends, revoke_error: error}) {
  if (state in STATES) return [badge(...STATES[state]), error && h("small", null, " ", error)];
  return ends ? countdown((Date.parse(ends) - Date.now()) / 1000) : ends === null && "never";
}

function leaseRow(lease, title) {
  const {lease_id: id, issue_time: issued, renewable, entity_id: entity} = lease;
  const holder = holderOf(lease), short = lease.names?.[0] ?? id.split("/").at(-1).slice(0, 16), time = h("span", null, timeOf(lease));
  const renew = async () => time.replaceChildren(countdown((await write("sys/leases/renew", {lease_id: id})).lease_duration));
  const end = async () => {
    const warnings = await revoke(lease);
    time.replaceChildren(warnings.length > 0 ? badge("revoked, with a warning", "warn") : badge("revoked", "bad"));
    actions.replaceChildren();
  };
  const actions = h("div", {className: "actions"}, renewable && button("Renew", renew, {kind: "quiet", needs: "update sys/leases/renew"}),
    button("Revoke", end, {kind: "quiet danger", needs: "update sys/leases/revoke",
      asks: [`${title}: revoke the lease ${short}${holder && ` of ${holder}`}?`, {about: consequence(id), verb: "Revoke"}]}));
  return [[h("code", null, short), lease.outlives_token && [" ", badge("outlives its login")]], entity ? h("a", {href: link("people", `entity/${entity}`)}, holder) : holder, issued && when(issued), time, actions];
}

const leasesView = title => (leases, typed) => [
  h("div", {className: "actions total"}, counted(leases.length, "lease"), revokeAll(leases, title, typed, {kind: "danger"})),
  longTable(["Lease", "Held by", "Since", "Expires in", ""], leases.toSorted((a, b) => (b.issue_time ?? "").localeCompare(a.issue_time ?? "")), lease => leaseRow(lease, title))];

/** If `role` is given, even as "", the page shows the leases of one row of the overview. */
export default async function leasesPage(prefix, {role, filter = ""}) {
  const {leases: all, refused} = await leasesBelow(prefix);
  const isGroup = role !== undefined, title = isGroup ? purpose(prefix, role) : "Leases";
  const leases = isGroup ? all.filter(lease => prefixOf(lease) === prefix && (!isLogin(prefix) || lease.role === role)) : all;
  const top = head(title, prefix ? {trail: [["Leases", link("leases")]], about: prefix} : {about: "Credentials and logins that are in use now. Each works until it expires or you revoke it."});
  if (leases.length === 0) return [top, refused ? problem(refused) : empty("There are no active leases here that you may list.")];
  return [top, filtered("Filter by role, holder or path", leases, isGroup ? leasesView(title) : groupsView, {select, value: filter}),
    incomplete("Some leases may be missing", refused)];
}
