// SPDX-License-Identifier: Apache-2.0
// Whatever a mount can do, out of its own description: the server makes that of the tables it answers by, so each engine
// and method is here as soon as it exists. Nothing but lists, and what they name, is asked for unasked.
import {answerView} from "../base/answer.js";
import {ask, keys, read} from "../base/api.js";
import {h, link} from "../base/dom.js";
import {field, fields} from "../base/form.js";
import {icon} from "../base/icons.js";
import {action, button, head, panel, sure, table} from "../base/parts.js";

const VERBS = ["get", "post", "patch", "delete"];

const documents = new Map();

/** The paths of a mount, "/roles/{name}" and so on, as in an OpenAPI document. */
async function pathsOf(mount) {
  if (!documents.has(mount)) documents.set(mount, (await read(mount, {help: "1"})).openapi.paths);
  return documents.get(mount);
}

const isList = item => item?.get?.parameters.some(one => one.name === "list");

/** "/roles/{name}" → "/roles/", where what it could be called is listed; null for other paths. */
function listAbove(paths, at) {
  const above = at.replace(/\{\w+\}$/, "");
  return above !== at && isList(paths[above]) ? above : null;
}

/** Credentials are made by the names of roles: "/static-creds/{name}" → "/static-roles/". */
function listBeside(paths, at) {
  const roles = at.replace(/(creds|sts|issue|sign)\/\{\w+\}$/, "roles/");
  return roles !== at && isList(paths[roles]) ? roles : null;
}

const pathIn = (mount, at, names) => mount + at.slice(1).replace(/\{(\w+)\}/g, (_, name) => names[name] ?? "");

const trailOf = mount => (mount === "sys/" ? [] : mount.startsWith("auth/") ? [["Login methods", link("logins")]] : [["Secrets", link("secrets")]]);

/** What can be done below a mount. */
async function index(mount) {
  const paths = await pathsOf(mount);
  const isListed = at => Object.keys(paths).some(other => other !== at && listAbove(paths, other) === at);
  const rows = Object.entries(paths).filter(([at]) => !isListed(at)).map(([at, item]) => [
    h("a", {href: link("paths", mount, {at})}, at.slice(1)),
    [...new Set(VERBS.map(verb => item[verb]?.summary).filter(Boolean))].join(" "),
  ]);
  const body = table(["Path", "What it does"], rows);
  const search = h("input", {
    type: "search", placeholder: "What do you want to do?", ariaLabel: "Search", "data-first": "",
    oninput() {
      for (const row of body.tBodies[0].rows)
        row.hidden = !this.value.toLowerCase().split(/\s+/).every(word => row.textContent.toLowerCase().includes(word));
    },
  });
  return [
    head(mount === "sys/" ? "All settings" : `All of ${mount}`, {trail: trailOf(mount), about: "Every path of the API, with a form for what can be done there.",
      actions: mount !== "sys/" && action("General settings", link("mount", mount))}),
    h("div", {className: "find", role: "search"}, icon("search"), search), panel(null, body),
  ];
}

/** "Create a role; others stay." → "Create a role" */
const nameOf = summary => /^[^.;]*/.exec(summary)[0];

/** One operation with what it takes. */
function operation(verb, {summary, parameters = [], requestBody}, {present = {}, isOpen}, run) {
  const isPure = one => !["list", "scan"].includes(one.name);
  const takes = requestBody
    ? Object.values(requestBody.content)[0].schema.properties
    : Object.fromEntries(parameters.filter(isPure).map(one => [one.name, {...one.schema, description: one.description}]));
  const form = fields(takes, present);
  const lists = parameters.find(one => one.name === "list");
  const kind = verb === "delete" ? "danger" : verb === "get" ? "" : "main";
  const given = () => (verb === "patch" ? form.changed() : form.read());
  const ways = [
    !lists?.required && button(lists ? "Read" : nameOf(summary), () => run(verb, given()), {kind}),
    lists && button("List", () => run(verb, {...form.read(), list: "true"})),
  ];
  return h("details", {className: "panel operation", open: isOpen}, h("summary", null, summary),
    h("form", null, form.elements, h("div", {className: "actions"}, ways)));
}

async function isMeant(verb, path) {
  if (path === "sys/seal") return sure("Seal this node?", {about: "It serves no requests until it is unsealed again.", verb: "Seal"});
  if (verb !== "delete") return true;
  const isMount = /^sys\/(mounts|auth)\/[^/]+(\/[^/]+)*$/.test(path) && !path.endsWith("/tune");
  return sure(`Delete ${path}?`, {verb: "Delete", ...(isMount && {typed: path.replace(/^sys\/\w+\//, ""), about: "Everything that is stored there is deleted with it, and its credentials are revoked."})});
}

/** One path: its names, what is there, and all that can be done with it. */
async function resource(mount, at, begin, names) {
  const paths = await pathsOf(mount);
  const item = paths[at];
  if (!item) throw new Error(`${mount} has no path ${at}.`);
  const above = listAbove(paths, at);
  const list = above ?? listBeside(paths, at);
  const last = (item.parameters ?? []).at(-1)?.name;
  const directory = isList(item) ? (names[last] ?? "").replace(/[^/]*$/, "") : "";
  const known = list ? await keys(pathIn(mount, list, names) + directory) : [];
  const inputs = (item.parameters ?? []).map(one => [one.name, field(one.name, {...one, type: "name"}, names[one.name])]);
  const answered = h("section", {className: "answer"});
  const operations = h("section");
  const linkTo = name => link("paths", mount, {...names, at, [last]: name});

  const run = async (verb, given) => {
    const path = pathIn(mount, at, Object.fromEntries(inputs.map(([name, one]) => [name, one.read()])));
    if (!await isMeant(verb, path)) return;
    const answer = await ask(verb.toUpperCase(), path, item[verb].requestBody ? {body: given} : {query: given});
    answered.replaceChildren(answerView(answer, key => last && linkTo(given.list ? (names[last] ?? "") + key : key)));
    answered.scrollIntoView({block: "nearest"});
  };
  const show = present => operations.replaceChildren(...VERBS.filter(verb => item[verb]).map((verb, n) =>
    operation(verb, item[verb], {present: ["post", "patch"].includes(verb) ? present : {}, isOpen: begin ? verb === begin : n === 0 && !present}, run)));

  show();
  const isRead = item.get && !item.get.parameters.some(one => one.name === "list" && one.required);
  if (above && isRead && known.some(key => !key.endsWith("/") && directory + key === names[last])) {
    const answer = await read(pathIn(mount, at, names));
    answered.replaceChildren(answerView(answer));
    show(answer.data);
  }
  return [
    head(names[last] ? pathIn("", at, names) : at.slice(1), {trail: [...trailOf(mount), [mount === "sys/" ? "All settings" : mount, link("paths", mount)]]}),
    known.length > 0 && panel(null, h("ul", {className: "known"}, known.map(key => h("li", null, h("a", {href: linkTo(directory + key)}, key))))),
    inputs.map(([, one]) => one.element), answered, operations,
  ];
}

/** at: the path as its description has it, with what its names stand for beside it; verb: what to begin with. */
export default (mount, {at, verb, ...names}) => (at ? resource(mount, at, verb, names) : index(mount || "sys/"));
