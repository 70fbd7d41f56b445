// SPDX-License-Identifier: Apache-2.0
// Generates the inputs for an operation from its OpenAPI schemas.
import {h} from "../../base/dom.js";
import {check, choices, durationText, exactText, folded, select, textArea, textAreas, withLineEnds} from "../../base/inputs.js";
import {parse, textOf} from "../../base/json.js";
import {parseTyped} from "../../base/typed_json.js";
import {existing} from "./pickers.js";
import {labelOf, mainFields} from "./wording.js";

const SECRET = /(^|_)(password|password_hash|passwd|bindpass|secret|secret_id|token|jwt|otp|pin|pem_bundle|(secret|secret_access|private|unlock|tls|tls_certificate)_key)$/;
const LONG_ITEMS = /_statements$|pubkeys$|^pem_keys$/; // lists of SQL or PEM
const NAMES = /(policies(_glob)?|domains|audiences|cidrs|cidr_list|roles|scopes|namespaces|account_names)$/; // lists whose items have no commas, unlike a DN or an OU
const FILLERS = ["a", "an", "the", "this", "its", "of", "to", "for", "whether"];
const FEW = 5; // up to this many fields are shown without folding

/** The route tables declare what is secret. The name decides for what they do not describe: responses, and the fields of plugins. */
export const isSecret = (name, schema) => Boolean(schema?.["x-vault-displayAttrs"]?.sensitive) || SECRET.test(name);

const lines = text => text.split("\n").filter(line => line !== "");

/** Converts a value to an array. A read returns some lists as one comma-separated string. */
const itemsOf = list => (typeof list === "string" ? list.split(/\s*,\s*/).filter(Boolean) : [list ?? []].flat());

