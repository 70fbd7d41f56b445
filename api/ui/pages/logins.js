// SPDX-License-Identifier: Apache-2.0
// The login methods, each with its configuration and its roles, users or groups.
import {attempt, mounts} from "../base/api.js";
import {h, link} from "../base/dom.js";
import {textOf} from "../base/json.js";
import {BUILT_IN, METHODS, aboutOf} from "../base/kinds.js";
import {usableMount} from "../base/mount.js";
import {action, card, head, panel, problem, table} from "../base/parts.js";
import {isRecord, listAbove, methodPage, namesPanel, pathIn, pathsOf, placeOf, recordAt} from "./paths/place.js";
import {capitalized, mainFields, titleOf} from "./paths/wording.js";

const settingsOf = (path, {type}) => !BUILT_IN.includes(type) && {href: link("mount", `auth/${path}`), needs: `read sys/auth/${path}tune`};

/** Shows the main settings that have a value. */
async function configurationPanel(place) {
  const {mount, kind, at, item} = place, {value: record, refused} = await attempt(recordAt(place));
  const rows = Object.entries(mainFields(kind)).filter(([name]) => record?.[name]?.length > 0 && !textOf(record[name]).startsWith("-----"))
    .map(([name, label]) => [label, h("code", null, [record[name]].flat().join(", "))]);
  return panel(capitalized(titleOf(item.post.summary).replace(/^(Configure|Change the|Set) /, "")),
    refused ? problem(refused) : rows.length > 0 ? table(null, rows) : !record && h("p", {className: "quiet-text"}, "This is not configured yet."),
    h("div", {className: "actions"}, action("Configure", link("paths", mount, {at}), {image: "edit", needs: `write ${pathIn(mount, at, {})}`})));
}

/** The page is generated from the method's OpenAPI description, so it works for plugins too. */
async function loginMethodPage(path, method) {
  const mount = `auth/${path}`, paths = await pathsOf(mount), settings = settingsOf(path, method);
  const places = await Promise.all(Object.keys(paths).filter(at => isRecord(at, paths[at])).map(at => placeOf(mount, at)));
  const configurations = places.filter(({at}) => !at.includes("{")).map(configurationPanel), lists = places.filter(({at}) => listAbove(paths, at)).map(place => namesPanel(place));
  return [
    head(path, {trail: [["Login methods", link("logins")]], about: aboutOf(METHODS, method),
      actions: [settings && action("General settings", settings.href, {needs: settings.needs}), action("All settings", link("paths", mount), {image: "sliders"})]}),
    await Promise.all(configurations), h("div", {className: "halves"}, await Promise.all(lists)),
  ];
}

/** given: "ldap/", with or without its slash, or "" for all. */
export default async function loginsPage(given) {
  const path = given.replace(/([^/])$/, "$1/"), {auth} = await mounts();
  if (path && !auth[path]) throw new Error(`There is no login method ${path}, or your policies allow nothing there.`);
  if (auth[path]?.tainted) await usableMount(`auth/${path}`); // throws, with the reason
  if (path) return loginMethodPage(path, auth[path]);
  return [
    head("Login methods", {about: "How people and applications log in here.", actions: action("Enable a login method", link("enable", "auth"), {image: "plus", needs: "write sys/auth/*"})}),
    h("ul", {className: "cards"}, Object.entries(auth).map(([at, method]) => card(METHODS[method.type]?.image, at, methodPage(method.type, at), aboutOf(METHODS, method), settingsOf(at, method)))),
  ];
}
