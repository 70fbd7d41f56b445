// SPDX-License-Identifier: Apache-2.0
// Who can send a request, why it is allowed or refused for somebody, and who has a policy.
import {attempt, dataAt, write} from "../../base/api.js";
import {go, h, link} from "../../base/dom.js";
import {clearMessages} from "../../base/messages.js";
import {choice, field, head, notice, panel, problem, table} from "../../base/parts.js";
import {loginSource} from "../people/grants.js";
import {aliasName, allEntities, nameOf, namesAt} from "../people/methods.js";
import {roster} from "./principals.js";

const OPERATIONS = ["read", "list", "scan", "create", "update", "patch", "delete"];
const SUBJECTS = [["", "Everybody"], ["self", "Myself"], ["entity", "A person, by name"], ["accessor", "A token, by accessor"], ["policies", "A token with these policies"]];
const TRAIL = [["Policies", link("policies")]];

const ask = async (route, body) => (await write(`sys/policies/${route}`, body)).data;

function explanation({allowed, reason, message, rule, capabilities = [], policies = [], overridden = [], login}, who) {
  const row = (path, role, granted, names) => [h("code", null, path), role, granted.join(", "), names.map((name, n) => [n > 0 && ", ", h("a", {href: link("policies", name)}, name)])];
  const verdict = allowed ? "Allowed" : reason === "needs_approval" ? "Needs approval" : "Refused";
  return [notice(allowed ? "" : "warn", h("p", null, h("strong", null, verdict), `: ${message}.`),
    who && h("p", null, `For ${who}`, login && [", with the policies of ", h("code", null, login)], ".")),
    rule && panel(null, table(["Rule", "Effect", "Capabilities", "Policies"],
      [row(rule, "decides", capabilities, policies), ...overridden.map(one => row(one.rule, "overridden", one.capabilities, [one.policy]))]))];
}

/** Returns the entities that are shown with this name, or else those that have it as a login name or claim. */
function peopleNamed(entities, name) {
  const isMeant = text => text.toLowerCase() === name.toLowerCase(), exact = entities.filter(entity => isMeant(nameOf(entity)));
  return exact.length > 0 ? exact : entities.filter(entity => isMeant(nameOf(entity).split(" (")[0]) || entity.aliases.some(alias => isMeant(aliasName(alias))));
}

/** A user who has not logged in yet has no entity, so only the user's own policies count. */
async function newUser(name) {
  const users = (await namesAt(["userpass"], () => "users")).found.filter(user => user.name === name.toLowerCase());
  if (users.length !== 1) throw new Error(`Nobody named ${name} has logged in.`);
  const {policies, gap} = await loginSource({...users[0], mount_type: "userpass"});
  if (gap) throw new Error(gap);
  return {who: users[0].name, policies};
}

/** Returns `who`, the name to show, and the fields for sys/policies/explain. An entity is found by its own name without the right to list all. */
async function personNamed(name) {
  const {value: entity} = await attempt(dataAt(`identity/entity/name/${name}`));
  if (entity) return {who: entity.name, entity_id: entity.id};
  const {entities, refused} = await allEntities(), found = peopleNamed(entities, name);
  if (refused) throw refused;
  if (found.length > 1) throw new Error(`Several people are named ${name}. Enter one of these: ${found.map(nameOf).join("; ")}`);
  return found.length > 0 ? {who: nameOf(found[0]), entity_id: found[0].id} : newUser(name);
}

async function answer({operation = "read", path, subject, which}) {
  const request = {operation, path};
  if (subject === "self") return explanation(await ask("explain-self", request));
  if (subject) {
    const {who, ...fields} = subject === "entity" ? await personNamed(which.trim()) : {[subject]: which};
    return explanation(await ask("explain", {...request, ...fields}), who);
  }
  const data = await ask("who-can", request);
  return panel(`Who can ${operation} ${path}`, data.unauthenticated ? h("p", null, "Anybody: policies do not apply to this path.") : roster(data));
}

/** The query is stored in the URL, so that other pages and colleagues can link to it. */
function question(query, oninput) {
  const input = (name, placeholder = "") => h("input", {name, value: query[name] ?? "", placeholder, required: true, autocomplete: "off", spellcheck: false});
  const which = input("which"), whichField = field("Which", which);
  const subject = choice(SUBJECTS, query.subject ?? "", {name: "subject"});
  subject.onchange = () => (whichField.hidden = which.disabled = ["", "self"].includes(subject.value));
  subject.onchange();
  const onsubmit = event => {
    event.preventDefault();
    clearMessages();
    go(link("policies", "", {view: "access", ...Object.fromEntries(new FormData(event.target))}));
  };
  return h("form", {className: "panel", onsubmit, oninput}, h("div", {className: "halves"}, field("Operation", choice(OPERATIONS, query.operation, {name: "operation"})),
    field("Path", input("path", "secret/data/my-app/database")), field("For", subject), whichField), h("div", {className: "actions"}, h("button", {className: "main"}, "Check")));
}

export async function accessPage(query) {
  const result = h("div", null, query.path && await answer(query).catch(problem));
  return [head("Check access", {trail: TRAIL, about: "Who can send a request, and which rule decides. The request itself is not sent."}),
    question(query, () => result.replaceChildren()), result];
}

export const holdersPage = async name => [
  head(`Who has ${name}`, {trail: [...TRAIL, [name, link("policies", name)]]}), panel(null, roster(await ask("holders", {name}))),
];
