// SPDX-License-Identifier: Apache-2.0
// Namespaces: parts of the server with engines, logins, people and policies of their own.
import {described, read, Refused, remove, write} from "../base/api.js";
import {again, h, link} from "../base/dom.js";
import {createForm} from "../base/form.js";
import {check, text} from "../base/inputs.js";
import {announce} from "../base/messages.js";
import {tray} from "../base/once.js";
import {asked, badge, button, empty, head, panel, problem, table} from "../base/parts.js";
import {ifAllowed} from "../base/rights.js";
import {homeOf, namespace} from "../base/session.js";
import {sharesForm, sharesView} from "../base/shares.js";
import {forget, namespacesBelow} from "../frame.js";

const LOOK_MS = 250, LOOKS = 40; // polling until a deleted namespace is gone or marked as being deleted

function anew() {
  forget();
  again();
}

const deletionQuestion = (name, path, isSealed) => [`Delete the namespace ${path}/?`, {verb: "Delete", typed: name,
  about: isSealed ? "Its data is wiped, but its leases cannot be revoked. Remove what they created, such as database users, by hand."
    : "Everything in it is deleted: secrets, logins, people and policies. Its credentials are revoked."}];

/** The deletion goes on in the background. The list shows its end, also to those who may not read the namespace. */
async function drop(name, path, isSealed) {
  await remove(`sys/namespaces/${name}${isSealed ? "/delete-sealed" : ""}`);
  const isThere = async () => `${name}/` in await described("sys/namespaces");
  for (let n = 0; n < LOOKS && await isThere(); n++) await new Promise(done => setTimeout(done, LOOK_MS));
  announce("", `The namespace ${path}/ ${await isThere() ? "is being" : "was"} deleted.`);
  anew();
}

/** Asks for key shares one at a time, until the namespace is unsealed or the user cancels. */
async function unseal(at, path) {
  let {progress, t: needed, sealed} = (await read(`${at}/seal-status`)).data;
  while (sealed) {
    const key = await asked(`Unseal key for ${path}/: ${progress} of ${needed} entered`, {type: "password"});
    if (key === null) return;
    ({progress, t: needed, sealed} = (await write(`${at}/unseal`, {key: key.trim()})).data);
  }
  anew();
}

async function unlock(name) {
  await write(`sys/namespaces/api-lock/unlock/${name}`);
  anew();
}

/** A sealed or locked namespace is opened in its parent. If the parent is closed too, its page leads further up. */
export function linkToParent(error) {
  if (/^(namespace is sealed|API access to this namespace has been locked)/.test(error.message))
    error.link = ["Open the parent namespace", homeOf(namespace().replace(/\/?[^/]*$/, "")) + link("namespaces")];
}

/** `sealed` is undefined for a namespace without its own seal. */
function row(here, key, {tainted: isGoing, deletion_error: obstacle, locked, sealed}) {
  const name = key.slice(0, -1), path = here + name, at = `sys/namespaces/${name}`;
  const does = (verb, work, options) => button(verb, work, {kind: "quiet", ariaLabel: `${verb} ${key}`, ...options});
  return [isGoing || sealed ? key : h("a", {href: homeOf(path)}, key),
    [isGoing && badge("being deleted", "warn"), locked && badge("locked", "bad"), sealed && badge("sealed", "bad"), obstacle && h("p", null, obstacle)],
    isGoing ? obstacle && does("Retry", () => drop(name, path), {needs: `delete ${at}`}) : h("div", {className: "actions"}, locked && does("Unlock", () => unlock(name), {needs: `update sys/namespaces/api-lock/unlock/${name}`}),
      sealed && does("Unseal", () => unseal(at, path), {needs: `update ${at}/unseal`}),
      sealed === false && does("Seal", () => write(`${at}/seal`).then(anew), {needs: `update ${at}/seal`,
        asks: [`Seal the namespace ${path}/?`, {about: "It serves no requests until its unseal keys are entered again.", verb: "Seal"}]}),
      does("Delete", () => drop(name, path, sealed), {kind: "quiet danger", needs: `delete ${at}${sealed ? "/delete-sealed" : ""}`, asks: deletionQuestion(name, path, sealed)}))];
}

/** Replaces the whole page with the keys. */
const show = keys => document.getElementById("page").replaceChildren(tray, h("section", {className: "panel keys"}, keys));

function creation() {
  const shares = sharesForm();
  const send = async ({name, sealed}) => {
    if (!sealed) return write(`sys/namespaces/${name}`).then(() => null);
    const {shares: made, threshold, owners, keys} = await shares.order();
    const {data} = await write(`sys/namespaces/${name}`, {seal: `seal "shamir" { shares = ${made} threshold = ${threshold} }`, pgp_keys: keys});
    return sharesView(data.key_shares.map((key, n) => [`Unseal key ${n + 1} of ${name}`, key]), {what: `the unseal keys of ${name}`, owners, onward: anew,
      warning: `${threshold} of ${made} are needed to unseal this namespace: without them, everything in it is lost.`, advice: "The namespace is sealed until they enter them."});
  };
  return ifAllowed("write sys/namespaces/*", createForm({
    fields: [h("h2", null, "New namespace"), text("name", "Name", {required: true, help: "For example, the name of a team or a customer", "data-first": ""}),
      check("sealed", "With unseal keys of its own"), {element: h("div", null, shares.elements), when: ({sealed}) => sealed}],
    what: ({name}) => `the namespace ${name}`, path: ({name}) => `sys/namespaces/${name}`, send, done: (_, keys) => (keys ? show(keys) : anew()),
  }));
}

/** Lists the namespaces. A user who may not manage them still gets links to them. */
async function listOf(here) {
  try {
    const info = await described("sys/namespaces");
    const names = Object.keys(info).sort();
    return names.length === 0 ? empty("There are none here yet.") : panel(null, table(["Namespace", "State", ""], names.map(name => row(here, name, info[name]))));
  } catch (error) {
    if (!(error instanceof Refused && error.status === 403)) throw error;
    const names = await namespacesBelow();
    return [problem(error), names.length > 0 && panel(null, table(["Namespace"], names.map(name => [h("a", {href: homeOf(here + name.slice(0, -1))}, name)])))];
  }
}

export default async function namespacesPage() {
  const here = namespace() && `${namespace()}/`;
  return [head(here ? `Namespaces in ${here}` : "Namespaces", {about: "Isolated parts of the server, each with its own secrets, login methods, people and policies."}),
    h("div", {className: "side"}, h("div", null, await listOf(here)), creation())];
}
