// SPDX-License-Identifier: Apache-2.0
// The form of one operation of the API. It keeps the promises of base/form.js for paths that it knows only by their description.
// A place is {mount, type, at, item, names, record}: the path "/roles/{name}" of a mount, its description, the values of its
// names, and what is stored there, if that was read.
import {answerView} from "../../base/answer.js";
import {ask, dataAt} from "../../base/api.js";
import {again, h, link} from "../../base/dom.js";
import {editForm, form, refuseChanged, refuseExisting} from "../../base/form.js";
import {announce} from "../../base/messages.js";
import {button, sure} from "../../base/parts.js";
import {schemaInput, schemaInputs} from "../../base/schema.js";

const NAMED = "path:"; // before the name of an input that is a part of the path

/** Writes that reset what they leave out (docs/using/settings.md): [type of the mount, path, the field that makes it so] */
const REPLACING = [["pki", /^\/(roles|issuer)\/\{\w+\}$/], ["sys", /^\/polic(y|ies\/acl)\//], ["ldap", /^\/users\//], ["totp", /^\/keys\//], ["cert", /^\/crls\//],
  ["ssh", /^\/roles\//, "key_type"], ["kubernetes", /^\/config$/, "kubernetes_host"], ["sys", /^\/quotas\/(rate-limit|lease-count)\//]];
const REPLACES_SECRET = /^(totp \/keys\/|cert \/crls\/)/; // with what a read never shows
const IS_DESTRUCTIVE = /(^|[/-])(destroy|delete|revoke|tidy|trim|seal|step-down|remove-peer|rotate|rotate-root|rotate-role|restore|remount|merge|move|lock|snapshot|snapshot-force|password)($|[/-])/;

export const pathIn = (mount, at, names) => mount + at.slice(1).replace(/\{(\w+)\}/g, (_, name) => names[name] ?? "");

/** Whether the path keeps a record, which a read shows. Other reads may have an effect, such as creating credentials. */
export const isRecord = (at, item) => Boolean(item.get && item.post && (/\/(config|configuration|tune)(\/|$)/.test(at) || (item.delete && item.parameters?.length > 0)));

/** "Create a role; others stay." → "Create a role" */
const nameOf = summary => /^[^.;]*/.exec(summary)[0];

function propertiesOf({parameters = [], requestBody}, item) {
  const all = requestBody ? Object.entries(Object.values(requestBody.content)[0].schema.properties ?? {})
    : parameters.filter(one => !["list", "scan"].includes(one.name)).map(one => [one.name, {...one.schema, description: one.description}]);
  return Object.fromEntries(all.filter(([name]) => !item.parameters?.some(one => one.name === name)));
}

function split(values) {
  const entries = Object.entries(values), isName = ([key]) => key.startsWith(NAMED);
  return [Object.fromEntries(entries.filter(isName).map(([key, value]) => [key.slice(NAMED.length), value])), Object.fromEntries(entries.filter(one => !isName(one)))];
}

function confirmDeletion(path) {
  const isMount = /^sys\/(mounts|auth|namespaces)\/[^/]+(\/[^/]+)*$/.test(path) && !path.endsWith("/tune");
  return sure(`Delete ${path}?`, {verb: "Delete", ...(isMount && {typed: path.replace(/^sys\/\w+\//, ""), about: "Everything that is stored there is deleted with it, and its credentials are revoked."})});
}

/** Returns when the request may be sent. */
async function check(verb, {mount, at, item, record}, names) {
  const path = pathIn(mount, at, names);
  if (verb === "delete") await confirmDeletion(path);
  else if (verb === "post" && isRecord(at, item)) await refuseExisting(path, path, link("paths", mount, {...names, at, verb}));
  else if (verb !== "get" && IS_DESTRUCTIVE.test(at)) await sure(`Send this to ${path}?`, {about: item[verb].summary, verb: "Send"});
  if (verb === "delete" && record) await refuseChanged(path, record, () => dataAt(path));
}

/** Sends what is typed. */
function requestForm(verb, place, options) {
  const {mount, at, item, names, record} = place, operation = item[verb], last = item.parameters?.at(-1)?.name;
  const lists = operation.parameters?.find(one => one.name === "list");
  const send = async (values, query) => {
    const [typed, given] = split(values), all = {...names, ...typed};
    await check(verb, place, all);
    const answer = await ask(verb.toUpperCase(), pathIn(mount, at, all), operation.requestBody ? {body: given} : {query: {...given, ...query}});
    if (verb !== "delete" || !record) return answerView(answer, key => last && link("paths", mount, {...all, at, [last]: (query ? all[last] ?? "" : "") + key}));
    announce("", "Deleted.");
    return again();
  };
  const nameInputs = record ? [] : (item.parameters ?? []).map(one => ({...schemaInput(one.name, {...one, type: "name"}, names[one.name]), name: NAMED + one.name}));
  const listed = h("div");
  const list = async () => listed.replaceChildren(await send(Object.fromEntries(nameInputs.map(input => [input.name, input.read()])), {list: "true"}));
  return [form({
    ...options, fields: [nameInputs, schemaInputs(propertiesOf(operation, item))], submit: values => send(values, lists?.required && {list: "true"}),
    ...(lists && {verb: lists.required ? "List" : "Read", actions: !lists.required && button("List", list, {type: "button"})}),
    ...(verb === "get" && {kind: ""}), ...(verb === "delete" && {kind: "danger", asks: null}),
  }), listed];
}

/** Changes the record that was read. */
function changeForm(verb, {mount, type, at, item, names, record}, options) {
  const path = pathIn(mount, at, names), properties = propertiesOf(item[verb], item);
  const save = async (changes, theirs) => {
    const isWhole = verb === "post" && REPLACING.some(([of, pattern, field]) => of === type && pattern.test(at) && (!field || field in changes));
    const kept = Object.entries(isWhole ? theirs : {}).filter(([name, value]) => name in properties && value !== null);
    if (REPLACES_SECRET.test(`${type} ${at}`) || (type === "kv" && !at.startsWith("/metadata/") && at !== "/config"))
      await sure(`Replace ${path}?`, {about: "What is stored there now is overwritten.", verb: "Replace"});
    return ask(verb.toUpperCase(), path, {body: {...Object.fromEntries(kept), ...(isWhole && theirs.cas_required && {cas: theirs.version}), ...changes}});
  };
  return editForm({...options, what: path, path, record, save, canRecreate: false, needs: null, fields: schemaInputs(properties, record)});
}

export function operationView(verb, place, isOpen) {
  const {summary} = place.item[verb], options = {name: verb, verb: nameOf(summary), className: ""};
  const isChange = place.record && ["post", "patch"].includes(verb);
  return h("details", {className: "panel operation", open: isOpen}, h("summary", null, summary), (isChange ? changeForm : requestForm)(verb, place, options));
}
