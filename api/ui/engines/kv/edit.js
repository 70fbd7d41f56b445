// SPDX-License-Identifier: Apache-2.0
// Forms to create a secret or edit the displayed one. A secret is always written whole, with a colleague's changes to other keys.
import {changedFields} from "../../base/difference.js";
import {go, h, link} from "../../base/dom.js";
import {createForm, editForm, form} from "../../base/form.js";
import {text} from "../../base/inputs.js";
import {isSame} from "../../base/json.js";
import {announce} from "../../base/messages.js";
import {head, notice, sure} from "../../base/parts.js";
import {may} from "../../base/rights.js";
import {editor} from "./editor.js";
import {trail} from "./folder.js";

/** The latest version; null if there never was one. */
async function latest(store, path) {
  const secret = await store.read(path);
  if (secret.refused) throw secret.refused;
  return secret.data || secret.current ? secret : null;
}

const content = ({current, data}) => [current, data];

/** Matches a secret's events, whose paths have data/, metadata/, destroy/ and so on between the mount and the name. */
const eventsOf = (store, path) => ({types: "kv*", concerns: at => at.startsWith(store.mount) && at.endsWith(`/${path}`), content});

const entryOf = (data, key) => (Object.hasOwn(data, key) ? [data[key]] : []); // tells a missing key from a null

const changedKeys = (before, after) => Object.keys({...before, ...after}).filter(key => !isSame(entryOf(before, key), entryOf(after, key)));

/** Applies the changes that the user has made since `start` to the stored values. If either was deleted, the user's values count alone. */
function merged(start, data, theirs) {
  if (!start?.data || !theirs?.data) return data;
  const mine = new Set(changedKeys(start.data, data));
  return Object.fromEntries(Object.keys({...data, ...theirs.data}).flatMap(key => entryOf(mine.has(key) ? data : theirs.data, key).map(value => [key, value])));
}

/** The keys in which `data` would undo a colleague's change. Values that are stored already are usually the user's own, from a save whose response was lost. */
const contestedKeys = (before, theirs, data) => [...new Set(changedKeys(theirs, data)).intersection(new Set(changedKeys(before, theirs)))];

function clash({what, before, theirs}, data) {
  if (isSame(content(before ?? {}), content(theirs))) return null;
  const keys = before?.data && theirs.data ? contestedKeys(before.data, theirs.data, data) : changedKeys(theirs.data ?? {}, data);
  if (keys.length === 0) return null;
  const difference = h("details", null, h("summary", null, `Show the values of ${changedKeys(theirs.data ?? {}, data).join(", ")}`), changedFields(theirs.data ?? {}, data));
  if (theirs.current === before?.current || !theirs.current) return {title: `Somebody else has changed ${what} since you started editing`, difference};
  return {title: `Somebody else has saved version ${theirs.current} since you started editing`, verb: `Save mine as version ${theirs.current + 1}`, difference};
}

/** Writes nothing if the data is unchanged: an identical version would only push an older one out of the history. */
async function save(store, path, data, theirs, before) {
  if (isSame(data, theirs?.data)) return announce("", isSame(data, before?.data) ? "Nothing has changed." : "These values are saved already.");
  const onlyPatches = store.hasVersions && theirs?.data && !await may(`update ${store.writable(path)}`);
  return onlyPatches ? store.patch(path, data, theirs) : store.write(path, data, {current: theirs?.current ?? 0});
}

export async function editPage(store, path, secret) {
  const {trail: above, title} = trail(store.mount, path), page = link("kv", store.mount + path);
  const isLatest = secret.version === secret.current;
  const record = isLatest ? (secret.data || secret.current ? secret : null) : await latest(store, path);
  const origin = secret.data ? `You are editing version ${secret.version}` : `Version ${secret.version} has no values any more`;
  return [
    head(`Edit ${title}`, {trail: [...above, [title, page]],
      about: secret.version > 0 && `${origin}${isLatest ? "" : `, and the latest is ${record?.current}`}. Saving creates a new version.`}),
    editForm({what: `the secret ${store.mount}${path}`, record, fields: [editor(secret.data ?? {})], cancel: page, savesUnchanged: true, events: eventsOf(store, path),
      load: () => latest(store, path), clash: state => clash(state, merged(record, state.values.data, state.theirs)),
      save: (_, theirs, {data}) => save(store, path, merged(record, data, theirs), theirs, record), done: () => go(page)}),
  ];
}

/** The form for a token that may write the secret but not read it. Check-and-set needs the version, which only the metadata tells. */
export function replacePage(store, path, {current, hasHistory}) {
  const {trail: above, title} = trail(store.mount, path), name = store.mount + path, page = link("kv", name);
  const submit = async ({data}) => {
    if (Object.keys(data).length === 0) throw new Error("Enter at least one field.");
    await store.write(path, data, {current: hasHistory ? current : undefined}).catch(error => {
      throw hasHistory && /check-and-set/.test(error.message) ? new Error(`Somebody else has changed ${name} since you opened it. Nothing was saved: reload the page.`) : error;
    });
    announce("", `The secret ${name} was saved.`);
    go(page);
  };
  const loss = store.hasVersions ? "The new version has only the fields that you enter here." : "Saving replaces all its fields, and cannot be undone.";
  return [head(`Replace ${title}`, {trail: [...above, [title, page]]}),
    form({name: "Replace", fields: [notice("warn", h("p", null, `You may not read this secret. ${loss}`)), editor({})], cancel: page, submit})];
}

function pathOf({path}) {
  if (path.endsWith("/")) throw new Error("Give the secret a name.");
  return path.replace(/^\/+/, "");
}

/** A secret whose latest version is deleted or destroyed looks absent, so its name may be used again. */
const create = (store, path, data) => store.write(path, data, {current: 0}).catch(async error => {
  const old = /check-and-set/.test(error.message) && await store.read(path);
  if (!old?.current || old.data || old.refused) throw error;
  await sure(`Use the name of the deleted secret ${store.mount}${path}?`, {about: `Your values become its version ${old.current + 1}. Its history and settings stay.`, verb: "Save"});
  return store.write(path, data, old);
});

export function newPage(store, folder) {
  const {trail: above, title} = trail(store.mount, folder), back = link("kv", store.mount + folder);
  return [
    head("New secret", {trail: [...above, [title, back]]}),
    createForm({
      verb: "Save", cancel: back, checksItself: store.hasVersions,
      fields: [text("path", `Path in ${store.mount}`, {value: folder, required: true, help: "Use / for folders: app/production/database", "data-first": ""}), editor({})],
      what: values => `the secret ${store.mount}${pathOf(values)}`, path: values => store.writable(pathOf(values)), href: values => link("kv", store.mount + pathOf(values)),
      send: values => create(store, pathOf(values), values.data),
    }),
  ];
}
