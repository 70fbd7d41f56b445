// SPDX-License-Identifier: Apache-2.0
// Connecting a database, and saying what the users that are made in it may do.
import {keys, orElse, read, write} from "../../base/api.js";
import {go, h, link} from "../../base/dom.js";
import {action, button, choice, empty, field, head} from "../../base/parts.js";

/** How each kind is connected to, and the usual users: [what they may do, SQL]. */
const KINDS = {
  "postgresql-database-plugin": {
    title: "PostgreSQL", port: 5432, safety: ["verify-full", "require", "disable"],
    url: (host, database, mode) => `postgresql://{{username}}:{{password}}@${host}/${encodeURIComponent(database)}?sslmode=${mode}`,
    users: [["Read all tables", "SELECT"], ["Read and change all tables", "SELECT, INSERT, UPDATE, DELETE"]].map(([text, rights]) => [text,
      `CREATE ROLE "{{name}}" WITH LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}';\nGRANT ${rights} ON ALL TABLES IN SCHEMA public TO "{{name}}";`]),
  },
  "mysql-database-plugin": {
    title: "MariaDB or MySQL", port: 3306, safety: ["true", "skip-verify", "false"],
    url: (host, database, mode) => `{{username}}:{{password}}@tcp(${host})/${encodeURIComponent(database)}?tls=${mode}`,
    users: [["Read all tables", "SELECT"], ["Read and change all tables", "SELECT, INSERT, UPDATE, DELETE"]].map(([text, rights]) => [text,
      `CREATE USER '{{name}}'@'%' IDENTIFIED BY '{{password}}';\nGRANT ${rights} ON *.* TO '{{name}}'@'%';`]),
  },
};
const SAFETY = ["Encrypted, with a verified certificate", "Encrypted, without verifying the certificate", "Not encrypted"];

const text = (name, more) => h("input", {name, required: true, autocomplete: "off", spellcheck: false, ...more});

/** Forms say what is missing before anything is asked of the server. */
function given(...inputs) {
  const missing = inputs.find(input => !input.value.trim());
  if (!missing) return;
  missing.focus();
  throw new Error(`Fill in "${missing.labels[0].querySelector("b").textContent}".`);
}

const trailOf = mount => [["Secrets", link("secrets")], [mount, link("database", mount)]];

export function connectionPage(mount) {
  const kind = choice(Object.entries(KINDS).map(([plugin, {title}]) => [plugin, title]), null, {name: "plugin_name", onchange: () => (host.placeholder = hint())});
  const hint = () => `db.example.com:${KINDS[kind.value].port}`;
  const name = text("name", {"data-first": ""}), host = text("host", {placeholder: hint()}), database = text("database");
  const username = text("username"), password = text("password", {type: "password"});
  const safety = choice(SAFETY.map((one, n) => [n, one]), 0, {name: "safety"});
  const connect = async () => {
    given(name, host, database, username, password);
    const {url, safety: modes} = KINDS[kind.value];
    await write(`${mount}config/${name.value.trim()}`, {plugin_name: kind.value, connection_url: url(host.value.trim(), database.value.trim(), modes[safety.value]),
      username: username.value, password: password.value, allowed_roles: ["*"]});
    go(link("database", mount, {new: "role", of: name.value.trim()}));
  };
  return [head("Connect a database", {trail: trailOf(mount), about: "Coffer logs in to the database as a user who may create other users."}),
    h("form", {className: "panel"}, field("Kind", kind), field("Name", name, "A name for this connection, for example shop"), field("Host", host, "Host and port"),
      field("Database", database), field("User name", username, "A user that only Coffer uses, and that may create other users"), field("Password", password), field("Connection", safety),
      h("div", {className: "actions"}, button("Connect", connect, {kind: "main"}), action("All options", link("paths", mount, {at: "/config/{name}", verb: "post"}), {kind: "quiet"})))];
}

export async function rolePage(mount, {of}) {
  const connections = await keys(`${mount}config`);
  const top = head("New role", {trail: trailOf(mount), about: "A role defines the permissions of the database users that Coffer creates."});
  if (connections.length === 0) return [top, empty("No database is connected yet, or you may not list the connections.", action("Connect a database", link("database", mount, {new: "connection"}), {kind: "main"}))];
  const name = text("name", {"data-first": "", placeholder: "reader"}), sql = h("textarea", {name: "creation_statements", rows: 4, spellcheck: false});
  const connection = choice(connections, of, {name: "db_name"}), users = h("select", {name: "users", onchange: () => (sql.value = users.value)});
  const ttl = text("default_ttl", {value: "1h"}), most = text("max_ttl", {value: "24h"});
  const offer = async () => {
    const about = (await orElse(null, read(`${mount}config/${connection.value}`)))?.data;
    const all = (KINDS[about?.plugin_name] ?? Object.values(KINDS)[0]).users;
    users.replaceChildren(...all.map(([title, value]) => h("option", {value}, title)));
    sql.value = users.value;
  };
  connection.onchange = offer;
  await offer();
  return [top, h("form", {className: "panel"}, field("Name", name), field("Database", connection), field("Permissions", users),
    field("SQL that creates a user", sql, "Edit it as needed: {{name}}, {{password}} and {{expiration}} are filled in for each user"),
    field("Credentials expire after", ttl), field("Maximum, including renewals", most),
    h("div", {className: "actions"}, button("Create", async () => {
      given(name, sql);
      await write(`${mount}roles/${name.value.trim()}`, {db_name: connection.value, creation_statements: [sql.value], default_ttl: ttl.value, max_ttl: most.value});
      go(link("database", mount));
    }, {kind: "main"}), action("All options", link("paths", mount, {at: "/roles/{name}", verb: "post"}), {kind: "quiet"})))];
}
