// SPDX-License-Identifier: Apache-2.0
// Settings common to all engines and login methods: the description, the TTLs, and disabling the mount.
import {mounts, read, remove} from "../base/api.js";
import {go, h, link} from "../base/dom.js";
import {ENGINES, METHODS} from "../base/kinds.js";
import {announce} from "../base/messages.js";
import {BEING_DISABLED, usableMount} from "../base/mount.js";
import {action, button, field, head, notice, panel} from "../base/parts.js";
import {ifAllowed} from "../base/rights.js";
import {operationForm} from "./paths/operation.js";
import {placeOf} from "./paths/place.js";
import {LEASELESS_TUNING} from "./paths/presets/mounts.js";

const SIDES = {
  secret: {kinds: ENGINES, api: "sys/mounts/", above: "", list: ["Secrets", link("secrets")], tune: "/mounts/{path}/tune",
    loses: "Everything that is stored there is deleted, and its credentials are revoked. This cannot be undone."},
  auth: {kinds: METHODS, api: "sys/auth/", above: "auth/", list: ["Login methods", link("logins")], tune: "/auth/{path}/tune",
    loses: "Nobody can log in with it any more, and its tokens are revoked. Its users and roles are deleted."},
};
const LENDS_NOTHING = ["kv", "transit", "totp"];

/** The generated form for tuning the mount. For an engine without leases, the TTLs are folded. */
async function settings(side, path, type, record) {
  const place = await placeOf("sys/", side.tune, {path});
  return panel(null, await operationForm("post", {...place, record, ...(LENDS_NOTHING.includes(type) && {preset: LEASELESS_TUNING})}));
}

/** The user must type the mount's name, so as not to disable the wrong mount. */
function disabling(api, name, {loses, list}) {
  const work = async () => {
    await remove(api);
    announce("", `${name}/ was disabled.`);
    go(list[1]);
  };
  const [disable, said] = button("Disable", work, {kind: "danger", asks: null, disabled: true});
  const typed = h("input", {autocomplete: "off", spellcheck: false, oninput: () => (disable.disabled = typed.value !== name)});
  return h("form", null, h("p", null, loses), field(["Type ", h("code", null, name), " to confirm"], typed), h("div", {className: "actions"}, disable, said));
}

const halfDisabled = place => notice("warn", h("p", null, `${place} ${BEING_DISABLED} Remove the cause, and disable it again.`),
  h("div", {className: "actions"}, action("Show its leases", link("leases", place), {needs: `list sys/leases/lookup/${place}*`})));

/** given: "secret/" or "auth/userpass/", with or without the last slash. */
export default async function mountPage(given) {
  const place = given.replace(/\/?$/, "/"), name = place.startsWith("auth/") ? "auth" : "secret";
  const side = SIDES[name];
  const path = place.slice(side.above.length), bare = path.replace(/\/$/, ""), api = side.api + bare;
  const {type, tainted} = (await mounts())[name][path] ?? {}, removal = ifAllowed(`delete ${api}`, panel(`Disable ${path}`, disabling(api, bare, side)));
  if (tainted) return [head(`Settings of ${path}`, {trail: [side.list]}), halfDisabled(place), removal];
  const {data: record} = await read(`${api}/tune`).catch(async error => {
    if (error.status !== 403) await usableMount(place); // throws a clearer error if the mount is missing
    throw error;
  });
  return [
    head(`Settings of ${path}`, {trail: [side.list], about: side.kinds[type]?.title ?? type, actions: action("All settings", link("paths", place), {image: "sliders"})}),
    await settings(side, bare, type, record),
    removal,
  ];
}
