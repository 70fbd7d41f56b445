// SPDX-License-Identifier: Apache-2.0
// Policies: written with help for the paths that exist here, and tried before anybody has them.
import {mounts as enabled, names, orNone, read, remove, write} from "../base/api.js";
import {go, h, link} from "../base/dom.js";
import {codeEditor} from "../base/editor.js";
import {icon} from "../base/icons.js";
import {action, badge, button, choice, field, head, longList, panel, sure} from "../base/parts.js";

const BEGINNING = `# Read the secrets of an application
path "secret/data/my-app/*" {
  capabilities = ["read"]
}
`;

async function overview() {
  const all = await names("sys/policies/acl");
  const list = h("div", null, longList(all, row));
  const search = h("input", {type: "search", placeholder: "Find a policy", ariaLabel: "Find a policy", "data-first": "", oninput() {
    list.replaceChildren(longList(all.filter(name => name.includes(this.value.toLowerCase())), row));
  }});
  return [head("Policies", {about: "What tokens may do. People get policies from their login, and from their groups.",
    actions: action("New policy", link("policies", "", {new: 1}), {kind: "main", image: "plus"})}),
  h("div", {className: "find", role: "search"}, icon("search"), search), panel(null, list)];
}

const row = name => (name === "root" ? h("span", {className: "row"}, icon("shield"), name, " ", h("small", null, "may do everything, and cannot be changed"))
  : h("a", {href: link("policies", name)}, icon("shield"), name));

/** The line that an error is about: the server tells it, or the path whose rule is wrong. */
function lineOf(message, text) {
  const told = /\bline (\d+)/.exec(message);
  if (told) return Number(told[1]);
  const lines = text.split("\n");
  const start = lines.findIndex(line => line.includes(`"${/path "([^"]*)"/.exec(message)?.[1]}"`));
  const word = /"([^"]*)"[^"]*$/.exec(message)?.[1];
  const within = lines.findIndex((line, n) => n >= start && line.includes(`"${word}"`));
  return start < 0 ? null : (within < 0 ? start : within) + 1;
}

const VERBS = {post: ["create", "update"], get: ["read"], patch: ["patch"], delete: ["delete"]};

/** "/data/{path}" of secret/ → the rule that allows everything there. */
function ruleOf(mount, at, item) {
  const capabilities = Object.entries(VERBS).filter(([verb]) => item[verb]).flatMap(([, all]) => all);
  if (item.get?.parameters.some(one => one.name === "list")) capabilities.push("list");
  const path = mount + at.slice(1).replace(/\{\w+\}$/, "*").replace(/\{\w+\}/g, "+");
  return `path "${path}" {\n  capabilities = ${JSON.stringify(capabilities).replaceAll(",", ", ")}\n}\n`;
}

/** The paths of all that is mounted here; a click writes the rule. */
async function help(editor) {
  const {secret, auth} = await enabled();
  const mounts = [...Object.keys(secret), ...Object.keys(auth).map(path => `auth/${path}`)];
  const list = h("div", {className: "paths"});
  const mount = choice(mounts, "secret/" in secret ? "secret/" : mounts[0], {name: "mount"});
  const show = async () => {
    const {paths} = (await read(mount.value, {help: "1"})).openapi;
    list.replaceChildren(...Object.entries(paths).map(([at, item]) => h("button", {type: "button", title: item.description ?? "", onclick: () => editor.insert(ruleOf(mount.value, at, item))},
      h("code", null, at.slice(1) || "/"), " ", h("small", null, item.description))));
  };
  mount.onchange = show;
  await show();
  return panel("Paths that exist here", field("Engine", mount, "Click a path to write a rule for it"), list);
}

/** What the text would allow: asked of the server with a token that has nothing but this, for a moment. */
async function tried(policy, path) {
  const name = `try-${crypto.getRandomValues(new Uint32Array(2)).join("-")}`;
  let accessor;
  await write(`sys/policies/acl/${name}`, {policy});
  try {
    const {auth} = await write("auth/token/create", {policies: [name], no_default_policy: true, ttl: "60s", renewable: false});
    accessor = auth.accessor;
    return (await write("sys/capabilities", {token: auth.client_token, paths: [path]})).data[path];
  } finally {
    if (accessor) await write("auth/token/revoke-accessor", {accessor});
    await remove(`sys/policies/acl/${name}`);
  }
}

function trial(editor) {
  const path = h("input", {name: "tried", placeholder: "secret/data/my-app/database", autocomplete: "off", spellcheck: false});
  const said = h("div", {role: "status", className: "actions"});
  return panel("What does it allow?", h("form", null, field("Path", path, "Tests the text in the editor, even before it is saved"),
    button("Try", async () => {
      said.replaceChildren();
      const capabilities = await tried(editor.input.value, path.value);
      said.replaceChildren(...capabilities.map(one => badge(one === "deny" ? "nothing" : one, one === "deny" ? "bad" : "good")));
    }), said));
}

async function editPage(name) {
  const known = name && (await orNone(null, read(`sys/policies/acl/${name}`)))?.data;
  const editor = codeEditor(known?.policy ?? BEGINNING, {ariaLabel: "Policy"});
  const title = h("input", {name: "name", required: true, autocomplete: "off", spellcheck: false, "data-first": ""});
  const file = h("input", {type: "file", name: "file", async onchange() {
    editor.replace(await file.files[0].text());
    title.value ||= file.files[0].name.replace(/\.\w+$/, "");
  }});
  const save = async () => {
    const to = name || title.value.trim();
    if (!to) throw new Error("Give the policy a name.");
    if (!name && await orNone(null, read(`sys/policies/acl/${to}`))) throw new Error(`A policy named ${to} already exists.`);
    editor.mark(null);
    try {
      await write(`sys/policies/acl/${to}`, {policy: editor.input.value});
    } catch (error) {
      if (error.status === 400) editor.mark(lineOf(error.message, editor.input.value));
      throw error;
    }
    return name ? "Saved. It applies to everybody who has this policy from now on." : go(link("policies", to));
  };
  const drop = async () => {
    if (!await sure(`Delete the policy ${name}?`, {about: "Everybody who has this policy loses its permissions immediately.", verb: "Delete"})) return;
    await remove(`sys/policies/acl/${name}`);
    go(link("policies"));
  };
  return [
    head(name || "New policy", {trail: [["Policies", link("policies")]], actions: known && button("Delete", drop, {kind: "danger"})}),
    h("div", {className: "side"}, h("form", null, !name && field("Name", title), editor.element, field("From a file", file),
      h("div", {className: "actions"}, button("Save", save, {kind: "main"}))),
    h("aside", {ariaLabel: "Help"}, trial(editor), await help(editor))),
  ];
}

export default (name, query) => (name || query.new ? editPage(name) : overview());
