// SPDX-License-Identifier: Apache-2.0
// One person: what they may do and through what, their groups, and their ways to log in.
import {each, orElse, read, remove, write} from "../../base/api.js";
import {policyChoices} from "../../base/choices.js";
import {again, go, h, link} from "../../base/dom.js";
import {action, asked, badge, button, empty, head, notice, panel, sure, table} from "../../base/parts.js";
import {nameOf} from "./list.js";

/** [[policy, through]] → a row for each policy, with everything that it comes through. */
function policyTable(granted) {
  const policies = [...new Set(granted.map(([policy]) => policy))].sort();
  if (policies.length === 0) return empty("No policies: they may log in, and nothing else.");
  return table(["Policy", "Through"], policies.map(policy => [h("a", {href: link("policies", policy)}, policy),
    granted.filter(([name]) => name === policy).map(([, through], n) => [n > 0 && ", ", through])]));
}

/** What a login gives by itself: of users that this server keeps. */
async function ofLogin(path, name) {
  const user = (await orElse(null, read(`auth/${path}users/${name}`)))?.data;
  return (user?.token_policies ?? user?.policies ?? []).map(policy => [policy, `login at ${path}`]);
}

function userActions(path, name, done) {
  return h("div", {className: "actions"},
    button("Change password", async () => {
      const password = await asked(`New password of ${name}`, {type: "password", autocomplete: "new-password"});
      if (!password) return null;
      await write(`auth/${path}users/${name}/password`, {password});
      return "The password was changed.";
    }, {kind: "quiet"}),
    action("Settings", link("paths", `auth/${path}`, {at: "/users/{username}", username: name}), {kind: "quiet"}),
    button("Remove", async () => {
      if (!await sure(`Remove the login ${name} at ${path}?`, {about: "They cannot log in with it any more. Their current tokens work until they expire, or until you revoke them under Leases.", verb: "Remove"})) return;
      await remove(`auth/${path}users/${name}`);
      done();
    }, {kind: "quiet danger"}));
}

async function policiesPanel(title, chosen, save) {
  const policies = await policyChoices(chosen);
  return h("details", {className: "panel"}, h("summary", null, title), h("form", null, policies.element,
    h("div", {className: "actions"}, button("Save", async () => {
      await save(policies.read());
      again();
    }, {kind: "main"}))));
}

/** Somebody who has not logged in yet: "userpass/ann". */
export async function userPage(place) {
  const [, path, name] = /^(.*\/)([^/]+)$/.exec(place);
  const granted = await ofLogin(path, name);
  const user = (await read(`auth/${path}users/${name}`)).data;
  return [
    head(name, {trail: [["People", link("people")]], about: "Has not logged in yet.", actions: userActions(path, name, () => go(link("people")))}),
    panel("What they may do", policyTable([["default", "everybody has it"], ...granted])),
    await policiesPanel("Change the policies of this login", user.token_policies ?? [], token_policies => write(`auth/${path}users/${name}`, {token_policies})),
  ];
}

/** Somebody who has logged in, by whichever way: an entity. */
export async function entityPage(id) {
  const entity = (await read(`identity/entity/id/${id}`)).data;
  const aliases = (entity.aliases ?? []).map(one => ({...one, path: one.mount_path.replace(/^auth\//, "")}));
  const groups = await each(entity.group_ids ?? [], async group => (await orElse({data: {id: group, name: group, policies: []}}, read(`identity/group/id/${group}`))).data);
  const logins = (await each(aliases, ({path, name}) => ofLogin(path, name))).flat();
  const groupLink = group => h("a", {href: link("people", `group/${group.id}`)}, `group ${group.name}`);
  const granted = [["default", "everybody has it"], ...logins, ...(entity.policies ?? []).map(policy => [policy, "assigned directly"]),
    ...groups.flatMap(group => (group.policies ?? []).map(policy => [policy, groupLink(group)]))];
  const turn = async () => {
    if (!entity.disabled && !await sure(`Lock out ${nameOf(entity)}?`, {about: "None of their logins and tokens works until you let them in again.", verb: "Lock out"})) return;
    await write(`identity/entity/id/${id}`, {disabled: !entity.disabled});
    again();
  };
  return [
    head(nameOf(entity), {trail: [["People", link("people")]], actions: button(entity.disabled ? "Let in again" : "Lock out", turn, {kind: entity.disabled ? "main" : "danger"})}),
    entity.disabled && notice("warn", h("p", null, "Locked out: no login and no token of theirs works.")),
    panel("What they may do", policyTable(granted)),
    await policiesPanel("Change the directly assigned policies", entity.policies ?? [], policies => write(`identity/entity/id/${id}`, {policies})),
    groups.length > 0 && panel("Groups", groups.map(group => [groupLink(group), " ", (entity.inherited_group_ids ?? []).includes(group.id) && badge("through another group"), h("br")])),
    panel("Ways to log in", table(["Name", "Method", ""], aliases.map(one => [one.name, h("a", {href: link("paths", one.mount_path)}, one.path),
      one.mount_type === "userpass" && userActions(one.path, one.name, again)]))),
  ];
}
