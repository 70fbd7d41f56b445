// SPDX-License-Identifier: Apache-2.0
// Presets for database connections and roles. Their guides write the connection URL and the SQL, which stay editable.
import {dataAt, names, orElse} from "../../../base/api.js";
import {link} from "../../../base/dom.js";
import {select, suggester, text} from "../../../base/inputs.js";
import {listing} from "../../../base/list.js";

const NO_GROUP = "<group>", NO_DATABASE = "<database>";

/** In a GRANT, MySQL takes _ and % in the name of a database as wildcards. */
const mysqlName = name => `\`${name.replace(/[\\_%]/g, "\\$&").replaceAll("`", "``")}\``;

/** For each kind of database: its connection URL, the guide that a new role needs, and the SQL for that guide's value. */
const KINDS = {
  "postgresql-database-plugin": {
    title: "PostgreSQL", guide: "group",
    url: (host, database, safety) => `postgresql://{{username}}:{{password}}@${host}/${database}?sslmode=${["verify-full", "require", "disable"][safety]}`,
    creation: group => `CREATE ROLE "{{name}}" WITH LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}' IN ROLE ${group ? `"${group.replaceAll('"', '""')}"` : NO_GROUP};`,
  },
  "mysql-database-plugin": {
    title: "MariaDB or MySQL", guide: "rights",
    url: (host, database, safety) => `{{username}}:{{password}}@tcp(${host})/${database}?tls=${["true", "skip-verify", "false"][safety]}`,
    creation(rights, url) {
      const database = decodeURIComponent(/\/([^/?)]*)(\?|$)/.exec(url)?.[1] ?? "");
      return `CREATE USER '{{name}}'@'%' IDENTIFIED BY '{{password}}';\nGRANT ${rights} ON ${database ? mysqlName(database) : NO_DATABASE}.* TO '{{name}}'@'%';`;
    },
  },
};
const SAFETY = ["Encrypted, with a verified certificate", "Encrypted, without verifying the certificate", "Not encrypted"];
const RIGHTS = [["SELECT", "Read all tables"], ["SELECT, INSERT, UPDATE, DELETE", "Read and change all tables"]];

const kindOf = plugin => KINDS[plugin?.replace(/^(mysql-\w+|mariadb)-database/, "mysql-database")];
const isKnown = ({plugin_name: plugin}) => Boolean(kindOf(plugin));

/** The built-in kinds, then the installed plugins. A user who may not list those types the name. */
async function pluginField() {
  const installed = await names("sys/plugins/catalog/database").catch(() => null), builtIn = Object.entries(KINDS).map(([plugin, {title}]) => [plugin, title]);
  return {initial: builtIn[0][0], required: true, ...(installed && {description: "", options: [...builtIn, ...installed.filter(plugin => !kindOf(plugin))]})};
}

export const CONNECTION = {
  about: "Coffer logs in to the database as a user who may create other users.", deletion: "Coffer needs it to create and remove the users of its roles.",
  verb: "Connect", next: ({mount, names: {name}}) => link("paths", mount, {at: "/roles/{name}", verb: "post", db_name: name}),
  fields: {
    plugin_name: pluginField,
    host: {when: isKnown, guide: () => text("host", "Host", {help: "Host and port, for example db.example.com:5432"})},
    database: {when: isKnown, guide: () => text("database", "Database")},
    safety: {when: isKnown, guide: () => select("safety", "Encryption", SAFETY.map((one, n) => [n, one])), concerns: /SSL|TLS|certificate/},
    connection_url: ({record}) => (record ? {} : {description: "Written from the fields above, until you edit it."}),
    username: {description: "A user that only Coffer uses, and that may create other users."},
    password: {concerns: /password authentication failed|Access denied for user/}, allowed_roles: {initial: ["*"]},
  },
  connect({plugin_name: plugin, host, database, safety, connection_url: url}) {
    const suggest = suggester(url, [host, database, safety]), offer = () => suggest((host.read() && kindOf(plugin.read())?.url(host.read(), encodeURIComponent(database.read()), safety.read())) || "");
    for (const {input} of [plugin, host, database, safety]) input.addEventListener("input", offer);
  },
  prepare(changes) {
    if (/[:=] *xxxxx/.test(changes.connection_url)) throw new Error("The URL's password is hidden. Replace xxxxx by {{password}}, and enter the password below.");
    return changes;
  },
};

/** Offers no SQL if the token may not read the connection, because the kind of database is then unknown. */
async function offerSql({db_name: connection, creation_statements: sql, ...inputs}, {mount}) {
  const guides = [inputs.group, inputs.rights], suggest = suggester(sql, guides);
  let stored, kind;
  const offer = () => suggest(kind?.creation(inputs[kind.guide].read(), stored.connection_details.connection_url) ?? "");
  const load = async () => {
    stored = connection.read() && await orElse(null, dataAt(`${mount}config/${connection.read()}`));
    kind = kindOf(stored?.plugin_name);
    for (const {name, element} of guides) element.hidden = name !== kind?.guide;
    offer();
  };
  for (const {input} of guides) input.addEventListener("input", offer);
  connection.input.addEventListener("change", load);
  await load();
}

export const DATABASE_ROLE = {
  about: "A role defines the permissions of the database users that Coffer creates from now on.", deletion: "Users that it has created stay until their leases end.",
  fields: {
    db_name: async ({mount, record, names: {db_name: given}}) => ({required: true, initial: record ? null : given ?? (await listing(`${mount}config`)).names[0]}),
    group: {guide: () => text("group", "Group in the database", {placeholder: "shop_reader", help: "A PostgreSQL role whose privileges the users get. Coffer's login must be its member WITH ADMIN OPTION."})},
    rights: {guide: () => select("rights", "Permissions", RIGHTS)},
    creation_statements: {}, default_ttl: {initial: "1h"}, max_ttl: {initial: "24h"},
  },
  connect: offerSql,
  prepare(changes) {
    const sql = changes.creation_statements?.join() ?? "";
    if (sql.includes(NO_GROUP)) throw new Error("Enter the group in the database whose privileges the users get, or write your own SQL.");
    if (sql.includes(NO_DATABASE)) throw new Error(`Replace ${NO_DATABASE} in the SQL by the name of a database: the connection names none.`);
    return changes;
  },
};
