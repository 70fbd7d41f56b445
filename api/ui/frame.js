// SPDX-License-Identifier: Apache-2.0
// The frame around every page: the menu, the namespace picker and the current user.
import {ask, orElse, read, write} from "./base/api.js";
import {clockKnown, now} from "./base/clock.js";
import {h, link} from "./base/dom.js";
import {hasDrafts, ownerCanReturn} from "./base/drafts.js";
import {isUnsavedElsewhere} from "./base/elsewhere.js";
import {icon, logo} from "./base/icons.js";
import {inboxItem} from "./base/inbox.js";
import {unsavedOnce} from "./base/once.js";
import {button, copier, countdown, counted, rather, sure} from "./base/parts.js";
import {ifAllowed} from "./base/rights.js";
import {homeOf, namespace, NOT_REVOKED, restart, revokeToken, session, wrappingTokens} from "./base/session.js";

/** An item is shown if the token has any of the rights in `needs`, or as its function `shown(element)` decides. */
const MENU = [
  ["", [
    {text: "Secrets", page: "secrets", image: "key"},
    {text: "Approvals", page: "approvals", image: "check", shown: element => inboxItem(element, me?.entity_id !== "")},
    {text: "Leases", page: "leases", image: "clock", needs: ["list sys/leases/lookup/*"]},
    {text: "Expiring", page: "expiring", image: "calendar", needs: ["read sys/expiring"]},
    {text: "Trace a key", page: "trace", image: "search", needs: ["sudo sys/leases/find"]}]],
  ["Access", [
    {text: "People", page: "people", image: "people", needs: ["list identity/entity/id/", "list identity/group/id/", "list auth/*"]},
    {text: "Policies", page: "policies", image: "shield", needs: ["list sys/policies/acl/", "any sys/policies/acl/*"]},
    {text: "Login methods", page: "logins", image: "door", needs: ["read sys/auth", "any sys/auth/*", "list auth/*"]},
    {text: "MFA", page: "mfa", image: "lock", needs: ["list identity/mfa/method/totp/"]}]],
  ["Server", [
    {text: "Cluster", page: "cluster", image: "nodes", needs: ["read sys/storage/raft/autopilot/state"]},
    {text: "Snapshots", page: "snapshots", image: "database", needs: ["any sys/storage/raft/snapshot", "any sys/storage/raft/snapshot-auto/*"]},
    {text: "Audit devices", page: "audit", image: "list", needs: ["read sys/audit"]}]],
];

const OF_ALL = ["cluster", "snapshots", "audit"]; // pages for the whole server, not for a namespace
const FEW = 12; // namespaces that the menu has room for

const image = logo(); // made once: the frame is made anew for each page
let me = null; // the session's token, as lookup-self returns it
let below = []; // the children of the current namespace
let loading = null; // {token, done}: the requests for `me` and `below`
let renewing = null;

const left = () => (Date.parse(me.expire_time) - now()) / 1000;

/** Returns the names of the child namespaces, which any token may read. */
export const namespacesBelow = async () => (await read("sys/internal/ui/namespaces").catch(() => null))?.data?.keys ?? [];

/** Makes the frame reload the token's details and the namespaces. */
export const forget = () => (loading = null);

const lookUp = async () => (await orElse(null, ask("GET", "auth/token/lookup-self", {prefer: "return=representation"})))?.data ?? null;

const myName = () => me.person_name ?? me.display_name;

const home = () => (me?.namespace_path ?? "").replace(/\/$/, "");

/** A token is good only for its own namespace and those below it. */
const isAway = () => !`${namespace()}/`.startsWith(me?.namespace_path ?? "");

async function load() {
  const {token} = session;
  if (me?.id !== token) me = null;
  try {
    const [details, names] = await Promise.all([lookUp(), namespacesBelow(), clockKnown()]);
    if (token === session.token) [me, below] = [details, names];
  } catch (error) {
    forget();
    throw error;
  }
}

function loaded() {
  if (loading?.token !== session.token) loading = {token: session.token, done: load()};
  return loading.done;
}

