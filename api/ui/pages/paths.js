// SPDX-License-Identifier: Apache-2.0
// Whatever a mount can do, out of its own description: the server makes that of the tables it answers by, so each engine
// and method is here as soon as it exists. Nothing but lists and stored records is asked for unasked.
import {orElse, Refused} from "../base/api.js";
import {h, link} from "../base/dom.js";
import {hiddenValues} from "../base/hidden.js";
import {filtered} from "../base/list.js";
import {usableMount} from "../base/mount.js";
import {action, empty, head, panel, problem, table} from "../base/parts.js";
import {may} from "../base/rights.js";
import {operationForm, propertiesOf, recordDeletion} from "./paths/operation.js";
import {hasRecord, homeOf, listAbove, namesPanel, onlyChanges, pathIn, pathsOf, patternOf, placeOf, recordAt} from "./paths/place.js";
import {isSecret} from "./paths/schema.js";
import {capitalized, nounOf, titleOf} from "./paths/wording.js";

const NEEDS = {get: ["read", "list"], post: ["write"], patch: ["patch"], delete: ["delete"]};
const VERBS = Object.keys(NEEDS);
const ONLY_CREATES = /^(sys \/(mounts|auth)\/\{path\}|transit \/keys\/\{name\}|ssh \/config\/ca)$/; // other paths change what these have made

const isOpenToAll = item => item["x-vault-unauthenticated"];

const trailOf = mount => (mount === "sys/" ? [] : mount === "identity/" ? [["API explorer", link("paths", "sys/")]]
  : mount.startsWith("auth/") ? [["Login methods", link("logins")]] : [["Secrets", link("secrets")]]);

/** Its lines break after a slash, and not within a word. */
const pathLink = ({mount, at, label}) => h("a", {className: "path", href: link("paths", mount, {at})}, label.split(/(?<=\/)/).map(part => [part, h("wbr")]));

/** What the token can do below a mount. */
async function usablePaths(mount, prefix = "") {
  const paths = await pathsOf(mount);
  const isListed = at => Object.keys(paths).some(other => other !== at && listAbove(paths, other) === at);
  const all = await Promise.all(Object.entries(paths).filter(([at]) => !isListed(at)).map(async ([at, item]) => ({
    mount, at, label: prefix + at.slice(1), summary: [...new Set(VERBS.map(verb => item[verb]?.summary).filter(Boolean))].join(" "), isUsable: isOpenToAll(item) || await may(`any ${patternOf(mount, at)}`)})));
  return all.filter(({isUsable}) => isUsable);
}

/** No list of mounts leads to identity/, so the API explorer includes it. */
async function index(mount) {
  const usable = (await Promise.all([usablePaths(mount), mount === "sys/" ? orElse([], usablePaths("identity/", "identity/")) : []])).flat();
  const view = hits => table(["Path", "What it does"], hits.map(path => [pathLink(path), path.summary]));
  return [
    head(mount === "sys/" ? "API explorer" : `All of ${mount}`, {trail: trailOf(mount), about: "Every path of the API that you may use, with a form for what can be done there.",
      actions: mount !== "sys/" && action("General settings", link("mount", mount), {needs: `read sys/${mount.startsWith("auth/") ? "" : "mounts/"}${mount}tune`})}),
    usable.length > 0 ? filtered("What do you want to do?", usable, view, {text: ({label, summary}) => `/${label} ${summary}`}) : empty("Your policies allow nothing here."),
  ];
}

/** {record, refused}: what is stored at the place, if it keeps something and all its names are known. */
async function stored(place) {
  if (!hasRecord(place) || /[*/]$/.test(patternOf(place.mount, place.at, place.names))) return {};
  return recordAt(place).then(record => ({record}), error => {
    if (error instanceof Refused && error.status < 500) return error.status === 403 ? {refused: error} : {record: null};
    throw error;
  });
}

