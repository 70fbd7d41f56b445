// SPDX-License-Identifier: Apache-2.0
import {credentialsPage} from "../base/credentials.js";
import {link} from "../base/dom.js";
import {action} from "../base/parts.js";

export default mount => credentialsPage(mount, {
  about: "Creates AWS access keys on demand, and deletes them when their lease expires.",
  groups: [
    {title: "Roles", roles: "roles/", creds: "creds/", none: "There are no roles yet. Give this engine an access key, then create a role that defines what its credentials may do."},
    {title: "Static roles: existing users whose keys are rotated", roles: "static-roles/", creds: "static-creds/"},
  ],
  actions: [action("Access key of this engine", link("paths", mount, {at: "/config/root", verb: "post"}))],
});
