// SPDX-License-Identifier: Apache-2.0
// All people: those who have logged in, and those who could.
import {h, link} from "../../base/dom.js";
import {createForm} from "../../base/form.js";
import {icon} from "../../base/icons.js";
import {password, policyChoices, select, text, timeSpan} from "../../base/inputs.js";
import {filtered, longList} from "../../base/list.js";
import {action, badge, empty, head, incomplete, problem} from "../../base/parts.js";
import {aliasName, allEntities, methodsOf, mountsOf, nameOf, namesAt} from "./methods.js";

/** Returns a badge for somebody who cannot log in. An alias can outlive its user. users: {complete, paths}, the listed mounts and their users. */
function stateOf({disabled, aliases}, users) {
  if (disabled) return badge("locked out", "warn");
  const isGone = ({mount_path: at, mount_type: type, name}) => !at || (type === "userpass" && users.complete.has(at) && !users.paths.has(`${at}${name.toLowerCase()}`));
  return aliases.every(isGone) && badge("has no login");
}

/** Returns {all: [{name, how, href, state}], refused}, sorted by name. */
async function everybody() {
  const [{entities, refused}, users] = await Promise.all([allEntities(), namesAt(["userpass", "ldap"], () => "users")]);
  const known = new Set(entities.flatMap(({aliases}) => aliases.flatMap(one => [one.name, aliasName(one)].map(name => `${one.mount_path}${name}`))));
  const existing = {complete: new Set(users.complete.map(path => `auth/${path}`)), paths: new Set(users.found.map(({path, name}) => `auth/${path}${name}`))};
  const all = [
    ...entities.map(entity => ({name: nameOf(entity), how: methodsOf(entity), href: link("people", `entity/${entity.id}`), state: () => stateOf(entity, existing)})),
    ...users.found.filter(({path, name}) => !known.has(`auth/${path}${name}`))
      .map(({path, name}) => ({name, how: refused ? path : `${path} – has not logged in yet`, href: link("people", `user/${path}${name}`)})),
  ];
  return {all: all.sort((a, b) => a.name.localeCompare(b.name)), refused: refused ?? users.refused};
}

const row = ({name, how, href, state}) => h("a", {href}, icon("people"), h("span", null, name), " ", state?.(), " ", h("small", null, how));

export async function listPage() {
  const [{all, refused}, mounts] = await Promise.all([everybody(), mountsOf(["userpass"])]);
  const needs = ["write sys/auth/*", ...mounts.map(({path}) => `write auth/${path}users/*`)];
  return {
    actions: action("New person", link("people", "new"), {kind: "main", image: "plus", needs}),
    content: all.length > 0 ? [filtered("Find a person", all, hits => longList(hits, row), {text: ({name}) => name}), incomplete("Some people may be missing", refused)]
      : refused ? problem(refused) : empty("Nobody has logged in yet."),
  };
}

export async function newPage() {
  const mounts = (await mountsOf(["userpass"])).map(({path}) => path);
  const top = head("New person", {trail: [["People", link("people")]], about: "They log in with this name and password. You do not need to add people from your identity provider or directory: they appear when they log in."});
  if (mounts.length === 0)
    return [top, empty("No login method with user names and passwords is enabled, or your policies give you none.", action("Enable it", link("enable", "auth", {type: "userpass"}), {kind: "main", needs: "write sys/auth/*"}))];
  return [top, createForm({
    fields: [text("username", "User name", {required: true, "data-first": ""}), password("password", "Password", {required: true}),
      mounts.length > 1 && select("mount", "Login method", mounts, {value: "userpass/"}), await policyChoices("token_policies", null, {suggested: "my-account"}),
      timeSpan("token_ttl", "Logins expire after", {value: "1h"}), timeSpan("token_max_ttl", "Maximum, including renewals", {value: "8h"})],
    what: ({username}) => `the user ${username.toLowerCase()}`, path: ({username, mount = mounts[0]}) => `auth/${mount}users/${username.toLowerCase()}`,
    href: ({username, mount = mounts[0]}) => link("people", `user/${mount}${username.toLowerCase()}`), body: ({username, mount, ...rest}) => rest,
  })];
}
