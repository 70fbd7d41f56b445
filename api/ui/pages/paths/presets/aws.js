// SPDX-License-Identifier: Apache-2.0
// Presets for the AWS engine.
import {write} from "../../../base/api.js";
import {again} from "../../../base/dom.js";
import {parse, textOf} from "../../../base/json.js";
import {announce} from "../../../base/messages.js";
import {button} from "../../../base/parts.js";

const rotation = mount => button("Rotate the key", async () => {
  await write(`${mount}config/rotate-root`);
  announce("", "The key was replaced.");
  again();
}, {needs: `update ${mount}config/rotate-root`,
  asks: [`Rotate the access key of ${mount}?`, {about: "The present key is deleted in AWS. Afterwards, only Coffer knows the secret key.", verb: "Rotate"}]});

export const AWS_ACCOUNT = {
  title: "AWS account", about: "Coffer acts as this IAM user when it creates and deletes credentials.",
  fields: {access_key: {description: "Of an IAM user that only Coffer uses. Leave empty to use the role or the environment of the server."}, secret_key: {}, region: {}},
  prepare: (changes, stored) => ("secret_key" in changes ? {access_key: stored?.access_key, ...changes} : changes), // the server only accepts both halves of a key together
  actions: ({mount, record}) => record.access_key && rotation(mount),
};

const TYPES = [["iam_user", "A new IAM user for each lease"], ["assumed_role", "A session of an IAM role"],
  ["federation_token", "A federation token"], ["session_token", "A session of the engine's own user"]];

const only = (...types) => ({when: ({credential_type: chosen = ""}) => types.some(type => chosen.includes(type))});
const WITH_POLICIES = only("iam_user", "assumed_role", "federation_token"), SESSIONS = only("assumed_role", "federation_token", "session_token");

/** An ARN may contain a comma, so commas and spaces separate ARNs only where "arn:" follows. */
const arnsIn = lines => lines.flatMap(line => line.replace(/^[\s,]+|[\s,]+$/g, "").split(/[\s,]+(?=arn:)/)).filter(Boolean);

export const AWS_ROLE = {
  about: "A role defines what its credentials may do in AWS.", deletion: "Credentials that it has created stay valid until their leases end.",
  fields: {
    credential_type: {initial: "iam_user", options: TYPES, description: ""}, role_arns: ({record}) => ({...only("assumed_role"), required: !record}), policy_arns: WITH_POLICIES,
    policy_document: ({record}) => ({...WITH_POLICIES, stored: record?.policy_document && textOf(parse(record.policy_document))}), // it is stored without whitespace
    iam_groups: WITH_POLICIES, default_sts_ttl: SESSIONS, max_sts_ttl: SESSIONS,
  },
  prepare: changes => Object.fromEntries(Object.entries(changes).map(([name, value]) => [name, name.endsWith("_arns") ? arnsIn(value) : value])),
};
