// SPDX-License-Identifier: Apache-2.0
// The user interface: what comes after '#/' names a page, which is made of what the server answers. A page is the module
// of that name in pages/ or, for what is below a mount, in engines/: its default export makes it.
//
// All but the API is imported when it is needed: the server is asked while the browser still loads the login page.
import {ask, offeredLogins} from "./base/api.js";
import {clockKnown} from "./base/clock.js";
import {changePerson, keepDrafts, restoreDrafts} from "./base/drafts.js";
import {clearMessages, messages} from "./base/messages.js";
import {tray} from "./base/once.js";
import {forgetRights, rightsKnown} from "./base/rights.js";
import {homeOf, namespace, session} from "./base/session.js";
import ENGINES from "./engines/list.js";

const BEFORE = /^\/ui\/vault\/(auth\/.+\/oidc\/callback|(?:.+\/)?identity\/oidc\/provider\/[^/]+\/authorize)$/;
const PAGES = ["secrets", "enable", "leases", "expiring", "trace", "people", "policies", "logins", "cluster", "namespaces", "mount", "paths", "unwrap", "audit", "snapshots", "oidc", "mfa", "account", "approvals"];
const STORES = ["kv", "generic", "cubbyhole", "ns_cubbyhole"]; // the types of mount that the pages for secrets can show
const MISSING = "This page cannot be loaded. If the server was updated, reload to get the new pages.";

function missing() {
  throw new Error(MISSING);
}

/** An engine's page is made only for a mount that can serve it, and gets that mount too. The mount's name may lack its last slash. */
async function enginePage(name, place, query) {
  if (!ENGINES.includes(name) || !place) throw new Error("There is no page at this address.");
  const [{default: page}, {usableMount}] = await Promise.all([import(`./engines/${name}.js`), import("./base/mount.js")]).catch(missing);
  const [mount] = await Promise.all([usableMount(place, ...STORES.includes(name) ? STORES : [name]), clockKnown()]);
  return page(mount.path === `${place}/` ? mount.path : place, query, mount);
}

function decoded(path) {
  try {
    return path.split("/").map(decodeURIComponent).join("/");
  } catch {
    throw new Error("This address is damaged: a % in it must be followed by a character's code.");
  }
}

/** "#/kv/secret/a%20b?version=2" → the page of that. */
async function chosenPage() {
  const [, name = "secrets", path = "", query] = /^#\/(\w+)\/?([^?]*)\??(.*)$/.exec(location.hash) ?? [];
  const given = [decoded(path), Object.fromEntries(new URLSearchParams(query))], clock = session.token && clockKnown();
  if (!PAGES.includes(name)) return enginePage(name, ...given);
  const [{default: page}] = await Promise.all([import(`./pages/${name}.js`).catch(missing), clock]);
  return page(...given);
}

/** Vault's addresses of secrets and folders, after "/ui/vault/secrets/". Each pattern captures the mount and the path. */
const VAULT_LINKS = [
  /^([^/]+)\/kv\/list(?:\/(.*))?$/, // secret/kv/list/shop/
  /^([^/]+)\/kv\/([^/]+)(?:\/(?:details|metadata|paths)(?:\/.*)?)?$/, // secret/kv/shop%2Fweb/details
  /^(.+?)\/(?:show|list|edit)(?:\/(.*))?$/, // secret/show/shop/web
];

/** Redirects a link to Vault's UI to the same secret here. */
function fromElsewhere() {
  const rest = /^\/ui\/vault\/secrets\/(.+)$/.exec(location.pathname)?.[1] ?? "";
  const [, mount, path] = VAULT_LINKS.map(pattern => pattern.exec(rest)).find(Boolean) ?? [];
  if (mount) history.replaceState(null, "", `${homeOf(namespace())}#/kv/${mount}/${path ?? ""}`);
}

let isSecondary = false; // such a site has one page, and no menu

/** Of a server that nobody can use yet; null: one can. */
async function entryPage() {
  const status = await ask("GET", "sys/seal-status", {token: null, within: ""});
  isSecondary = status.replication_dr_mode === "secondary";
  if (status.initialized && !status.sealed) return isSecondary ? (await import("./pages/secondary.js")).secondaryPage() : null;
  const {initPage, unsealPage} = await import("./pages/seal.js");
  return status.initialized ? unsealPage(status) : initPage(status);
}

