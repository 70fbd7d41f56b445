// SPDX-License-Identifier: Apache-2.0
// The HTTP API, asked as every client asks it.
import {again} from "./dom.js";

/** What the server refused, in its own words; method and path: what was asked, LIST and SCAN by their names. */
export class Refused extends Error {
  constructor(status, answer, {method, path} = {}) {
    super(answer?.errors?.join("\n").trim().replace(/^1 error occurred:\s*\* /, "") || `the server responded with status ${status}`);
    Object.assign(this, {status, answer, method, path});
  }
}

const TOKEN = "token";

/** The token, kept for this tab alone and until it is closed. hasEnded: it was good until a moment ago. */
export const session = {
  hasEnded: false,
  get token() {
    return sessionStorage.getItem(TOKEN);
  },
  begin(token) {
    this.hasEnded = false;
    sessionStorage.setItem(TOKEN, token);
  },
  end: () => sessionStorage.clear(),
};

const OF_PROVIDER = /^\/ui\/vault\/(.+)\/identity\/oidc\/provider\//;

/** Where one is: "team/app", or "" at the root. It stands in the address, so that a link leads there. */
export const namespace = () => (OF_PROVIDER.exec(location.pathname)?.[1] ?? new URLSearchParams(location.search).get("namespace") ?? "").replace(/^\/+|\/+$/g, "");

/** The first page of a namespace. Whatever was known of another one is forgotten on the way there. */
export const homeOf = name => `/ui/${name && `?namespace=${encodeURIComponent(name).replaceAll("%2F", "/")}`}`;

const SILENT = "The server is not responding. Your input is still here: try again in a moment.";
const NOWHERE = "namespace not found";
const MOVED = "This node is no longer the leader. Reload the page to go to the new leader.";

async function bodyOf(response) {
  const isJson = response.headers.get("Content-Type")?.startsWith("application/json");
  if (response.ok && !isJson && response.status !== 204) return {file: await response.blob()};
  const text = await response.text();
  return text ? JSON.parse(text) : null;
}

/**
 * Asks, and gives the answer's JSON; null where there is none; {file} when it is something else. Throws Refused.
 * path: as on the command line, "secret/data/my app". within: the namespace; "" for what is the whole server's. wrap: for how
 * long the answer is kept for whoever gets the token that comes instead.
 */
export async function ask(method, path, {query = {}, body, token = session.token, within = namespace(), wrap} = {}) {
  const headers = {"X-Vault-Request": "true"};
  const asked = new URLSearchParams(query).toString();
  if (token) headers["X-Vault-Token"] = token;
  if (within) headers["X-Vault-Namespace"] = within;
  if (wrap) headers["X-Vault-Wrap-TTL"] = wrap;
  if (body !== undefined)
    headers["Content-Type"] = body instanceof Blob ? "application/octet-stream" : method === "PATCH" ? "application/merge-patch+json" : "application/json";
  const url = `/v1/${path.split("/").map(encodeURIComponent).join("/")}${asked && `?${asked}`}`;
  const response = await fetch(url, {method, headers, body: body instanceof Blob ? body : JSON.stringify(body), redirect: "manual"})
    .catch(() => {
      throw new Error(SILENT);
    });
  if (response.type === "opaqueredirect") throw new Refused(307, {errors: [MOVED]});
  const answer = await bodyOf(response);
  if (response.status === 403 && token && token === session.token) await endIfOver(token);
  if (response.status === 404 && answer?.errors?.[0] === NOWHERE) throw new Error(`There is no namespace ${within}/. It may have been deleted.`);
  if (!response.ok) throw new Refused(response.status, answer, {method: query.list ? "LIST" : query.scan ? "SCAN" : method, path});
  return answer;
}

/** "permission denied" is also what a token hears that has ended: then the login takes the place of the page. */
async function endIfOver(token) {
  const {status} = await fetch("/v1/auth/token/lookup-self", {headers: {"X-Vault-Token": token}, redirect: "manual"});
  if (status !== 403 || token !== session.token) return;
  session.end();
  session.hasEnded = true;
  again();
}

export const read = (path, query) => ask("GET", path, {query});
export const write = (path, body = {}) => ask("POST", path, {body});
export const remove = path => ask("DELETE", path);

const isUnknown = error => error instanceof Refused && [403, 404].includes(error.status);

/** What `asking` gives, or `other` where the server knows of nothing, or does not say. */
export const orElse = (other, asking) => asking.catch(error => {
  if (isUnknown(error)) return other;
  throw error;
});

/** What `asking` gives, or `other` where there is nothing: a refusal stays one. */
export const orNone = (other, asking) => asking.catch(error => {
  if (error instanceof Refused && error.status === 404) return other;
  throw error;
});

/** The names in a directory; none where there is no such directory. Throws where they may not be listed. */
export const names = async path => (await orNone(null, read(path, {list: "true"})))?.data?.keys ?? [];

/** The same, and none either where they may not be listed. */
export const keys = path => orElse([], names(path));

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
