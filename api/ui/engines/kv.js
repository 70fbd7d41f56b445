// SPDX-License-Identifier: Apache-2.0
// Secrets that people store: folders, and what is in them.
import {orElse, write} from "../base/api.js";
import {again, h, link} from "../base/dom.js";
import {hiddenValues} from "../base/hidden.js";
import {action, button, empty, head, notice, panel, problem, sure, tabs, when} from "../base/parts.js";
import {editPage, newPage} from "./kv/edit.js";
import {folderPage, trail} from "./kv/folder.js";
import {handover} from "./kv/handover.js";
import {storeOf} from "./kv/store.js";
import {versionsPage} from "./kv/versions.js";

/** What this token may do with a secret: everything, where the server does not say. */
async function rights(store, path) {
  const at = store.writable(path);
  const granted = (await orElse(null, write("sys/capabilities-self", {paths: [at]})))?.data?.[at] ?? ["root"];
  const may = what => granted.includes(what) || granted.includes("root");
  return {edit: may("update"), remove: may("delete")};
}

function deletedView(store, path, secret) {
  const one = secret.versions.find(({version}) => version === secret.version);
  if (!one) return empty("There is no secret here.", action("Create it", link("kv", store.mount + path, {edit: 1}), {kind: "main"}));
  if (one.destroyed) return notice("warn", h("p", null, `Version ${one.version} was destroyed. Earlier ones are under Versions.`));
  return notice("warn", h("p", null, `Version ${one.version} was deleted `, when(one.deletion_time), "."),
    button("Undo the deletion", async () => {
      await store.change("undelete", path, one.version);
      again();
    }, {kind: "main"}));
}

function valuesView(store, path, secret) {
  if (Object.keys(secret.data).length === 0) return panel(null, h("p", null, "This secret is empty."));
  const given = h("div");
  return panel(null, hiddenValues(secret.data, {actions: handover(store, path, secret, given)}), given);
}

async function secretPage(store, path, query) {
  const name = store.mount + path;
  const [secret, may] = await Promise.all([store.read(path, query.version), rights(store, path)]);
  const {trail: above, title} = trail(store.mount, path);
  if (secret.refused) return [head(title, {trail: above}), problem(secret.refused)];
  if (query.edit) return editPage(store, path, secret);
  const isOld = secret.version > 0 && secret.version !== secret.current;
  const remove = async () => {
    const what = secret.version ? `version ${secret.version} of ${name}` : name;
    if (!await sure(`Delete ${what}?`, {about: secret.version ? "You can undo this." : "This cannot be undone.", verb: "Delete"})) return;
    await store.remove(path, secret);
    again();
  };
  const top = head(title, {trail: above, actions: secret.data && [
    may.edit ? action("Edit", link("kv", name, {edit: 1, ...(secret.version ? {version: secret.version} : {})}), {kind: "main", image: "edit"})
      : h("span", {className: "badge"}, "you may only read it"),
    may.remove && button("Delete", remove, {kind: "danger"}),
  ], about: secret.version > 0 && [`Version ${secret.version}`, isOld ? ` – the latest is ${secret.current}` : null,
    secret.versions.filter(({version}) => version === secret.version).map(one => [", saved ", when(one.created_time)])]});
  const views = secret.versions.length > 0 && tabs("Views", [["Secret", link("kv", name), !query.view],
    [`Versions (${secret.versions.length})`, link("kv", name, {view: "versions"}), query.view === "versions"]]);
  if (query.view === "versions") return [top, views, versionsPage(store, path, secret, query)];
  return [top, views, secret.data ? valuesView(store, path, secret) : deletedView(store, path, secret)];
}

export default async function kvPage(place, query) {
  const store = await storeOf(place);
  const path = place.slice(store.mount.length);
  if (query.new) return newPage(store, path);
  return path === "" || path.endsWith("/") ? folderPage(store, path) : secretPage(store, path, query);
}
