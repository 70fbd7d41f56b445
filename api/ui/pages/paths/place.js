// SPDX-License-Identifier: Apache-2.0
// A place is one API path of a mount: {mount, kind, at, item, names, preset, record, refused}. `at` is the path template, such as
// "/roles/{name}", `item` is its OpenAPI description, and `names` holds the values of its parameters. `record` is the data stored
// there, and `refused` is the error if it may not be read. For `kind`, see wording.js.
import {dataAt, mounts} from "../../base/api.js";
import {describedPaths} from "../../base/description.js";
import {h, link} from "../../base/dom.js";
import {filtered, folderListing, listView, longList} from "../../base/list.js";
import {action, panel} from "../../base/parts.js";
import PAGES from "../../engines/list.js";
import {PRESETS} from "./presets.js";
import {capitalized, nounOf} from "./wording.js";

const FEW = 12; // up to this many names are shown without a filter

const documents = new Map();

/** Returns the mount's OpenAPI paths, keyed like "/roles/{name}". The result is cached. */
export async function pathsOf(mount) {
  if (!documents.has(mount)) documents.set(mount, await describedPaths(mount));
  return documents.get(mount);
}

async function kindOf(mount) {
  if (mount === "sys/" || mount === "identity/") return mount.slice(0, -1);
  const {secret, auth} = await mounts();
  return mount.startsWith("auth/") ? `auth/${auth[mount.slice("auth/".length)]?.type}` : secret[mount]?.type ?? "";
}

export async function placeOf(mount, at, names = {}) {
  const [paths, kind] = await Promise.all([pathsOf(mount), kindOf(mount)]);
  if (!paths[at]) throw new Error(`${mount} has no path ${at}.`);
  return {mount, kind, at, item: paths[at], names, preset: PRESETS[`${kind} ${at}`] ?? {}};
}

export const pathIn = (mount, at, names) => mount + at.slice(1).replace(/\{(\w+)\}/g, (_, name) => names[name] ?? "");

/** Returns the path in the form that rights.js takes, with "*" from the first unknown parameter on. */
export const patternOf = (mount, at, names = {}) => mount + at.slice(1).replace(/\{(\w+)\}/g, (whole, name) => names[name] || whole).replace(/\{\w+\}.*/, "*");

/**
 * Returns whether the path stores a record that can be read back. Other reads may have side effects, such as creating
 * credentials.
 */
export const isRecord = (at, item) => Boolean(item.get && item.post && !item.post.summary.startsWith("Read")
  && (/\/(config|configuration|tune)(\/|$)/.test(at) || (item.delete && item.parameters?.length > 0)));

const isKeyConfig = ({kind, at}) => kind === "transit" && at === "/keys/{name}/config"; // this configuration is read from the key's own path

export const hasRecord = place => isRecord(place.at, place.item) || isKeyConfig(place);

/** Returns whether the place can only update records that are created elsewhere, so that its form needs an existing one. */
export const onlyChanges = place => hasRecord(place) && place.item.parameters?.length > 0 && (isKeyConfig(place) || /^(Update|Rename|Replace|Change)\b/.test(place.item.post.summary));

/** Settings that a read returns in a different position or under a different name than a write accepts. */
const MOVED = {
  database: data => ({...data.connection_details, root_rotation_statements: data.root_credentials_rotate_statements}),
  identity: data => (data.type === "totp" ? {method_name: data.name} : {alias_name: data.alias?.name, alias_mount_accessor: data.alias?.mount_accessor}),
};

/** Keys the data of a read by the field names of a write. */
export const recordOf = ({kind}, data) => data && {...Object.fromEntries(Object.entries(MOVED[kind]?.(data) ?? {}).filter(([, value]) => value !== undefined)), ...data};

/** Returns the record at a place, or null if there is none. */
export const recordAt = async place => recordOf(place, await dataAt(pathIn(place.mount, isKeyConfig(place) ? "/keys/{name}" : place.at, place.names)));

/** The address of a login method's page. path: "approle/" */
export const methodPage = (type, path) => (type === "approle" ? link("people", "applications") : type === "oidc" ? link("oidc", `auth/${path}`) : link("logins", path));

/** Returns [text, href] of the page that a place belongs to, or undefined if it has only the generic list of paths. */
export function homeOf({mount, kind, at = "", names = {}}) {
  if (kind.startsWith("auth/")) return [mount.slice("auth/".length), methodPage(kind.slice("auth/".length), mount.slice("auth/".length))];
  if (kind === "identity" && at.startsWith("/mfa/")) return ["MFA", link("mfa")];
  if (kind === "identity" && /^\/group(\/id\/\{id\})?$/.test(at)) return ["Groups", link("people", "groups")];
  if (kind === "sys" && at.includes("/snapshot-auto/")) return ["Snapshots", link("snapshots")];
  if (kind === "kv" && names.path) return [mount + names.path, link("kv", mount + names.path)];
  return PAGES.includes(kind) ? [mount, link(kind, mount)] : undefined;
}

const isList = item => item?.get?.parameters.some(one => one.name === "list");

/** Returns the path that lists a template's names: "/roles/{name}" → "/roles/". Returns null if there is none. */
export function listAbove(paths, at) {
  const above = at.replace(/\{\w+\}$/, "");
  return above !== at && isList(paths[above]) ? above : null;
}

/** Credential paths take role names, so their names are listed with the roles: "/static-creds/{name}" → "/static-roles/". */
function listBeside(paths, at) {
  const roles = at.replace(/(creds|sts|issue|sign)\/\{\w+\}$/, "roles/");
  return roles !== at && isList(paths[roles]) ? roles : null;
}

/**
 * Renders links to the existing values of a path's last parameter, and a button for a new one. Returns null if no path lists
 * them.
 */
export async function namesPanel({mount, at, item, names}, {offersNew = true} = {}) {
  const paths = await pathsOf(mount), list = listAbove(paths, at) ?? listBeside(paths, at);
  if (!list || patternOf(mount, list, names).endsWith("*")) return null;
  const last = item.parameters.at(-1).name, directory = isList(item) ? (names[last] ?? "").replace(/[^/]*$/, "") : "", noun = nounOf(`${list}{name}`) ?? "name";
  const links = keys => longList(keys, key => h("a", {href: link("paths", mount, {...names, at, [last]: directory + key})}, key));
  const listed = await folderListing(pathIn(mount, list, names) + directory);
  if (listed.names.length === 0 && !offersNew) return null;
  const [, which] = /^List the \w+ ((?:who|that) [^.]*)/.exec(paths[list].get.summary) ?? []; // keep a qualifier like "who have policies": an LDAP directory has more users than are listed
  return panel([`${capitalized(noun)}s`, which && ` ${which}`],
    listView(listed, all => (all.length > FEW ? filtered(`Find ${noun}s`, all, links, {isFirst: false}) : links(all)), h("p", {className: "quiet-text"}, "There are none yet.")),
    offersNew && h("div", {className: "actions"}, action(`New ${noun}`, link("paths", mount, {at, verb: "post"}), {image: "plus", needs: `write ${patternOf(mount, at)}`})));
}
