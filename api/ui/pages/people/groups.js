// SPDX-License-Identifier: Apache-2.0
// Groups. Every member of a group has the group's policies.
import {attempt, dataAt, described, each, names, orElse} from "../../base/api.js";
import {h, link} from "../../base/dom.js";
import {deletion} from "../../base/form.js";
import {filtered, longTable} from "../../base/list.js";
import {action, empty, head, notice, panel, problem} from "../../base/parts.js";
import {operationForm} from "../paths/operation.js";
import {placeOf, recordOf} from "../paths/place.js";
import {allEntities, nameOf} from "./methods.js";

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

/** Whether no role at a JWT or OIDC mount reads a claim with groups. False if that is not known. */
async function ignoresGroups({mount_type: type, mount_path: mount}) {
  if (!["jwt", "oidc"].includes(type)) return false;
  const roles = await orElse(null, names(`${mount}role`));
  const records = roles && await orElse(null, each(roles, role => dataAt(`${mount}role/${role}`)));
  return Boolean(records?.every(role => !role?.groups_claim));
}

const noClaimNotice = ({mount_path: mount}) => notice("warn", h("p", null, `Nobody can join this group: no role at ${mount} has a "Claim with their groups". `,
  h("a", {href: link("logins", mount.replace(/^auth\//, ""))}, "Open its roles")));

/** The form of an external group has no members, because logins set them. */
async function membersPanel({member_entity_ids: ids}) {
  if (!ids?.length) return panel("Members", h("p", null, "Nobody has joined yet. People join when they log in."));
  const {entities} = await allEntities(), known = new Map(entities.map(entity => [entity.id, nameOf(entity)]));
  const members = ids.map(id => [id, known.get(id) ?? id]).sort(([, a], [, b]) => a.localeCompare(b));
  return panel("Members", longTable(["As of their latest login"], members, ([id, name]) => [h("a", {href: link("people", `entity/${id}`)}, name)]));
}

/** id: "" for a new one. */
export async function groupPage(id) {
  if (!id) return newPage();
  const path = `identity/group/id/${id}`, [record, place] = await Promise.all([dataAt(path), placeOf("identity/", "/group/id/{id}", {id})]);
  if (!record) throw new Error("There is no such group. It may have been deleted.");
  const drop = deletion({what: `the group ${record.name}`, path, record, href: link("people", "groups"), about: place.preset.deletion});
  const isExternal = record.type === "external";
  return [head(record.name, {trail: TRAIL, actions: drop, about: isExternal && "Its members come from your identity provider or directory."}),
    isExternal && await ignoresGroups(record.alias) && noClaimNotice(record.alias),
    panel(null, await operationForm("post", {...place, record: recordOf(place, record)})), isExternal && await membersPanel(record)];
}
