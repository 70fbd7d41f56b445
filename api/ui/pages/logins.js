// SPDX-License-Identifier: Apache-2.0
// The ways to log in.
import {mounts} from "../base/api.js";
import {h, link} from "../base/dom.js";
import {BUILT_IN, METHODS, aboutOf} from "../base/kinds.js";
import {action, card, head} from "../base/parts.js";

/** The address of a login method's page. path: "approle/" */
export const methodPage = (type, path) => (type === "approle" ? link("people", "applications") : link(type === "oidc" ? "oidc" : "paths", `auth/${path}`));

export default async function loginsPage() {
  const methods = Object.entries((await mounts()).auth);
  return [
    head("Login methods", {about: "How people and applications log in here.", actions: action("Enable a login method", link("enable", "auth"), {image: "plus", needs: "write sys/auth/*"})}),
    h("ul", {className: "cards"}, methods.map(([path, mount]) => card(METHODS[mount.type]?.image, path, methodPage(mount.type, path), aboutOf(METHODS, mount),
      !BUILT_IN.includes(mount.type) && {href: link("mount", `auth/${path}`), needs: `read sys/auth/${path}tune`}))),
  ];
}