async function loginOrEntry() {
  const [entry, offered, {loginPage}] = await Promise.all([entryPage(), offeredLogins(), import("./pages/login.js")]);
  return entry ?? loginPage(offered);
}

const needsNobody = () => location.hash.startsWith("#/unwrap"); // a page for who has no login here

const IS_SHUT = [400, 501, 503]; // perhaps a secondary site; not initialized; sealed, or only the namespace is closed

/** Both ask the server at once. If the session is of another namespace, that is the reason for whatever the page says. */
async function pageInSession() {
  const checked = import("./frame.js").then(({refuseAway, renewed}) => Promise.all([needsNobody() || refuseAway(), renewed()]), missing);
  const [made] = await Promise.allSettled([chosenPage(), checked]);
  await checked;
  if (made.status === "rejected") throw made.reason;
  return made.value;
}

async function page() {
  isSecondary = false;
  const isBack = BEFORE.exec(location.pathname)?.[1].endsWith("callback");
  if (isBack) await (await import("./pages/login.js")).returned();
  const authorizes = BEFORE.test(location.pathname);
  if (!session.token && !authorizes) return needsNobody() ? chosenPage() : loginOrEntry();
  fromElsewhere();
  try {
    if (authorizes) return await (await import("./pages/authorize.js").catch(missing)).authorizePage(loginOrEntry);
    return await pageInSession();
  } catch (error) {
    const entry = IS_SHUT.includes(error.status) && await entryPage();
    if (entry) return entry;
    if (error.status === 503) (await import("./pages/namespaces.js").catch(missing)).linkToParent(error);
    throw error;
  }
}

async function failure(error) {
  const {button, head, problem} = await import("./base/parts.js");
  const title = error.approval ? "This page needs approval" : error.status === 403 ? "You may not see this page" : "This page cannot be shown";
  return [head(title), problem(error), error.isTransient && button("Try again", show, {type: "button"})];
}

/** None if its module cannot be loaded: the page then says why. */
const menu = async () => (session.token && !isSecondary ? (await import("./frame.js").catch(() => null))?.frame() : null);

const whoIsIn = async () => (session.token && await import("./frame.js").then(({person}) => person()).catch(() => null)) || null;

/** What stands around the page, which is there before the server has answered for the page itself. */
function surround(frame) {
  document.querySelector(".frame")?.remove();
  document.body.className = frame ? "inside" : "";
  if (frame) document.getElementById("page").before(frame);
}

let latest = 0; // a slow answer must not take the place of a later page
let shown = null;

async function show() {
  const mine = ++latest;
  const main = document.getElementById("page");
  main.ariaBusy = "true";
  forgetRights();
  const made = [await page().catch(failure)].flat(Infinity).filter(Boolean);
  const person = await whoIsIn(), frame = await menu();
  await rightsKnown();
  if (mine !== latest) return;
  main.ariaBusy = null;
  surround(frame);
  keepDrafts(main, shown);
  changePerson(person);
  main.replaceChildren(messages, tray, ...made);
  restoreDrafts(main, person);
  const title = main.querySelector("h1:not(.tray *)");
  document.title = title ? `${title.textContent} – Coffer` : "Coffer";
  if (shown !== null && shown !== location.hash) {
    scrollTo(0, 0);
    title?.focus();
  } else if (shown !== null && document.activeElement === document.body) {
    title?.focus({preventScroll: true});
  }
  main.querySelector("[data-first]")?.focus();
  shown = location.hash;
}

addEventListener("hashchange", show);
addEventListener("click", ({target}) => {
  const followed = target.closest("a[href^='#']");
  if (followed) clearMessages();
  if (followed?.closest(".frame") && followed.hash === location.hash) show(); // the browser ignores a link to the present page
});
if (!location.pathname.endsWith("/callback")) session.join();
show();
if (!BEFORE.test(location.pathname)) menu().then(frame => shown === null && surround(frame));