/** The operations that get a form, the main one first. A record that was read needs only one that changes it. */
async function offeredVerbs(place, begin) {
  const {mount, kind, at, item, names, record} = place, pattern = patternOf(mount, at, names);
  const rights = await Promise.all(VERBS.map(verb => item[verb] && (isOpenToAll(item) || may(NEEDS[verb].map(capability => `${capability} ${pattern}`)))));
  const allowed = VERBS.filter((_, n) => rights[n]), first = begin ?? (hasRecord(place) ? "post" : allowed[0]);
  if (record) return ONLY_CREATES.test(`${kind} ${at}`) ? [] : allowed.filter(verb => verb === "post" || verb === "patch").slice(0, 1);
  if (!allowed.includes(first)) return allowed;
  return [first, ...allowed.filter(verb => verb !== first && begin !== "post")];
}

function titleFor(place, verb) {
  const {at, item, names, record} = place, noun = hasRecord(place) && nounOf(at);
  if (noun && record) return `${capitalized(noun)} ${record.method_name || record.issuer_name || names[item.parameters.at(-1).name]}`;
  return noun && verb === "post" && !onlyChanges(place) ? `New ${noun}` : titleOf(item[verb ?? VERBS.find(one => item[one])].summary);
}

function resourceHead(place, verb) {
  const {mount, at, item, names, preset, record} = place, title = preset.title ?? titleFor(place, verb), summary = item[verb]?.summary ?? "";
  const home = homeOf(place), all = [home ? "All settings" : mount === "sys/" ? "API explorer" : mount, link("paths", mount)];
  const path = patternOf(mount, at, names).endsWith("*") ? mount + at.slice(1) : pathIn(mount, at, names);
  return head(title, {
    trail: [...(home && mount === "identity/" ? [] : trailOf(mount)), ...(home ? [home] : []), ...(preset.fields ? [] : [all])],
    about: [preset.about ? `${preset.about} ` : summary !== `${title}.` && !summary.startsWith("Create or") && `${summary} `, h("code", null, path)],
    actions: record && [nounOf(at) && !onlyChanges(place) && action(`New ${nounOf(at)}`, link("paths", mount, {at, verb: "post"}), {image: "plus", needs: `write ${patternOf(mount, at)}`}),
      preset.actions?.(place), item.delete && recordDeletion(place)],
  });
}

const foldedPanel = (summary, content, open) => h("details", {className: "panel operation", open}, h("summary", null, summary), content);

function storedView(place) {
  const {kind, at, item, record} = place, properties = item.post ? propertiesOf(place, "post") : {};
  const isAllSecret = /^(kv|cubbyhole) \/(data\/)?\{path\}$/.test(`${kind} ${at}`);
  return hiddenValues(record, {open: Object.keys(record).filter(name => !isAllSecret && !(typeof record[name] === "string" && isSecret(name, properties[name])))});
}

/** One path: what is there, all that can be done with it, and the names beside it. */
async function resource(mount, at, begin, names) {
  const named = await placeOf(mount, at, names), {record, refused} = await stored(named), place = {...named, record, refused};
  const [verbs, known] = await Promise.all([offeredVerbs(place, begin), namesPanel(place, {offersNew: false})]);
  const [main, ...others] = await Promise.all(verbs.map(verb => operationForm(verb, place)));
  const content = [
    refused && problem(refused), record === null && onlyChanges(place) && empty(`There is nothing at ${pathIn(mount, at, names)}.`), main && panel(null, main), others.map((form, n) => foldedPanel(titleOf(place.item[verbs[n + 1]].summary), form, false)),
    !main && !record && !refused && empty(`Your policies allow nothing at ${patternOf(mount, at, names)}.`),
    record && foldedPanel("Stored now", storedView(place), !main),
  ];
  return [resourceHead(place, verbs[0]), h("div", {className: "side"}, h("div", null, content), known)];
}

/** at: the path as its description has it, with what its names stand for beside it; verb: what to begin with. */
export default async function pathsPage(given, {at, verb, ...names}) {
  const mount = (given || "sys").replace(/\/?$/, "/");
  if (mount !== "sys/" && mount !== "identity/") await usableMount(mount);
  return at ? resource(mount, at, verb, names) : index(mount);
}
