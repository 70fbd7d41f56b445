// SPDX-License-Identifier: Apache-2.0
// Engines that make credentials out of roles: a button for each role, and the credentials with their time running.
import {lease} from "./answer.js";
import {names, read, Refused} from "./api.js";
import {h, link} from "./dom.js";
import {hiddenValues} from "./hidden.js";
import {action, button, empty, field, head, panel, problem, table} from "./parts.js";

/** Roles that may not be listed are named by who knows them. */
function byName(get) {
  const name = h("input", {name: "role", required: true, autocomplete: "off"});
  return h("form", {className: "inline"}, field("Role", name), button("Get credentials", () => get(name.value), {kind: "main"}));
}

async function group(mount, {title, roles, creds, none, create}, shown) {
  const get = async role => {
    const answer = await read(`${mount}${creds}${role}`);
    shown.replaceChildren(panel(`Credentials for ${role}`, answer.lease_id ? lease(answer) : null, hiddenValues(answer.data, {open: ["username"]})));
    shown.scrollIntoView({block: "nearest"});
  };
  try {
    const all = await names(mount + roles);
    if (all.length === 0) return none && empty(none, create ?? action("Create a role", link("paths", mount, {at: `/${roles}{name}`, verb: "post"}), {image: "plus"}));
    return panel(title, table(["Role", ""], all.map(role => [role, h("div", {className: "actions"},
      action("Settings", link("paths", mount, {at: `/${roles}{name}`, name: role}), {kind: "quiet"}),
      button("Get credentials", () => get(role), {kind: "main", ariaLabel: `Get credentials for ${role}`}))])));
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    return none && panel(title, problem(error), byName(get));
  }
}

/** groups: [{title, roles: "roles/", creds: "creds/", none, create}]; where there is none yet, `none` says what to do, and `create` leads there. */
export async function credentialsPage(mount, {about, groups, actions = []}) {
  const shown = h("section", {role: "status"});
  return [
    head(mount, {trail: [["Secrets", link("secrets")]], about, actions: [
      action("Leases", link("leases", mount), {image: "clock"}), ...actions, action("All settings", link("paths", mount), {image: "sliders"})]}),
    shown, await Promise.all(groups.map(one => group(mount, one, shown))),
  ];
}
