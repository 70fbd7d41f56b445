// SPDX-License-Identifier: Apache-2.0
// The authorization endpoint of the OIDC provider (OpenID Connect Core 1.0, 3.1.2). An application sends the browser here, and
// gets it back with a code or an error.
import {ask, orElse, read, Refused} from "../base/api.js";
import {h} from "../base/dom.js";
import {notice} from "../base/parts.js";
import {homeOf, namespace, session} from "../base/session.js";

const PAGE = /^\/ui\/vault\/(?:.+\/)?identity\/oidc\/provider\/([^/]+)\/authorize$/;
const LOGIN_FOR = "loginFor"; // in sessionStorage: the query of the request for which this tab has asked for a new login
const TOO_OLD = "Your login is too old for this application. Log in again.";
const ELSEWHERE = "Your login is for another namespace than this application's. Log in here.";
const NEW_LOGIN_S = 60; // how long a login that was made for this request counts as new
const OTHER_TABS_MS = 1000; // how long prompt=none waits for another tab's login

const endpoint = name => `identity/oidc/provider/${PAGE.exec(location.pathname)[1]}/${name}`;

const promptsOf = ({prompt = ""}) => prompt.split(" ").filter(Boolean);

const forcesLogin = request => promptsOf(request).includes("login") || /^0+$/.test(request.max_age);

const hasAskedForLogin = () => sessionStorage.getItem(LOGIN_FOR) === location.search;

function goBack({redirect_uri: address, state}, result) {
  const url = new URL(address);
  for (const [name, value] of Object.entries({...result, state})) if (value) url.searchParams.set(name, value);
  sessionStorage.removeItem(LOGIN_FOR);
  location.assign(url);
  return h("p", null, `Back to ${url.host} …`);
}

/** Sends an error to the application, but only to an address that the server knows as that application's. */
async function refuse(request, error, description) {
  const query = {client_id: request.client_id ?? "", redirect_uri: request.redirect_uri ?? ""};
  await ask("GET", endpoint("verify-redirect"), {query, token: null}).catch(refused => {
    const reason = refused.answer?.error_description ?? refused.message;
    throw Object.assign(new Error(`You cannot log in to this application: ${reason}. Tell its administrator.`), {link: ["Go to Coffer", homeOf(namespace())]});
  });
  return goBack(request, {error, error_description: description});
}

/** The one step for a missing session, prompt=login and max_age. reason: why an existing login does not count. */
async function needsLogin(request, loginForm, reason) {
  if (promptsOf(request).includes("none")) return refuse(request, "login_required", "the user must log in");
  if (reason) {
    session.leave();
    sessionStorage.setItem(LOGIN_FOR, location.search);
  }
  const usual = hasAskedForLogin() && request.max_age ? TOO_OLD : "Log in to continue to the application."; // an earlier rendering may have asked
  return [notice("", h("p", null, reason ?? usual)), await loginForm()];
}

/** The server checks the age of a new login too, because an old token can be typed into the form. */
function withMaxAge(request) {
  const isTooStrict = hasAskedForLogin() && Number(request.max_age) < NEW_LOGIN_S && Number(request.max_age) > 0;
  return forcesLogin(request) || isTooStrict ? {...request, max_age: NEW_LOGIN_S} : request;
}

/** Whether the session is of another namespace than the provider, and the user has not yet been asked for a login here. */
async function isFromElsewhere() {
  const own = !hasAskedForLogin() && await orElse(null, ask("GET", "auth/token/lookup-self", {within: "", isOptional: true}));
  return Boolean(own) && (own.data.namespace_path ?? "").replace(/\/$/, "") !== namespace();
}

async function authorize(request, loginForm) {
  try {
    return goBack(request, {code: (await read(endpoint("authorize"), withMaxAge(request))).code});
  } catch (refused) {
    if (!(refused instanceof Refused) || ![400, 403].includes(refused.status) || refused.approval) throw refused;
    const {error = refused.status === 403 ? "access_denied" : "invalid_request", error_description: description = refused.message} = refused.answer ?? {};
    if (error === "max_age_violation") return needsLogin(request, loginForm, TOO_OLD);
    if (!session.token) return null; // the session has ended, and the page is already being rendered again
    if (error === "access_denied" && await isFromElsewhere()) return needsLogin(request, loginForm, ELSEWHERE);
    return refuse(request, error, description);
  }
}

/** loginForm(): resolves to the login page. After a login, this page is rendered again. */
export async function authorizePage(loginForm) {
  const request = Object.fromEntries(new URLSearchParams(location.search)), prompts = promptsOf(request);
  if (prompts.includes("none") && prompts.length > 1) return refuse(request, "invalid_request", "prompt=none cannot be combined with other values");
  if (forcesLogin(request) && !(session.token && hasAskedForLogin())) return needsLogin(request, loginForm, "This application asks for a new login.");
  if (session.token) return authorize(request, loginForm);
  if (prompts.includes("none")) await new Promise(resolve => setTimeout(resolve, OTHER_TABS_MS));
  return session.token ? null : needsLogin(request, loginForm); // another tab's login has rendered the page again
}
