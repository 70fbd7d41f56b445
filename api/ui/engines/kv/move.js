// SPDX-License-Identifier: Apache-2.0
// Moving a secret or a folder. The server moves each secret whole, with its versions, and never overwrites one.
import {Refused, write} from "../../base/api.js";
import {go, h, link} from "../../base/dom.js";
import {secretsBelow} from "../../base/finder.js";
import {exists, form} from "../../base/form.js";
import {text} from "../../base/inputs.js";
import {longTable} from "../../base/list.js";
import {announce} from "../../base/messages.js";
import {counted, head, notice, sure} from "../../base/parts.js";
import {failuresOf} from "./bulk.js";
import {trail} from "./folder.js";

const ABOUT = "Applications and policies that use the old path have to be changed.";

/** Drops the request's path from a refusal. The server's message names the missing right, which is never one for sys/kv/move. */
const move = (from, to) => write("sys/kv/move", {from, to}).catch(error => {
  throw error instanceof Refused && !error.approval ? new Refused(error.status, error.answer) : error;
});

/** A destination that ends in "/" is a folder, in which the secret keeps its name. */
async function moveSecret(from, typed) {
  const to = typed.endsWith("/") ? typed + from.split("/").at(-1) : typed;
  await sure(`Move ${from} to ${to}?`, {about: ABOUT, verb: "Move"});
  await move(from, to);
  announce("", `Moved from ${from}.`);
  go(link("kv", to));
}

async function moveFolder(store, folder, typed, progress) {
  const from = store.mount + folder, to = typed.replace(/\/?$/, "/"), told = {hidden: 0};
  if (to.startsWith(from)) throw new Error("A folder cannot be moved into itself.");
  const paths = (await secretsBelow(store, folder, told)).map(path => store.mount + path);
  const unseen = told.hidden > 0 ? ` What is in ${counted(told.hidden, "folder")} that you may not list stays.` : "";
  if (paths.length === 0) throw new Error(`There is nothing to move in ${from}.${unseen}`);
  await sure(`Move ${counted(paths.length, "secret")} from ${from} to ${to}?`, {about: ABOUT + unseen, verb: "Move"});
  Object.assign(progress, {max: paths.length, value: 0, hidden: false});
  const staying = await failuresOf(paths, path => move(path, to + path.slice(from.length)).finally(() => progress.value++));
  const summary = `Moved ${(paths.length - staying.length).toLocaleString("en")} of ${counted(paths.length, "secret")} from ${from}.${unseen}`;
  progress.hidden = true;
  if (staying.length > 0) return [notice("warn", h("p", null, `${summary} Moving again tries the rest.`)), longTable(["Secret", "Why it was not moved"], staying, row => row)];
  announce("", summary);
  return go(link("kv", to));
}

/** Whether the secret or folder is known not to exist. False if the token may not find out. */
async function isAbsent(store, path) {
  if (!path.endsWith("/")) return await exists(store.above(path)) === false;
  const {names, refused} = await store.list(path);
  return names.length === 0 && !refused;
}

export async function movePage(store, path) {
  if (await isAbsent(store, path)) throw new Error(`There is nothing to move at ${store.mount}${path}.`);
  const from = store.mount + path, isFolder = path.endsWith("/"), {trail: above, title} = trail(store.mount, path);
  const progress = h("progress", {hidden: true, ariaLabel: "Secrets moved"});
  return [
    head(`Move ${title}`, {trail: [...above, [title, link("kv", from)]], about: "All versions and metadata move along. Nothing at the destination is overwritten."}),
    form({
      fields: [text("to", "New path", {value: from, required: true, help: "With its engine, which may be another key/value engine", "data-first": ""}), progress],
      verb: "Move", cancel: link("kv", from), submit: ({to}) => (isFolder ? moveFolder(store, path, to.replace(/^\/+/, ""), progress) : moveSecret(from, to.replace(/^\/+/, ""))),
    }),
  ];
}
