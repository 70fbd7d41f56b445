// SPDX-License-Identifier: Apache-2.0
// Key shares: the form that sets their number, and the view that shows them a single time.
import {h} from "./dom.js";
import {download} from "./download.js";
import {hiddenValues} from "./hidden.js";
import {guarded, markSaved} from "./once.js";
import {button, field, notice} from "./parts.js";
import {publicKey} from "./pgp.js";

/**
 * Returns the form's fields and order(), which gives the choices as {shares, threshold, keys}. `keys` holds the owners' PGP keys,
 * or is undefined.
 */
export function sharesForm() {
  const number = (name, value) => h("input", {name, type: "number", min: 1, max: 255, value});
  const made = number("shares", 5), needed = number("threshold", 3);
  const files = h("input", {name: "pgp_keys", type: "file", multiple: true, onchange() {
    if (files.files.length > 0) made.value = files.files.length;
  }});
  return {
    elements: [field("Shares", made, "How many people get a share"), field("Threshold", needed, "How many shares are needed together"),
      h("details", null, h("summary", null, "Encrypt each share for its owner"),
        field("PGP public keys", files, "One file per person. Only the owner can then read the share"))],
    async order() {
      const chosen = [...files.files];
      return {shares: made.valueAsNumber, threshold: needed.valueAsNumber, owners: chosen.map(file => file.name),
        keys: chosen.length > 0 ? await Promise.all(chosen.map(publicKey)) : undefined};
    },
  };
}

/** Shows `shares` ([[name, share]]) and `others` for the user to save; the UI never stores them. what: as in once.js. "Continue" calls onward(). */
export function sharesView(shares, {what, others = [], owners = [], warning, advice, onward}) {
  const named = shares.map(([name, share], n) => [owners[n] ? `${name}, ${owners[n]}` : name, share]);
  const all = [...named, ...others];
  const kept = h("input", {type: "checkbox", name: "kept", onchange: () => (next.disabled = !kept.checked)});
  const [next] = button("Continue", () => {
    markSaved(next);
    return onward();
  }, {kind: "main", disabled: true});
  return guarded(what,
    h("h1", null, "Save these keys now"),
    notice("warn", h("p", null, `They are shown only once and cannot be recovered. ${warning}`)),
    owners.length > 0 && h("p", null, "Each is encrypted for the owner of the PGP key, who reads it with ", h("code", null, "base64 -d | gpg -d"), "."),
    hiddenValues(Object.fromEntries(all)),
    h("div", {className: "actions"}, button("Download all", () => download("coffer-keys.txt", `${all.map(one => one.join(": ")).join("\n")}\n`), {type: "button"}),
      named.map(([name, share], n) => button(`Download ${n + 1}`, () => download(`coffer-key-${n + 1}.txt`, `${name}: ${share}\n`), {type: "button", kind: "quiet"}))),
    h("p", null, `Give each key to a different person. ${advice}`),
    h("label", {className: "check"}, kept, others.length > 0 ? "I have stored the keys and the token" : "I have stored the keys"),
    next);
}
