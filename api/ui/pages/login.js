// SPDX-License-Identifier: Apache-2.0
// Logging in: by each method that a person uses.
import {ask, isInvalid, offeredLogins, orElse} from "../base/api.js";
import {again, h, link} from "../base/dom.js";
import {hasDrafts, ownerCanReturn} from "../base/drafts.js";
import {logo} from "../base/icons.js";
import {METHODS as KINDS} from "../base/kinds.js";
import {announce} from "../base/messages.js";
import {unsavedOnce} from "../base/once.js";
import {asked, button, Cancelled, choice, field, notice} from "../base/parts.js";
import {homeOf, namespace, NOT_REVOKED, session} from "../base/session.js";

const password = (mount, {username, password}) => [`auth/${mount}/login/${username}`, {password}];

/** What a method asks for, and what it asks the server with that. */
const METHODS = {
  token: {fields: ["token"]},
  userpass: {fields: ["username", "password"], request: password},
  ldap: {fields: ["username", "password"], request: password},
  oidc: {fields: ["role"], request: null},
  github: {fields: ["token"], request: (mount, {token}) => [`auth/${mount}/login`, {token}]},
  jwt: {fields: ["role", "jwt"], request: (mount, {role, jwt}) => [`auth/${mount}/login`, {role, jwt}]},
  approle: {fields: ["role_id", "secret_id"], request: (mount, given) => [`auth/${mount}/login`, given]},
};
/** What stands at each field. */
const LABELS = {username: "User name", password: "Password", token: "Token", role: "Role", jwt: "JWT", role_id: "Role ID", secret_id: "Secret ID"};
const OPEN = ["username", "role", "role_id"]; // what others may see
const INVALID = "This token is not valid. It may be mistyped, expired or revoked.";
const WRONG_PATH = "Check the method and its path.";
const LOCKED_OUT = `${WRONG_PATH} After too many wrong passwords, wait some minutes, or ask an administrator to unlock you.`;
const BACK = /^\/ui\/vault\/auth\/(.+)\/oidc\/callback$/; // as in Vault, so that roles allow it already
const BEGUN = "begun"; // the state of a login that has gone to a provider
const HERE = "here"; // the page that it began on
const WITHIN = "within"; // the namespace of its method
const FOR_OPENER = "forOpener"; // this window logs in for a tab that has unsaved changes, and that expects this ID
const LAST_METHOD = "loginMethod"; // in localStorage: "type mount"

let opened = namespace(); // what this page was loaded in, and knows things of

const anonymous = (path, body) => ask("POST", path, {body, token: null});

/** Plain words for refusals that the API words for programs. */
const REASONS = [[/MFA credentials not supplied or incorrect/, "the code is wrong, or has been used already. Each code works once, so wait for the next one"], [/MFA secret .* not present/, "you have no authenticator yet, and an administrator must enrol one"]];

const refusal = ({message}) => `The login was refused: ${REASONS.find(([pattern]) => pattern.test(message))?.[1] ?? message.replace(/^Vault login failed\. |\.$/g, "")}.`;

/** Returns a handler that rewords a refusal. No policy can allow a login, so the page must not suggest one. */
const refusedLogin = advice => error => {
  throw error.status === 403 ? new Error(`${refusal(error)} ${advice}`) : error;
};

async function passcodeOf({name, type}) {
  const code = await asked(`Passcode of ${name || type}`, {inputMode: "numeric"});
  if (code === null) throw new Cancelled();
  return code.replace(/\s/g, ""); // apps show it in groups
}

/** A second factor, if one is wanted: passcodes are asked for, others confirm elsewhere. */
async function confirmed(auth) {
  const wanted = auth.mfa_requirement;
  if (!wanted) return auth;
  const payload = {};
  for (const {any: [method]} of Object.values(wanted.mfa_constraints))
    payload[method.id] = method.uses_passcode ? [await passcodeOf(method)] : [];
  return (await anonymous("sys/mfa/validate", {mfa_request_id: wanted.mfa_request_id, mfa_payload: payload}).catch(refusedLogin("Log in again."))).auth;
}

/** Begins the session. A window that was opened only for the login hands it to its opener, and closes. */
async function startSession(auth) {
  const {client_token: token, token_type: type} = await confirmed(auth);
  session.begin(token, type === "service" && String(Math.random()));
  const awaited = sessionStorage.getItem(FOR_OPENER);
  if (!awaited) return;
  session.offer(awaited);
  close();
}

