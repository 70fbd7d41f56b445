// SPDX-License-Identifier: Apache-2.0
import {dataAt, orElse, read} from "../base/api.js";
import {credentialsPage} from "../base/credentials.js";
import {link} from "../base/dom.js";
import {action, asked, Cancelled} from "../base/parts.js";

/** Asks which AWS role to assume if the role has several. A user who may not read the role types the ARN. */
const obtain = (mount, role) => read(`${mount}creds/${role}`).catch(async error => {
  if (!/has several role_arns/.test(error.message)) throw error;
  const options = (await orElse(null, dataAt(`${mount}roles/${role}`)))?.role_arns;
  const arn = await asked("ARN of the AWS role", {name: "role_arn"}, {title: `${role} has several AWS roles`, verb: "Get credentials", options});
  if (arn === null) throw new Cancelled();
  return read(`${mount}creds/${role}`, {role_arn: arn.trim()});
});

export default function awsPage(mount) {
  const create = kind => action("New role", link("paths", mount, {at: "/roles/{name}", verb: "post"}), {kind, image: "plus", needs: `write ${mount}roles/*`});
  return credentialsPage(mount, {
    about: "Creates AWS access keys on demand, and deletes them when their lease expires.",
    groups: [
      {title: "Roles", roles: "roles/", creds: "creds/", create: create("main"), obtain: role => obtain(mount, role),
        none: "There are no roles yet. Set up this engine's AWS account, then create a role that defines what its credentials may do."},
      {title: "Static roles: existing users whose keys are rotated", roles: "static-roles/", creds: "static-creds/"},
    ],
    actions: [action("AWS account", link("paths", mount, {at: "/config/root"}), {image: "key", needs: `read ${mount}config/root`}), create()],
  });
}
