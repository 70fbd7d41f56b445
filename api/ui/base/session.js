// SPDX-License-Identifier: Apache-2.0
// The login. Each tab keeps the token until it is closed; a new tab gets it from the others, so it needs no permanent storage.
import {again} from "./dom.js";

const TOKEN = "token";
const LOGGED_OUT = "loggedOut"; // this tab does not take another tab's login
const OF_PROVIDER = /^\/ui\/vault\/(.+)\/identity\/oidc\/provider\//;

/** Where one is: "team/app", or "" at the root. It stands in the address, so that a link leads there. */
export const namespace = () => (OF_PROVIDER.exec(location.pathname)?.[1] ?? new URLSearchParams(location.search).get("namespace") ?? "").replace(/^\/+|\/+$/g, "");

/** The first page of a namespace. Whatever was known of another one is forgotten on the way there. */
export const homeOf = name => `/ui/${name && `?namespace=${encodeURIComponent(name).replaceAll("%2F", "/")}`}`;

const tabs = new BroadcastChannel("session");
let awaited = null; // the ID of the offer that this tab accepts

/** hasEnded: the token was valid until a moment ago. */
export const session = {
  hasEnded: false,
  get token() {
    return sessionStorage.getItem(TOKEN);
  },
  begin(token) {
    this.hasEnded = false;
    awaited = null;
    sessionStorage.setItem(TOKEN, token);
  },
  end: () => sessionStorage.clear(),

  /** Forgets the token in every tab that has it. The token stays valid. */
  logOut() {
    tabs.postMessage({type: "logout", token: this.token});
    forget();
  },

  /** Asks the other tabs for their login. */
  join() {
    if (this.token || sessionStorage.getItem(LOGGED_OUT)) return;
    awaited = String(Math.random());
    tabs.postMessage({type: "request", id: awaited});
  },

  /** A login in another window: this tab expects it, and that window offers it under the same ID. */
  expect: id => (awaited = id),
  offer: id => tabs.postMessage({type: "offer", id, token: session.token}),
};

function forget() {
  session.end();
  sessionStorage.setItem(LOGGED_OUT, "true");
}

/** Loads the first page anew, so that nothing of the session stays in memory. */
export const restart = () => location.replace(homeOf(namespace()));

tabs.onmessage = ({data: {type, id, token}}) => {
  if (type === "request" && session.token) session.offer(id);
  if (type === "offer" && id === awaited && !session.token) {
    session.begin(token);
    again();
  }
  if (type === "logout" && token === session.token) {
    forget();
    restart();
  }
};
