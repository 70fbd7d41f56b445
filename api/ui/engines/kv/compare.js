// SPDX-License-Identifier: Apache-2.0
// Compares two folders, such as staging and production. The page lists the differences, and shows values only on request.
import {each} from "../../base/api.js";
import {changedFields} from "../../base/difference.js";
import {h, link} from "../../base/dom.js";
import {secretsBelow} from "../../base/finder.js";
import {form} from "../../base/form.js";
import {text} from "../../base/inputs.js";
import {isSame} from "../../base/json.js";
import {longTable} from "../../base/list.js";
import {usableMount} from "../../base/mount.js";
import {badge, counted, head, notice, panel} from "../../base/parts.js";
import {trail} from "./folder.js";
import {storeAt} from "./store.js";

/** Returns {store, folder, name, paths, isWhole}. The paths are relative to the folder. */
async function sideOf(name) {
  const mount = await usableMount(name), store = storeAt(mount.path, mount);
  const folder = name.slice(store.mount.length), told = {hidden: 0};
  const paths = new Set((await secretsBelow(store, folder, told)).map(path => path.slice(folder.length)));
  if (paths.size === 0) throw new Error(`There are no secrets in ${name}${told.hidden > 0 ? " that you may list" : ""}.`);
  return {store, folder, name, paths, isWhole: told.hidden === 0};
}

/** {data, refused}. A secret that is not listed may still be in a folder that the token may not list. */
const secretOf = ({store, folder, paths, isWhole}, path) => (paths.has(path) || !isWhole ? store.read(folder + path) : {data: null});

const onlyIn = ({name}) => `only in ${name}`;

function fieldChanges(sides, [ours, theirs]) {
  const stateOf = name => (!Object.hasOwn(theirs, name) ? onlyIn(sides[0]) : !Object.hasOwn(ours, name) ? onlyIn(sides[1]) : !isSame(ours[name], theirs[name]) && "differs");
  return Object.keys({...ours, ...theirs}).sort().map(name => [name, stateOf(name)]).filter(([, state]) => state);
}

/**
 * Returns {path, side, state} if the secret as a whole is missing or unreadable on a side, {path, side, fields, data} if fields
 * differ, and null if both are equal. `side` is the side to link to.
 */
async function compareSecret(sides, path) {
  const secrets = await Promise.all(sides.map(side => secretOf(side, path))), data = secrets.map(secret => secret.data);
  const refusing = sides.find((_, n) => secrets[n].refused), side = data[0] ? sides[0] : sides[1];
  if (refusing) return {path, side: refusing, isUnknown: true, state: `you may not read it in ${refusing.name}`};
  if (!data[0] || !data[1]) return data[0] || data[1] ? {path, side, state: onlyIn(side)} : null;
  const fields = fieldChanges(sides, data);
  return fields.length > 0 ? {path, side, fields, data} : null;
}

function fieldsView([ours, theirs], {path, fields, data}) {
  const legend = h("small", null, `− ${ours.name}`, h("br"), `+ ${theirs.name}`);
  const values = h("div"), show = ({target}) => values.replaceChildren(...(target.open ? [legend, changedFields(...data)].flat() : []));
  return [fields.map(([name, state]) => h("div", null, h("code", null, name), " ", badge(state, state === "differs" ? "" : "warn"))),
    h("details", {ontoggle: show}, h("summary", {ariaLabel: `Show the values of ${path}`}, "Show the values"), values)];
}

const row = (sides, found) => [h("a", {href: link("kv", found.side.name + found.path)}, found.path), found.fields ? fieldsView(sides, found) : badge(found.state, found.isUnknown ? "bad" : "warn")];

async function compare(names) {
  const sides = await Promise.all(names.map(sideOf)), paths = [...new Set(sides.flatMap(side => [...side.paths]))].sort();
  const found = (await each(paths, path => compareSecret(sides, path))).filter(Boolean), unknown = found.filter(one => one.isUnknown).length;
  const summary = `${counted(paths.length, "secret")}: ${found.length - unknown} different, ${paths.length - found.length} the same${unknown > 0 ? `, ${unknown} not compared` : ""}.`;
  return [sides.filter(side => !side.isWhole).map(({name}) => notice("warn", h("p", null, `You may not list all of ${name}, so secrets may be missing here.`))),
    panel(summary, found.length > 0 && longTable(["Secret", "Difference"], found, one => row(sides, one)))];
}

export function comparePage(store, path) {
  const name = store.mount + path, {trail: above, title} = trail(store.mount, path);
  return [
    head(`Compare ${title}`, {trail: [...above, [title, link("kv", name)]], about: `Lists the secrets and keys that differ between ${name} and another folder.`}),
    form({
      fields: [text("other", "Other folder", {value: path ? name.replace(/[^/]+\/$/, "") : "", required: true, help: "With its engine, such as secret/shop/production/", "data-first": ""})],
      verb: "Compare", className: "panel comparison", submit: ({other}) => compare([name, other.replace(/^\/+/, "").replace(/\/?$/, "/")]),
    }),
  ];
}