/** Identifies who is logged in, across logins. A token without an entity stands only for itself. */
export async function person() {
  await loaded();
  return me?.entity_id ? `entity ${me.entity_id}` : `token ${session.token}`;
}

/**
 * Throws for a page outside the token's namespace. Only the plain start page leads home by itself: the path of any other page
 * would name something else there.
 */
export async function refuseAway() {
  await loaded();
  if (!isAway()) return;
  if (!namespace() && /^(#\/(secrets\/?)?)?$/.test(location.hash)) location.replace(homeOf(home()));
  throw Object.assign(new Error(`You are logged in to the namespace ${home()}/, and this page is outside it.`), {link: [`Go to ${home()}/`, homeOf(home())]});
}

/** If a renewal does not extend the token, it has reached its maximum TTL, and is not renewed again. */
async function renew() {
  const before = me;
  await orElse(null, write("auth/token/renew-self"));
  const after = await lookUp();
  if (me !== before || !after) return;
  me = {...after, renewable: after.renewable && Date.parse(after.expire_time) > Date.parse(before.expire_time)};
  document.querySelector(".who .expiry")?.replaceWith(expiry());
}

/** The lookup of an expired token leads to the login, so an idle tab hides its secrets. Another tab may have renewed the token. */
async function checkExpiry() {
  if (!ownerCanReturn() && (hasDrafts() || unsavedOnce().length > 0)) return; // no later login would get them back
  const before = me, after = await lookUp().catch(() => before);
  if (me !== before || !after) return;
  me = after;
  document.querySelector(".who .expiry")?.replaceWith(expiry());
}

/** Keeps an active user logged in by renewing a renewable token once half of its TTL has passed. */
export async function renewed() {
  await loaded();
  if (!me?.renewable || left() > me.creation_ttl / 2) return;
  renewing ??= renew().catch(() => null).finally(() => (renewing = null)); // the next action tries again
  await renewing;
}

// Work on one page counts as activity too. A tab that nobody touches lets its session end.
for (const type of ["keydown", "input", "pointerdown", "wheel"])
  addEventListener(type, () => me?.id === session.token && left() > 0 && renewed().catch(() => null), {capture: true, passive: true});

function leave() {
  session.logOut();
  restart();
}

/** A token that was typed in is never revoked, since it came from elsewhere. */
const isToBeRevoked = async () => session.login && (!session.isInUse || rather("Revoke this session's token, too?", {verb: "Revoke and log out", otherwise: "Only log out",
  about: "You have copied it, or obtained credentials or tokens with it. If you revoke it, all of these stop working. Otherwise it stays valid until it expires."}));

/** The token is forgotten first, so that a server that does not answer cannot keep the session open. */
async function leaveAndRevoke() {
  const {token} = session;
  session.logOut();
  if (!await revokeToken(token)) sessionStorage.setItem(NOT_REVOKED, "true");
  restart();
}

/** Asks about each thing that would end with the session. */
async function confirmLosses() {
  const unsaved = unsavedOnce();
  if (unsaved.length > 0) await sure("Log out, and lose what was shown only once?", {about: `You have not said that you saved ${unsaved.join(", or ")}.`, verb: "Log out"});
  if (hasDrafts()) await sure("Log out, and discard your unsaved changes?", {verb: "Log out"});
  if (await isUnsavedElsewhere())
    await sure("Log out, and lose what is unsaved in another tab?", {about: "It has unsaved changes, or something that was shown only once.", verb: "Log out"});
  if (wrappingTokens.count() > 0)
    await sure(`Log out, and give up ${counted(wrappingTokens.count(), "request")} for approval?`, {about: "Only this session can collect the answer, unless you have copied the wrapping token.", verb: "Log out"});
}

async function logOut() {
  await confirmLosses();
  await (await isToBeRevoked() ? leaveAndRevoke() : leave());
}

function copiedToken() {
  session.noteUse();
  return session.token;
}

const revocation = () => button("Revoke token", () => confirmLosses().then(() => write("auth/token/revoke-self")).then(leave), {kind: "danger", image: "warning", needs: "update auth/token/revoke-self",
  asks: [`Revoke the token of ${myName()}?`, {verb: "Revoke", typed: me.policies.includes("root") ? "root" : undefined,
    about: "It stops working everywhere, and so do all tokens and credentials that were created with it, except those of roles with outlives_token. This cannot be undone."}]});

/**
 * Renders the namespace picker, with the parents up to the token's own namespace, and the children. Returns null if namespaces
 * are not in use.
 */
function where() {
  const here = namespace();
  if (isAway() || (!here && below.length === 0)) return null;
  const steps = here.split("/").filter(Boolean);
  const above = steps.map((_, n) => steps.slice(0, n).join("/")).filter(one => one.startsWith(home()));
  const to = (name, text) => h("li", null, h("a", {href: homeOf(name)}, text));
  return h("details", {className: "where"}, h("summary", {ariaLabel: `Namespace: ${here || "root"}`}, icon("folder"), h("span", null, here ? `${here}/` : "Root")),
    h("ul", null, above.map(one => to(one, one ? `↑ ${one}/` : "↑ Root")), below.slice(0, FEW).map(key => to(here ? `${here}/${key.slice(0, -1)}` : key.slice(0, -1), key)),
      h("li", null, h("a", {href: link("namespaces")}, "All namespaces"))));
}

/** The account page is opened in the token's own namespace. */
function accountLink() {
  return h("a", {href: (home() === namespace() ? "" : homeOf(home())) + link("account"), ariaCurrent: current() === "account" ? "page" : null}, icon("people"), "My account");
}

const explorerLink = () => ifAllowed(["sudo sys/*", "list sys/*", "read sys/mounts"], h("a", {href: link("paths", "sys/"), ariaCurrent: current() === "paths" ? "page" : null}, icon("terminal"), "API explorer"));

const expiry = () => h("span", {className: "expiry"}, me.expire_time ? countdown(left(), checkExpiry, {before: "Session expires in ", ended: "Session has expired"}) : "Session does not expire");

const who = () => h("div", {className: "who"},
  me && [h("b", null, myName()), h("span", null, `Policies: ${[...new Set([...me.policies, ...me.identity_policies ?? []])].join(", ")}`), h("br"), expiry()],
  h("div", {className: "session"}, me?.entity_id && accountLink(), !isAway() && explorerLink(), copier(copiedToken, "Copy token"), me && revocation(), button("Log out", logOut, {image: "door"})));

/** Returns the menu item for the current page. Pages below a mount belong to "secrets" or "logins". */
function current() {
  const [, name = "secrets", path = ""] = /^#\/(\w+)\/?([^?]*)/.exec(location.hash) ?? [];
  if (name === "namespaces" || name === "account") return name;
  if (name === "paths" && location.hash.includes("at=%2Fmfa%2F")) return "mfa";
  if (name === "paths" && location.hash.includes("snapshot-auto")) return "snapshots";
  if (name === "paths" ? path === "sys/" || path === "identity/" : name !== "enable" && MENU.some(([, items]) => items.some(({page}) => page === name))) return name;
  return path.startsWith("auth") ? "logins" : "secrets";
}

function section([title, all], here) {
  const items = all.filter(({page}) => !(namespace() && OF_ALL.includes(page)));
  return [title && ifAllowed(items.flatMap(({needs}) => needs), h("h2", null, title)), items.map(({text, page, image, needs, shown = element => ifAllowed(needs, element)}) =>
    shown(h("a", {href: link(page), ariaCurrent: page === here ? "page" : null}, icon(image), text)))];
}

export function frame() {
  const here = current();
  const element = h("header", {className: "frame"},
    h("button", {type: "button", className: "skip", onclick: () => document.getElementById("page").focus()}, "Skip the menu"),
    h("a", {className: "brand", href: "#/"}, image, "Coffer"),
    h("button", {type: "button", className: "open", ariaExpanded: "false", onclick() {
      this.ariaExpanded = String(element.classList.toggle("opened"));
    }}, icon("menu"), "Menu"),
    where(),
    h("nav", {ariaLabel: "Pages"}, isAway() ? h("a", {href: homeOf(home())}, icon("folder"), `${home()}/`) : MENU.map(one => section(one, here))),
    who());
  return element;
}
