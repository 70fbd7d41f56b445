// SPDX-License-Identifier: Apache-2.0
// What is unsaved in other tabs. A logout reloads every tab that is logged in, so such a tab holds a Web Lock while it has a draft
// or something that was shown once. The others see the lock even if its tab is frozen, and the browser frees it when the tab closes.
// Browsers have Web Locks only with HTTPS or on localhost.
import {hasDrafts} from "./drafts.js";
import {unsavedOnce} from "./once.js";
import {session} from "./session.js";

const LOCK_PREFIX = "unsaved ", OWN_LOCK = `${LOCK_PREFIX}${Math.random()}`;
let held = null; // resolving it frees the lock

function updateLock() {
  const isNeeded = session.token && (unsavedOnce().length > 0 || hasDrafts());
  if (!isNeeded) {
    held?.resolve();
    held = null;
  } else if (!held) {
    const lock = Promise.withResolvers();
    navigator.locks?.request(OWN_LOCK, () => lock.promise);
    held = lock;
  }
}

// Whatever makes or ends something unsaved is typed, or shows on the page.
addEventListener("input", updateLock);
new MutationObserver(updateLock).observe(document.body, {childList: true, subtree: true});

/** Resolves to whether a logout would discard something in another tab. */
export const isUnsavedElsewhere = async () => (await navigator.locks?.query())?.held.some(({name}) => name.startsWith(LOCK_PREFIX) && name !== OWN_LOCK);
