// SPDX-License-Identifier: Apache-2.0
// Groups. Every member of a group has the group's policies.
import {attempt, dataAt, described} from "../../base/api.js";
import {h, link} from "../../base/dom.js";
import {deletion} from "../../base/form.js";
import {filtered, longTable} from "../../base/list.js";
import {action, empty, head, panel, problem} from "../../base/parts.js";
import {operationForm} from "../paths/operation.js";
import {placeOf, recordOf} from "../paths/place.js";

const TRAIL = [["People", link("people")], ["Groups", link("people", "groups")]];

const row = ([id, {name, num_member_entities: members}]) => [h("a", {href: link("people", `group/${id}`)}, name), members];

export async function groupsPage() {
  const {value = {}, refused} = await attempt(described("identity/group/id"));
  const groups = Object.entries(value).sort(([, a], [, b]) => a.name.localeCompare(b.name));
  return {
    actions: action("New group", link("people", "group/"), {kind: "main", image: "plus", needs: "write identity/group"}),
    content: refused ? problem(refused) : groups.length === 0 ? empty("There are no groups yet. A group gives policies to many people at once.")
      : filtered("Find a group", groups, hits => longTable(["Group", "Members"], hits, row), {text: ([, {name}]) => name}),
  };
}

const newPage = async () => [head("New group", {trail: TRAIL}), panel(null, await operationForm("post", await placeOf("identity/", "/group")))];

/** id: "" for a new one. */
export async function groupPage(id) {
  if (!id) return newPage();
  const path = `identity/group/id/${id}`, [record, place] = await Promise.all([dataAt(path), placeOf("identity/", "/group/id/{id}", {id})]);
  if (!record) throw new Error("There is no such group. It may have been deleted.");
  const drop = deletion({what: `the group ${record.name}`, path, record, href: link("people", "groups"), about: place.preset.deletion});
  return [head(record.name, {trail: TRAIL, actions: drop, about: record.type === "external" && "Its members come from your identity provider or directory."}),
    panel(null, await operationForm("post", {...place, record: recordOf(place, record)}))];
}
