// SPDX-License-Identifier: Apache-2.0
// Line-by-line differences between two texts, or between two objects whose values are texts.
import {h} from "./dom.js";
import {isSame, textOf} from "./json.js";
import {badge, panel} from "./parts.js";

const CELLS_MAX = 4e6; // above this table size, the whole changed region is shown as one change
const AROUND = 3; // unchanged lines of context around a change

/** lengths[i][j] is the length of the longest common subsequence of the lines from before[i] and from after[j] on. */
function commonLengths(before, after) {
  const lengths = Array.from({length: before.length + 1}, () => new Uint32Array(after.length + 1));
  for (let i = before.length - 1; i >= 0; i--)
    for (let j = after.length - 1; j >= 0; j--)
      lengths[i][j] = before[i] === after[j] ? lengths[i + 1][j + 1] + 1 : Math.max(lengths[i + 1][j], lengths[i][j + 1]);
  return lengths;
}

function middle(before, after) {
  if (before.length * after.length > CELLS_MAX)
    return [...before.map(line => ["removed", line]), ...after.map(line => ["added", line])];
  const lengths = commonLengths(before, after);
  const changes = [];
  for (let i = 0, j = 0; i < before.length || j < after.length;) {
    if (i < before.length && j < after.length && before[i] === after[j]) {
      changes.push(["same", before[i++]]);
      j++;
    } else if (j === after.length || (i < before.length && lengths[i + 1][j] >= lengths[i][j + 1])) {
      changes.push(["removed", before[i++]]);
    } else {
      changes.push(["added", after[j++]]);
    }
  }
  return changes;
}

/** [["same" | "added" | "removed", line]] */
export function changedLines(before, after) {
  const [old, now] = [before, after].map(text => (text === "" ? [] : text.split("\n")));
  let start = 0, end = 0;
  while (start < Math.min(old.length, now.length) && old[start] === now[start]) start++;
  while (end < Math.min(old.length, now.length) - start && old.at(-1 - end) === now.at(-1 - end)) end++;
  const same = lines => lines.map(line => ["same", line]);
  return [...same(old.slice(0, start)), ...middle(old.slice(start, old.length - end), now.slice(start, now.length - end)), ...same(old.slice(old.length - end))];
}

const SIGNS = {same: "  ", added: "+ ", removed: "− "};

/** Renders the changed lines of a text, with some context. */
export function differenceOf(before, after) {
  const lines = changedLines(before, after);
  const isNear = lines.map(() => false);
  for (const [n, [kind]] of lines.entries()) if (kind !== "same") isNear.fill(true, Math.max(0, n - AROUND), n + AROUND + 1);
  const shown = lines.map(([kind, line], n) => {
    if (isNear[n]) return h("div", {className: kind}, SIGNS[kind], line);
    return n === 0 || isNear[n - 1] ? h("div", {className: "skipped"}, "⋯") : null;
  });
  return h("pre", {className: "difference"}, shown);
}

/** A string is quoted beside a value of another type, or "5432" would look like 5432. */
function textsOf(values) {
  const isMixed = values.some(one => one !== undefined && typeof one !== "string");
  return values.map(one => (isMixed && typeof one === "string" ? JSON.stringify(one) : textOf(one)));
}

/** The fields that differ between two secrets. */
export function changedFields(before, after) {
  const [old, now] = [before, after].map(fields => new Map(Object.entries(fields)));
  const names = [...new Set([...old.keys(), ...now.keys()])].filter(name => !isSame(old.get(name), now.get(name)) || old.has(name) !== now.has(name));
  if (names.length === 0) return h("p", null, "There are no differences.");
  return names.map(name => panel(null, h("h3", null, name, " ", !old.has(name) ? badge("added", "good") : !now.has(name) ? badge("removed", "bad") : null),
    differenceOf(...textsOf([old.get(name), now.get(name)]))));
}
