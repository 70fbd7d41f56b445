// SPDX-License-Identifier: Apache-2.0
import {credentialsPage} from "../base/credentials.js";
import {link} from "../base/dom.js";
import {action} from "../base/parts.js";
import {accountPage, newRolePage, rolePage} from "./aws/setup.js";

function overview(mount) {
  const create = kind => action("New role", link("aws", mount, {new: "role"}), {kind, image: "plus", needs: `write ${mount}roles/*`});
  return credentialsPage(mount, {
    about: "Creates AWS access keys on demand, and deletes them when their lease expires.",
    groups: [
      {title: "Roles", roles: "roles/", creds: "creds/", create: create("main"), settings: role => link("aws", mount, {role}),
        none: "There are no roles yet. Set up this engine's AWS account, then create a role that defines what its credentials may do."},
      {title: "Static roles: existing users whose keys are rotated", roles: "static-roles/", creds: "static-creds/"},
    ],
    actions: [action("AWS account", link("aws", mount, {account: 1}), {image: "key", needs: `read ${mount}config/root`}), create()],
  });
}

export default function awsPage(mount, query) {
  if (query.account) return accountPage(mount);
  if (query.role) return rolePage(mount, query.role);
  return query.new ? newRolePage(mount) : overview(mount);
}
