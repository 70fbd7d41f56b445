// SPDX-License-Identifier: Apache-2.0
// Deletes a folder by deleting, one by one, exactly the secrets that the user has confirmed.
import {remove} from "../../base/api.js";
import {go, h, link} from "../../base/dom.js";
import {secretsBelow} from "../../base/finder.js";
import {longTable} from "../../base/list.js";
import {announce} from "../../base/messages.js";
import {button, counted, notice, sure} from "../../base/parts.js";
import {failuresOf} from "./bulk.js";

async function deleteFolder(store, folder) {
  const name = store.mount + folder, told = {hidden: 0}, paths = await secretsBelow(store, folder, told);
  const unseen = told.hidden > 0 ? ` What is in ${counted(told.hidden, "folder")} that you may not list stays.` : "";
  if (paths.length === 0) throw new Error(`There is nothing to delete in ${name}.${unseen}`);
  await sure(`Delete ${counted(paths.length, "secret")} in ${name}?`, {about: `All their versions are deleted. This cannot be undone.${unseen}`, typed: name, verb: "Delete"});
  const staying = await failuresOf(paths, path => remove(store.above(path)));
  const summary = `Deleted ${(paths.length - staying.length).toLocaleString("en")} of ${counted(paths.length, "secret")} in ${name}.${unseen}`;
  if (staying.length > 0)
    throw Object.assign(new Error(summary), {view: notice("bad", h("p", null, summary), longTable(["Secret", "Why it was not deleted"], staying, row => row))});
  const hasMore = (await store.list(folder)).names.length > 0; // added meanwhile, or beyond a policy's limit for lists
  announce(hasMore ? "warn" : "", summary, hasMore && " The folder still has others.");
  go(link("kv", hasMore ? name : name.replace(/[^/]+\/$/, "")));
}

export const folderDeletion = (store, folder) =>
  button("Delete folder", () => deleteFolder(store, folder), {kind: "danger", asks: null, needs: `delete ${store.above(folder)}*`});
