// SPDX-License-Identifier: Apache-2.0
// Edits the fields of a secret, either as rows or as JSON.
import {blanksWarning} from "../../base/blanks.js";
import {h} from "../../base/dom.js";
import {icon} from "../../base/icons.js";
import {withLineEnds} from "../../base/inputs.js";
import {keepsNumbers} from "../../base/json.js";
import {counted, notice} from "../../base/parts.js";
import {parseTyped} from "../../base/typed_json.js";
import {parseDotenv} from "./dotenv.js";

/**
 * Returns whether the data can be edited as rows: all values are strings, and no key has a line break, which its input would
 * drop.
 */
const isFlat = data => Object.entries(data).every(([name, value]) => typeof value === "string" && /^[^\r\n]+$/.test(name));

const hasNumber = value => typeof value === "number" || (typeof value === "object" && Object.values(value ?? {}).some(hasNumber));

const LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"; // no URL, shell or file format needs to escape them
const GENERATED_LENGTH = 32; // 190 bits

/** Random numbers beyond the alphabet are dropped, so that all letters are equally likely. */
function generated() {
  const letters = [...crypto.getRandomValues(new Uint8Array(2 * GENERATED_LENGTH))].map(byte => LETTERS[byte % 64] ?? "").join("");
  return letters.length >= GENERATED_LENGTH ? letters.slice(0, GENERATED_LENGTH) : generated();
}

function row(name, value) {
  const key = h("input", {value: name, ariaLabel: "Key", placeholder: "Key", autocomplete: "off", spellcheck: false});
  const text = h("textarea", {value, ariaLabel: "Value", placeholder: "Value", rows: Math.min(12, value.split("\n").length), spellcheck: false});
  const generate = h("button", {type: "button", className: "quiet", ariaLabel: "Generate a value", onclick() {
    text.value = generated();
    warn();
    text.focus(); // the focus unmasks the value
  }}, "Generate");
  const remove = h("button", {type: "button", className: "quiet", ariaLabel: "Remove this field", onclick() {
    const others = element.nextElementSibling ?? element.previousElementSibling ?? element.parentElement.nextElementSibling;
    element.remove();
    others?.querySelector("input, button")?.focus();
  }}, "Remove");
  const warning = h("small", {className: "blanks", role: "status"});
  const warn = () => (warning.textContent = `${blanksWarning("key", key.value)} ${blanksWarning("value", text.value)}`.trim());
  const element = h("div", {className: "pair", oninput: warn}, key, text, h("div", null, generate, remove), warning);
  warn();
  return Object.assign(element, {read: () => [key.value, withLineEnds(text.value, value)]});
}

/** Adds the fields of a .env file to the rows, replacing rows with the same keys. Returns a notice for the user. */
function importInto(rows, text) {
  try {
    const fields = new Map(parseDotenv(text)), before = [...rows.children];
    const replaced = before.filter(one => fields.has(one.read()[0]));
    for (const one of [...replaced, ...before.filter(other => other.read().join("") === "")]) one.remove();
    for (const [name, value] of fields) rows.append(row(name, value));
    return notice("", h("p", null, `Imported ${counted(fields.size, "field")}.`, replaced.length > 0 && ` This replaces ${replaced.map(one => one.read()[0]).join(", ")}.`));
  } catch (error) {
    return notice("bad", h("p", null, `This cannot be imported as a .env file. ${error.message}`));
  }
}

/**
 * Keys are masked neither here nor in the audit log. So a .env file that is pasted or dropped into a key field is imported
 * instead.
 */
function importer(rows) {
  const said = h("div", {className: "said"}), take = text => said.replaceChildren(importInto(rows, text));
  const intercept = event => {
    const text = (event.clipboardData ?? event.dataTransfer).getData("text/plain");
    if (event.target.tagName !== "INPUT" || !/[=\r\n]/.test(text.trim())) return;
    event.preventDefault();
    take(text);
  };
  const file = h("input", {type: "file", hidden: true, ariaLabel: ".env file", async onchange() {
    if (file.files[0]) take(await file.files[0].text());
    file.value = "";
  }});
  Object.assign(rows, {onpaste: intercept, ondrop: intercept});
  return [h("button", {type: "button", className: "quiet", onclick: () => file.click()}, "Import a .env file"), file, said];
}

function asFields(data) {
  const rows = h("div", {className: "pairs"});
  const add = (name = "", value = "") => rows.append(row(name, value));
  for (const [name, value] of Object.entries(data)) add(name, value);
  if (Object.keys(data).length === 0) add();
  const more = h("button", {type: "button", className: "quiet", onclick() {
    add();
    rows.lastChild.querySelector("input").focus();
  }}, icon("plus"), "Add a field");
  return {element: h("div", null, rows, h("div", {className: "actions"}, more, importer(rows))), read() {
    const given = [...rows.children].map(one => one.read()).filter(([name, value]) => name !== "" || value !== "");
    const names = given.map(([name]) => name);
    const twice = [...Map.groupBy(names, String).values()].find(same => same.length > 1)?.[0];
    if (names.includes("")) throw new Error("One of the values has no key.");
    if (given.some(([name, value]) => /=./.test(name) && value === "" && !Object.hasOwn(data, name)))
      throw new Error('A key looks like NAME=value. Keys are not secret: put the value under "Value".');
    if (twice !== undefined) throw new Error(`The key "${twice}" appears twice.`);
    return Object.fromEntries(given);
  }};
}

function asJson(data) {
  const input = h("textarea", {rows: 12, value: JSON.stringify(data, null, 2), ariaLabel: "JSON", spellcheck: false});
  return {element: input, read() {
    const given = parseTyped(input.value);
    if (given === null || typeof given !== "object" || Array.isArray(given)) throw new Error("A secret must be a JSON object: { \"key\": \"value\" }.");
    if (!keepsNumbers && hasNumber(given)) throw new Error("This browser might round the numbers in this secret. Use a newer one, or the command line.");
    return given;
  }};
}

/** Returns the "data" input of a form. Its read() throws if the typed content is invalid. */
export function editor(data) {
  const said = h("p", {className: "refused", role: "alert"});
  let now = isFlat(data) ? asFields(data) : asJson(data);
  const place = h("div", {className: "masked"}, now.element); // a value is unmasked only while it is being edited
  const json = h("input", {type: "checkbox", checked: !isFlat(data), onchange() {
    said.textContent = "";
    try {
      const given = now.read();
      if (!json.checked && !isFlat(given)) throw new Error("Some values are not strings, or some keys are not one line, so they can only be edited as JSON.");
      now = json.checked ? asJson(given) : asFields(given);
      place.replaceChildren(now.element);
    } catch (error) {
      json.checked = !json.checked;
      said.textContent = error.message;
    }
  }});
  const show = h("input", {type: "checkbox", onchange: () => place.classList.toggle("masked", !show.checked)});
  return {
    name: "data",
    element: h("div", null, h("div", {className: "actions"},
      h("label", {className: "check"}, json, "JSON"), h("label", {className: "check"}, show, "Show all values")), said, place),
    read: () => now.read(),
  };
}
