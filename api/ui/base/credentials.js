// SPDX-License-Identifier: Apache-2.0
// The page of an engine that generates credentials from roles: a button per role, and the credentials with a countdown.
import {lease} from "./answer.js";
import {read} from "./api.js";
import {h, link} from "./dom.js";
import {form} from "./form.js";
import {hiddenValues} from "./hidden.js";
import {text} from "./inputs.js";
import {filtered, listing, listView, longTable} from "./list.js";
import {replaceResult, shownOnce} from "./once.js";
import {action, button, empty, head, panel} from "./parts.js";

const FEW = 10; // up to this many roles are shown without a filter

/** Drops null fields, which an engine returns when they do not apply to this kind of credentials. */
const present = data => Object.fromEntries(Object.entries(data).filter(([, value]) => value !== null));

async function group(mount, {title, roles, creds, none, create, obtain = role => read(`${mount}${creds}${role}`)}, shown) {
  const get = async role => {
    const answer = await obtain(role);
    const values = hiddenValues(present(answer.data), {open: ["username", "arn"]}), title = `Credentials for ${role}`;
    replaceResult(shown, answer.lease_id ? shownOnce(`the credentials for ${role}`, panel(title, lease(answer), values)) : panel(title, values));
    shown.scrollIntoView({block: "nearest"});
  };
  const row = role => [role, h("div", {className: "actions"},
    action("Settings", link("paths", mount, {at: `/${roles}{name}`, name: role}), {kind: "quiet", needs: `read ${mount}${roles}${role}`, ariaLabel: `Settings of ${role}`}),
    button("Get credentials", () => get(role), {kind: "main", needs: `read ${mount}${creds}${role}`, ariaLabel: `Get credentials for ${role}`}))];
  const rows = all => longTable(["Name", ""], all, row);
  const listed = await listing(mount + roles, [mount + creds]);
  if (listed.names.length === 0 && !none) return null;
  return [
    listView(listed, all => (all.length > FEW ? [h("h2", null, title), filtered("Find a role", all, rows)] : panel(title, rows(all))), empty(none, create)),
    listed.refused && none && form({fields: [text("role", "Role, by its name", {required: true})], verb: "Get credentials", kind: "", submit: ({role}) => get(role)}),
  ];
}

/**
 * groups: [{title, roles: "roles/", creds: "creds/", none, create}]. If a group has no roles yet, `none` says
 * what to do and `create` links to the page for it. obtain(role) replaces the plain read of the credentials.
 */
export async function credentialsPage(mount, {about, groups, actions = []}) {
  const shown = h("section", {role: "status"});
  return [
    head(mount, {trail: [["Secrets", link("secrets")]], about, actions: [
      action("Leases", link("leases", mount), {image: "clock", needs: `list sys/leases/lookup/${mount}*`}), ...actions, action("All settings", link("paths", mount), {image: "sliders"})]}),
    shown, await Promise.all(groups.map(one => group(mount, one, shown))),
  ];
}
