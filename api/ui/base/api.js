// SPDX-License-Identifier: Apache-2.0
// The HTTP API, asked as every client asks it.
import {again, link} from "./dom.js";
import {parse} from "./json.js";
import {announce} from "./messages.js";
import {namespace, session, wrappingTokens} from "./session.js";

/** Plain words for errors that the API words for programs. */
const PLAIN = [
  [/^Vault is sealed$/, "This node has been sealed. Your input is still here: try again when it is unsealed."],
  [/^Vault is not initialized$/, "This node is not initialized."],
  [/^unsupported path: a name/, "A name"],
  [/^no handler for route "(.*)"\. route entry not found\.$/, "Nothing is enabled at $1. It may have been disabled or moved."],
];

const plainly = message => PLAIN.reduce((text, [pattern, words]) => text?.replace(pattern, words), message);

/**
 * What the server refused, in its own words; method and path: what was asked, LIST and SCAN by their names. denial: why, if the
 * server says. approval: set if a control group could approve the request; see approvalFor().
 */
export class Refused extends Error {
  constructor(status, answer, {method, path, denial, approval} = {}) {
    super(plainly(answer?.errors?.join("\n").trim().replace(/^1 error occurred:\s*\* /, ""))
      || (status === 404 && path ? `There is nothing at ${path}. It may have been deleted.` : `the server responded with status ${status}`));
    Object.assign(this, {status, answer, method, path, denial, approval, isTransient: status >= 500});
  }
}

const SILENT = "The server is not responding. Your input is still here: try again in a moment.";
const NOWHERE = "namespace not found";
const NEEDS_APPROVAL = /^permission denied: this request needs approval by (.+)$/s;
const BAD_NAME = /(^|\/)\.\.?(\/|$)|\/\//; // the browser or the server would turn it into another path

/** {is_self, leader_address}, which every node answers itself. */
export const leader = () => ask("GET", "sys/leader", {token: null, within: ""});

/** The error for a node that has become a standby, with a link to this page on the leader. */
export async function moved() {
  const address = (await leader().catch(() => null))?.leader_address;
  if (!/^https?:/.test(address)) return transient("This node is no longer the leader, and no other is known yet. Try again in a moment.");
  return Object.assign(new Error(`This node is no longer the leader. The leader is now ${address}, where you have to log in again.`),
    {link: ["Go to the leader", `${address}/ui/${location.search}${location.hash}`]});
}

/** An error with `isTransient` may not occur again, so a page that it has stopped offers another attempt. */
const transient = message => Object.assign(new Error(message), {isTransient: true});

function silent() {
  throw transient(SILENT);
}

/** This is no Refused, so that no page takes a proxy's 403 or 404 for the server's word about a path. */
const foreign = ({status}) => transient(`The answer (status ${status}) did not come from Coffer, but probably from a proxy in front of it. Your input is still here: try again in a moment.`);

async function bodyOf(response) {
  const type = response.headers.get("Content-Type") ?? "";
  if (type.startsWith("text/html")) throw foreign(response);
  if (response.ok && !type.startsWith("application/json") && response.status !== 204) return {file: await response.blob().catch(silent)};
  const text = await response.text().catch(silent);
  if (!text && response.status > 500) throw foreign(response);
  try {
    return text ? parse(text) : null;
  } catch {
    throw foreign(response);
  }
}

/** Identifies a request without a body, so that a page can tell that it has been filed already. */
const keyOf = (method, path, {query = {}, body, within = namespace()}) => (body === undefined ? JSON.stringify([method, within, path, query]) : undefined);

/**
 * Returns {needs, filed, file(reason)} if a refusal says that the request needs approval. needs: "2 of security". filed: the
 * accessor of the same request, if this session has made it before. file() sends it again to be held, and resolves to its accessor.
 */
function approvalFor(answer, method, path, options) {
  const needs = NEEDS_APPROVAL.exec(answer?.errors?.[0])?.[1];
  const file = async reason => {
    const accessor = (await ask(method, path, {...options, reason}))?.wrap_info?.accessor;
    if (!wrappingTokens.get(accessor)) throw new Error("The request no longer needs approval, and has been executed. Reload the page.");
    return accessor;
  };
  return needs && {needs, filed: wrappingTokens.accessorOf(keyOf(method, path, options)), file};
}

