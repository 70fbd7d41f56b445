// SPDX-License-Identifier: Apache-2.0
// Shows the groups, entities, roles and tokens that the server names in an answer about access.
import {h, link} from "../../base/dom.js";
import {longTable} from "../../base/list.js";
import {badge, counted} from "../../base/parts.js";
import {namespace} from "../../base/session.js";

const PLURALS = {entity: "entities", group: "groups", role: "roles", token: "tokens"};
const CONDITIONS = {identity: "depends on who logs in", restrictions: "restricted"};

/** "2 entities, 1 group" */
export const summary = ({counts}) => Object.entries(PLURALS).filter(([type]) => counts[type] > 0).map(([type, many]) => counted(counts[type], type, many)).join(", ") || "nobody";

/** A token is named by its holder, if it has one. A user's path is its name. */
export const nameOf = ({type, name, person_name: person}) => (type !== "role" && person) || name;

export const notCovered = ({unknown}) => h("details", null, h("summary", null, "What this does not cover"), h("ul", null, unknown.map(text => h("li", null, text))));

/** Whether a token's or user's name, such as "userpass-bob" or "auth/userpass/users/bob", already ends in that of its person. */
const repeatsPerson = ({name, person_name: person}) => ["-", "/"].some(mark => name?.endsWith(mark + person.split(" (")[0]));

function row(principal) {
  const {type, id, rule, condition, approval, second_path: second, policies = [], namespace: home} = principal;
  const isHere = home === undefined || home.slice(0, -1) === namespace();
  const linked = (text, href) => (isHere ? h("a", {href}, text) : text);
  const name = ["entity", "group"].includes(type) ? linked(nameOf(principal), link("people", `${type}/${id}`)) : nameOf(principal);
  const detail = principal.person_name && !repeatsPerson(principal) && {token: principal.name, role: principal.person_name}[type];
  return [[name, detail && [" ", h("small", null, detail)], !isHere && [" ", badge(`in ${home || "the root namespace"}`)]], badge(type), type === "token" && h("code", null, id),
    policies.map((policy, n) => [n > 0 && ", ", linked(policy, link("policies", policy))]), rule && [h("code", null, rule), condition && [" ", badge(CONDITIONS[condition], "warn")],
      second && [" ", badge(`by ${second.operation} on ${second.path}`, "wraps")],
      approval && [" ", badge(`after approval by ${approval}`, "warn wraps")]]];
}

export const roster = data => [
  h("p", null, `Found ${summary(data)}.`, data.truncated && " Not all of them are listed."),
  data.principals.length > 0 && longTable(["Name", "Type", "Accessor", "Policies", "Rule"], data.principals, row), notCovered(data),
];
