// SPDX-License-Identifier: Apache-2.0
// The rule that somebody needs who was refused.
import {orElse, read} from "./api.js";
import {fromHome} from "./rights.js";

const NEEDED = {SEE: ["read", "list"], GET: ["read"], LIST: ["list"], SCAN: ["scan"], POST: ["create", "update"], PUT: ["create", "update"], PATCH: ["patch"], DELETE: ["delete"]};

const ruleOf = (path, capabilities) => `path ${JSON.stringify(path)} {\n  capabilities = [${capabilities.map(one => `"${one}"`).join(", ")}]\n}`;

/** Whether the path needs "sudo" besides: the mount's own description says so. */
async function needsSudo({method, path}) {
  const [, mount, rest] = /^(auth\/[^/]+\/|[^/]+\/)(.*)$/.exec(path) ?? [];
  const paths = mount && (await orElse(null, read(mount, {help: "1"})).catch(() => null))?.openapi?.paths;
  const wanted = `/${rest}`.replace(/\/?$/, method === "LIST" ? "/" : "$&");
  const isOf = at => new RegExp(`^${at.replace(/[.*+?^$()|[\]\\]/g, "\\$&").replace(/\{\w+\}/g, ".+")}$`).test(wanted);
  const found = Object.keys(paths ?? {}).filter(isOf).sort((a, b) => b.replace(/\{\w+\}/g, "").length - a.replace(/\{\w+\}/g, "").length)[0];
  return Boolean(found && paths[found]["x-vault-sudo"]);
}

/** Writes the rule for what was refused into the element. */
export async function showRule(element, error) {
  const capabilities = NEEDED[error.method];
  element.textContent = ruleOf(error.path, capabilities);
  const [path, isSudo] = await Promise.all([fromHome(error.path), needsSudo(error)]);
  element.textContent = ruleOf(path, isSudo ? [...capabilities, "sudo"] : capabilities);
}
