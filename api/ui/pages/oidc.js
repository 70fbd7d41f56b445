// SPDX-License-Identifier: Apache-2.0
// Single sign-on: the identity provider, and the roles that people log in with.
import {attempt, dataAt} from "../base/api.js";
import {h, link} from "../base/dom.js";
import {icon} from "../base/icons.js";
import {listing, listView, longList} from "../base/list.js";
import {usableMount} from "../base/mount.js";
import {action, badge, copier, empty, head, notice, panel, problem, table} from "../base/parts.js";
import {operationForm} from "./paths/operation.js";
import {placeOf} from "./paths/place.js";
import {redirectsOf} from "./paths/presets/oidc.js";

const registration = mount => panel("1. Register Coffer at your provider", h("p", null, "As a web application with these redirect URIs. You get a client ID and a client secret."),
  table(null, Object.entries(redirectsOf(mount)).map(([name, uri]) => [name, h("code", null, uri), h("div", {className: "actions"}, copier(() => uri, "Copy", uri))])));

const roleLink = (mount, query) => link("paths", mount, {at: "/role/{name}", ...query});

function rolesPanel(mount, roles, fallback) {
  const row = name => h("a", {href: roleLink(mount, {name})}, icon("people"), h("span", null, name), " ", name === fallback && h("small", null, badge("default")));
  const isMissing = fallback && !roles.refused && !roles.names.includes(fallback);
  return panel("3. Create a role", listView(roles, all => h("div", {className: "roles"}, longList(all, row)), empty("There are no roles yet. Nobody can log in without one.")),
    isMissing && roles.names.length > 0 && notice("warn", h("p", null, `The default role ${fallback} does not exist.`)),
    h("div", {className: "actions"}, action("New role", roleLink(mount, {verb: "post", ...(isMissing && {name: fallback})}), {image: "plus", needs: `write ${mount}role/*`})));
}

/** given: the mount, "auth/oidc/", with or without the last slash. */
export default async function oidcPage(given) {
  const mount = given.replace(/\/?$/, "/");
  await usableMount(mount, "oidc", "jwt");
  const [{value: record, refused}, roles] = await Promise.all([attempt(dataAt(`${mount}config`)), listing(`${mount}role`)]);
  return [
    head(mount.slice("auth/".length), {trail: [["Login methods", link("logins")]], about: "People log in at your identity provider.", actions: action("All settings", link("paths", mount), {image: "sliders"})}),
    registration(mount), refused ? problem(refused) : panel("2. Enter the provider", await operationForm("post", {...await placeOf(mount, "/config"), record})), rolesPanel(mount, roles, record?.default_role),
  ];
}
