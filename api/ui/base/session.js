// SPDX-License-Identifier: Apache-2.0
// The login session. Each tab stores the token until the tab is closed. A new tab gets the token from the other tabs, so no
// permanent storage is needed.
import {again} from "./dom.js";

const TOKEN = "token";
const WRAPPING_TOKENS = "wrappingTokens";
const LOGGED_OUT = "loggedOut"; // if set, this tab does not adopt another tab's login
// Each logout gets a random ID, in localStorage. A tab keeps the ID that it saw at its login in sessionStorage, and so
// notices a logout that happened while it showed another site.
const LAST_LOGOUT = "lastLogout";
const LOGIN = "login"; // the login's random ID; set only if the UI's own login made the token, and it can be revoked
// The IDs of logins that others may depend on. They are in localStorage, where a tab also finds them after it has shown another site.
const IN_USE = "loginsInUse";
const IN_USE_MAX = 100;
const REVOCATION_MS = 5000;
export const NOT_REVOKED = "notRevoked"; // set if the latest logout has failed to revoke its token
const OF_PROVIDER = /^\/ui\/vault\/(.+)\/identity\/oidc\/provider\//;

/** Returns the current namespace: "team/app", or "" at the root. It is part of the URL, so that links preserve it. */
export const namespace = () => (OF_PROVIDER.exec(location.pathname)?.[1] ?? new URLSearchParams(location.search).get("namespace") ?? "").replace(/^\/+|\/+$/g, "");

/** Returns the URL of a namespace's home page. Following it reloads the UI, which drops all state of the previous namespace. */
export const homeOf = name => `/ui/${name && `?namespace=${encodeURIComponent(name).replaceAll("%2F", "/")}`}`;

const lastLogout = () => localStorage.getItem(LAST_LOGOUT) ?? "";

const hasMissedLogout = () => ![null, lastLogout()].includes(sessionStorage.getItem(LAST_LOGOUT));

const loginsInUse = () => JSON.parse(localStorage.getItem(IN_USE)) ?? [];

const tabs = new BroadcastChannel("session");
let awaited = null; // the ID of the offer that this tab accepts

/** hasEnded: the token was valid until a moment ago. isLeaving: the user has logged out, and nothing may hold up the reload. */
export const session = {
  hasEnded: false,
  isLeaving: false,
  get token() {
    return sessionStorage.getItem(TOKEN);
  },
  /** The ID of the session's own login. Null for a token that was typed in, or cannot be revoked. */
  get login() {
    return sessionStorage.getItem(LOGIN);
  },
  /** Whether that login's token was copied, or has obtained leases or child tokens. */
  get isInUse() {
    return loginsInUse().includes(this.login);
  },
  noteUse() {
    if (this.login && !this.isInUse) localStorage.setItem(IN_USE, JSON.stringify([...loginsInUse(), this.login].slice(-IN_USE_MAX)));
  },
  begin(token, login) {
    this.hasEnded = false;
    awaited = null;
    sessionStorage.removeItem(NOT_REVOKED);
    sessionStorage.setItem(TOKEN, token);
    if (login) sessionStorage.setItem(LOGIN, login);
    else sessionStorage.removeItem(LOGIN);
    sessionStorage.setItem(LAST_LOGOUT, lastLogout());
  },
  end: () => sessionStorage.clear(),

  /** Forgets the token of every tab. A tab with another login of its own revokes that, unless it is in use. */
  logOut() {
    localStorage.setItem(LAST_LOGOUT, String(Math.random()));
    tabs.postMessage({type: "logout", login: this.login});
    forget();
  },

  /** Forgets the token in this tab only, and accepts no other tab's login in its place. */
  leave() {
    awaited = null;
    forget();
  },

  /** Asks the other tabs for their login. */
  join() {
    if (this.token || sessionStorage.getItem(LOGGED_OUT)) return;
    awaited = String(Math.random());
    tabs.postMessage({type: "request", id: awaited});
  },

  /** For a login in another window: this tab calls expect(id), and that window calls offer(id) with the same ID. */
  expect: id => (awaited = id),
  offer: id => tabs.postMessage({type: "offer", id, token: session.token, login: session.login, entries: storedEntries()}),
};

const storedEntries = () => Object.fromEntries(Object.entries(JSON.parse(sessionStorage.getItem(WRAPPING_TOKENS)) ?? {})
  .filter(([, entry]) => entry?.expires > Date.now()));

const storeEntries = entries => sessionStorage.setItem(WRAPPING_TOKENS, JSON.stringify({...storedEntries(), ...entries}));

/**
 * The wrapping tokens of this session's held requests, by accessor. Like the login token, they are shared by the open tabs and end
 * with the session. An entry is {token, expires, key, page}: `key` identifies the request, and `page` is where it was made.
 */
export const wrappingTokens = {
  get: accessor => storedEntries()[accessor],
  count: () => Object.keys(storedEntries()).length,
  accessorOf: key => key && Object.entries(storedEntries()).findLast(([, entry]) => entry.key === key)?.[0],
  /** An entry of null deletes the token. */
  set(accessor, entry) {
    storeEntries({[accessor]: entry});
    tabs.postMessage({type: "wrappingTokens", token: session.token, entries: {[accessor]: entry}});
  },
};

function forget() {
  session.end();
  sessionStorage.setItem(LOGGED_OUT, "true");
}

/** Resolves to whether the server has revoked the token, or rejects it anyway. The request outlasts the page. */
export async function revokeToken(token) {
  const options = {headers: {"X-Vault-Token": token, "X-Vault-Request": "true"}, redirect: "manual", keepalive: true, signal: AbortSignal.timeout(REVOCATION_MS)};
  const status = (path, method) => fetch(`/v1/${path}`, {...options, method}).then(response => response.status, () => 0);
  return await status("auth/token/revoke-self", "POST") === 204 || await status("sys/internal/ui/mounts", "GET") === 403;
}

/** Reloads the home page, so that nothing of the session stays in memory. */
export function restart() {
  session.isLeaving = true;
  location.replace(homeOf(namespace()));
}

if (hasMissedLogout()) forget();
addEventListener("pageshow", ({persisted}) => { // the Back button
  if (!persisted || !hasMissedLogout()) return;
  session.isLeaving = true;
  location.reload();
});

tabs.onmessage = ({data: {type, id, token, login, entries}}) => {
  if (type === "request" && session.token) session.offer(id);
  if (type === "offer" && id === awaited && !session.token) {
    session.begin(token, login);
    storeEntries(entries);
    again();
  }
  if (type === "wrappingTokens" && token === session.token) storeEntries(entries);
  if (type === "logout" && session.token) {
    if (session.login && session.login !== login && !session.isInUse) revokeToken(session.token);
    forget();
    restart();
  }
};
