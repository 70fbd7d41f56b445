// SPDX-License-Identifier: Apache-2.0
// The secret IDs of an AppRole role, and revoking them.
import {attempt, each, names, orElse, write} from "../../base/api.js";
import {h} from "../../base/dom.js";
import {longTable} from "../../base/list.js";
import {button, counted, incomplete, panel} from "../../base/parts.js";
import {when} from "../../base/when.js";

export const EARLIER_STAY_VALID = "Earlier secret IDs stay valid until they expire or you revoke them.";
const DETAILED_MAX = 100; // the details of each secret ID cost one request
const ABOUT = "Tokens from earlier logins keep working.";

const timeView = time => (time === null ? "never" : time && when(time));

/**
 * secretIds: [{id, issue_time, expire_time, revoke: {path}}], with unknown times undefined. After a revocation, reload() replaces
 * the panel, because more secret IDs may have been issued meanwhile.
 */
export function secretIdsPanel(secretIds, about, reload) {
  const destroy = async one => {
    await write(one.revoke.path, {secret_id_accessor: one.id});
    secretIds.splice(secretIds.indexOf(one), 1);
  };
  const revoking = (text, what, some) => button(text, () => each(some.filter(one => secretIds.includes(one)), destroy).then(reload),
    {kind: "danger", ariaLabel: `Revoke ${what}`, needs: `update ${some[0].revoke.path}`, asks: [`Revoke ${what}?`, {about: ABOUT, verb: "Revoke"}]});
  const row = one => [h("code", null, one.id), timeView(one.issue_time), timeView(one.expire_time),
    h("div", {className: "actions"}, revoking("Revoke", `the secret ID ${one.id}`, [one]))];
  return h("div", null, panel("Secret IDs", secretIds.length === 0 ? h("p", null, "There is no secret ID.") : [
    h("p", null, about), longTable(["Accessor", "Created", "Expires", ""], secretIds, row),
    secretIds.length > 1 && h("div", {className: "actions"}, revoking("Revoke all", `all ${counted(secretIds.length, "secret ID")}`, secretIds)),
  ]));
}

async function addTimes(role, one) {
  const data = (await orElse(null, write(`${role}/secret-id-accessor/lookup`, {secret_id_accessor: one.id})))?.data;
  if (data?.creation_time) Object.assign(one, {issue_time: data.creation_time, expire_time: data.expiration_time.startsWith("0001") ? null : data.expiration_time});
}

/** `role` is the role's API path. */
export async function roleSecretIds(role) {
  const {value: accessors, refused} = await attempt(names(`${role}/secret-id/`));
  if (refused) return incomplete("Its secret IDs are not shown", refused);
  const all = accessors.map(id => ({id, revoke: {path: `${role}/secret-id-accessor/destroy`}}));
  await each(all.slice(0, DETAILED_MAX), one => addTimes(role, one));
  all.sort((a, b) => (b.issue_time ?? "").localeCompare(a.issue_time ?? ""));
  const view = secretIdsPanel(all, "Each of these logs in as this application.", async () => view.replaceWith(await roleSecretIds(role)));
  return view;
}
