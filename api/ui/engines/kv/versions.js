// SPDX-License-Identifier: Apache-2.0
// The versions of a secret: compare two, bring one back, or destroy it.
import {changedFields} from "../../base/difference.js";
import {again, go, h, link} from "../../base/dom.js";
import {refuseChanged} from "../../base/form.js";
import {isSame} from "../../base/json.js";
import {announce} from "../../base/messages.js";
import {badge, button, choice, panel, table} from "../../base/parts.js";
import {may} from "../../base/rights.js";
import {when} from "../../base/when.js";

const state = one => (one.destroyed ? badge("destroyed", "bad") : one.isDeleted ? badge("deleted", "warn") : null);

/** Names who created or deleted a version. Renders nothing for a version from before the server recorded that. */
export const by = who => who?.actor && h("span", who.entity_id ? {title: `Token ${who.actor}, entity ${who.entity_id}`} : null, ` by ${who.person_name ?? who.actor}`);

/** Says whether this user can bring a deleted version back. */
export const undoing = async (store, path) => (await may(`update ${store.mount}undelete/${path}`) ? "You can undo this." : "You may not undo this. Only somebody with the right to undelete it can.");

/** Saves an earlier version's data as a new version, unless somebody has saved one since the page was opened. */
export function restoration(store, path, {current}, version, kind = "") {
  const name = store.mount + path;
  const restore = async () => {
    const data = await dataOf(store, path, version);
    await store.write(path, data, {current}).catch(async error => {
      if (!/check-and-set/.test(error.message)) throw error;
      const latest = await store.read(path), isRepeated = latest.current === current + 1 && isSame(latest.data, data); // the first attempt's response was lost
      if (!isRepeated) throw new Error(`Somebody else has changed ${name} since you opened it. Nothing was restored: reload the page.`);
    });
    announce("", `Version ${version} was restored as version ${current + 1}.`);
    go(link("kv", name));
  };
  return version < current && button("Restore", restore, {kind, ariaLabel: `Restore version ${version}`, needs: `update ${store.writable(path)}`,
    asks: [`Restore version ${version} of ${name}?`, {about: `Its values are saved as version ${current + 1}, which applications then read.`, verb: "Restore"}]});
}

function row(store, path, secret, one) {
  const name = store.mount + path;
  const change = (text, what, about) => button(text, () => store.change(what, path, one.version).then(again), {
    kind: what === "destroy" ? "quiet danger" : "quiet", ariaLabel: `${text} version ${one.version}`, needs: `update ${store.mount}${what}/${path}`,
    asks: about && (async () => [`${text} version ${one.version} of ${name}?`, {about: await about(), verb: text}])});
  return [
    h("a", {href: link("kv", name, {version: one.version})}, `Version ${one.version}`), [when(one.created_time), by(one.created_by)],
    [state(one), one.isDeleted && !one.destroyed && [by(one.deleted_by), " "], one.version === secret.current && badge("latest", "good")],
    !one.destroyed && h("div", {className: "actions"}, !one.isDeleted && restoration(store, path, secret, one.version, "quiet"),
      one.isDeleted ? change("Undelete", "undelete") : change("Delete", "delete", () => undoing(store, path)),
      change("Destroy", "destroy", () => "This cannot be undone.")),
  ];
}

async function dataOf(store, path, version) {
  const {data, refused} = await store.read(path, version);
  if (!data) throw refused ?? new Error(`Version ${version} has been deleted since you opened this page.`);
  return data;
}

function comparison(store, path, {versions}, query) {
  const readable = versions.filter(one => !one.destroyed && !one.isDeleted).map(one => one.version);
  if (readable.length < 2) return null;
  const [newer, older] = [query.with ?? readable[0], query.compare ?? readable[1]];
  const options = readable.map(version => [version, `Version ${version}`]);
  const from = choice(options, older, {name: "from"}), to = choice(options, newer, {name: "to"});
  const shown = h("div", {className: "compared"});
  const compare = async () => {
    shown.replaceChildren();
    const [before, after] = await Promise.all([dataOf(store, path, from.value), dataOf(store, path, to.value)]);
    shown.replaceChildren(...[changedFields(before, after)].flat());
  };
  return panel("Compare", h("form", {className: "inline"}, h("label", null, h("b", null, "From"), from), h("label", null, h("b", null, "To"), to),
    button("Compare", compare)), shown);
}

export function versionsPage(store, path, secret, query) {
  const name = store.mount + path;
  const removeAll = async () => {
    await refuseChanged(name, secret.current, async () => (await store.read(path)).current);
    await store.removeAll(path);
    announce("", `${name} was deleted with all its versions.`);
    go(link("kv", name.replace(/[^/]*$/, "")));
  };
  return [
    comparison(store, path, secret, query),
    panel("Versions", table(["Version", "Saved", "State", ""], secret.versions.map(one => row(store, path, secret, one)))),
    h("div", {className: "actions"},
      h("a", {className: "button", href: link("paths", store.mount, {at: "/metadata/{path}", path})}, "Settings of this secret"),
      button("Delete all versions", removeAll, {kind: "danger", needs: `delete ${store.above(path)}`,
        asks: [`Delete ${name} with all its versions?`, {about: "This cannot be undone.", verb: "Delete all", typed: name}]})),
  ];
}
