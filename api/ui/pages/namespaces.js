// SPDX-License-Identifier: Apache-2.0
// Namespaces: parts of the server with engines, logins, people and policies of their own.
import {homeOf, namespace, orNone, read, Refused, remove, write} from "../base/api.js";
import {again, h} from "../base/dom.js";
import {asked, badge, button, empty, field, head, panel, problem, sure, table} from "../base/parts.js";
import {sharesForm, sharesView} from "../base/shares.js";
import {forget, namespacesBelow} from "../frame.js";

const LOOK_MS = 250, LOOKS = 40; // until a deleted one is gone, or is shown as on its way

function anew() {
  forget();
  again();
}

async function drop(at, name, path, isSealed) {
  const about = isSealed ? "Its data is wiped, but its leases cannot be revoked. Remove what they created, such as database users, by hand."
    : "Everything in it is deleted: secrets, logins, people and policies. Its credentials are revoked.";
  if (!await sure(`Delete the namespace ${path}/?`, {about, verb: "Delete", typed: name})) return;
  await remove(isSealed ? `${at}/delete-sealed` : at);
  for (let n = 0; n < LOOKS && await orNone(null, read(at)); n++) await new Promise(done => setTimeout(done, LOOK_MS));
  anew();
}

/** One share after another, until it is open or nobody here has another. */
async function unseal(at, path) {
  let {progress, t: needed, sealed} = (await read(`${at}/seal-status`)).data;
  while (sealed) {
    const key = await asked(`Unseal key for ${path}/: ${progress} of ${needed} entered`, {type: "password"});
    if (key === null) return;
    ({progress, t: needed, sealed} = (await write(`${at}/unseal`, {key})).data);
  }
  anew();
}

async function seal(at, path) {
  if (!await sure(`Seal the namespace ${path}/?`, {about: "It serves no requests until its unseal keys are entered again.", verb: "Seal"})) return;
  await write(`${at}/seal`);
  anew();
}

async function unlock(name) {
  await write(`sys/namespaces/api-lock/unlock/${name}`);
  anew();
}

/** sealed: undefined where it has no seal of its own. */
function row(here, key, {tainted: isGoing, locked, sealed}) {
  const name = key.slice(0, -1), path = here + name, at = `sys/namespaces/${name}`;
  const does = (text, work, kind = "quiet") => button(text, work, {kind, ariaLabel: `${text} ${key}`});
  return [isGoing || sealed ? key : h("a", {href: homeOf(path)}, key),
    [isGoing && badge("being deleted", "warn"), locked && badge("locked", "bad"), sealed && badge("sealed", "bad")],
    !isGoing && h("div", {className: "actions"}, locked && does("Unlock", () => unlock(name)), sealed && does("Unseal", () => unseal(at, path)),
      sealed === false && does("Seal", () => seal(at, path)), does("Delete", () => drop(at, name, path, sealed), "quiet danger"))];
}

/** show: puts something in the place of the whole page. */
function creation(show) {
  const name = h("input", {name: "name", required: true, autocomplete: "off", spellcheck: false, "data-first": ""});
  const shares = sharesForm();
  const own = h("div", {hidden: true}, shares.elements);
  const hasSeal = h("input", {type: "checkbox", name: "sealed", onchange: () => (own.hidden = !hasSeal.checked)});
  const create = async () => {
    const called = name.value.trim();
    if (!called) throw new Error("Give the namespace a name.");
    if (!hasSeal.checked) {
      await write(`sys/namespaces/${called}`);
      return anew();
    }
    const {shares: made, threshold, owners, keys} = await shares.order();
    const {data} = await write(`sys/namespaces/${called}`, {seal: `seal "shamir" { shares = ${made} threshold = ${threshold} }`, pgp_keys: keys});
    return show(sharesView(data.key_shares.map((key, n) => [`Unseal key ${n + 1} of ${called}`, key]), {owners, onward: anew,
      warning: `${threshold} of ${made} are needed to unseal this namespace: without them, everything in it is lost.`, advice: "The namespace is sealed until they enter them."}));
  };
  return panel("New namespace", h("form", null, field("Name", name, "For example, the name of a team or a customer"),
    h("label", {className: "check"}, hasSeal, "With unseal keys of its own"), own, h("div", {className: "actions"}, button("Create", create, {kind: "main"}))));
}

/** Who may not manage them can still go where they lead. */
async function listOf(here) {
  try {
    const info = (await orNone(null, read("sys/namespaces", {list: "true"})))?.data?.key_info ?? {};
    const names = Object.keys(info).sort();
    return names.length === 0 ? empty("There are none here yet.") : panel(null, table(["Namespace", "State", ""], names.map(name => row(here, name, info[name]))));
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    const names = await namespacesBelow();
    return [problem(error), names.length > 0 && panel(null, table(["Namespace"], names.map(name => [h("a", {href: homeOf(here + name.slice(0, -1))}, name)])))];
  }
}

export default async function namespacesPage() {
  const here = namespace() && `${namespace()}/`;
  const page = h("div", null);
  const show = view => page.replaceChildren(h("section", {className: "panel keys"}, view));
  page.append(head(here ? `Namespaces in ${here}` : "Namespaces", {about: "Isolated parts of the server, each with its own secrets, login methods, people and policies."}),
    h("div", {className: "side"}, h("div", null, await listOf(here)), creation(show)));
  return [page];
}
