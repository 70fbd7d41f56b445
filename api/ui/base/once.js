// SPDX-License-Identifier: Apache-2.0
// The guard for what the server shows only once: private keys, key shares, credentials and wrapped secrets. Until the user says
// that such a value is saved, it stays on the screen. If its element is removed from the page, the element moves to a tray above
// that page and all later ones. The browser asks before a reload, because the value is stored only in memory.
import {h} from "./dom.js";
import {session} from "./session.js";

/** The tray is shown above every page. */
export const tray = h("div", {className: "tray"});

const unsaved = new Map(); // guarded element → its name in a sentence
let isLocked = false;

const isPersonal = element => element.dataset.once === "personal"; // obtained with a login
const belongsInTray = element => element && !(isLocked && isPersonal(element));

/** Moves guarded elements that were removed from the page into the tray, and drops the tray's entries that are saved or locked. */
function rescue() {
  for (const fold of [...tray.children]) if (!belongsInTray(fold.querySelector("[data-once]"))) fold.remove();
  for (const [element, what] of unsaved)
    if (belongsInTray(element) && !element.isConnected && !tray.contains(element))
      tray.append(h("details", {className: "notice warn"}, h("summary", null, `Not saved yet, and shown only once: ${what}`), element));
}

/** A locked tray leaves out what was obtained with a login. Hiding that would not do: anybody can read or save a page's source. */
export function lockTray(locked) {
  isLocked = locked;
  rescue();
}

const removals = new MutationObserver(rescue);

/** Ends the guard of the shownOnce() element around `node`. */
export function markSaved(node) {
  const element = node.closest("[data-once]");
  if (!unsaved.delete(element)) return;
  element.removeAttribute("data-once");
  element.querySelector(":scope > .once")?.remove();
  rescue();
  if (unsaved.size === 0) removals.disconnect();
}

/** Guards content that has its own way to call markSaved(). what: its name in a sentence, "the private key of shop.example.com". */
export function guarded(what, ...content) {
  const element = h("div", {"data-once": session.token ? "personal" : "anonymous"}, content);
  unsaved.set(element, what);
  removals.observe(document.body, {childList: true, subtree: true});
  setTimeout(rescue); // the user may have left the page before the server answered
  return element;
}

/** Guards content, and adds the button that ends the guard. */
export const shownOnce = (what, ...content) => guarded(what, content, h("div", {className: "actions once"},
  h("button", {type: "button", onclick: ({target}) => markSaved(target)}, "I have saved it"), h("small", null, "Until then, it stays in this tab.")));

/** Like place.replaceChildren(), but guarded elements stay, below the new content. */
export const replaceResult = (place, ...content) => place.replaceChildren(...h("div", null, content, [...place.querySelectorAll("[data-once]")]).childNodes);

/** Returns the names of the guarded elements that are not saved yet. */
export const unsavedOnce = () => [...unsaved.values()];

/** Discards the guarded elements that were obtained with a login. */
export function forgetOnce() {
  for (const element of [...unsaved.keys()].filter(isPersonal)) {
    markSaved(element);
    element.remove();
  }
}

addEventListener("beforeunload", event => {
  if (unsaved.size > 0 && !session.isLeaving) event.preventDefault();
});
