// SPDX-License-Identifier: Apache-2.0
// Logging in to an application with what one is here: the server is its identity provider, and has sent the browser to
// this page (authorization_endpoint, in docs/using/identity.md). It goes back with a code, or with the reason why there is none.
import {Refused, read} from "../base/api.js";
import {h} from "../base/dom.js";
import {session} from "../base/session.js";

const PAGE = /^\/ui\/vault\/(?:.+\/)?identity\/oidc\/provider\/([^/]+)\/authorize$/;
/** Refusals that come after the server has found the application's address to be its own. */
const ITS_OWN = ["access_denied", "unauthorized_client", "unsupported_response_type"];

function goBack(address, {code, error, error_description: why, state}) {
  const url = new URL(address);
  const told = code ? {code, state} : {error, error_description: why, state};
  for (const [name, value] of Object.entries(told)) if (value) url.searchParams.set(name, value);
  location.assign(url);
  return h("p", null, `Back to ${url.host} …`);
}

export async function authorizePage() {
  const asked = Object.fromEntries(new URLSearchParams(location.search));
  try {
    return goBack(asked.redirect_uri, await read(`identity/oidc/provider/${PAGE.exec(location.pathname)[1]}/authorize`, asked));
  } catch (refused) {
    const answer = refused instanceof Refused ? refused.answer : null;
    if (ITS_OWN.includes(answer?.error)) return goBack(asked.redirect_uri, answer);
    if (answer?.error === "max_age_violation") session.logOut();
    throw answer?.error_description ? new Error(answer.error_description) : refused;
  }
}
