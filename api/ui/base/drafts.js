// SPDX-License-Identifier: Apache-2.0
// Unsaved changes survive navigation and a new login. A changed form is stored as it is, with the record that it started from,
// and replaces the fresh form when its page is shown again. Drafts may hold secrets, so they are stored only in memory.
//
// Drafts belong to the person who typed them, and so does what was shown once: another person's login discards both.
import {again, h} from "./dom.js";
import {announce, clearMessages} from "./messages.js";
import {forgetOnce, lockTray} from "./once.js";
import {session} from "./session.js";

const kept = new Map(); // "address name" → element
const states = new WeakMap(); // element → {isChanged(), discard()}
let owner = null; // the last person who was logged in

/** Marks an element to be saved as a draft while state.isChanged(). The name must be unique on its page. */
export function keepsDraft(name, element, state) {
  element.dataset.draft = name;
  states.set(element, state);
  return element;
}

const formsIn = page => [...page.querySelectorAll("[data-draft]")];
const changedIn = page => formsIn(page).filter(element => states.get(element).isChanged());

/** Whether the last person can log in again. After a token without an entity has ended, every login is somebody else's. */
export const ownerCanReturn = () => Boolean(owner?.startsWith("entity "));

export const hasDrafts = () => kept.size > 0 || changedIn(document).length > 0;

/** Saves the drafts of the page at `address`. Call it before that page is replaced. */
export function keepDrafts(page, address) {
  const changed = changedIn(page);
  for (const element of changed) kept.set(`${address} ${element.dataset.draft}`, element);
  if (changed.length > 0 && address !== location.hash)
    announce("warn", "Your unsaved changes are kept in this tab: ", h("a", {href: address}, page.querySelector("h1:not(.tray *)").textContent));
}

function restoredNotice(element) {
  const discard = () => {
    states.get(element).discard();
    again();
  };
  return h("div", {className: "notice warn restored", role: "status"},
    h("p", null, "Your unsaved changes were restored."), h("button", {type: "button", className: "quiet", onclick: discard}, "Discard them"));
}

/**
 * Discards the last person's drafts and unsaved secrets if another has logged in. Call it between keepDrafts() and restoreDrafts().
 * person: who is logged in now; null if nobody is, or if that is not known.
 */
export function changePerson(person) {
  if (person && owner && person !== owner) {
    kept.clear();
    forgetOnce();
    clearMessages();
  }
  owner = person ?? owner;
  lockTray(owner !== person);
}

/** Puts saved drafts back into the page. A page that the token may not see has no form, and so shows no draft. */
export function restoreDrafts(page, person) {
  if (person !== owner) return;
  for (const fresh of formsIn(page)) {
    const key = `${location.hash} ${fresh.dataset.draft}`, element = kept.get(key);
    if (!element) continue;
    kept.delete(key);
    fresh.replaceWith(element);
    for (const said of element.querySelectorAll(".said")) said.replaceChildren(); // clear old messages, such as the error that ended the session
    element.closest("details")?.setAttribute("open", "");
    if (!element.querySelector(".restored")) element.prepend(restoredNotice(element));
  }
}

addEventListener("beforeunload", event => {
  if ((session.token || session.hasEnded) && !session.isLeaving && hasDrafts()) event.preventDefault();
});
