// SPDX-License-Identifier: Apache-2.0
// Form inputs. Each is {name, label, element, input, read()}. Besides the properties of its element, each takes the options
// value, help, required and when(values). when() decides whether the input is shown and sent.
import {h} from "./dom.js";
import {listing, matches, wordsOf} from "./list.js";
import {choice, field, labelParts} from "./parts.js";

function labelled(make, read) {
  return (name, label, {help, required, when, ...properties} = {}) => {
    const input = make({name, ariaRequired: required ? "true" : null, ...properties});
    return {name, label, input, required, when, element: field(label, input, help), read: () => read(input.value)};
  };
}

const line = ({value, ...properties}) => h("input", {autocomplete: "off", spellcheck: false, value: value ?? "", ...properties});
const area = ({value, ...properties}) => h("textarea", {rows: 4, spellcheck: false, value: value ?? "", ...properties});

export const text = labelled(line, typed => typed.trim());
export const password = labelled(properties => line({type: "password", autocomplete: "new-password", ...properties}), typed => typed);
export const textArea = labelled(area, typed => typed);
export const exactText = labelled(line, typed => typed);

/** A list with an item on each line. */
export const lines = labelled(({value, ...properties}) => area({rows: 2, value: value?.join("\n"), ...properties}),
  typed => typed.split("\n").map(one => one.trim()).filter(Boolean));

/** A textarea turns every line ending into \n. This restores the line endings that `before` had. */
export function withLineEnds(text, before) {
  if (text === before.replace(/\r\n?/g, "\n")) return before;
  return /\r\n/.test(before) && !/[^\r]\n/.test(before) ? text.replaceAll("\n", "\r\n") : text;
}

/** A list whose items may have several lines, such as SQL statements. Each has its own text area; `input` is the first. */
export function textAreas(name, label, {value, help, required, rows = 4} = {}) {
  const given = value?.length > 0 ? value : [""];
  const item = (content, n) => area({name, rows, value: content, ariaLabel: n === 0 ? label : `${label}, ${n + 1}`});
  const areas = h("div", {className: "areas"}, given.map(item));
  const add = () => areas.appendChild(item("", areas.children.length)).focus();
  return {
    name, label, required, input: areas.firstChild,
    element: h("fieldset", null, h("legend", null, label), areas, help && h("small", null, help),
      h("div", {className: "actions"}, h("button", {type: "button", className: "quiet", ariaLabel: `Add another to ${label}`, onclick: add}, "Add another"))),
    read: () => [...areas.children].map((one, n) => withLineEnds(one.value, given[n] ?? "")).filter(one => one.trim() !== ""),
    describe: items => (items ?? []).join("\n\n"),
  };
}

/** Returns a function that fills in a value, unless the user has typed one of their own. That disables the `guides`, which no longer apply. */
export function suggester({input}, guides = []) {
  let last = input.value;
  const isTyped = () => ![last, ""].includes(input.value);
  input.addEventListener("input", () => {
    for (const guide of guides) guide.input.disabled = isTyped();
  });
  return value => {
    if (isTyped()) return;
    input.value = value;
    last = input.value;
  };
}

/** A list of short items, separated by commas. */
export const commaList = labelled(({value, ...properties}) => line({value: value?.join(", "), ...properties}), typed => typed.split(/[\s,]+/).filter(Boolean));

const UNITS = [["h", 3600], ["m", 60], ["s", 1]];

/** 5400 → "90m". 0 means "not set" nearly everywhere, so it becomes the empty string. */
export function durationText(seconds) {
  if (seconds <= 0) return String(seconds || "");
  const [unit, length] = UNITS.find(([, of]) => seconds % of === 0) ?? UNITS.at(-1);
  return `${seconds / length}${unit}`;
}

/** value: seconds, or a text like "1h". 0 is shown as empty, and empty is read as "". */
export const timeSpan = (name, label, {value, ...options} = {}) => text(name, label, {value: value > 0 ? durationText(value) : value || "", ...options});

/** options: [[value, text]] or [value] */
export const select = (name, label, options, more) => labelled(({value, ...properties}) => choice(options, value, properties), chosen => chosen)(name, label, more);

/** An input for one name of a listing: a drop-down if the listing is complete, otherwise a text field. */
export function nameFrom(name, label, {names, refused}, options) {
  if (!refused && names.length > 0) return select(name, label, names, options);
  return text(name, label, {required: true, value: names[0], help: names.length > 1 && `Your policies name ${names.join(", ")}`, ...options});
}

export function check(name, label, {value = false, when, help} = {}) {
  const input = h("input", {type: "checkbox", name, checked: value});
  return {name, label, input, when, element: h("label", {className: "check"}, input, help ? h("span", null, labelParts(input, label, help)) : label), read: () => input.checked};
}

const MANY = 20; // longer lists of choices get a filter

/** A multiple choice. all: [[value, text]] or [value]. Chosen values that are not in `all` are still offered. */
export function choices(name, label, all, chosen = [], {help, required} = {}) {
  const texts = new Map([...chosen.map(value => [value, value]), ...all.map(one => [one].flat()).map(([value, shown = value]) => [value, shown])]);
  const boxes = [...texts].map(([value, shown]) => {
    const box = h("input", {type: "checkbox", checked: chosen.includes(value)});
    return {value, box, element: h("label", {className: "check"}, box, h("span", null, shown))};
  });
  const filter = h("input", {type: "search", placeholder: "Filter", ariaLabel: `Filter ${label}`, onkeydown: ({key}) => key !== "Enter", oninput() {
    for (const {element} of boxes) element.hidden = !matches(element.textContent, wordsOf(filter.value));
  }});
  return {
    name, label, required, input: boxes[0]?.box,
    element: h("fieldset", {name}, h("legend", null, label), boxes.length > MANY && filter,
      boxes.length > 0 ? h("div", {className: "many"}, boxes.map(({element}) => element)) : h("small", null, "There are none to choose from yet."),
      help && h("small", null, help)),
    read: () => boxes.filter(({box}) => box.checked).map(({value}) => value),
    describe: values => (values ?? []).map(value => texts.get(value) ?? value).sort().join("\n"),
  };
}

/**
 * A choice of all policies except `default`, which logins get anyway. If the token may not list policies, the user types them.
 */
export async function policyChoices(name, chosen, {label = "Policies", without, suggested} = {}) {
  const {names, refused} = await listing("sys/policies/acl");
  if (refused) return commaList(name, label, {value: chosen, help: "Separated by commas. You may not list the policies that exist"});
  return choices(name, label, names.filter(one => !["default", "root", without].includes(one)), chosen ?? names.filter(one => one === suggested));
}

/** Collapses rarely needed inputs under a summary line. */
export const folded = (summary, inputs) => ({inputs, element: h("details", {className: "fold"}, h("summary", null, summary), inputs.map(({element}) => element))});
