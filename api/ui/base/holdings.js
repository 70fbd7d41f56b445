// SPDX-License-Identifier: Apache-2.0
// Searches for credentials: by a name, or by their holder.
import {ask} from "./api.js";
import {h, link} from "./dom.js";
import {notice} from "./parts.js";
import {homeOf, namespace} from "./session.js";
import {when} from "./when.js";

const TYPES = {lease: "Lease", token: "Token", certificate: "Certificate", secret_id: "Secret ID", acme_account: "ACME account", acme_binding: "ACME binding"};

/**
 * Merges all pages of a search; page(cursor) requests one. In the result, `warnings` maps a message to the time until which it
 * applies, in seconds, or to 0.
 */
export async function search(page) {
  const all = {credentials: [], secretIds: [], secretIdLogins: [], related: {}, sealed: [], damaged: [], warnings: new Map(), unattributed: 0};
  let cursor = "";
  do {
    const {data} = await page(cursor);
    all.name = data.person_name;
    all.credentials.push(...data.credentials);
    all.secretIds.push(...data.secret_ids ?? []);
    all.secretIdLogins.push(...data.secret_id_logins ?? []);
    Object.assign(all.related, data.suggested, data.related);
    all.isPartial ||= data.related_partial;
    all.sealed.push(...data.sealed_namespaces);
    all.damaged.push(...data.damaged ?? []);
    all.unattributed += data.unattributed ?? 0;
    for (const [text, until] of Object.entries(data.revoke_warnings ?? {})) all.warnings.set(text, Math.max(until, all.warnings.get(text) ?? 0));
    cursor = data.next_cursor;
  } while (cursor);
  return all;
}

/** Says what a search could not read. */
export const unreadNotice = ({sealed, damaged}) => sealed.length + damaged.length > 0 && notice("warn",
  sealed.length > 0 && h("p", null, `Sealed, and not searched: ${sealed.join(", ")}. Unseal and try again.`),
  damaged.map(({type, id}) => h("p", null, `${TYPES[type]} ${id} has a damaged record and was skipped. It may still work.`)));

export const expiry = ({expire_time: time}) => (time ? when(time) : "never");

export const publicName = ({names, id}) => names[0] ?? id;

/** Returns a readable title, such as "Certificate vpn.example.com at pki/". */
export const titleOf = ({type, label, namespace: path, mount}) => `${TYPES[type]} ${label ? `${label} ` : ""}at ${path}${mount}`;

/** revokeAt() says why a lease needs `sync`. */
export const revokeOne = ({id, type, revoke, namespace: within}) =>
  ask("POST", revoke.path, {body: {[revoke.field]: id, ...(type === "lease" && {sync: true})}, within, prefer: "return=representation"});

/** Returns the link to an entity's credentials, in the entity's own namespace. */
export function holdingsHref({entity_id: id, entity_namespace: path}) {
  const home = path.slice(0, -1);
  return (home === namespace() ? "" : homeOf(home)) + link("people", `credentials/${id}`);
}
