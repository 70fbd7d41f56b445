// SPDX-License-Identifier: Apache-2.0
// Lists the credentials that an entity holds or has created, and revokes all of them.
import {attempt, dataAt, Refused, read, write} from "../../base/api.js";
import {h, link} from "../../base/dom.js";
import {expiry, holdingsHref, publicName, revokeOne, search, titleOf, unreadNotice} from "../../base/holdings.js";
import {longTable} from "../../base/list.js";
import {action, badge, button, copier, counted, empty, head, notice, panel, problem} from "../../base/parts.js";
import {namespace} from "../../base/session.js";
import {shellLine} from "../../base/shell.js";
import {ownLockoutWarning} from "./lockouts.js";
import {secretIdsPanel} from "./secret_ids.js";

const PAUSE_MS = 500;

async function load(id) {
  const all = await search(cursor => read(`identity/entity/id/${id}/credentials`, {cursor}));
  const live = list => list.filter(({counts = true}) => counts);
  return {...all, id, credentials: live(all.credentials), secretIdLogins: live(all.secretIdLogins)};
}

const stateOf = ({state, revoked, revoke_error: error}) => (state === "failing" ? [badge("cannot be revoked", "bad"), h("small", null, " ", error)] : revoked && badge("being revoked", "warn"));

const row = one => [[titleOf(one), h("br"), h("small", null, h("code", null, publicName(one)))], stateOf(one) || expiry(one)];

function revocableRow(one) {
  const place = h("div", {className: "actions"}), what = `${titleOf(one)} (${publicName(one)})`;
  const end = async () => place.replaceChildren((await revokeOne(one))?.warnings?.length > 0 ? badge("revoked, with a warning", "warn") : badge("revoked", "bad"));
  place.append(...button("Revoke", end, {kind: "danger", ariaLabel: `Revoke ${what}`, asks: [`Revoke ${what}?`, {about: "Others may depend on it.", verb: "Revoke"}]}));
  return [...row(one), place];
}

const listPanel = (title, credentials, {isRevocable} = {}) => credentials.length > 0 && panel(`${title} (${credentials.length.toLocaleString("en")})`,
  isRevocable ? longTable(["Credential", "Expires", ""], credentials, revocableRow) : longTable(["Credential", "Expires"], credentials, row));

const relatedRow = one => [one.logins.map(({name, label = name, mount}) => `${label} at ${one.entity_namespace}${mount}`).join(", "), one.person_name || "a deleted entity",
  h("div", {className: "actions"}, action("Their credentials", holdingsHref(one)))];

function relatedPanel({related}) {
  const open = Object.values(related).filter(one => !one.entity_revoked);
  return open.length > 0 && panel("Possibly the same person", longTable(["Logins", "Entity", ""], open, relatedRow));
}

function secretIdsView({id, secretIds}) {
  const own = secretIds.filter(one => !one.uncertain), uncertain = secretIds.filter(one => one.uncertain);
  const reload = async () => view.replaceWith(secretIdsView(await load(id)));
  const view = h("div", null,
    (own.length > 0 || uncertain.length === 0) && secretIdsPanel(own, "These log in whenever the entity is not locked out. After a leak, revoke them too.", reload),
    uncertain.length > 0 && secretIdsPanel(uncertain, "These belong to a former role, and log in even while the entity is locked out. Revoke them only if that role is still theirs.", reload));
  return view;
}

const listingView = listing => [
  !listing.name && notice("warn", h("p", null, "The entity was deleted, so it cannot be locked out. Remove its logins.")),
  unreadNotice(listing),
  [...listing.warnings].map(([text, until]) => notice("warn", h("p", null, text, until > 0 && ` until ${new Date(until * 1000).toLocaleString()}`, "."))),
  listing.unattributed > 0 && notice("warn", h("p", null, `No holder is recorded for ${counted(listing.unattributed, "lease")} that an earlier version issued to batch tokens.`)),
  relatedPanel(listing),
  listing.secretIds.length > 0 && secretIdsView(listing),
  listPanel("Created by them, and possibly used by others", listing.credentials.filter(({held, uncertain}) => !held && !uncertain), {isRevocable: true}),
  listPanel("From logins with a secret ID or certificate that they created, and revoked only one by one", listing.secretIdLogins, {isRevocable: true}),
  listPanel("Created by a former entity of this login, and not revoked with this one", listing.credentials.filter(({uncertain}) => uncertain), {isRevocable: true}),
  listPanel("Held", listing.credentials.filter(({held}) => held)),
];

