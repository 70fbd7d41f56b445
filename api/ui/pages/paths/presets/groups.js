// SPDX-License-Identifier: Apache-2.0
// Presets for groups. An external group's alias is a record of its own, but is edited in the group's form.
import {attempt, described, write} from "../../../base/api.js";
import {go, link} from "../../../base/dom.js";
import {exists} from "../../../base/form.js";
import {announce} from "../../../base/messages.js";

const MEMBERS = ["member_entity_ids", "member_group_ids"], ALIAS = ["alias_mount_accessor", "alias_name"];

const isExternal = ({type}) => type === "external";

const ofMembers = overrides => ({record}) => ({...overrides, when: values => !isExternal(record ?? values)});

const ofAlias = overrides => ({record}) => ({...overrides, isExtra: true, type: "string", required: !record || Boolean(record.alias?.id), when: values => isExternal(record ?? values)});

const COMMON = {
  fields: {
    name: {required: true, description: ""},
    type: {label: "Its members are", initial: "internal", options: [["internal", "Chosen here"], ["external", "Those of a group at a provider or directory"]], description: ""},
    alias_mount_accessor: ofAlias({label: "Login method"}),
    alias_name: ofAlias({label: "Name of the group there", description: 'Members join at their next login. For single sign-on, set "Claim with their groups" in the role.'}),
    member_entity_ids: ofMembers({description: "People are listed after their first login."}), policies: {description: ""},
  },
  folded: {member_group_ids: ofMembers({label: "Member groups"})},
};

/** Splits a form's values into the group's and the alias's. */
const split = ({alias_name: name, alias_mount_accessor: accessor, ...group}) => [group, (name || accessor) && {name, mount_accessor: accessor}];

const writeAlias = ({id, alias: stored}, alias) => (stored?.id ? write(`identity/group-alias/id/${stored.id}`, alias) : write("identity/group-alias", {...alias, canonical_id: id}));

/** A write with an existing name changes that group. These pages need only the paths by ID, so their list is asked first. */
async function isTaken({name}) {
  const {value: groups} = await attempt(described("identity/group/id"));
  return groups ? Object.values(groups).some(group => group.name.toLowerCase() === name.toLowerCase()) : exists(`identity/group/name/${name}`);
}

export const NEW_GROUP = {
  ...COMMON, title: "New group", omitted: () => ["id"],
  creation: {
    what: ({name}) => `the group ${name}`, isThere: isTaken, href: undefined,
    done: (_, answer) => go(link("people", answer ? `group/${answer.data.id}` : "groups")), // no answer means that an existing group was overwritten, with the user's confirmation
  },
  /** If the alias is refused, the group exists nevertheless, and the user can try again on its page. */
  async send(writeGroup, values) {
    const [group, alias] = split(values), answer = await writeGroup(group);
    const warn = reason => announce("warn", `The group is not linked to ${alias.name}: ${reason}.`);
    if (alias && !answer) warn("it existed already");
    else if (alias) await writeAlias(answer.data, alias).catch(error => warn(error.message));
    return answer;
  },
};

export const GROUP = {
  ...COMMON, what: ({record}) => `the group ${record.name}`, deletion: "Its members lose the policies that they have through it.",
  omitted: ({record}) => (record ? ["id", "type", ...isExternal(record) ? MEMBERS : ALIAS] : ALIAS),
  /** These are two writes. If only one succeeded, the members of one provider group would get what is meant for another. */
  async send(writeGroup, changes, stored) {
    const [group, alias] = split(changes);
    if (alias && Object.keys(group).length > 0) throw new Error("Nothing was saved. Change the link to the provider's group on its own, and save the other changes separately.");
    await (alias ? writeAlias(stored, alias) : writeGroup(group));
  },
};