/** Whether an answer has, or may wrap, something that would end with the session's token: a lease, or a child token. */
const dependsOnToken = answer => Boolean(answer?.lease_id || (answer?.auth && !answer.auth.orphan) || (answer?.wrap_info && !answer.wrap_info.needs_approval));

/** Keeps the wrapping token of a held request. A proxy may drop X-Coffer-No-Hold, and the caller must not take that for success. */
function keepHeld({token, accessor, ttl, needs_approval: needs}, key, isIntended) {
  wrappingTokens.set(accessor, {token, key, expires: Date.now() + ttl * 1000, page: location.search + location.hash});
  if (!isIntended) throw Object.assign(new Error(`Nothing has been read or changed: the request is held for approval by ${needs}.`), {link: ["Open the request", link("approvals", accessor)]});
}

/**
 * Asks, and gives the answer's JSON; null where there is none; {file} when it is something else. Throws Refused. Warnings are announced.
 * path: as on the command line, "secret/data/my app". within: the namespace; "" for what is the whole server's. wrap: for how
 * long the answer is kept for whoever gets the token that comes instead. isOptional: the user has not asked for it, so a refusal is
 * not audited. isQuiet: its warnings are not for the user.
 *
 * A request that needs approval is refused instead of held, unless it has a `reason`, which may be "". So pages treat it like any
 * refusal, and only the user can file it, with the button that problem() shows.
 */
export async function ask(method, path, options = {}) {
  const {query = {}, body, token = session.token, within = namespace(), wrap, prefer, isOptional, isQuiet, reason} = options;
  if (BAD_NAME.test(path)) throw new Error(`${path} is not a valid path: no part between slashes may be empty, "." or "..".`);
  const headers = {"X-Vault-Request": "true"};
  const asked = new URLSearchParams(query).toString();
  if (token) headers["X-Vault-Token"] = token;
  if (within) headers["X-Vault-Namespace"] = within;
  if (prefer) headers.Prefer = prefer;
  if (wrap) headers["X-Vault-Wrap-TTL"] = wrap;
  if (isOptional) headers["X-Coffer-Optional"] = "true";
  if (reason === undefined) headers["X-Coffer-No-Hold"] = "true";
  else headers["X-Coffer-Reason"] = encodeURIComponent(reason);
  if (body !== undefined)
    headers["Content-Type"] = body instanceof Blob ? "application/octet-stream" : method === "PATCH" ? "application/merge-patch+json" : "application/json";
  const url = `/v1/${path.split("/").map(encodeURIComponent).join("/")}${asked && `?${asked}`}`;
  const response = await fetch(url, {method, headers, body: body instanceof Blob ? body : JSON.stringify(body), redirect: "manual"}).catch(silent);
  if (response.type === "opaqueredirect") throw await moved();
  const answer = await bodyOf(response);
  if (response.status === 403 && token && token === session.token && !isOptional) await endIfOver(token);
  if (response.status === 404 && answer?.errors?.[0] === NOWHERE) throw new Error(`There is no namespace ${within}/. It may have been deleted.`);
  const denial = JSON.parse(response.headers.get("X-Coffer-Denial"));
  const approval = response.status === 403 ? approvalFor(answer, method, path, options) : undefined;
  if (!response.ok) throw new Refused(response.status, answer, {method: query.list ? "LIST" : query.scan ? "SCAN" : method, path, denial, approval});
  if (token && dependsOnToken(answer)) session.noteUse();
  if (answer?.wrap_info?.needs_approval) {
    keepHeld(answer.wrap_info, keyOf(method, path, options), reason !== undefined);
    for (const warning of answer.warnings ?? []) if (warning !== answer.wrap_info.held_warning) announce("warn", warning);
    return answer;
  }
  const warnings = isQuiet || answer?.auth?.mfa_requirement ? [] : answer?.warnings ?? []; // the login page asks for the code itself
  for (const warning of warnings) announce("warn", warning);
  if (response.headers.has("X-Coffer-Warning")) announce("warn", response.headers.get("X-Coffer-Warning"));
  const isFirstPage = response.headers.has("X-Coffer-Page-Limit") && !["after", "limit", "cursor"].some(name => name in query);
  return isFirstPage ? withLaterPages(answer, after => ask(method, path, {...options, query: {...query, after}})) : answer;
}