const moveTo = name => history.replaceState(null, "", homeOf(name) + location.hash);

/** A login above the page's namespace is good for the page too, whose path would name something else there. */
function returnToPage() {
  if (location.hash && opened && opened.startsWith(namespace() && `${namespace()}/`)) moveTo(opened);
}

async function begin(answer) {
  await startSession(answer.auth);
  returnToPage();
  if (namespace() === opened) again();
  else location.reload();
}

async function providerUrl(mount, role) {
  const redirect = `${location.origin}/ui/vault/auth/${mount}/oidc/callback`;
  const {data} = await anonymous(`auth/${mount}/oidc/auth_url`, {role, redirect_uri: redirect}).catch(refusedLogin(WRONG_PATH));
  if (!data.auth_url) throw new Error(`The server returned no login URL. Does the role allow ${redirect}?`);
  if (data.user_code) throw new Error("This role is for the command line: its callback_mode is device. Choose another role.");
  return data.auth_url;
}

const hasUnsaved = () => hasDrafts() || unsavedOnce().length > 0;

/** Leaving this page would lose its drafts, so with drafts the login takes place in another window. */
async function visitProvider(mount, {role}) {
  const target = hasUnsaved() ? open("") : window; // before any request: only a click may open a window
  if (!target) throw new Error("Allow this page to open a window: the login needs one, so that your unsaved changes are kept.");
  const url = await providerUrl(mount, role).catch(error => {
    if (target !== window) target.close();
    throw error;
  });
  const state = new URL(url).searchParams.get("state");
  target.sessionStorage.setItem(WITHIN, namespace());
  returnToPage();
  target.sessionStorage.setItem(HERE, location.pathname + location.search + location.hash);
  target.sessionStorage.setItem(BEGUN, state);
  if (target !== window) {
    target.sessionStorage.setItem(FOR_OPENER, state);
    target.opener = null;
    session.expect(state);
  }
  target.location.assign(url);
}

async function finishAtProvider(mount, query) {
  if (!query.state || query.state !== sessionStorage.getItem(BEGUN)) throw new Error("This login was not started in this browser tab. Start it again.");
  sessionStorage.removeItem(BEGUN);
  const {auth} = await ask("GET", `auth/${decodeURIComponent(mount)}/oidc/callback`, {query, token: null, within: sessionStorage.getItem(WITHIN)});
  await startSession(auth);
}

/** Ends the login that a provider has sent the browser back with. If it fails, the reason is shown above the login form. */
export async function returned() {
  const mount = BACK.exec(location.pathname)[1], query = Object.fromEntries(new URLSearchParams(location.search));
  history.replaceState(null, "", sessionStorage.getItem(HERE) ?? homeOf(""));
  opened = namespace();
  await finishAtProvider(mount, query).catch(error => {
    if (!(error instanceof Cancelled)) announce("bad", error.status ? refusal(error) : error.message);
  });
}

/** Looks a token up without using it. If that fails for another reason, the token must not be tried as a login either. */
const isWrapping = token => anonymous("sys/wrapping/lookup", {token}).then(() => true, error => {
  if ([400, 403].includes(error.status)) return false;
  throw error;
});

/** A login would spend the token's only use, and so destroy what it wraps. */
function offerToOpen(token) {
  const open = async () => (await import("./unwrap.js")).openIn(view.closest("form"), token);
  const view = notice("warn", h("p", null, "This token is no login: it holds a secret that somebody has handed to you. It can be opened only once, and is still unused."),
    h("div", {className: "actions"}, button("Open the secret", open, {type: "button", kind: "main"})));
  return Object.assign(new Error("This is a wrapping token."), {view});
}

async function enterWithToken(token) {
  if (!/^[ -~]+$/.test(token)) throw new Error(token ? INVALID : "Enter a token.");
  if (await isWrapping(token)) throw offerToOpen(token);
  if (await isInvalid(token)) throw new Error(INVALID);
  const home = (await orElse(null, ask("GET", "auth/token/lookup-self", {token})))?.data.namespace_path ?? "";
  if (!`${namespace()}/`.startsWith(home)) moveTo(home.replace(/\/$/, "")); // it is good for nothing elsewhere
  return begin({auth: {client_token: token}});
}

