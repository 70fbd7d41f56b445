// SPDX-License-Identifier: Apache-2.0
// Applications: the roles that machines log in with.
import {read, write} from "../../base/api.js";
import {h, link} from "../../base/dom.js";
import {hiddenValues} from "../../base/hidden.js";
import {filtered, longTable} from "../../base/list.js";
import {replaceResult, shownOnce} from "../../base/once.js";
import {action, button, empty, incomplete, panel, problem} from "../../base/parts.js";
import {may} from "../../base/rights.js";
import {namesAt, ROLES} from "./methods.js";
import {EARLIER_STAY_VALID} from "./secret_ids.js";

function row({name, path, type}, shown) {
  const [directory, parameter] = ROLES[type], at = `auth/${path}${directory}/${name}`;
  const issue = async () => {
    const [role, secret] = [await read(`${at}/role-id`), await write(`${at}/secret-id`)];
    const values = hiddenValues({role_id: role.data.role_id, secret_id: secret.data.secret_id});
    replaceResult(shown, shownOnce(`the secret ID of ${name}`, panel(`Credentials for ${name}`, values, h("p", null, EARLIER_STAY_VALID))));
    shown.scrollIntoView({block: "nearest"});
  };
  const settings = type === "approle" ? link("people", `application/${path}${name}`) : link("paths", `auth/${path}`, {at: `/${directory}/{${parameter}}`, [parameter]: name});
  return [name, path, h("div", {className: "actions"},
    action("Settings", settings, {kind: "quiet", needs: `read ${at}`}),
    type === "approle" && button("New credentials", issue, {kind: "main", ariaLabel: `New credentials for ${name}`, needs: `update ${at}/secret-id`}))];
}

/** The empty state depends on the token, because the server lists only the login methods for which the token has a rule. */
const none = async () => (await may("list auth/*") ? empty("No login method that you may see has a role yet.", action("Login methods", link("logins")))
  : empty("Your policies do not let you see the roles of any login method."));

export async function applicationsPage() {
  const shown = h("section", {role: "status"});
  const {found: roles, refused} = await namesAt(Object.keys(ROLES), type => ROLES[type][0]);
  const actions = action("New application", link("people", "application/"), {kind: "main", image: "plus", needs: "write sys/policies/acl/*"});
  if (roles.length === 0) return {actions, content: refused ? problem(refused) : await none()};
  return {actions, content: [shown, filtered("Find a role", roles, hits => longTable(["Role", "Login method", ""], hits, role => row(role, shown)), {text: ({name, path}) => `${name} ${path}`}),
    incomplete("Some roles may be missing", refused)]};
}
