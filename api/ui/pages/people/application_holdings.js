// SPDX-License-Identifier: Apache-2.0
// Revokes what an application holds before it is deleted. Its tokens name their policy, which a new application of that name would get.
import {attempt, dataAt, each, read, write} from "../../base/api.js";
import {h} from "../../base/dom.js";
import {revokeOne, search} from "../../base/holdings.js";
import {incomplete} from "../../base/parts.js";
import {mountsOf} from "./methods.js";

const STAY = "Its tokens and credentials stay valid, and a new application of this name would share its secrets with them";

const pathOf = ({id}) => `identity/entity/id/${id}`;

const listingOf = entity => search(cursor => read(`${pathOf(entity)}/credentials`, cursor ? {cursor} : {}));

/** Returns the IDs of the entities with this name in an alias or its metadata. */
async function idsNamed(name) {
  const {data} = await write("identity/lookup/entities", {name});
  return Object.keys({...data.entities, ...data.related});
}

/** Returns the entities of the role's logins. A role has several if its role ID was changed, or an earlier role had its name. */
async function entitiesOf({mount, name, path}) {
  const {accessor} = (await mountsOf(["approle"])).find(one => one.path === mount);
  const {value: current} = await attempt(dataAt(`${path}/role-id`)); // with very many aliases, their metadata is not searched
  const ids = await each([name, current?.role_id].filter(Boolean), idsNamed);
  const entities = await each([...new Set(ids.flat())], id => dataAt(pathOf({id})));
  return entities.filter(entity => entity?.aliases.some(alias => alias.mount_accessor === accessor && alias.metadata?.role_name === name));
}

/** An entity that also has other logins is not the application's alone, so only this role's credentials are revoked. */
async function revokeOwn(entity, {mount, name}) {
  const {credentials} = await listingOf(entity);
  await each(credentials.filter(({held, holder}) => held && holder?.login_path === `auth/${mount}login` && holder.role === name), revokeOne);
}

const isShared = ({aliases}) => aliases.length > 1;

/**
 * Revokes before deleting, so that the user can try again if that fails. Revoking an entity also locks it, which keeps a running
 * application from logging in again. The lock is lifted afterwards, because a later role may get the same role ID.
 * toUnlock: the IDs of the entities that were not locked before, also those that a failed attempt has locked.
 */
async function revokeAround(app, removeAll, toUnlock) {
  const entities = await entitiesOf(app);
  for (const {id, disabled} of entities) if (!disabled) toUnlock.add(id);
  await each(entities, entity => (isShared(entity) ? revokeOwn(entity, app) : write(`${pathOf(entity)}/revoke`)));
  await removeAll();
  await each(entities, entity => (isShared(entity) ? revokeOwn(entity, app) : toUnlock.has(entity.id) && attempt(write(pathOf(entity), {disabled: false}))));
}

/** Returns describe(), for the dialog, and revokeAround(removeAll), which does what the dialog has said. */
export function holdingsOf(app) {
  const toUnlock = new Set();
  let refused;
  return {
    async describe() {
      ({refused} = await attempt(entitiesOf(app)));
      return incomplete(STAY, refused) || h("p", null, "Its tokens are revoked, and so are the credentials that it holds, such as database users.");
    },
    revokeAround: removeAll => (refused ? removeAll() : revokeAround(app, removeAll, toUnlock)),
  };
}
