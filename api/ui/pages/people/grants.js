// SPDX-License-Identifier: Apache-2.0
// Shows somebody's policies and where each comes from. If that cannot be known, the page says so. A source of policies is
// {through, policies, gap}, where `gap` explains why the source may grant more policies than are listed. `isMissing` is set if its
// user or role does not exist.
import {attempt, dataAt} from "../../base/api.js";
import {h, link} from "../../base/dom.js";
import {empty, notice, panel, table} from "../../base/parts.js";
import {roleOf, ROLES} from "./methods.js";

/** Returns the source for the user or role stored at `path`. */
async function sourceAt(path, through, gap) {
  const {value: record, refused} = await attempt(dataAt(path));
  if (refused) return {through, policies: [], gap: `You may not read ${path}.`};
  const policies = record ? [...record.token_policies ?? record.policies ?? [], ...(record.token_no_default_policy ? [] : ["default"])] : [];
  return {through, policies, gap, isMissing: !record};
}

/** Returns the source for the policies that a login itself grants. alias: {name, path, mount_type, metadata} */
export function loginSource(alias) {
  const {name, path, mount_type: type} = alias, role = roleOf(alias), through = `login at ${path}`;
  if (type === "userpass") return sourceAt(`auth/${path}users/${name}`, through);
  if (type === "ldap") return sourceAt(`auth/${path}users/${name}`, through, `At ${path}, their groups in the directory and the method's own settings also give policies.`);
  if (!role || !(type in ROLES)) return {through, policies: [], gap: `The policies of their logins at ${path} are not recorded.`};
  return sourceAt(`auth/${path}${ROLES[type][0]}/${role}`, `role ${role} at ${path}`,
    type !== "approle" && `At ${path}, only the role of their latest login is shown. They may be able to use others.`);
}

/** Renders a row for each policy, with all sources that grant it. */
export function grantsPanel(sources) {
  const policies = [...new Set(sources.flatMap(source => source.policies))].sort(), gaps = sources.map(({gap}) => gap).filter(Boolean);
  const row = policy => [h("a", {href: link("policies", policy)}, policy),
    sources.filter(source => source.policies.includes(policy)).map(({through, href}, n) => [n > 0 && ", ", href ? h("a", {href}, through) : through])];
  return panel("What they may do",
    policies.length > 0 ? table(["Policy", "Through"], policies.map(row)) : gaps.length === 0 && empty("No policies."),
    gaps.length > 0 && notice("warn", h("p", null, h("strong", null, "This list may be incomplete.")), gaps.map(gap => h("p", null, gap))),
    h("p", {className: "quiet-text"}, "A token keeps the policies that its login gave it, even if the user or role has been changed since."));
}
