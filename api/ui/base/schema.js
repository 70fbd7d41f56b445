// SPDX-License-Identifier: Apache-2.0
// Inputs for what an operation takes, made out of its description (OpenAPI schemas).
import {h} from "./dom.js";
import {folded, textAreas, withLineEnds} from "./inputs.js";
import {parse, textOf} from "./json.js";

const HIDDEN = /(^|_)(password|passwd|bindpass|secret|secret_key|secret_id|token|pin)$/;
const LONG_ITEMS = /_statements$|pubkeys$|^pem_keys$/; // lists of SQL or PEM

const lines = text => text.split("\n").filter(line => line !== "");

/** What may be a text or something else: text, unless it is JSON of a list or an object. */
const anyOf = text => {
  try {
    return /^\s*[[{]/.test(text) ? parse(text) : text;
  } catch {
    return text;
  }
};

/** How a type is written in a field, and read from it; what it is when a field that had something is emptied. */
const TYPES = {
  name: {show: String, read: text => text, empty: ""},
  string: {show: String, read: text => text, empty: ""},
  integer: {show: textOf, read: text => text, empty: ""}, // also "1h": the server knows durations
  boolean: {show: String, read: text => text === "true", empty: false},
  array: {show: list => [list].flat().join("\n"), read: lines, empty: [], hint: "one per line"},
  objects: {show: textOf, read: parse, empty: [], hint: "a list in JSON"},
  object: {show: of => JSON.stringify(of, null, 2), read: parse, empty: {}, hint: "JSON"},
  any: {show: textOf, read: anyOf, empty: ""},
};

const isEmpty = of => of === undefined || of === null || of === "" || of === false || (typeof of === "object" && Object.keys(of).length === 0);

function inputFor(name, type, text) {
  if (type === "boolean")
    return h("select", {name}, ["", "true", "false"].map(option => h("option", {selected: option === text}, option)));
  if (HIDDEN.test(name)) return h("input", {name, type: "password", autocomplete: "off", value: text});
  if (type === "integer" || type === "name") return h("input", {name, autocomplete: "off", value: text});
  return h("textarea", {name, rows: Math.min(20, text.split("\n").length), spellcheck: false, value: text});
}

function longItemsInput(name, help, items) {
  const input = textAreas(name, name, {value: items, help, rows: 1});
  return {...input, read: () => (items.length > 0 || input.read().length > 0 ? input.read() : undefined)};
}

/**
 * An input as in inputs.js, with what it is for. `present`: what the server has. read() gives undefined where nothing was
 * there and nothing is given: that is not sent.
 */
export function schemaInput(name, {type = "any", description = ""}, present) {
  const items = type === "array" ? [present ?? []].flat() : [], hasObjects = items.some(item => typeof item === "object");
  if (type === "array" && !hasObjects && (LONG_ITEMS.test(name) || items.some(item => /[\r\n]/.test(item)))) return longItemsInput(name, description, items);
  const kind = TYPES[hasObjects ? "objects" : type] ?? TYPES.any;
  const before = present === undefined || present === null ? "" : kind.show(present);
  const input = inputFor(name, type, before);
  const help = [description, kind.hint && `(${kind.hint})`].filter(Boolean).join(" ");
  return {
    name, label: name, input,
    element: h("label", null, h("b", null, name), input, help && h("small", null, help)),
    read() {
      if (input.value === "") return before === "" ? undefined : kind.empty;
      return kind.read(withLineEnds(input.value, before));
    },
  };
}

/** Taken for the sake of old clients, as its description says. */
const isIdle = ({description = ""}, properties) => /^Old |without effect/i.test(description) || /^(?:The|A) former name of (\w+)/.exec(description)?.[1] in properties;

/** What is mostly filled in, in this order; anything else is folded while it has no value. */
const FIRST = ["name", "type", "plugin_name", "connection_url", "username", "password", "common_name", "alt_names", "policy",
  "policies", "token_policies", "db_name", "creation_statements", "credential_type", "policy_arns", "role_arns", "policy_document",
  "access_key", "secret_key", "region", "url", "userdn", "binddn", "bindpass", "oidc_discovery_url", "oidc_client_id", "oidc_client_secret",
  "default_role", "allowed_roles", "allowed_domains", "allow_subdomains", "allowed_users", "key_type", "plaintext", "ciphertext", "input",
  "signature", "public_key", "ttl", "default_ttl", "max_ttl", "token_ttl", "token_max_ttl", "description"];
const FEW = 8; // so many fields need no folding

/** Inputs for all properties that do something. */
export function schemaInputs(properties, present = {}) {
  const rank = name => (FIRST.includes(name) ? FIRST.indexOf(name) : FIRST.length);
  const all = Object.entries(properties).filter(([, schema]) => !isIdle(schema, properties)).sort(([a], [b]) => rank(a) - rank(b))
    .map(([name, schema]) => schemaInput(name, schema, present[name]));
  const isShown = ({name}) => all.length <= FEW || rank(name) < FIRST.length || !isEmpty(present[name]);
  const [shown, rest] = [all.filter(isShown), all.filter(one => !isShown(one))];
  return shown.length === 0 || rest.length === 0 ? all : [...shown, folded(`${rest.length} more settings`, rest)];
}
