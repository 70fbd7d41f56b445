// SPDX-License-Identifier: Apache-2.0
// What is said above the page about the last action. It outlasts the change of page that the action causes.
import {h} from "./dom.js";

export const messages = h("div", {className: "messages", role: "status"});

/** kind: "" or "warn". */
export function announce(kind, ...content) {
  const message = h("div", {className: `notice ${kind}`}, h("p", null, content));
  if ([...messages.children].some(other => other.isEqualNode(message))) return;
  messages.append(message);
  message.scrollIntoView({block: "nearest"});
}

export const clearMessages = () => messages.replaceChildren();
