// SPDX-License-Identifier: Apache-2.0
// JSON that preserves numbers as written. JavaScript would round 1187654321098765432, and shorten 1.50.

/** False in browsers from before 2025, which have no way to write such a number. */
export const keepsNumbers = "rawJSON" in JSON;

const exact = (_, value, context) => (typeof value === "number" && keepsNumbers && context.source !== String(value) ? JSON.rawJSON(context.source) : value);

export const parse = text => JSON.parse(text, exact);

/** A string as it is, anything else as JSON. */
export const textOf = value => (typeof value === "string" ? value : JSON.stringify(value, null, 2) ?? "");

export const isSame = (a, b) => JSON.stringify(a ?? null) === JSON.stringify(b ?? null);

const isObject = of => typeof of === "object" && of !== null && !Array.isArray(of) && !JSON.isRawJSON?.(of);

/** Returns the JSON merge patch (RFC 7396) that turns `before` into `after`. Throws if there is none. */
export function mergePatch(before, after) {
  if (after === null) throw new Error("You may only patch this secret, and a patch cannot set a value to null.");
  if (!isObject(after)) return after;
  const old = new Map(isObject(before) ? Object.entries(before) : []);
  const removed = [...old.keys()].filter(key => !Object.hasOwn(after, key)).map(key => [key, null]);
  const changed = Object.entries(after).filter(([key, value]) => !old.has(key) || !isSame(old.get(key), value));
  return Object.fromEntries([...removed, ...changed.map(([key, value]) => [key, mergePatch(old.get(key), value)])]);
}
