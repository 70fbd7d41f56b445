// SPDX-License-Identifier: Apache-2.0
// Unwraps a secret that somebody has shared. Only the wrapping token is needed, and unwrapping uses it up.
import {h, link} from "../base/dom.js";
import {logo} from "../base/icons.js";
import {button, field, notice} from "../base/parts.js";
import {session} from "../base/session.js";
import {unwrap, unwrappedView} from "../base/unwrapped.js";

const USED = "This token has expired or was already used. If you did not use it, somebody else may have seen the secret: tell the person who sent it.";

/** Unwraps the token, and shows the secret in place of `page`. */
export async function openIn(page, token) {
  const answer = await unwrap(token).catch(error => {
    throw error.isTokenInvalid ? new Error(USED) : error;
  });
  page.replaceWith(h("section", {className: "panel keys"}, h("h1", null, "Your secret"), notice("warn", h("p", null, "Copy what you need now: it cannot be opened again.")), unwrappedView(answer)));
}

export default function unwrapPage() {
  const token = h("input", {name: "token", type: "password", autocomplete: "off", spellcheck: false, "data-first": ""});
  const page = h("form", {className: "narrow"}, logo(), h("h1", null, "Open a secret"), h("p", null, "This works only once. Afterwards, the token is no longer valid."),
    field("Token", token), h("div", {className: "actions"}, button("Open", async () => {
      if (!token.value.trim()) throw new Error("Enter the token that you were sent.");
      await openIn(page, token.value.trim());
    }, {kind: "main wide"})), !session.token && h("p", {className: "other"}, h("a", {href: link("secrets")}, "Log in instead")));
  return page;
}
