// SPDX-License-Identifier: Apache-2.0
// The page of one person: their policies and where these come from, their groups, and their logins.
import {attempt, dataAt, each, remove, write} from "../../base/api.js";
import {again, go, h, link} from "../../base/dom.js";
import {editForm} from "../../base/form.js";
import {policyChoices} from "../../base/inputs.js";
import {announce} from "../../base/messages.js";
import {action, asked, badge, button, head, notice, panel, table} from "../../base/parts.js";
import {ifAllowed} from "../../base/rights.js";
import {authenticatorsPanel} from "./authenticators.js";
import {grantsPanel, loginSource} from "./grants.js";
import {lockoutNotices, ownLockoutWarning} from "./lockouts.js";
import {aliasName, allEntities, entityWithId, mountsOf, nameOf} from "./methods.js";

const TRAIL = [["People", link("people")]];

function userActions({path, name, mount_type: type}, done) {
  const at = `auth/${path}users/${name}`;
  const changePassword = async () => {
    const password = await asked(`New password of ${name}`, {type: "password", autocomplete: "new-password"}, {about: "Their sessions end, with their leases."});
    return password && write(`${at}/password`, {password}).then(() => "The password was changed.");
  };
  const removeLogin = async () => {
    await remove(at);
    announce("", `The login ${name} was removed.`);
    done();
  };
  return type === "userpass" && h("div", {className: "actions"},
    button("Change password", changePassword, {kind: "quiet", needs: `update ${at}/password`}),
    action("Settings", link("paths", `auth/${path}`, {at: "/users/{username}", username: name}), {kind: "quiet", needs: `read ${at}`}),
    button("Remove", removeLogin, {kind: "quiet danger", needs: `delete ${at}`, asks: [`Remove the login ${name} at ${path}?`,
      {about: "They cannot log in with it any more. Its tokens are revoked, with their leases. A new user of that name starts without their groups.", verb: "Remove"}]}));
}

/** `field` names the record's field that holds its policies. The other options go to editForm(). */
async function policiesPanel(title, field, {path, record, ...options}) {
  const fields = [await policyChoices(field, record[field])];
  return ifAllowed(`update ${path}`, h("details", {className: "panel"}, h("summary", null, title), editForm({path, record, fields, className: "", canRecreate: false, ...options})));
}

const NEWCOMER = "Has not logged in yet. After their first login, you can add them to groups and enrol their authenticator. "
  + "If the login asks for a code, it is enough that they enter their password.";

/** The page of a user such as "userpass/ann". If the user has an entity, shows the entity's page, which has more information. */
export async function userPage(place) {
  const [, path, name] = /^(.*\/)([^/]+)$/.exec(place), at = `auth/${path}users/${name}`;
  const [record, {entities, refused}, mounts] = await Promise.all([dataAt(at), allEntities(), mountsOf(["userpass", "ldap"])]);
  if (!record) throw new Error(`There is no user ${name} at ${path}.`);
  const entity = entities.find(({aliases}) => aliases.some(alias => alias.mount_path === `auth/${path}` && alias.name === name));
  if (entity) return entityPage(entity.id);
  const mount = mounts.find(one => one.path === path), user = {name, path, mount_type: mount?.type, mount_accessor: mount?.accessor}, isLdap = user.mount_type === "ldap";
  return [
    head(name, {trail: TRAIL, about: !refused && NEWCOMER, actions: userActions(user, () => go(link("people")))}),
    await lockoutNotices([user]),
    grantsPanel([await loginSource(user), {policies: [], gap: refused && "You may not list entities, so their groups are not known."}]),
    await policiesPanel("Change the policies of this login", isLdap ? "policies" : "token_policies", {what: `the user ${name}`, path: at, record,
      save: (changes, {groups}) => write(at, isLdap ? {groups, ...changes} : changes)}), // an LDAP user is written whole
  ];
}

async function groupSource(id) {
  const {value: group, refused} = await attempt(dataAt(`identity/group/id/${id}`));
  return {id, through: `group ${group?.name ?? id}`, href: link("people", `group/${id}`), policies: group?.policies ?? [], gap: refused && `You may not read the group ${id}.`};
}

const KEYS_STAY = "Locking out does not end their AWS keys and database users: revoke those under \"Tokens and credentials\".";

const locking = (path, entity, warning) => button(entity.disabled ? "Let in again" : "Lock out", () => write(path, {disabled: !entity.disabled}).then(again), {
  kind: entity.disabled ? "main" : "danger", needs: `update ${path}`,
  asks: !entity.disabled && [`Lock out ${nameOf(entity)}?`, {about: `${warning}None of their logins and tokens works until you let them in again. ${KEYS_STAY}`, verb: "Lock out"}]});

/** An alias can outlive its user, and would then offer actions that cannot work. sources: of the aliases, in their order. */
function loginsPanel(aliases, sources) {
  const working = aliases.filter((one, n) => !(one.mount_type === "userpass" && sources[n].isMissing));
  const row = one => [aliasName(one), h("a", {href: link("paths", one.mount_path)}, one.path), userActions(one, again)];
  return panel("Ways to log in", working.length > 0 ? table(["Name", "Method", ""], working.map(row)) : h("p", null, "They have no login."),
    aliases.filter(one => !working.includes(one)).map(({name, path}) => h("p", {className: "quiet-text"}, `There is no user ${name} at ${path}. A new user of that name would be this person.`)));
}

/** The page of an entity: somebody who has logged in by any method. */
export async function entityPage(id) {
  const path = `identity/entity/id/${id}`, entity = await entityWithId(id);
  if (!entity) throw new Error("There is no such person. They may have been deleted.");
  const aliases = (entity.aliases ?? []).filter(one => one.mount_path).map(one => ({...one, path: one.mount_path.replace(/^auth\//, "")}));
  const [groups, logins] = await Promise.all([each(entity.group_ids ?? [], groupSource), each(aliases, loginSource)]);
  const isInherited = group => (entity.inherited_group_ids ?? []).includes(group.id);
  return [
    head(nameOf(entity), {trail: TRAIL, actions: [action("Tokens and credentials", link("people", `credentials/${id}`), {needs: `sudo ${path}/credentials`}), locking(path, entity, await ownLockoutWarning(id))]}),
    entity.disabled && notice("warn", h("p", null, "Locked out: no login and no token of theirs works. ", KEYS_STAY)),
    await lockoutNotices(aliases),
    grantsPanel([...logins, {through: "assigned directly", policies: entity.policies ?? []}, ...groups]),
    await policiesPanel("Change the directly assigned policies", "policies", {what: `the policies of ${nameOf(entity)}`, path, record: entity, load: () => entityWithId(id)}),
    groups.length > 0 && panel("Groups", groups.map(group => [h("a", {href: group.href}, group.through), " ", isInherited(group) && badge("through another group"), h("br")])),
    loginsPanel(aliases, logins),
    await authenticatorsPanel(id, nameOf(entity)),
  ];
}
