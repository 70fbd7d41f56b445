// SPDX-License-Identifier: Apache-2.0
// JSON that a user has typed.
import {parse} from "./json.js";

const STRING_OR_BRACE = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[{}]/g;

/** JSON.parse() keeps only the last value of a repeated key. `text` is valid JSON. */
function refuseRepeatedKeys(text) {
  const objects = []; // the keys of each open object
  for (const [token, string, colon] of text.matchAll(STRING_OR_BRACE)) {
    if (token === "{") objects.push(new Set());
    if (token === "}") objects.pop();
    if (!colon) continue;
    const key = JSON.parse(string);
    if (objects.at(-1).has(key)) throw new Error(`The key "${key}" appears twice.`);
    objects.at(-1).add(key);
  }
}

/** Like parse(), with errors for the user. */
export function parseTyped(text) {
  let value;
  try {
    value = parse(text);
  } catch (error) {
    throw new Error(`This is not valid JSON: ${error.message}`);
  }
  refuseRepeatedKeys(text);
  return value;
}
