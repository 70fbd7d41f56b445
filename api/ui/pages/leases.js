// SPDX-License-Identifier: Apache-2.0
// The leases of credentials and logins, grouped by purpose, and the leases of one group.
import {REVOKING} from "../base/answer.js";
import {each, revokeAt, write} from "../base/api.js";
import {now} from "../base/clock.js";
import {again, h, link} from "../base/dom.js";
import {openFirst, searchField} from "../base/list.js";
import {announce} from "../base/messages.js";
import {badge, button, choice, countdown, counted, empty, head, incomplete, panel, problem, table} from "../base/parts.js";
import {may} from "../base/rights.js";
import {when} from "../base/when.js";
import {Listing, bestMatches} from "./leases/listing.js";

const STATES = {pending: ["being created"], lingering: ["ended, but still works", "warn"], revoking: ["being revoked", "warn"], failing: ["cannot be revoked", "bad"]};
const SHOWN_STATES = ["active", ...Object.keys(STATES)].join();
const ANY_ROLE = "*"; // the role of a group whose path has too many logins to tell their roles apart
const ROWS = 100;
const CHECKED_MAX = 20000; // leases that the overview reads, beyond its samples, to find failing revocations
const TYPING_MS = 200;

const isLogin = prefix => prefix.startsWith("auth/");
const isApproval = prefix => prefix.startsWith("sys/control-group/pending/");

/** Returns the name of whoever logged in, plus the role, which applications usually have. */
function holderOf({display_name: login = "", person_name: name = login, meta}) {
  const role = meta?.role_name ?? meta?.role ?? "";
  return name.includes(role) ? name : `${name} ${role}`.trim();
}

/** "auth/userpass/login/ann/" → "Logins of ann"; "database/creds/shop/" → "Credentials for shop" */
function purpose({path, role: given}) {
  const steps = path.split("/").filter(Boolean), role = given !== ANY_ROLE && given;
  if (isApproval(path)) return "Requests for approval";
  if (!isLogin(path)) return `Credentials for ${steps.at(-1)}`;
  if (steps[1] === "token") return role || steps.length > 3 ? `Tokens of the role ${role || steps.at(-1)}` : "Tokens created directly";
  return role ? `Logins with the role ${role}` : steps.length > 3 ? `Logins of ${steps.at(-1)}` : "Logins";
}

// ---- Reading. A search is {filter, state}, and a group {path, role}. ----

const queryOf = ({filter, state}) => ({filter, state: state || SHOWN_STATES});
const isNarrowed = ({filter, state}) => Boolean(filter || state);
/** How far a listing goes before the user asks for more: it searches 20,000 leases, or counts 1,200,000. */
const unasked = search => ({pages: isNarrowed(search) ? 4 : 12});

function listingOf({path, role}, search, view, keep = () => true) {
  const hasRole = isLogin(path) && role !== ANY_ROLE; // to the server, the role "" means any
  return new Listing(path, {...queryOf(search), shallow: "true", ...(hasRole && {role}), ...view}, item => (!hasRole || item.role === role || item.unread) && keep(item));
}

function sum(listing, {path, role}, parts) {
  const total = field => parts.reduce((n, part) => n + part[field], 0);
  return {path, role, count: total("count"), failing: total("failing"), holders: [...new Set(parts.flatMap(part => part.holders))],
    isSampled: parts.some(part => part.unread), isPartial: listing.isInside(path)};
}

/** Adds up the pages of a listing of groups. */
function groupsOf(listing) {
  const parts = bestMatches(listing.items), sampled = new Set(parts.filter(part => part.unread).map(part => part.path));
  const groupOf = ({path, role}) => ({path, role: !isLogin(path) ? "" : sampled.has(path) ? ANY_ROLE : role});
  return [...Map.groupBy(parts, part => `${part.path} ${groupOf(part).role}`)].sort(([a], [b]) => a.localeCompare(b)).map(([, same]) => sum(listing, groupOf(same[0]), same));
}

/**
 * The server reads only a sample of a large group, which may miss a revocation that fails. This counts all failing
 * revocations into `counts`, by path, for as many groups of credentials as CHECKED_MAX allows.
 */
async function countFailing(groups, counts) {
  let room = CHECKED_MAX;
  for (const {path, count} of groups.filter(group => group.isSampled && !group.isPartial && !isLogin(group.path) && !counts.has(group.path))) {
    if (count > room) continue;
    room -= count;
    const {items, refused} = await listingOf({path}, {filter: "", state: "failing"}, {groups: "true"}).more(Infinity);
    if (!refused) counts.set(path, items.reduce((n, part) => n + part.count, 0));
  }
}

