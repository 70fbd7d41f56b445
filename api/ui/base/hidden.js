// SPDX-License-Identifier: Apache-2.0
// Secret values are hidden until the user reveals them, and can be copied without being shown.
import {withBlanksMarked} from "./blanks.js";
import {h} from "./dom.js";
import {download} from "./download.js";
import {textOf} from "./json.js";
import {copier, table} from "./parts.js";

function row([name, of], isOpen) {
  const text = textOf(of), key = withBlanksMarked(name);
  if (isOpen) return {cells: [key, h("code", {className: "value"}, withBlanksMarked(text)), h("div", {className: "actions"}, copier(() => text, "Copy", name))]};
  const dots = h("span", {className: "dots"}, "••••••••");
  const shown = h("code", {className: "value"}, dots);
  const show = h("button", {type: "button", className: "quiet", ariaLabel: `Show ${name}`, onclick() {
    const isShown = this.textContent === "Hide";
    shown.replaceChildren(...(isShown ? [dots] : text === "" ? [h("span", {className: "nothing"}, "empty")] : h("span", null, withBlanksMarked(text)).childNodes));
    this.textContent = isShown ? "Show" : "Hide";
    this.ariaLabel = `${this.textContent} ${name}`;
  }}, "Show");
  return {show, cells: [key, shown, h("div", {className: "actions"}, saver(name, text), show, copier(() => text, "Copy", name))]};
}

/** Offers a download for a multi-line value, which is usually a file. */
const saver = (name, text) => text.includes("\n") && h("button", {type: "button", className: "quiet", ariaLabel: `Download ${name}`, onclick: () => download(name, text)}, "Download");

/**
 * Renders all fields of a secret. `open` names the fields that are not secret, which come first. `actions` are further buttons
 * for the whole secret.
 */
export function hiddenValues(data, {open = [], actions} = {}) {
  const rank = ([name]) => (open.includes(name) ? 0 : 1);
  const rows = Object.entries(data).sort((a, b) => rank(a) - rank(b)).map(one => row(one, rank(one) === 0));
  const secrets = rows.filter(({show}) => show);
  const all = h("button", {type: "button", className: "quiet", onclick() {
    const wanted = this.textContent === "Show all" ? "Show" : "Hide";
    for (const {show} of secrets) if (show.textContent === wanted) show.click();
    this.textContent = wanted === "Show" ? "Hide all" : "Show all";
  }}, "Show all");
  return [table(["Key", "Value", ""], rows.map(({cells}) => cells)),
    h("div", {className: "actions"}, secrets.length > 1 && all, copier(() => JSON.stringify(data, null, 2), "Copy as JSON"), actions)];
}
