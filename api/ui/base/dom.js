// SPDX-License-Identifier: Apache-2.0
/** Characters that are not seen, but turn or hide what stands around them. They are shown by their numbers. */
const UNSEEN = /([\u061c\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069\ufeff])/;

const nameOf = character => `U+${character.codePointAt(0).toString(16).toUpperCase().padStart(4, "0")}`;

/** A text as it is, also where it has characters that would make it look like another. */
export function seen(child) {
  if (typeof child !== "string" || !UNSEEN.test(child)) return child;
  return child.split(UNSEEN).map(part => (UNSEEN.test(part) ? h("mark", {title: "an invisible character"}, nameOf(part)) : part));
}

/**
 * An element: h("a", {href: "#/"}, "text", child, [children]). Texts stay texts: nothing that comes from the server is
 * ever read as markup. What is null or false is left out.
 */
export function h(name, properties, ...children) {
  const element = document.createElement(name);
  for (const [key, value] of Object.entries(properties ?? {})) {
    if (key in element) element[key] = value;
    else element.setAttribute(key, value);
  }
  element.append(...children.flat(Infinity).filter(child => child != null && child !== false).flatMap(seen));
  return element;
}

/** The address of a page: link("kv", "secret/a b", {version: 2}) is "#/kv/secret/a%20b?version=2". */
export function link(page, path = "", query = {}) {
  const asked = new URLSearchParams(query).toString();
  return `#/${page}/${path.split("/").map(encodeURIComponent).join("/")}${asked && `?${asked}`}`;
}

/** Goes to a page; to the one that is open: shows it anew. */
export function go(address) {
  if (location.hash === address) again();
  else location.hash = address;
}

export function again() {
  dispatchEvent(new Event("hashchange"));
}