async function enter(type, mount, given) {
  const method = METHODS[type];
  if (given.username?.trim() === "") throw new Error(`Fill in "${LABELS.username}".`);
  if (type !== "token" && !mount) throw new Error('Fill in "Path".');
  if (type === "oidc") await visitProvider(mount, given);
  else if (method.request) await begin(await anonymous(...method.request(mount, given)).catch(refusedLogin(method.request === password ? LOCKED_OUT : WRONG_PATH)));
  else await enterWithToken(given.token.trim());
  localStorage.setItem(LAST_METHOD, `${type} ${mount}`);
}

/** The method that was used last in this browser, then those that the server tells to strangers, and then all others. */
function choices(told) {
  const [, lastType, lastMount] = /^(\w+) (.+)$/.exec(localStorage.getItem(LAST_METHOD)) ?? [];
  const mounts = Object.entries(told).map(([path, {type}]) => ({type, mount: path.slice(0, -1)}));
  const others = Object.keys(METHODS).filter(type => !(`${type}/` in told)).map(type => ({type, mount: type}));
  const rest = [...mounts, ...others].filter(({type, mount}) => type !== lastType || mount !== lastMount);
  return [{type: lastType, mount: lastMount}, ...rest].filter(({type}) => type in METHODS);
}

const inputOf = name => field(LABELS[name], h("input", {
  name, type: OPEN.includes(name) ? "text" : "password", spellcheck: false,
  autocomplete: {username: "username", password: "current-password"}[name] ?? "off",
}), name === "role" ? "Leave empty for the default" : null);

const nameOf = ({type, mount}) => (type === mount ? KINDS[type].title : `${mount} – ${KINDS[type].title}`);

function endedNotice() {
  const about = ownerCanReturn() ? ": your unsaved changes are kept, and only you get them back" : ". Unsaved changes belong to the token that has ended, and are not shown to another";
  return notice("warn", `Your session has ended. Log in again to continue${hasUnsaved() ? about : ""}.`);
}

export function loginPage(offered) {
  let all = choices(offered);
  const method = choice(all.map((one, n) => [n, nameOf(one)]), 0, {name: "method"});
  const mount = h("input", {name: "mount", autocomplete: "off", spellcheck: false});
  const typed = () => place.value.trim().replace(/^\/+|\/+$/g, "");
  /** Another namespace has other methods: the one that was chosen stays, if it is there. */
  const move = async () => {
    moveTo(typed());
    const there = choices(await offeredLogins());
    const {type} = all[method.value]; // only now: it may have been chosen meanwhile
    all = there;
    const same = all.findIndex(one => one.type === type);
    method.replaceChildren(...all.map((one, n) => h("option", {value: n, selected: n === Math.max(0, same)}, nameOf(one))));
    if (same < 0) show();
    else mount.value = all[same].mount;
  };
  const place = h("input", {name: "namespace", value: namespace(), autocomplete: "off", spellcheck: false, onchange: move});
  const within = field("Namespace", place, "Leave empty for the root namespace");
  const path = field("Path", mount, "Where the method is enabled");
  const elsewhere = h("details", null, h("summary", null, opened ? "Another path" : "Another path or namespace"), !opened && within, path);
  const inputs = h("div");
  const show = () => {
    const chosen = all[method.value];
    mount.value = chosen.mount;
    path.hidden = chosen.type === "token";
    elsewhere.hidden = path.hidden && opened !== "";
    inputs.replaceChildren(...METHODS[chosen.type].fields.map(inputOf));
  };
  const given = () => Object.fromEntries([...inputs.querySelectorAll("input")].map(input => [input.name, input.value]));
  const logIn = () => {
    if (typed() !== namespace()) moveTo(typed()); // after a login in another window that was given up
    return enter(all[method.value].type, mount.value, given());
  };
  const page = h("form", {className: "narrow"}, logo(), h("h1", null, "Log in to Coffer"),
    opened && within, field("Method", method), inputs, elsewhere,
    h("div", {className: "actions"}, button("Log in", logIn, {kind: "main wide"})),
    h("p", {className: "other"}, h("a", {href: link("unwrap")}, "Open a secret that somebody handed to you")));
  method.onchange = show;
  page.oninput = () => page.querySelector(".said .warn")?.remove(); // it offers to open the earlier token
  show();
  return [session.hasEnded && endedNotice(),
    sessionStorage.getItem(NOT_REVOKED) && notice("warn", "You are logged out, but the server has not revoked your token. It stays valid until it expires."), page];
}
