// SPDX-License-Identifier: Apache-2.0
// All people: those who have logged in, and those who could.
import {each, keys, mounts as enabled, orElse, read, write} from "../../base/api.js";
import {policyChoices} from "../../base/choices.js";
import {go, h, link} from "../../base/dom.js";
import {icon} from "../../base/icons.js";
import {action, button, choice, empty, field, head, longList, panel} from "../../base/parts.js";

const HAVE_USERS = ["userpass", "ldap"];

export const mountsOf = async types => Object.entries((await enabled()).auth)
  .filter(([, {type}]) => types.includes(type)).map(([path, mount]) => ({path, ...mount}));

/** Who has no name but a made-up one is called as they log in. */
export const nameOf = ({name, aliases}) => (/^entity_\w+$/.test(name) && aliases?.length ? aliases[0].name : name);

/** [{name, how, href}], by name. */
async function everybody() {
  const info = (await orElse(null, read("identity/entity/id", {list: "true"})))?.data?.key_info ?? {};
  const entities = Object.entries(info).map(([id, entity]) => ({
    name: nameOf(entity), how: (entity.aliases ?? []).map(one => one.mount_path.replace(/^auth\//, "")).join(", "), href: link("people", `entity/${id}`)}));
  const known = new Set(Object.values(info).flatMap(({aliases}) => (aliases ?? []).map(one => `${one.mount_path}${one.name}`)));
  const users = await each(await mountsOf(HAVE_USERS), async ({path}) => (await keys(`auth/${path}users`))
    .filter(name => !known.has(`auth/${path}${name}`)).map(name => ({name, how: `${path} – has not logged in yet`, href: link("people", `user/${path}${name}`)})));
  return [...entities, ...users.flat()].sort((a, b) => a.name.localeCompare(b.name));
}

const row = ({name, how, href}) => h("a", {href}, icon("people"), h("span", null, name), " ", h("small", null, how));

export async function listPage() {
  const all = await everybody();
  const list = h("div", null, longList(all, row));
  const search = h("input", {type: "search", placeholder: "Find a person", ariaLabel: "Find a person", "data-first": "", oninput() {
    list.replaceChildren(longList(all.filter(({name}) => name.toLowerCase().includes(this.value.toLowerCase())), row));
  }});
  return {
    actions: action("New person", link("people", "new"), {kind: "main", image: "plus"}),
    content: all.length > 0 ? [h("div", {className: "find", role: "search"}, icon("search"), search), panel(null, list)]
      : empty("Nobody has logged in yet, or you may not see who has."),
  };
}

export async function newPage() {
  const mounts = await mountsOf(["userpass"]);
  const top = head("New person", {trail: [["People", link("people")]], about: "They log in with this name and password. You do not need to add people from your identity provider or directory: they appear when they log in."});
  if (mounts.length === 0) return [top, empty("The login method with user names and passwords is not enabled here.", action("Enable it", link("enable", "auth", {type: "userpass"}), {kind: "main"}))];
  const mount = choice(mounts.map(({path}) => path), "userpass/", {name: "mount"});
  const name = h("input", {name: "username", required: true, autocomplete: "off", spellcheck: false, "data-first": ""});
  const password = h("input", {name: "password", type: "password", required: true, autocomplete: "new-password"});
  const policies = await policyChoices();
  return [top, h("form", {className: "panel"}, field("User name", name), field("Password", password), mounts.length > 1 && field("Login method", mount), policies.element,
    h("div", {className: "actions"}, button("Create", async () => {
      if (!name.value || !password.value) throw new Error("They need a user name and a password.");
      await write(`auth/${mount.value}users/${name.value}`, {password: password.value, token_policies: policies.read()});
      go(link("people", `user/${mount.value}${name.value}`));
    }, {kind: "main"})))];
}
