// SPDX-License-Identifier: Apache-2.0
// Helpers for login methods, shared by the pages about people and applications.
import {ask, attempt, described, each, mounts, orNone} from "../../base/api.js";
import {listing} from "../../base/list.js";

/** For each method: the directory of its roles, and the name of the path parameter for a role. */
export const ROLES = {approle: ["role", "role_name"], kubernetes: ["role", "name"], jwt: ["role", "name"], oidc: ["role", "name"], aws: ["role", "role"], cert: ["certs", "name"]};

/** Returns [{path, type, accessor}] for the auth mounts of these types that the token may see. */
export const mountsOf = async types => Object.entries((await mounts()).auth).filter(([, {type, tainted}]) => types.includes(type) && !tainted).map(([path, {type, accessor}]) => ({path, type, accessor}));

/** Lists directoryOf(type) in every auth mount of these types. Returns {found: [{name, path, type}], complete: [path], refused}. */
export async function namesAt(types, directoryOf) {
  const lists = await each(await mountsOf(types), async mount => ({mount, ...await listing(`auth/${mount.path}${directoryOf(mount.type)}`)}));
  return {found: lists.flatMap(({mount, names}) => names.map(name => ({name, ...mount}))),
    complete: lists.filter(({refused}) => !refused).map(({mount}) => mount.path), refused: lists.find(({refused}) => refused)?.refused};
}

/** The role of an alias's latest login, where its method records it. */
export const roleOf = ({metadata}) => metadata?.role_name ?? metadata?.role;

/** Returns the name of a login. An AppRole's alias is its role ID, and an LDAP alias may be a DN instead of the typed name. */
export function aliasName(alias) {
  const {mount_type: type, metadata, name} = alias;
  return (type === "approle" && roleOf(alias)) || (type === "ldap" && metadata?.name) || name;
}

/** Makes the server add `person_name`, by which a person is shown everywhere. */
const WITH_NAMES = {prefer: "return=representation"};

export const nameOf = entity => entity.person_name;

/** Returns an entity with its `person_name`, or null. */
export const entityWithId = async id => (await orNone(null, ask("GET", `identity/entity/id/${id}`, WITH_NAMES)))?.data ?? null;

/** Returns the mounts of an entity's aliases: "userpass/, ldap/". */
export const methodsOf = ({aliases}) => aliases.map(one => one.mount_path?.replace(/^auth\//, "")).join(", ");

/** Returns {entities: [{id, name, person_name, disabled, aliases}], refused}. Only the list of aliases has the metadata that aliasName() needs. */
export async function allEntities() {
  const {value: answer, refused} = await attempt(orNone(null, ask("GET", "identity/entity/id", {query: {list: "true"}, ...WITH_NAMES})));
  const info = answer?.data.key_info ?? {};
  const hasMetadata = Object.values(info).some(({aliases = []}) => aliases.some(alias => ["approle", "ldap"].includes(alias.mount_type)));
  const {value: details = {}} = hasMetadata ? await attempt(described("identity/entity-alias/id")) : {};
  return {refused, entities: Object.entries(info).map(([id, {aliases = [], ...entity}]) => ({id, ...entity, aliases: aliases.map(alias => ({...alias, ...details[alias.id]}))}))};
}