/** Completes a list that a policy's pagination_limit has cut. Pages would take its missing names for free, or for moved. */
async function withLaterPages(answer, pageAfter) {
  const {data} = answer;
  for (let page = data; page?.keys?.length > 0;) {
    page = (await orNone(null, pageAfter(page.keys.at(-1))))?.data;
    data.keys.push(...page?.keys ?? []);
    if (page?.key_info) data.key_info = Object.assign(data.key_info ?? {}, page.key_info);
  }
  return answer;
}

/** Whether the server rejects the token itself. Unlike lookup-self, this path needs no policy. */
export async function isInvalid(token) {
  const response = await fetch("/v1/sys/internal/ui/mounts", {headers: {"X-Vault-Token": token}, redirect: "manual"}).catch(silent);
  await bodyOf(response); // throws for a proxy's answer
  return response.status === 403;
}

/** "permission denied" is also what a token hears that has ended: then the login takes the place of the page. */
async function endIfOver(token) {
  if (!await isInvalid(token) || token !== session.token) return;
  session.end();
  session.hasEnded = true;
  again();
}

export const read = (path, query) => ask("GET", path, {query});
export const write = (path, body = {}) => ask("POST", path, {body});
/**
 * Revokes leases. Gives the warnings about what could not be ended, which are announced, too. Without `sync`, the server would take
 * a holder's revocation for a program that hands its lease back.
 */
export const revokeAt = async (path, body = {}) => (await ask("POST", path, {body: {...body, sync: true}, prefer: "return=representation"}))?.warnings ?? [];
export const remove = path => ask("DELETE", path);

const isUnknown = error => error instanceof Refused && [403, 404].includes(error.status);

/** What `asking` gives, or `other` where the server knows of nothing, or does not say. Only for what a page can leave out without a word. */
export const orElse = (other, asking) => asking.catch(error => {
  if (isUnknown(error)) return other;
  throw error;
});

/** What `asking` gives, or `other` where there is nothing: a refusal stays one. */
export const orNone = (other, asking) => asking.catch(error => {
  if (error instanceof Refused && error.status === 404) return other;
  throw error;
});

/** The data at a path; null where there is none. */
export const dataAt = async path => (await orNone(null, read(path)))?.data ?? null;

/** {value} of what `asking` gives, or {refused}: the error, where the token's policies do not allow it. */
export const attempt = asking => asking.then(value => ({value}), error => {
  if (error instanceof Refused && error.status === 403) return {refused: error};
  throw error;
});

const list = async path => (await orNone(null, read(path, {list: "true"})))?.data;

/** The names in a directory; none where there is no such directory. Throws where they may not be listed. */
export const names = async path => (await list(path))?.keys ?? [];

/** The same with what the list says about each: {name: info}. */
export const described = async path => (await list(path))?.key_info ?? {};

const typed = mounts => Object.fromEntries(Object.entries(mounts ?? {}).map(([path, mount]) => [path, {...mount, type: mount.type.replace(/^ns_/, "")}]));

/** What is enabled here and the caller may know of: {secret: {"kv/": {type, …}}, auth}. What each namespace has is of the same types as at the root. */
export async function mounts() {
  const {secret, auth} = (await read("sys/internal/ui/mounts")).data;
  return {secret: typed(secret), auth: typed(auth)};
}

/** The login methods that the server names to strangers: {"userpass/": {type, …}}. There may be no such namespace. */
export const offeredLogins = async () => (await mounts().catch(() => null))?.auth ?? {};

/** Does the work for all items, a few at a time, and gives the results in their order. */
export async function each(items, work, atOnce = 6) {
  const results = [];
  let next = 0;
  const worker = async () => {
    while (next < items.length) {
      const mine = next++;
      results[mine] = await work(items[mine]);
    }
  };
  await Promise.all(Array.from({length: atOnce}, worker));
  return results;
}
