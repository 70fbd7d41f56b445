// SPDX-License-Identifier: Apache-2.0
import {keys, write} from "../base/api.js";
import {credentialsPage} from "../base/credentials.js";
import {h, link} from "../base/dom.js";
import {action, button, panel, sure, table} from "../base/parts.js";
import {connectionPage, rolePage} from "./database/setup.js";

async function rotate(mount, name) {
  if (!await sure(`Rotate Coffer's password for ${name}?`, {about: "Afterwards, only Coffer knows the password.", verb: "Change"})) return null;
  await write(`${mount}rotate-root/${name}`);
  return "The password was changed.";
}

/** The databases that the server is connected to, each as a user of its own there. */
function connectionsView(mount, names) {
  return panel("Databases", table(["Database", ""], names.map(name => [name, h("div", {className: "actions"},
    button("Change password", () => rotate(mount, name), {kind: "quiet", ariaLabel: `Change password for ${name}`}),
    action("Settings", link("paths", mount, {at: "/config/{name}", name}), {kind: "quiet"}))])));
}

async function overview(mount) {
  const connect = action("Connect a database", link("database", mount, {new: "connection"}), {image: "plus"});
  const create = action("New role", link("database", mount, {new: "role"}), {image: "plus"});
  const connections = await keys(`${mount}config`), isConnected = connections.length > 0;
  const credentials = await credentialsPage(mount, {
    about: "Each request creates a new database user, which is removed when its lease expires.",
    groups: [
      {title: "Roles", roles: "roles/", creds: "creds/", create: isConnected ? create : connect,
        none: isConnected ? "There are no roles yet. A role defines what its users may do in the database." : "Connect a database first. Then create a role that defines what its users may do."},
      {title: "Static roles: existing users whose passwords are rotated", roles: "static-roles/", creds: "static-creds/"},
    ],
    actions: [connect, isConnected && create],
  });
  return [credentials, isConnected && connectionsView(mount, connections)];
}

const PAGES = {connection: connectionPage, role: rolePage};

export default (mount, query) => (PAGES[query.new] ?? overview)(mount, query);