const progressView = (total, left, note = "") => h("form", {className: "panel"}, h("p", null, `${total - left} of ${total} revoked${note}. The server continues if you leave this page.`),
  h("progress", {max: total, value: total - left, ariaLabel: "Revoked"}));

function doneView(id, targets, {warnings, sealed, damaged, unattributed, isPartial}) {
  const hasGaps = warnings.size + sealed.length + damaged.length + unattributed > 0;
  const notes = new Set(targets.flatMap(one => one.revoke_note ?? []));
  const command = shellLine(["coffer", "audit", "search", namespace() && `-namespace=${namespace()}`, `-entity=${id}`, "-to-rotate", "FILE..."]);
  return [
    notice(hasGaps ? "warn" : "", h("p", null, `Revoked ${counted(targets.length, "credential")}, and their own batch tokens.`,
      hasGaps && " Some may still work: see the warnings below.", [...notes].map(note => ` ${note}`))),
    panel("What is left to do", h("p", null, "Remove or reset their logins, and go through the lists below.", isPartial && " Look for them in the namespaces that you cannot search.",
      " Then rotate what they have seen. This lists it, given the audit files of all nodes:"), h("pre", null, command), copier(() => command),
      h("p", null, h("small", null, "A person may have access that the server does not know of: see ", h("code", null, "coffer entity revoke -help"), "."))),
  ];
}

/** Loads the listing, or returns null while there is no leader. An error that links to the new leader is rethrown. */
const poll = id => load(id).catch(error => {
  if (error.link || (error instanceof Refused && error.status < 500 && error.status !== 429)) throw error;
  return null;
});

/** Shows the progress in `place` until no revoked credential is left, or the page is closed. Returns the last listing. */
async function follow(id, known, place) {
  const targets = new Map(known.map(one => [one.id, one])), show = (...content) => place.replaceChildren(h("div", null, content));
  let left = known, listing;
  show(progressView(targets.size, left.length));
  while (place.isConnected) {
    const began = Date.now();
    listing = await poll(id);
    left = listing?.credentials.filter(({revoked}) => revoked) ?? left;
    for (const one of left) targets.set(one.id, one);
    const isDone = listing && left.length === 0;
    show(isDone ? doneView(id, [...targets.values()], listing) : progressView(targets.size, left.length, listing ? "" : "; reconnecting"), listing && listingView(listing));
    if (isDone) break;
    await new Promise(resolve => setTimeout(resolve, Math.max(PAUSE_MS, Date.now() - began))); // pause at least as long as the search took
  }
  return listing;
}

export async function credentialsPage(id) {
  const path = `identity/entity/id/${id}`;
  let [listing, {value: entity}] = await Promise.all([load(id), attempt(dataAt(path))]);
  const name = listing.name || "a deleted entity";
  const place = h("div", null, listingView(listing), listing.credentials.length === 0 && empty("This entity has no service token and no lease."));
  const warning = await ownLockoutWarning(id);
  const revoking = (text, created) => {
    const targets = () => listing.credentials.filter(({held, uncertain}) => held || (created && !uncertain));
    const work = async () => {
      await write(`${path}/revoke`, created ? {created} : {});
      listing = await follow(id, targets(), place).catch(error => place.prepend(problem(error))) ?? listing;
    };
    const about = `${warning}Their tokens stay revoked if you let them in again.${created ? " Others may depend on what they created." : ""}`;
    return button(text, work, {kind: "danger", needs: `sudo ${path}/revoke`, asks: () => [`Lock out ${name} and revoke ${counted(targets().length, "credential")}?`, {about, verb: "Revoke"}]});
  };
  const actions = [revoking("Revoke all that they hold", false), listing.credentials.some(({held}) => !held) && revoking("Revoke what they created, too", true)];
  return [head(`Credentials of ${name}`, {trail: entity ? [[name, link("people", `entity/${id}`)]] : [], actions}), place];
}
