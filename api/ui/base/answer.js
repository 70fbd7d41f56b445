// SPDX-License-Identifier: Apache-2.0
// Renders a server response from any endpoint.
import {revokeAt, write} from "./api.js";
import {h} from "./dom.js";
import {download} from "./download.js";
import {textOf} from "./json.js";
import {markSaved} from "./once.js";
import {button, copier, countdown, notice, table} from "./parts.js";

/** Renders one value. A click selects all of it. */
export function value(of) {
  if (of === null || of === undefined || of === "") return h("span", {className: "nothing"}, "–");
  return h("code", {
    className: "value",
    onclick() {
      if (getSelection().isCollapsed) getSelection().selectAllChildren(this);
    },
  }, textOf(of));
}

/** Renders an object as a table of names and values. */
export const values = object => table(["Name", "Value", ""], Object.entries(object).map(([name, of]) =>
  [name, value(of), of !== null && of !== "" && h("div", {className: "actions"}, copier(() => textOf(of), "Copy", name))]));

export const REVOKING = "Applications that use them lose access. If some cannot be ended, you are told how long they last.";

/** Renders a lease's countdown and its action buttons. */
export function lease({lease_id: id, lease_duration: seconds, renewable}) {
  const expiry = left => countdown(left, undefined, {before: "Expires in ", ended: "Expired"}), time = h("span", null, expiry(seconds));
  const what = h("div", {className: "actions lease"}, time,
    renewable && button("Renew", async () => {
      const renewed = await write("sys/leases/renew", {lease_id: id});
      time.replaceChildren(expiry(renewed.lease_duration));
    }, {type: "button", needs: "update sys/leases/renew"}),
    button("Revoke now", async () => {
      const warnings = await revokeAt("sys/leases/revoke", {lease_id: id});
      markSaved(what);
      what.replaceChildren(`The lease was revoked. ${warnings.length > 0 ? `Warning: ${warnings.join("; ")}` : "These credentials no longer work"}.`);
    }, {type: "button", kind: "danger", needs: "update sys/leases/revoke",
      asks: [`Revoke these credentials of ${id.replace(/\/[^/]*$/, "")}?`, {about: REVOKING, verb: "Revoke"}]}));
  return what;
}

/** Renders a whole response. item(key) returns the link for a key of a list, or null. */
export function answerView(answer, item = () => null) {
  if (answer === null) return notice("", h("p", null, "Done."));
  if (answer.file) return h("p", null, button(`Save the response (${answer.file.size.toLocaleString("en")} bytes)`, () => download("answer", answer.file), {type: "button"}));
  const {data, auth, wrap_info: wrapped} = answer;
  const rest = data || auth || wrapped ? data : "request_id" in answer ? null : answer;
  const {keys, ...others} = rest ?? {};
  const isList = Array.isArray(keys) && keys.every(key => typeof key === "string");
  return h("div", {role: "status"},
    answer.lease_id && lease(answer),
    isList && h("ul", {className: "known"}, keys.map(key => h("li", null, item(key) ? h("a", {href: item(key)}, key) : key))),
    Object.keys(isList ? others : rest ?? {}).length > 0 && values(isList ? others : rest),
    auth && values(auth),
    wrapped && values(wrapped),
    !rest && !auth && !wrapped && notice("", h("p", null, "Done.")));
}