function isJson(text) {
  try {
    parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Reads a field of mixed type: a JSON list or object is parsed, and anything else stays text. */
const anyOf = text => (/^\s*[[{]/.test(text) && isJson(text) ? parseTyped(text) : text);

function pairOf(line) {
  const [, name, value] = /^([^=]+)=(.*)$/s.exec(line) ?? [];
  if (!name) throw new Error("Write each line as name=value.");
  return [name, value];
}

const fitsLines = object => Object.entries(object ?? {}).every(([name, value]) => /^[^=\r\n]+$/.test(name) && typeof value === "string" && !/[\r\n]/.test(value));

/** For each type: show() formats a value for its field, read() parses it, and `empty` is sent when the user clears the field. */
const TYPES = {
  string: {show: String, read: text => text, empty: ""},
  integer: {show: textOf, read: text => text.trim(), empty: ""},
  duration: {show: of => (typeof of === "number" ? durationText(of) : String(of).replace(/(?<=h)0m0s$|(?<=m)0s$/, "")), read: text => text.trim(), empty: "", hint: "For example 90s, 30m or 1h."},
  array: {show: list => itemsOf(list).join("\n"), read: lines, empty: [], hint: "One on each line.", rows: 2},
  pairs: {show: of => Object.entries(of).map(pair => pair.join("=")).join("\n"), read: text => Object.fromEntries(lines(text).map(pairOf)), empty: {}, hint: "One name=value on each line.", rows: 4},
  objects: {show: textOf, read: parseTyped, empty: [], hint: "A list in JSON.", rows: 4},
  object: {show: textOf, read: parseTyped, empty: {}, hint: "In JSON.", rows: 2},
  any: {show: textOf, read: anyOf, empty: "", rows: 1},
};

export const isEmpty = of => of === undefined || of === null || of === "" || (typeof of === "object" && Object.keys(of).length === 0);

function typeOf({name, type, format, stored}) {
  if (format === "seconds" || /(^|_)ttl$/.test(name) || (typeof stored === "string" && /^(\d+h)?(\d+m)?\d+s$/.test(stored))) return "duration";
  if ((format === "kvpairs" || name === "custom_metadata") && fitsLines(stored)) return "pairs";
  if (type === "array" && itemsOf(stored).some(item => typeof item === "object")) return "objects";
  return type in TYPES ? type : "any";
}

/** Whether a description has a word that is not in the field's label or name. */
function addsTo(known, description) {
  const words = description.toLowerCase().match(/[a-z\d*]+/g) ?? [];
  return words.some(word => !FILLERS.includes(word) && !known.toLowerCase().includes(word.replace(/(?<=...)(s|ed)$/, "")));
}

/** The description and the API's name of a field, each only if it adds to the label. */
function helpOf({name, label = "", description = "", isExtra}, hint) {
  const isNamed = isExtra || label.toLowerCase() === name.replaceAll("_", " ");
  const parts = [addsTo(`${label} ${name}`, description) && description, hint, !isNamed && h("code", null, name)].filter(Boolean);
  return parts.length > 0 ? parts.flatMap(part => [" ", part]).slice(1) : null;
}

function typedInput(field) {
  const {name, label, stored, required} = field, type = TYPES[typeOf(field)];
  const before = isEmpty(stored) ? "" : type.show(stored), isMasked = field.type === "string" && isSecret(name, field);
  const rows = field["x-vault-displayAttrs"]?.editType === "textarea" || /[\r\n]/.test(before) ? type.rows ?? 4 : type.rows;
  const hint = isMasked && field.isSaved && !field.isOfPlugin && before === "" ? "Leave empty to keep the stored one." : type.hint;
  const masking = isMasked && (rows ? {className: "secret"} : {type: "password", autocomplete: "new-password"});
  const input = (rows ? textArea : exactText)(name, label, {value: before, required, help: helpOf(field, hint), ...(rows && {rows}), ...masking});
  const read = () => (input.read() === "" ? type.empty : type.read(withLineEnds(input.read(), before)));
  const split = item => (itemsOf(stored).includes(item) ? item : itemsOf(item.trim()));
  return {...input, read: type === TYPES.array && NAMES.test(name) ? () => read().flatMap(split) : read};
}

/**
 * A drop-down. The empty option leaves the choice to the server. The stored value is always offered, even if it is not in
 * `options`.
 */
function menu(field, options) {
  const value = String(field.stored ?? ""), isListed = options.some(one => [one].flat()[0] === value);
  const first = isListed ? [] : [[value, value || (field.required || field.isExtra ? "Choose …" : "Default")]];
  return select(field.name, field.label, [...first, ...options], {value, required: field.required, help: helpOf(field)});
}

/** Uses a Yes/No drop-down if the value is unknown. A checkbox would imply a default, which is known only for the main fields. */
function booleanInput(field) {
  const {name, label, stored} = field;
  if (typeof stored !== "boolean" && !field.isMain) {
    const input = menu(field, [["true", "Yes"], ["false", "No"]]);
    return {...input, read: () => (input.read() === "" ? undefined : input.read() === "true")};
  }
  const value = stored ?? String(field["x-vault-displayAttrs"]?.value ?? field.default) === "true", input = check(name, label, {value, help: helpOf(field)});
  return {...input, read: () => (typeof stored !== "boolean" && input.read() === value ? undefined : input.read())};
}

/**
 * A multiple choice. For a field that is not an array, such as the github method's policies, the choices are joined by commas.
 */
function picker(field, all) {
  const {name, label, stored, type} = field;
  const input = choices(name, label, all, itemsOf(stored), {help: helpOf(type === "array" ? field : {name, label}), required: field.required});
  return type === "array" ? input : {...input, describe: textOf, read: () => input.read().join(",")};
}

async function inputOf(place, field) {
  if (field.input) return field.input(field);
  const {name, label, type, stored} = field, records = await existing(place, name);
  if (records) return /_(name|accessor)$/.test(name) ? menu(field, records) : picker(field, records);
  if (type === "boolean") return booleanInput(field);
  const values = type !== "array" && (field.options ?? field["x-choices"] ?? field.enum?.map(String)), items = itemsOf(stored);
  if (values) return menu(field, values);
  const isLong = type === "array" && typeOf(field) === "array" && (LONG_ITEMS.test(name) || items.some(item => /[\r\n]/.test(item)));
  return isLong ? textAreas(name, label, {value: items, help: helpOf(field), rows: 2}) : typedInput(field);
}

/**
 * Returns an input as in inputs.js. `stored` is the server's current value. read() returns undefined if both that value and the
 * input are empty, and the field is then not sent.
 */
export async function schemaInput(place, name, schema, stored) {
  const field = {label: labelOf(place.kind, name), stored, ...schema, name, isSaved: Boolean(place.record), isOfPlugin: place.item?.post?.isOfPlugin};
  const {concerns} = field, when = field.isSaved && stored && !isEmpty(stored) ? undefined : field.when; // a stored value is never hidden
  if (field.guide) return {...field.guide(), when, concerns, isGuide: true};
  const input = await inputOf(place, field);
  return {...input, when, concerns, read: () => (isEmpty(stored) && isEmpty(input.read()) ? undefined : input.read())};
}

/** Returns the fields that a form offers. An obsolete field stays if its path has no other. */
function offered(place, properties, {omitted}, overrides) {
  const current = Object.keys(properties).filter(name => !properties[name]["x-obsolete"]);
  const added = Object.keys(overrides).filter(name => overrides[name].isExtra || (overrides[name].guide && !place.record));
  return [...current.length > 0 ? current : Object.keys(properties), ...added].filter(name => !omitted?.(place).includes(name));
}

/** Returns what a preset says about each field at this place. */
const overridesOf = async (place, {folded: rest, fields}) => Object.fromEntries(await Promise.all(Object.entries({...rest, ...fields})
  .map(async ([name, given]) => [name, typeof given === "function" ? await given(place) : given])));

/** Puts the inputs that are neither main nor required into folds, unless the form is short. */
function withFolds({kind}, all, order) {
  const main = all.filter(({name, required}) => required || order.includes(name)), rest = all.filter(one => !main.includes(one));
  if (main.length === 0 || all.length <= FEW) return all;
  const isOfTokens = ({name}) => kind.startsWith("auth/") && /^token_/.test(name);
  const folds = {"More about its tokens": rest.filter(isOfTokens), "More settings": rest.filter(one => !isOfTokens(one))};
  return [...main, ...Object.entries(folds).filter(([, inputs]) => inputs.length > 0).map(([title, inputs]) => folded(`${title} (${inputs.length})`, inputs))];
}

/** Returns the inputs for an operation's properties, the most important first. named: the inputs of the path. See place.js and presets.js. */
export async function schemaInputs(place, properties, preset = {}, named = []) {
  const order = Object.keys(preset.fields ?? mainFields(place.kind)), rank = name => (order.includes(name) ? order.indexOf(name) : order.length);
  const given = await overridesOf(place, preset);
  const all = await Promise.all(offered(place, properties, preset, given).sort((a, b) => rank(a) - rank(b)).map(name => {
    const {initial, ...overrides} = given[name] ?? {};
    return schemaInput(place, name, {...properties[name], isMain: order.includes(name), ...overrides}, place.record ? place.record[name] : initial);
  }));
  if (!place.record) await preset.connect?.(Object.fromEntries([...named, ...all].map(input => [input.name, input])), place);
  return withFolds(place, all, order);
}
