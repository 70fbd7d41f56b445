// SPDX-License-Identifier: Apache-2.0
// The form for one API operation. It gives the guarantees of base/form.js for paths known only from their OpenAPI description.
import {answerView} from "../../base/answer.js";
import {ask} from "../../base/api.js";
import {go, h, link} from "../../base/dom.js";
import {createForm, editForm, form, refuseChanged, saved} from "../../base/form.js";
import {announce} from "../../base/messages.js";
import {shownOnce} from "../../base/once.js";
import {button, notice, sure} from "../../base/parts.js";
import {homeOf, isRecord, onlyChanges, pathIn, patternOf, recordAt} from "./place.js";
import {isEmpty, isSecret, schemaInput, schemaInputs} from "./schema.js";
import {capitalized, labelOf, nounOf, titleOf, verbOf} from "./wording.js";

const NAMED = "path:"; // prefixes the name of an input that fills a path parameter

/**
 * Writes that reset the fields they omit (docs/reference/engines.md). Each entry is [pattern for "kind path", the field that
 * triggers the reset, the fields that are reset (default: all)].
 */
const RESETTING = [
  [/^(pki \/(roles|issuer)\/\{\w+\}$|sys \/polic(y|ies\/acl)\/|sys \/quotas\/(rate-limit|lease-count)\/|auth\/ldap \/users\/|totp \/keys\/|auth\/cert \/crls\/)/],
  [/^ssh \/roles\//, "key_type"],
  [/^auth\/kubernetes \/config$/, "kubernetes_host"],
  [/^auth\/kubernetes \/role\//, "bound_service_account_namespaces", ["bound_service_account_namespace_selector"]],
  [/^auth\/(jwt|oidc) \/config$/, "oidc_discovery_url", ["oidc_discovery_ca_pem", "oidc_client_id"]],
  [/^auth\/(jwt|oidc) \/config$/, "jwks_url", ["jwks_ca_pem"]],
];
const SHOWN_ONCE = /^(private_key|secret_id|keys_base64|key_shares|barcode|url|otp|encoded_token|token|key|password|plaintext)$/; // in the response to a write
const SOUNDS_DESTRUCTIVE = /(^|[/-])(destroy|delete|revoke|tidy|trim|seal|step-down|remove-peer|rotate|rotate-root|rotate-role|restore|remount|merge|move|lock|snapshot|snapshot-force|password)($|[/-])/;

export function propertiesOf({kind, at, item}, verb) {
  const {parameters = [], requestBody} = item[verb], {properties = {}, required = []} = Object.values(requestBody?.content ?? {})[0]?.schema ?? {};
  const all = requestBody ? Object.entries(properties).map(([name, schema]) => [name, {...schema, required: required.includes(name)}])
    : parameters.filter(one => !["list", "scan"].includes(one.name)).map(one => [one.name, {...one.schema, description: one.description}]);
  const part = kind === "auth/approle" && /^\/role\/\{\w+\}\/([\w-]+)$/.exec(at)?.[1].replaceAll("-", "_"); // a path for one field of a role is described with all of the role's fields
  return Object.fromEntries(all.filter(([name]) => !item.parameters?.some(one => one.name === name) && (!(part in properties) || name === part || name === `token_${part}`)));
}

function split(values) {
  const entries = Object.entries(values), isName = ([key]) => key.startsWith(NAMED);
  return [Object.fromEntries(entries.filter(isName).map(([key, value]) => [key.slice(NAMED.length), value])), Object.fromEntries(entries.filter(one => !isName(one)))];
}

/** Names the record for use in a sentence: "the role web". */
function whatOf(place) {
  const {mount, at, item, names, preset} = place;
  if (preset.what) return preset.what(place);
  if (item.parameters?.length === 0) return `the configuration ${pathIn(mount, at, names)}`;
  return nounOf(at) ? `the ${nounOf(at)} ${names[item.parameters.at(-1).name]}` : `the record ${pathIn(mount, at, names)}`;
}

/** Returns {description, grave} if an operation replaces or destroys something. A plugin does not declare that, so its path decides. */
const lossOf = ({at, item}, verb) => item[verb]["x-coffer-loss"] ?? (verb !== "get" && SOUNDS_DESTRUCTIVE.test(at) && {description: item[verb].summary});

/** Asks for confirmation. If much would be lost, the user must type the path, or the name of a mount or namespace. */
const confirmed = (question, verb, {description, grave}, path) => sure(question, {verb, about: description, typed: grave && path.replace(/^sys\/(mounts|auth|namespaces)\//, "")});

const confirmDeletion = ({item, preset}, path) =>
  confirmed(`Delete ${path}?`, "Delete", item.delete["x-coffer-loss"] || {description: preset.deletion ?? item.delete.summary}, path);

/** Renders a response, and guards it if it has credentials or keys that no read returns again. */
function responseView(answer, {verb, path, item}) {
  const data = answer?.data ?? answer ?? {}, view = answerView(answer, item);
  const isIssued = (answer?.lease_id || answer?.auth || answer?.wrap_info) && !/\/renew\b/.test(path);
  const hasSecret = verb !== "get" && !/\/(decrypt|lookup)\b/.test(path) && Object.keys(data).some(name => data[name] && SHOWN_ONCE.test(name));
  return isIssued || hasSecret ? shownOnce(`the response of ${path}`, view) : view;
}

function nameInputs(place, {areOptional, initial} = {}) {
  const {kind, at, item, names, record} = place;
  return Promise.all((record ? [] : item.parameters ?? []).map(async ({name, description, schema}) => {
    const label = /^(role_name|role|name)$/.test(name) && nounOf(at) && at.endsWith(`{${name}}`) ? "Name" : labelOf(kind, name);
    return {...await schemaInput(place, name, {...schema, type: "string", description: label === "Name" && place.preset.fields ? "" : description, label, required: !areOptional}, names[name] ?? initial), name: NAMED + name};
  }));
}

/** Returns a form that sends the typed values and shows the response. */
async function requestForm(verb, place) {
  const {mount, at, item, names} = place, operation = item[verb], last = item.parameters?.at(-1)?.name;
  const lists = operation.parameters?.find(one => one.name === "list"), loss = lossOf(place, verb);
  const send = async (values, query) => {
    const [typed, given] = split(values), all = {...names, ...typed}, path = pathIn(mount, at, all);
    await place.preset.check?.(given, place);
    if (verb === "delete") await confirmDeletion(place, path);
    else if (loss) await confirmed(`Send this to ${path}?`, "Send", loss, path);
    const answer = await ask(verb.toUpperCase(), path, operation.requestBody ? {body: given} : {query: {...given, ...query}});
    return responseView(answer, {verb, path, item: key => last && link("paths", mount, {...all, at, [last]: (query ? all[last] ?? "" : "") + key})});
  };
  const named = await nameInputs(place, {areOptional: lists}), listed = h("div");
  const list = async () => listed.replaceChildren(await send(Object.fromEntries(named.map(input => [input.name, input.read()])), {list: "true"}));
  for (const {element} of named) element.addEventListener("input", () => listed.replaceChildren());
  return [form({
    name: verb, verb: verbOf(operation.summary, at), className: "", fields: [named, await schemaInputs(place, propertiesOf(place, verb))],
    submit: values => send(values, lists?.required && {list: "true"}),
    ...(lists && {verb: lists.required ? "List" : "Read", actions: !lists.required && button("List", list, {type: "button"})}),
    ...(verb === "get" && {kind: ""}), ...(verb === "delete" && {kind: "danger", asks: null}),
  }), listed];
}

/** Returns whether the response has fields that the stored record lacks, such as a key that is returned only once. */
async function saysMore(answer, place) {
  const record = answer?.data && await recordAt(place).catch(() => null);
  return Boolean(answer?.data) && Object.keys(answer.data).some(name => !(name in (record ?? {})));
}

/** Sends a form's values by write(body), as the preset wants it. */
async function sendValues({preset: {prepare, send}}, values, stored, write) {
  const body = await prepare?.(values, stored) ?? values;
  return send ? send(write, body, stored) : write(body);
}

/** Returns a form that creates a new record. */
async function creationForm(place) {
  const {mount, at, names, preset} = place, home = homeOf(place)?.[1], named = await nameInputs(place, {initial: preset.name});
  const made = values => ({...place, names: {...names, ...split(values)[0]}});
  const path = values => pathIn(mount, at, made(values).names), href = values => link("paths", mount, {...made(values).names, at});
  named[0]?.input.setAttribute("data-first", "");
  return createForm({name: "post", verb: preset.verb ?? (nounOf(at) ? "Create" : "Save"), className: "", cancel: home, needs: `write ${patternOf(mount, at, names)}`,
    fields: [named, await schemaInputs(place, propertiesOf(place, "post"), preset, named)], what: values => whatOf(made(values)), path, href,
    send: values => sendValues(place, split(values)[1], null, body => ask("POST", path(values), {body})),
    done: async (values, answer) => (await saysMore(answer, made(values)) ? responseView(answer, {verb: "post", path: path(values)}) : go(preset.next?.(made(values)) ?? home ?? href(values))), ...preset.creation});
}

/**
 * A plugin does not declare whether a write replaces the whole record, so its stored settings are sent again. Secrets are left out,
 * because a read may return a placeholder for them.
 */
const pluginSettings = (place, theirs) => Object.fromEntries(Object.entries(propertiesOf(place, "post"))
  .filter(([name, schema]) => !isEmpty(theirs[name]) && !isSecret(name, schema) && !schema["x-obsolete"]).map(([name]) => [name, theirs[name]]));

/** Returns the stored settings that must be sent again, because writing these changes would otherwise reset them. */
function endangered(place, changes, theirs) {
  if (place.item.post.isOfPlugin) return pluginSettings(place, theirs);
  const [rule, , only] = RESETTING.find(([pattern, field]) => pattern.test(`${place.kind} ${place.at}`) && (!field || changes[field])) ?? [];
  const names = rule ? only ?? Object.keys(propertiesOf(place, "post")) : [];
  const kept = Object.fromEntries(names.filter(name => (theirs[name] ?? null) !== null).map(name => [name, theirs[name]]));
  return rule && theirs.cas_required ? {...kept, cas: theirs.version} : kept;
}

/** Asks for confirmation if a write would lose a value that cannot be sent again, because no read returns it. */
async function confirmLoss({"x-coffer-loss": loss}, path, changes, theirs) {
  if (loss) await confirmed(`Replace ${path}?`, "Replace", loss, path);
  if (changes.kubernetes_host && theirs.token_reviewer_jwt_set && !changes.token_reviewer_jwt)
    await sure("Remove the reviewer's token?", {about: "It is not sent to another address. To keep it, enter it again.", verb: "Save without it"});
}

/** A policy may forbid a plugin's settings that were only sent again. Then this asks whether to send just the changes; other errors are rethrown. */
async function confirmPartial({isOfPlugin}, error) {
  if (!isOfPlugin || error.status !== 403 || error.approval) throw error;
  await sure("Send only your changes?", {about: "You may not send all stored settings again. Some plugins reset those that a write leaves out, so check them afterwards.", verb: "Send"});
}

/** A plugin's secrets cannot be read, so they are not sent again with its other settings. */
function secretsWarning(place, verb) {
  const secrets = Object.entries(propertiesOf(place, verb)).filter(([name, schema]) => schema.type === "string" && isSecret(name, schema) && !schema["x-obsolete"]);
  return verb === "post" && place.item.post.isOfPlugin && secrets.length > 0 && notice("warn", h("p", null,
    `Some plugins drop a stored secret that a change leaves out. If you use one of these, enter it again: ${secrets.map(([name]) => labelOf(place.kind, name)).join(", ")}.`));
}

/** Returns a form that changes the loaded record. */
async function changeForm(verb, place) {
  const path = pathIn(place.mount, place.at, place.names);
  const save = (typed, theirs) => sendValues(place, typed, theirs, async changes => {
    await confirmLoss(place.item[verb], path, changes, theirs);
    const send = kept => ask(verb.toUpperCase(), path, {body: {...kept, ...changes}});
    return send(verb === "post" && endangered(place, changes, theirs)).catch(error => confirmPartial(place.item[verb], error).then(send));
  });
  return editForm({name: verb, className: "", what: whatOf(place), needs: `${verb === "patch" ? "patch" : "write"} ${path}`, record: place.record, load: () => recordAt(place), save, done: () => saved(place.preset.caveat), canRecreate: false, cancel: homeOf(place)?.[1],
    fields: [secretsWarning(place, verb), await schemaInputs(place, propertiesOf(place, verb), place.preset)]});
}

/** Returns a form that asks which record to change. */
const openingForm = async place => form({name: "open", verb: "Open", className: "", fields: await nameInputs(place),
  submit: values => go(link("paths", place.mount, {...split(values)[0], at: place.at}))});

export function operationForm(verb, place) {
  if (place.record) return changeForm(verb, place);
  if (verb === "post" && onlyChanges(place)) return place.refused ? requestForm(verb, place) : openingForm(place);
  return verb === "post" && (isRecord(place.at, place.item) || place.preset.creation) ? creationForm(place) : requestForm(verb, place);
}

/** The button that deletes the record that was read. */
export function recordDeletion(place) {
  const {mount, at, item, names, record} = place, path = pathIn(mount, at, names);
  return button(nounOf(at) ? "Delete" : titleOf(item.delete.summary), async () => {
    await confirmDeletion(place, path);
    await refuseChanged(path, record, () => recordAt(place));
    await ask("DELETE", path);
    announce("", `${capitalized(whatOf(place))} was deleted.`);
    go(homeOf({...place, names: {}})?.[1] ?? link("paths", mount, {at}));
  }, {kind: "danger", asks: null, needs: `delete ${path}`});
}