const numberOf = ({count, isPartial}) => `${count.toLocaleString("en")}${isPartial ? "+" : ""}`;
const amountOf = group => (group.isPartial ? `${numberOf(group)} leases` : counted(group.count, "lease"));

// ---- Revoking ----

const revoke = ({lease_id}) => revokeAt("sys/leases/revoke", {lease_id});

async function revokeEach(leases) {
  const errors = (await each(leases, lease => revoke(lease).then(() => null, error => error))).filter(Boolean);
  announce(errors.length > 0 ? "warn" : "", `Revoked ${leases.length - errors.length} of ${counted(leases.length, "lease")}. ${errors[0]?.message ?? ""}`);
  again();
}

const LOGIN_CONSEQUENCE = "Tokens and credentials that were created with them stop working, too, except credentials that are marked "
  + "\"outlives its login\". To end those as well, revoke their holder under People.";
const APPROVAL_CONSEQUENCE = "A revoked request can no longer be approved or collected.";
const consequence = prefix => (isLogin(prefix) ? LOGIN_CONSEQUENCE : isApproval(prefix) ? APPROVAL_CONSEQUENCE : REVOKING);

/**
 * All credentials of a role are revoked by prefix in one request. Logins are revoked one by one, because several roles share a
 * path. So are filtered leases. Those are collected before the question, so that it names how many will be revoked.
 */
function revokeAll(group, search, {kind, named}) {
  const title = purpose(group), whole = !isNarrowed(search) && !isLogin(group.path) && `sys/leases/revoke-prefix/${group.path.slice(0, -1)}`;
  let leases = null;
  const asks = async () => {
    const listing = whole && await may(`sudo ${whole}`) ? null : await listingOf(group, search, {detailed: "true"}).more(Infinity);
    if (listing?.refused) throw listing.refused;
    leases = listing && bestMatches(listing.items);
    return [`${title}: revoke ${leases ? counted(leases.length, "lease") : amountOf(group)}${search.filter && ` matching "${search.filter}"`}?`, {about: consequence(group.path), verb: "Revoke"}];
  };
  const text = isNarrowed(search) ? `Revoke these ${numberOf(group)}` : "Revoke all";
  return button(text, () => (leases ? revokeEach(leases) : revokeAt(whole).then(again)),
    {kind, asks, ariaLabel: named ? `${text}: ${title}` : null, needs: ["update sys/leases/revoke", ...(whole ? [`sudo ${whole}`] : [])]});
}

// ---- Rows ----

const SOME = 3; // the number of holders that a row names

/** checked: the number of failing revocations in all of a sampled group, if that is known. */
function failingOf({path, role, failing, isSampled}, checked) {
  const count = checked ?? failing, isPartial = isSampled && checked === undefined;
  if (count > 0) return badge(`${numberOf({count, isPartial})} ${STATES.failing[0]}`, "bad");
  return isPartial && !isLogin(path) && h("small", null, h("a", {href: link("leases", path, {role, state: "failing"})}, "Look for failed revocations"));
}

function groupRow(group, search, checked) {
  const {path, role, holders, isSampled} = group, given = Object.entries(search).filter(([, value]) => value);
  const others = holders.length > SOME ? " and others" : isSampled && holders.length > 0 ? " and perhaps others" : "";
  return [
    h("a", {href: link("leases", path, [["role", role], ...given])}, purpose(group)), holders.slice(0, SOME).join(", ") + others, h("code", null, path),
    h("span", null, numberOf(group), " ", failingOf(group, checked)),
    h("div", {className: "actions"}, revokeAll(group, search, {kind: "quiet danger", named: true})),
  ];
}

/** Renders a lease's state or remaining time. The time is missing if the token may not look the lease up. */
function timeOf({state, expire_time: ends, revoke_error: error, works_until: until}) {
  if (state in STATES) return [badge(...STATES[state]), (error || until) && h("small", null, " ", error || ["expires ", when(until)])];
  return ends ? countdown((Date.parse(ends) - now()) / 1000) : ends === null && "never";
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
  return [[h("code", null, short), lease.outlives_token && [" ", badge("outlives its login")]], entity ? [h("a", {href: link("people", `entity/${entity}`)}, holder), " ", h("small", null, lease.display_name)] : holder,
    issued && when(issued), time, actions];
}

// ---- The two views. Each is {listing, more(bounds), render()}; render() returns null if there is nothing to show. ----

