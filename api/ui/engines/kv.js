// SPDX-License-Identifier: Apache-2.0
// The key/value engine's pages: folders and secrets.
import {values} from "../base/answer.js";
import {again, h, link} from "../base/dom.js";
import {download} from "../base/download.js";
import {refuseChanged} from "../base/form.js";
import {hiddenValues} from "../base/hidden.js";
import {action, badge, button, empty, head, incomplete, notice, panel, problem, tabs} from "../base/parts.js";
import {may} from "../base/rights.js";
import {when} from "../base/when.js";
import {comparePage} from "./kv/compare.js";
import {formatDotenv} from "./kv/dotenv.js";
import {editPage, newPage, replacePage} from "./kv/edit.js";
import {folderPage, moving, trail} from "./kv/folder.js";
import {handover} from "./kv/handover.js";
import {movePage} from "./kv/move.js";
import {storeAt} from "./kv/store.js";
import {by, restoration, undoing, versionsPage} from "./kv/versions.js";

function deletedView(store, path, secret) {
  const one = secret.versions.find(({version}) => version === secret.version);
  if (!one && secret.current !== 0 && secret.version > 0) return empty(`There is no version ${secret.version} of this secret.`);
  if (!one) return empty("There is no secret here.", action("Create it", link("kv", store.mount + path, {edit: 1}), {kind: "main", needs: `write ${store.writable(path)}`}));
  if (one.destroyed) return notice("warn", h("p", null, `Version ${one.version} was destroyed. Earlier ones are under Versions.`));
  return notice("warn", h("p", null, `Version ${one.version} was deleted `, when(one.deletion_time), by(one.deleted_by), "."),
    button("Undo the deletion", async () => {
      await store.change("undelete", path, one.version);
      again();
    }, {kind: "main", needs: `update ${store.mount}undelete/${path}`}));
}

const exporting = (path, {data}) => button("Export as .env", () => download(`${path.split("/").at(-1)}.env`, formatDotenv(data)), {type: "button", kind: "quiet", image: "download"});

function valuesView(store, path, secret) {
  if (Object.keys(secret.data).length === 0) return panel(null, h("p", null, "This secret is empty."));
  const given = h("div");
  return panel(null, hiddenValues(secret.data, {actions: [exporting(path, secret), handover(store, path, secret, given)]}), given);
}

function customView(store, path, {custom = {}, hasHistory}) {
  const change = (text, image) => h("div", {className: "actions"},
    action(text, link("paths", store.mount, {at: "/metadata/{path}", path}), {kind: "quiet", image, needs: `update ${store.above(path)}`}));
  return Object.keys(custom).length > 0 ? panel("Custom metadata", values(custom), change("Change")) : hasHistory && change("Add metadata", "plus");
}

const contentOf = ({version, data}) => [version, data];

/** Deletes the displayed version, never one that somebody else has saved since. */
function deletion(store, path, secret, isLatest) {
  const name = store.mount + path;
  const remove = async () => {
    if (isLatest) await refuseChanged(name, contentOf(secret), () => store.read(path).then(contentOf));
    await store.remove(path, secret);
    again();
  };
  return button("Delete", remove, {kind: "danger", needs: isLatest ? `delete ${store.writable(path)}` : `update ${store.mount}delete/${path}`,
    asks: async () => (secret.version ? [`Delete version ${secret.version} of ${name}?`, {about: await undoing(store, path), verb: "Delete"}] : [`Delete ${name}?`, {about: "This cannot be undone.", verb: "Delete"}])});
}

async function secretHead(store, path, secret) {
  const {trail: above, title} = trail(store.mount, path);
  const isLatest = secret.version === secret.current;
  const edit = action("Edit", link("kv", store.mount + path, {edit: 1, ...(!isLatest && {version: secret.version})}), {kind: "main", image: "edit"});
  const replace = action("Replace", link("kv", store.mount + path, {edit: 1}), {kind: "main", image: "edit", needs: `write ${store.writable(path)}`});
  const renew = isLatest && secret.current > 0 && action("New version", link("kv", store.mount + path, {edit: 1}), {image: "plus", needs: `update ${store.writable(path)}`});
  const rights = [`update ${store.writable(path)}`, ...store.hasVersions ? [`patch ${store.writable(path)}`] : []];
  const readers = action("Who can read it", link("policies", "", {view: "access", path: store.writable(path)}), {needs: "sudo sys/policies/who-can"});
  return head(title, {
    trail: above,
    actions: secret.refused ? replace : !secret.data ? renew : [await may(rights) ? edit : badge("you may only read it"), restoration(store, path, secret, secret.version), readers, moving(store, path), deletion(store, path, secret, isLatest)],
    about: secret.version > 0 && [`Version ${secret.version}`, !isLatest && secret.current > 0 && ` – the latest is ${secret.current}`,
      secret.versions.filter(({version}) => version === secret.version).map(one => [", saved ", when(one.created_time), by(one.created_by)])],
  });
}

/** Lets a user who types "payments" reach the folder "payments/". */
const isFolder = async (store, path, secret) => !secret.data && secret.versions.length === 0 && (await store.list(`${path}/`)).names.length > 0;

/** For a user who may only write, not seeing the values is normal, and no error. */
const refusalView = async (store, path, {refused}) => (!refused.approval && await may(`write ${store.writable(path)}`) ? incomplete("Its values are not shown", refused) : problem(refused));

async function secretPage(store, path, query) {
  const name = store.mount + path;
  const secret = await store.read(path, query.version);
  if (!query.edit && await isFolder(store, path, secret)) return folderPage(store, `${path}/`);
  if (secret.refused && query.edit && await may(`write ${store.writable(path)}`)) return replacePage(store, path, secret);
  if (secret.refused) return [await secretHead(store, path, {...secret, version: 0}), await refusalView(store, path, secret)];
  if (query.edit) return editPage(store, path, secret);
  const top = await secretHead(store, path, secret);
  const views = secret.hasHistory && tabs("Views", [["Secret", link("kv", name), !query.view],
    [`Versions (${secret.versions.length})`, link("kv", name, {view: "versions"}), query.view === "versions"]]);
  if (views && query.view === "versions") return [top, views, versionsPage(store, path, secret, query)];
  return [top, views, secret.data ? valuesView(store, path, secret) : deletedView(store, path, secret), customView(store, path, secret)];
}

export default function kvPage(place, query, mount) {
  const store = storeAt(mount.path, mount);
  const path = place.slice(store.mount.length);
  if (query.new) return newPage(store, path);
  if (query.beside) return comparePage(store, path);
  if (query.move) return movePage(store, path);
  return path === "" || path.endsWith("/") ? folderPage(store, path) : secretPage(store, path, query);
}
