// SPDX-License-Identifier: Apache-2.0
// What all engines and login methods have in common: what is said of them, how long things live there, and their end.
import {mounts, read, remove, write} from "../base/api.js";
import {go, h, link} from "../base/dom.js";
import {ENGINES, METHODS} from "../base/kinds.js";
import {action, button, field, head, panel} from "../base/parts.js";

const SIDES = {
  secret: {kinds: ENGINES, api: "sys/mounts/", above: "", list: ["Secrets", link("secrets")], lends: "Credentials",
    loses: "Everything that is stored there is deleted, and its credentials are revoked. This cannot be undone."},
  auth: {kinds: METHODS, api: "sys/auth/", above: "auth/", list: ["Login methods", link("logins")], lends: "Logins",
    loses: "Nobody can log in with it any more, and its tokens are revoked. Its users and roles are deleted."},
};
const LENDS_NOTHING = ["kv", "transit", "totp"];

const UNITS = [["h", 3600], ["m", 60], ["s", 1]];

/** 5400 → "90m" */
function lifeOf(seconds) {
  const [unit, length] = UNITS.find(([, of]) => seconds % of === 0);
  return `${seconds / length}${unit}`;
}

const text = (name, defaultValue) => h("input", {name, defaultValue, autocomplete: "off"});

/** Only what was changed is sent: anything else stays as the server's defaults have it. */
function settings(api, type, tuned, {lends}) {
  const lives = LENDS_NOTHING.includes(type) ? [] : [["default_lease_ttl", `${lends} expire after`], ["max_lease_ttl", "Maximum, including renewals"]];
  const inputs = [["description", "Description", tuned.description], ...lives.map(([name, label]) => [name, label, lifeOf(tuned[name])])]
    .map(([name, label, value]) => ({label, input: text(name, value)}));
  const isOffered = h("input", {type: "checkbox", name: "listing_visibility", checked: tuned.listing_visibility === "unauth"});
  const save = async () => {
    const changed = inputs.map(({input}) => input).filter(input => input.value !== input.defaultValue);
    await write(`${api}/tune`, {...Object.fromEntries(changed.map(input => [input.name, input.value])), ...(lends === "Logins" && {listing_visibility: isOffered.checked ? "unauth" : "hidden"})});
    for (const input of changed) input.defaultValue = input.value;
    return "Saved.";
  };
  return h("form", {className: "panel"}, inputs.map(({label, input}) => field(label, input)),
    lends === "Logins" && h("label", {className: "check"}, isOffered, "Show it on the login page"),
    h("div", {className: "actions"}, button("Save", save, {kind: "main"})));
}

/** The name has to be typed, so that it is not another one that is lost. */
function disabling(api, name, {loses, list}) {
  const [disable, said] = button("Disable", () => remove(api).then(() => go(list[1])), {kind: "danger", disabled: true});
  const typed = h("input", {autocomplete: "off", spellcheck: false, oninput: () => (disable.disabled = typed.value !== name)});
  return h("form", null, h("p", null, loses), field(["Type ", h("code", null, name), " to confirm"], typed), h("div", {className: "actions"}, disable, said));
}

/** place: "secret/" or "auth/userpass/" */
export default async function mountPage(place) {
  const name = place.startsWith("auth/") ? "auth" : "secret";
  const side = SIDES[name];
  const path = place.slice(side.above.length), api = side.api + path.replace(/\/$/, "");
  const [{data: tuned}, all] = await Promise.all([read(`${api}/tune`), mounts()]);
  const type = all[name][path]?.type;
  return [
    head(`Settings of ${path}`, {trail: [side.list], about: side.kinds[type]?.title ?? type, actions: action("All settings", link("paths", place), {image: "sliders"})}),
    settings(api, type, tuned, side),
    panel(`Disable ${path}`, disabling(api, path.replace(/\/$/, ""), side)),
  ];
}
