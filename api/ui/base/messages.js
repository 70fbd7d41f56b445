// SPDX-License-Identifier: Apache-2.0
// Messages above the page about the last action. They survive the navigation that the action causes.
import {h} from "./dom.js";

export const messages = h("div", {className: "messages", role: "status"});

/** kind: "", "warn" or "bad". */
export function announce(kind, ...content) {
  const message = h("div", {className: `notice ${kind}`}, h("p", null, content));
  if ([...messages.children].some(other => other.isEqualNode(message))) return;
  messages.append(message);
  message.scrollIntoView({block: "nearest"});
}

/** Whether the last action has succeeded. A refusal to show its result must then not look like its failure. */
export const hasSuccess = () => messages.querySelector(".notice:not(.warn, .bad)") !== null;

export const clearMessages = () => messages.replaceChildren();
