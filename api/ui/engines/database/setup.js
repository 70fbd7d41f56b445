// SPDX-License-Identifier: Apache-2.0
// Connecting a database, and saying what the users that are made in it may do.
import {orElse, read} from "../../base/api.js";
import {go, link} from "../../base/dom.js";
import {createForm} from "../../base/form.js";
import {nameFrom, password, select, text, textArea} from "../../base/inputs.js";
import {listing} from "../../base/list.js";
import {action, empty, head} from "../../base/parts.js";

/** In a GRANT, MySQL takes _ and % in the name of a database as wildcards. */
const mysqlName = name => `\`${name.replace(/[\\_%]/g, "\\$&").replaceAll("`", "``")}\``;

/** How each kind is connected to, and the SQL that creates a user with some rights in the database of a connection URL. */
const KINDS = {
  "postgresql-database-plugin": {
    title: "PostgreSQL", safety: ["verify-full", "require", "disable"],
    url: (host, database, mode) => `postgresql://{{username}}:{{password}}@${host}/${encodeURIComponent(database)}?sslmode=${mode}`,
    creation: rights => `CREATE ROLE "{{name}}" WITH LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}';\nGRANT ${rights} ON ALL TABLES IN SCHEMA public TO "{{name}}";`,
  },
  "mysql-database-plugin": {
    title: "MariaDB or MySQL", safety: ["true", "skip-verify", "false"],
    url: (host, database, mode) => `{{username}}:{{password}}@tcp(${host})/${encodeURIComponent(database)}?tls=${mode}`,
    creation(rights, url) {
      const database = decodeURIComponent(/\/([^/?)]*)(\?|$)/.exec(url)?.[1] ?? "");
      return `CREATE USER '{{name}}'@'%' IDENTIFIED BY '{{password}}';\nGRANT ${rights} ON ${database ? mysqlName(database) : UNKNOWN}.* TO '{{name}}'@'%';`;
    },
  },
};
const UNKNOWN = "<database>"; // the connection names none
const SAFETY = ["Encrypted, with a verified certificate", "Encrypted, without verifying the certificate", "Not encrypted"];
const RIGHTS = [["SELECT", "Read all tables"], ["SELECT, INSERT, UPDATE, DELETE", "Read and change all tables"]];

const trailOf = mount => [["Secrets", link("secrets")], [mount, link("database", mount)]];

const connectionOf = ({plugin_name, host, database, username, password: secret, safety}) =>
  ({plugin_name, connection_url: KINDS[plugin_name].url(host, database, KINDS[plugin_name].safety[safety]), username, password: secret, allowed_roles: ["*"]});

export const connectionPage = mount => [
  head("Connect a database", {trail: trailOf(mount), about: "Coffer logs in to the database as a user who may create other users."}),
  createForm({
    fields: [
      select("plugin_name", "Kind", Object.entries(KINDS).map(([plugin, {title}]) => [plugin, title])),
      text("name", "Name", {required: true, help: "A name for this connection, for example shop", "data-first": ""}),
      text("host", "Host", {required: true, help: "Host and port, for example db.example.com:5432"}),
      text("database", "Database", {required: true}),
      text("username", "User name", {required: true, help: "A user that only Coffer uses, and that may create other users"}),
      password("password", "Password", {required: true}),
      select("safety", "Connection", SAFETY.map((one, n) => [n, one])),
    ],
    what: ({name}) => `the connection ${name}`, path: ({name}) => `${mount}config/${name}`, href: ({name}) => link("paths", mount, {at: "/config/{name}", name}),
    verb: "Connect", body: connectionOf, done: ({name}) => go(link("database", mount, {new: "role", of: name})),
    actions: action("All options", link("paths", mount, {at: "/config/{name}", verb: "post"}), {kind: "quiet"}),
  }),
];

/** rights → SQL. It is empty where the connection may not be read: its kind is not known then. */
async function creationFor(mount, connection) {
  const about = connection && (await orElse(null, read(`${mount}config/${connection}`)))?.data;
  const kind = about && KINDS[about.plugin_name.replace(/^mysql-\w+-database/, "mysql-database")];
  return rights => (kind ? kind.creation(rights, about.connection_details.connection_url) : "");
}

function roleOf({db_name, creation_statements: sql, default_ttl, max_ttl}) {
  if (sql.includes(UNKNOWN)) throw new Error(`Replace ${UNKNOWN} in the SQL by the name of a database: the connection names none.`);
  return {db_name, creation_statements: [sql], default_ttl, max_ttl};
}

export async function rolePage(mount, {of}) {
  const connections = await listing(`${mount}config`);
  const top = head("New role", {trail: trailOf(mount), about: "A role defines the permissions of the database users that Coffer creates."});
  if (connections.names.length === 0 && !connections.refused)
    return [top, empty("No database is connected yet.", action("Connect a database", link("database", mount, {new: "connection"}), {kind: "main", needs: `write ${mount}config/*`}))];
  let creation;
  const offer = () => (sql.input.value = creation(rights.read()));
  const connect = async () => {
    creation = await creationFor(mount, connection.read());
    offer();
  };
  const connection = nameFrom("db_name", "Database", connections, {value: of ?? connections.names[0], onchange: connect});
  const rights = select("users", "Permissions", RIGHTS, {onchange: offer});
  const sql = textArea("creation_statements", "SQL that creates a user", {required: true, help: "Edit it as needed: {{name}}, {{password}} and {{expiration}} are filled in for each user"});
  await connect();
  return [top, createForm({
    fields: [text("name", "Name", {required: true, placeholder: "reader", "data-first": ""}), connection, rights, sql,
      text("default_ttl", "Credentials expire after", {value: "1h"}), text("max_ttl", "Maximum, including renewals", {value: "24h"})],
    what: ({name}) => `the role ${name}`, path: ({name}) => `${mount}roles/${name}`, href: ({name}) => link("paths", mount, {at: "/roles/{name}", name}),
    body: roleOf, done: () => go(link("database", mount)),
    actions: action("All options", link("paths", mount, {at: "/roles/{name}", verb: "post"}), {kind: "quiet"}),
  })];
}
