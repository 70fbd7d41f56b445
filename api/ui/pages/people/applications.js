// SPDX-License-Identifier: Apache-2.0
// Applications: the roles that machines log in with.
import {each, keys, read, write} from "../../base/api.js";
import {h, link} from "../../base/dom.js";
import {hiddenValues} from "../../base/hidden.js";
import {action, button, empty, panel, table} from "../../base/parts.js";
import {mountsOf} from "./list.js";

/** Where each method keeps its roles. */
const ROLES = {approle: ["role", "role_name"], kubernetes: ["role", "name"], jwt: ["role", "name"], oidc: ["role", "name"], aws: ["role", "role"], cert: ["certs", "name"]};

export async function applicationsPage() {
  const shown = h("section", {role: "status"});
  const mounts = await mountsOf(Object.keys(ROLES));
  const roles = (await each(mounts, async ({path, type}) => (await keys(`auth/${path}${ROLES[type][0]}`)).map(name => ({name, path, type})))).flat();
  const credentials = ({name, path}) => button("New credentials", async () => {
    const at = `auth/${path}role/${name}`;
    const [role, secret] = [await read(`${at}/role-id`), await write(`${at}/secret-id`)];
    shown.replaceChildren(panel(`Credentials for ${name}`, hiddenValues({role_id: role.data.role_id, secret_id: secret.data.secret_id})));
  }, {kind: "main", ariaLabel: `New credentials for ${name}`});
  const settings = ({name, path, type}) => action("Settings", link("paths", `auth/${path}`, {at: `/${ROLES[type][0]}/{${ROLES[type][1]}}`, [ROLES[type][1]]: name}), {kind: "quiet"});
  return {
    content: roles.length === 0 ? empty("No application has a role here yet.", action("Login methods", link("logins")))
      : [shown, panel(null, table(["Role", "Login method", ""], roles.map(role => [role.name, role.path, h("div", {className: "actions"}, settings(role), role.type === "approle" && credentials(role))])))],
  };
}
