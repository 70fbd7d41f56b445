// SPDX-License-Identifier: Apache-2.0
// Groups: whoever is in one has its policies.
import {orElse, read, remove, write} from "../../base/api.js";
import {choices, policyChoices} from "../../base/choices.js";
import {go, h, link} from "../../base/dom.js";
import {action, button, empty, field, head, panel, sure, table} from "../../base/parts.js";
import {nameOf} from "./list.js";

export async function groupsPage() {
  const groups = Object.entries((await orElse(null, read("identity/group/id", {list: "true"})))?.data?.key_info ?? {});
  return {
    actions: action("New group", link("people", "group/"), {kind: "main", image: "plus"}),
    content: groups.length === 0 ? empty("There are no groups yet. A group gives policies to many people at once.")
      : panel(null, table(["Group", "Members"], groups.map(([id, {name, num_member_entities: members}]) => [h("a", {href: link("people", `group/${id}`)}, name), members]))),
  };
}

/** id: "" for a new one. */
export async function groupPage(id) {
  const group = id ? (await read(`identity/group/id/${id}`)).data : {name: "", policies: [], member_entity_ids: [], type: "internal"};
  const people = Object.entries((await orElse(null, read("identity/entity/id", {list: "true"})))?.data?.key_info ?? {});
  const isExternal = group.type === "external"; // its members are those of a group elsewhere
  const name = h("input", {name: "name", value: group.name, required: true, autocomplete: "off", spellcheck: false});
  const members = choices("Members", people.map(([of, entity]) => [of, nameOf(entity)]), group.member_entity_ids ?? []);
  const policies = await policyChoices(group.policies ?? []);
  const save = async () => {
    if (!name.value) throw new Error("Give the group a name.");
    const answer = await write(id ? `identity/group/id/${id}` : "identity/group", {name: name.value, policies: policies.read(), ...(!isExternal && {member_entity_ids: members.read()})});
    if (id) return "Saved.";
    return go(link("people", `group/${answer.data.id}`));
  };
  const drop = async () => {
    if (!await sure(`Delete the group ${group.name}?`, {about: "Its members lose the policies that they have through it.", verb: "Delete"})) return;
    await remove(`identity/group/id/${id}`);
    go(link("people", "groups"));
  };
  return [
    head(group.name || "New group", {trail: [["People", link("people")], ["Groups", link("people", "groups")]], actions: id && button("Delete", drop, {kind: "danger"})}),
    h("form", {className: "panel"}, field("Name", name), isExternal ? h("p", null, "Its members come from your directory or identity provider.") : members.element,
      policies.element, h("div", {className: "actions"}, button("Save", save, {kind: "main"}))),
  ];
}
