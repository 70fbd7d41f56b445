// SPDX-License-Identifier: Apache-2.0
// Pickers for fields that refer to other records. They offer the records that exist.
import {described, names, orElse, read} from "../../base/api.js";
import {allEntities, nameOf} from "../people/methods.js";

const policies = async () => (await names("sys/policies/acl")).filter(name => name !== "root");

const byLabel = ([, a], [, b]) => a.localeCompare(b);

/** A group cannot be its own member. */
const groups = async ({record}) => Object.entries(await described("identity/group/id")).filter(([id]) => id !== record?.id).map(([id, {name}]) => [id, name]).sort(byLabel);

async function entities() {
  const {entities: all, refused} = await allEntities();
  if (refused) throw refused;
  const namesakes = Map.groupBy(all, nameOf);
  const labelOf = entity => (namesakes.get(nameOf(entity)).length > 1 ? `${nameOf(entity)}, ${entity.name}` : nameOf(entity));
  return all.map(entity => [entity.id, labelOf(entity)]).sort(byLabel);
}

/** Leaves out token/: tokens are created without a login, so MFA cannot be enforced there. */
const loginMethods = async () => Object.entries((await read("sys/auth")).data).filter(([path]) => path !== "token/").map(([path, {accessor}]) => [accessor, path]);

export const methodName = ({name, issuer}) => (name ? `${issuer} (${name})` : issuer);

const mfaMethods = async () => Object.entries(await described("identity/mfa/method")).map(([id, method]) => [id, methodName(method)]);

/** Loaders for the options, each with a pattern that is matched against "kind field". */
const SOURCES = [
  [/^(auth\/\S+|identity) (token_|allowed_|disallowed_)?policies$|^auth\/github value$/, policies],
  [/^identity (\w+_)?group_ids$/, groups],
  [/^identity (identity_|member_)?entity_ids$/, entities],
  [/^identity (auth_method_accessors|alias_mount_accessor)$/, loginMethods],
  [/^identity mfa_method_ids$/, mfaMethods],
  [/^identity assignments$/, () => names("identity/oidc/assignment")],
  [/^database db_name$/, ({mount}) => names(`${mount}config`)],
];

/**
 * Returns a field's options as [[value, text]] or [value]. Returns undefined if the field has no picker or the token may not list
 * the records; the user then types the value.
 */
export async function existing(place, name) {
  const load = SOURCES.find(([pattern]) => pattern.test(`${place.kind} ${name}`))?.[1];
  return load && await orElse(undefined, load(place));
}
