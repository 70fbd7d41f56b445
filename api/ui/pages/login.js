// SPDX-License-Identifier: Apache-2.0
// Logging in: by each method that a person uses.
import {ask, homeOf, namespace, offeredLogins, session} from "../base/api.js";
import {again, h, link} from "../base/dom.js";
import {logo} from "../base/icons.js";
import {METHODS as KINDS} from "../base/kinds.js";
import {asked, button, choice, field, notice} from "../base/parts.js";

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
const ENDED = "Your session has ended. Log in again to continue: your unsaved changes are kept.";
const BACK = /^\/ui\/vault\/auth\/(.+)\/oidc\/callback$/; // as in Vault, so that roles allow it already
const BEGUN = "begun"; // the state of a login that has gone to a provider
const HERE = "here"; // the page that it began on

const opened = namespace(); // what this page was loaded in, and knows things of

const anonymous = (path, body) => ask("POST", path, {body, token: null});

/** A second factor, if one is wanted: passcodes are asked for, others confirm elsewhere. */
async function confirmed(auth) {
  const wanted = auth.mfa_requirement;
  if (!wanted) return auth;
  const payload = {};
  for (const {any: [method]} of Object.values(wanted.mfa_constraints))
    payload[method.id] = method.uses_passcode ? [await asked(`Passcode of ${method.name || method.type}`, {inputMode: "numeric"}) ?? ""] : [];
  return (await anonymous("sys/mfa/validate", {mfa_request_id: wanted.mfa_request_id, mfa_payload: payload})).auth;
}

async function begin(answer) {
  session.begin((await confirmed(answer.auth)).client_token);
  if (namespace() === opened) again();
  else location.reload();
}

const moveTo = name => history.replaceState(null, "", homeOf(name) + location.hash);

async function visitProvider(mount, {role}) {
  const redirect = `${location.origin}/ui/vault/auth/${mount}/oidc/callback`;
  const {data} = await anonymous(`auth/${mount}/oidc/auth_url`, {role, redirect_uri: redirect});
  if (!data.auth_url) throw new Error(`The server returned no login URL. Does the role allow ${redirect}?`);
  sessionStorage.setItem(HERE, location.pathname + location.search + location.hash);
  sessionStorage.setItem(BEGUN, new URL(data.auth_url).searchParams.get("state"));
  location.assign(data.auth_url);
}

/** Whether this page is where a provider has sent somebody back to; then it ends that login. */
export async function returned() {
  const mount = BACK.exec(location.pathname)?.[1];
  if (!mount) return;
  const query = Object.fromEntries(new URLSearchParams(location.search));
  const begun = sessionStorage.getItem(BEGUN);
  history.replaceState(null, "", sessionStorage.getItem(HERE) ?? homeOf(""));
  if (!begun || begun !== query.state) throw new Error("This login was not started in this browser tab. Start it again.");
  sessionStorage.removeItem(BEGUN);
  const {auth} = await ask("GET", `auth/${decodeURIComponent(mount)}/oidc/callback`, {query, token: null});
  session.begin((await confirmed(auth)).client_token);
}

async function enter(type, mount, given) {
  const method = METHODS[type];
  if (type === "oidc") return visitProvider(mount, given);
  if (method.request) return begin(await anonymous(...method.request(mount, given)));
  const {data: {namespace_path: home = ""}} = await ask("GET", "auth/token/lookup-self", {token: given.token});
  if (!`${namespace()}/`.startsWith(home)) moveTo(home.replace(/\/$/, "")); // it is good for nothing elsewhere
  return begin({auth: {client_token: given.token}});
}

/** Methods that the server tells to strangers, and then all others. */
function choices(told) {
  const mounts = Object.entries(told).map(([path, {type}]) => ({type, mount: path.slice(0, -1)}));
  const others = Object.keys(METHODS).filter(type => !(`${type}/` in told)).map(type => ({type, mount: type}));
  return [...mounts.filter(({type}) => type in METHODS), ...others];
}

const inputOf = name => field(LABELS[name], h("input", {
  name, type: OPEN.includes(name) ? "text" : "password", spellcheck: false,
  autocomplete: {username: "username", password: "current-password"}[name] ?? "off",
}), name === "role" ? "Leave empty for the default" : null);

const nameOf = ({type, mount}) => (type === mount ? KINDS[type].title : `${mount} – ${KINDS[type].title}`);

export function loginPage(offered) {
  let all = choices(offered);
  const method = choice(all.map((one, n) => [n, nameOf(one)]), 0, {name: "method"});
  const mount = h("input", {name: "mount", autocomplete: "off", spellcheck: false});
  /** Another namespace has other methods: the one that was chosen stays, if it is there. */
  const move = async () => {
    moveTo(place.value.trim().replace(/^\/+|\/+$/g, ""));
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
  const page = h("form", {className: "narrow"}, logo(), h("h1", null, "Log in to Coffer"),
    opened && within, field("Method", method), inputs, elsewhere,
    h("div", {className: "actions"}, button("Log in", () => enter(all[method.value].type, mount.value, given()), {kind: "main wide"})),
    h("p", {className: "other"}, h("a", {href: link("unwrap")}, "Open a secret that somebody handed to you")));
  method.onchange = show;
  show();
  return [session.hasEnded && notice("warn", ENDED), page];
}
