// SPDX-License-Identifier: Apache-2.0
// What the token may do, so that pages offer only that. The server still decides about every request.
//
// The token's rules (sys/internal/ui/resultant-acl) name the folders, keys and roles of somebody who may not list them. They
// lack the rules with "+", so whether a path is allowed is asked of sys/capabilities-self, for a whole page at once.
//
// A right is written "capability path": "read sys/audit". Besides the capabilities of policies there are "write" (create or
// update) and "any". A path that ends in "*" means anything below it.
import {ask} from "./api.js";
import {namespace, session} from "./session.js";

let acl = null; // a promise of {isRoot, rules, home}
let rootToken = null; // its rights never change
let batch = null; // {paths, answer}: the questions that are about to be sent
const pending = new Set();

/** Policies may have changed since the last page. */
export const forgetRights = () => (acl = null);

const quietly = asking => asking.then(answer => answer?.data, () => null);

const slashed = name => name && `${name}/`;

/** The namespace that the token is from, "team/" or "": its default policy holds only there. */
const homeOfToken = async () => (namespace() && (await quietly(ask("GET", "auth/token/lookup-self")))?.namespace_path) || "";

/** A path of this namespace as the token's policies have to name it. */
export const fromHome = async path => slashed(namespace()).slice((await homeOfToken()).length) + path;

async function load(token) {
  if (token === rootToken) return {isRoot: true, rules: []};
  const home = await homeOfToken(), here = slashed(namespace());
  const data = await quietly(ask("GET", "sys/internal/ui/resultant-acl", {within: home}));
  if (data?.root) rootToken = token;
  const rulesIn = (paths, isGlob) => Object.entries(paths ?? {}).filter(([path]) => path.startsWith(here))
    .map(([path, {capabilities}]) => ({path: path.slice(here.length), capabilities, isGlob}));
  return {isRoot: data?.root, home, rules: [...rulesIn(data?.exact_paths, false), ...rulesIn(data?.glob_paths, true)]};
}

const loaded = () => (acl ??= load(session.token));

/** undefined where the server does not say. */
async function capabilitiesAt(path, home) {
  if (!batch) {
    const paths = new Set();
    batch = {paths, answer: new Promise(resolve => setTimeout(resolve)).then(() => {
      batch = null;
      return quietly(ask("POST", "sys/capabilities-self", {body: {paths: [...paths]}, within: home}));
    })};
  }
  const whole = slashed(namespace()).slice(home.length) + path;
  batch.paths.add(whole);
  return (await batch.answer)?.[whole];
}

function grants(capabilities, wanted) {
  if (wanted === "any") return !capabilities.includes("deny");
  return (wanted === "write" ? ["create", "update", "root"] : [wanted, "root"]).some(one => capabilities.includes(one));
}

async function has(right) {
  const [, wanted, path] = /^(\w+) (.*)$/s.exec(right);
  const {isRoot, rules, home} = await loaded();
  if (isRoot) return true;
  if (path.endsWith("*") && rules.some(rule => rule.path.startsWith(path.slice(0, -1)) && grants(rule.capabilities, wanted))) return true;
  const capabilities = await capabilitiesAt(path, home);
  return capabilities === undefined || grants(capabilities, wanted);
}

/** Whether the token has a right, or one of a list of them. True where that cannot be found out. */
export const may = async needs => (await Promise.all([needs].flat().map(has))).includes(true);

/** Returns the element, which stays hidden unless the token has what it needs. */
export function ifAllowed(needs, element) {
  if (!needs) return element;
  element.hidden = true;
  const shown = may(needs).then(isAllowed => (element.hidden = !isAllowed)).finally(() => pending.delete(shown));
  pending.add(shown);
  return element;
}

/** Resolves when all elements of ifAllowed() are shown or not, so that a page appears in one piece. */
export const rightsKnown = () => Promise.all(pending);

/** The names that the token's rules have directly below these directories; those of folders end in "/". */
export async function namedBelow(directories) {
  const rules = (await loaded()).rules.filter(({capabilities}) => grants(capabilities, "any"));
  const nameIn = ({path, capabilities, isGlob}, directory) => {
    const [name = ""] = /^[^/]+\/?/.exec(path.slice(directory.length)) ?? [];
    if (name === "" || name.endsWith("/")) return name;
    return [!isGlob && capabilities.some(one => one !== "list") && name, capabilities.includes("list") && `${name}/`];
  };
  const all = directories.flatMap(directory => rules.filter(({path}) => path.startsWith(directory)).flatMap(rule => nameIn(rule, directory)));
  return [...new Set(all.filter(Boolean))].sort();
}
