// SPDX-License-Identifier: Apache-2.0
// The policy pages. The editor suggests the paths that exist here, and can test a policy before anybody has it.
import {dataAt, orElse, write} from "../base/api.js";
import {go, h, link} from "../base/dom.js";
import {codeEditor} from "../base/editor.js";
import {createForm, deletion, editForm} from "../base/form.js";
import {icon} from "../base/icons.js";
import {text} from "../base/inputs.js";
import {filtered, listing, listView, longList} from "../base/list.js";
import {announce} from "../base/messages.js";
import {action, badge, field, head} from "../base/parts.js";
import {when} from "../base/when.js";
import {accessPage, holdersPage} from "./policies/access.js";
import {checked, helpFor} from "./policies/help.js";
import {confirmSaving, impactOfDeleting} from "./policies/impact.js";

const BEGINNING = `# Read the secrets of an application
path "secret/data/my-app/*" {
  capabilities = ["read"]
}
`;
const KEPT = ["policy", "expiration", "cas_required", "allow_slashes_in_identity_templates", "allow_wildcards_in_identity_templates"]; // sent again on each write, which resets omitted fields
const MUST_BE_NEW = -1; // the check-and-set value that only allows creation
const TRAIL = [["Policies", link("policies")]];

const pathOf = name => `sys/policies/acl/${name}`;

const row = name => (name === "root" ? h("span", {className: "row"}, icon("shield"), name, " ", h("small", null, "may do everything, and cannot be changed"))
  : h("a", {href: link("policies", name)}, icon("shield"), name));

const overview = async () => [
  head("Policies", {about: "What tokens may do. People get policies from their login, and from their groups.",
    actions: [action("Check access", link("policies", "", {view: "access"})),
      action("New policy", link("policies", "", {new: 1}), {kind: "main", image: "plus", needs: `write ${pathOf("*")}`})]}),
  listView(await listing("sys/policies/acl"), all => filtered("Find a policy", all, hits => longList(hits, row))),
];

/** An input for the expiry time, in the browser's time zone. read() returns RFC 3339, or "" for never. */
function expiry(expiration) {
  const local = expiration && new Date(Date.parse(expiration) - new Date(expiration).getTimezoneOffset() * 60000).toISOString().slice(0, 16);
  const input = h("input", {type: "datetime-local", name: "expiration", value: local ?? ""});
  return {name: "expiration", label: "Expires", element: field("Expires", input, "From then on it grants nothing. Leave empty for never"), read() {
    if (input.validity.badInput) throw new Error('Complete the date and time under "Expires", or clear them.');
    return input.value && new Date(input.value).toISOString();
  }};
}

/** Returns the form's fields and layout. onFile(name) is called when the user opens a file. */
async function parts(editor, record, onFile) {
  const file = h("input", {type: "file", name: "file", async onchange() {
    if (!file.files[0]) return;
    editor.replace(await file.files[0].text());
    onFile?.(file.files[0].name.replace(/\.\w+$/, ""));
  }});
  const help = await helpFor(editor);
  return {
    fields: [{name: "policy", label: "Rules", element: editor.element, read: () => editor.input.value}, field("From a file", file), expiry(record?.expiration)],
    className: "", verb: "Save", layout: element => h("div", {className: "side"}, element, help),
  };
}

function store(editor, name, policy, cas) {
  const body = Object.fromEntries(KEPT.filter(key => policy[key]).map(key => [key, policy[key]]));
  return checked(editor, async () => {
    if (cas !== MUST_BE_NEW || !await orElse(null, dataAt(pathOf(name)))) await confirmSaving(name, body); // no need to confirm if the name is taken: the write will fail
    return write(pathOf(name), {...body, cas});
  });
}

async function newPage(given) {
  const editor = codeEditor(BEGINNING, {ariaLabel: "Policy"}), title = text("name", "Name", {value: given, required: true, "data-first": ""});
  const {fields, ...options} = await parts(editor, null, name => (title.input.value ||= name));
  return [head("New policy", {trail: TRAIL, about: given && `There is no policy ${given}. It may have expired.`}), createForm({
    ...options, fields: [title, fields], checksItself: true,
    what: ({name}) => `the policy ${name}`, href: ({name}) => link("policies", name.toLowerCase()), send: values => store(editor, values.name, values, MUST_BE_NEW),
  })];
}

async function editPage(name) {
  const path = pathOf(name), record = await dataAt(path);
  if (!record) return newPage(name);
  const holders = action("Who has it", link("policies", name, {view: "holders"}), {needs: "sudo sys/policies/holders"});
  if (name === "root") return head(name, {trail: TRAIL, actions: holders, about: "It may do everything, and cannot be changed."});
  const editor = codeEditor(record.policy, {ariaLabel: "Policy"});
  const drop = deletion({what: `the policy ${name}`, path, record, href: link("policies"), about: "Its rules, also those that deny, stop applying immediately.", details: () => impactOfDeleting(name)});
  return [
    head(name, {trail: TRAIL, actions: [holders, name !== "default" && drop], about: [`Version ${record.version}`, record.modified && [", saved ", when(record.modified)], " ",
      record.expiration && badge(["expires ", when(record.expiration)], "warn")]}),
    editForm({
      ...await parts(editor, record), what: `the policy ${name}`, path, record, events: {types: "policy/*", concerns: at => at === path.toLowerCase()},
      save: (changes, theirs, values) => store(editor, name, theirs ? {...theirs, ...changes} : {...record, ...values}, theirs?.version ?? MUST_BE_NEW),
      done() {
        announce("", "Saved. It applies to everybody who has this policy from now on.");
        go(link("policies", name));
      },
    }),
  ];
}

export default function policiesPage(name, query) {
  if (name) return query.view === "holders" ? holdersPage(name) : editPage(name);
  if (query.view === "access") return accessPage(query);
  return query.new ? newPage() : overview();
}