function overview(prefix, search) {
  const listing = new Listing(prefix, {...queryOf(search), groups: "true", limit: ROWS}), failing = new Map();
  return {listing, more: bounds => listing.more(ROWS, bounds).then(() => countFailing(groupsOf(listing), failing)),
    render: () => (listing.items.length > 0 ? table(["For", "Held by", "Path", "Leases", ""], groupsOf(listing).map(group => groupRow(group, search, failing.get(group.path)))) : null)};
}

function groupView(group, search) {
  const counts = listingOf(group, search, {groups: "true"}), isExact = () => counts.items.some(part => part.exact), isMeant = lease => lease.exact || !isExact();
  const listing = listingOf(group, search, {detailed: "true", holders: "true", limit: ROWS}, isMeant), rendered = new WeakMap();
  const rowOf = lease => rendered.get(lease) ?? rendered.set(lease, leaseRow(lease, purpose(group))).get(lease); // a revoked row stays marked
  const more = async bounds => {
    await counts.more(Infinity, {...bounds, ...unasked(search)});
    await listing.more(ROWS, bounds);
  };
  const render = () => {
    const leases = bestMatches(listing.items).toSorted((a, b) => (b.issue_time ?? "").localeCompare(a.issue_time ?? ""));
    const whole = sum(counts, group, bestMatches(counts.items)), total = listing.isDone ? {...group, count: leases.length} : {...whole, count: Math.max(whole.count, leases.length)};
    return total.count === 0 ? null : [h("div", {className: "actions total"}, amountOf(total), revokeAll(total, search, {kind: "danger"})),
      table(["Lease", "Held by", "Since", "Expires in", ""], leases.map(rowOf))];
  };
  return {listing, more, render};
}

/** Renders a view, with a button for the rest. isWanted(): false once the user has moved on. */
function results({listing, more, render}, search, isWanted) {
  const place = h("div"), narrowed = isNarrowed(search);
  const grow = () => more({isWanted: () => isWanted() && place.isConnected}).then(show);
  const show = () => {
    const content = render(), {isDone, refused} = listing;
    const rest = !isDone && h("div", {className: "actions rest"}, button(narrowed ? "Search further" : "Show more", grow),
      narrowed && h("span", null, "Not all leases are searched yet. ", h("a", {href: link("trace")}, "Trace"), " finds a key or lease ID at once."));
    const none = () => (refused && !narrowed ? problem(refused) : empty(narrowed ? "No lease matches." : "There are no active leases here that you may list."));
    place.replaceChildren(h("div", null, content || rest ? panel(null, content, rest) : none(), (content || narrowed) && incomplete("Some leases may be missing", refused)));
  };
  show();
  return place;
}

/** Renders the filters above the results. The first keystroke removes the old results, so that nobody revokes what they no longer mean. */
async function searchable(viewOf, first) {
  const place = h("div");
  let latest = 0, shown;
  const found = async (search, mine) => {
    const view = viewOf(search), isWanted = () => mine === latest;
    await view.more({...unasked(search), isWanted});
    return results(view, search, isWanted);
  };
  const change = async () => {
    const mine = ++latest;
    place.replaceChildren(h("p", {role: "status"}, "Searching…"));
    await new Promise(resolve => setTimeout(resolve, TYPING_MS));
    const element = await found({filter: input.value.trim(), state: state.value}, mine).catch(problem);
    if (mine === latest) place.replaceChildren(element);
  };
  const {element, input} = searchField("Filter by role, holder or path", () => (shown = change()), () => Promise.resolve(shown).then(() => openFirst(place)));
  const state = choice([["", "All states"], ...Object.entries(STATES).map(([name, [text]]) => [name, text[0].toUpperCase() + text.slice(1)])], first.state,
    {name: "state", ariaLabel: "State", onchange: () => (shown = change())});
  input.value = first.filter;
  place.append(await found(first, latest));
  return [h("div", {className: "filters"}, element, state), place];
}

/** If `role` is given, even as "", the page shows the leases of one row of the overview. */
export default async function leasesPage(prefix, {role, filter = "", state = ""}) {
  const group = role !== undefined && {path: prefix, role};
  const about = "Credentials and logins that are in use now. Each works until it expires or you revoke it.";
  return [head(group ? purpose(group) : "Leases", prefix ? {trail: [["Leases", link("leases")]], about: prefix} : {about}),
    await searchable(search => (group ? groupView(group, search) : overview(prefix, search)), {filter: filter.trim(), state})];
}
