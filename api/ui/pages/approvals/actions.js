// SPDX-License-Identifier: Apache-2.0
// The buttons of a held request. Each has a `name`, so that live() replaces it by another button instead of changing only its text.
import {again, h} from "../../base/dom.js";
import {askInbox, loadRequest, noteRequest} from "../../base/inbox.js";
import {announce} from "../../base/messages.js";
import {action, asked, button, notice, panel, problem} from "../../base/parts.js";
import {policyNamespace} from "../../base/rights.js";
import {wrappingTokens} from "../../base/session.js";
import {unwrap, unwrappedView} from "../../base/unwrapped.js";
import {requesterOf} from "./wording.js";

const READING = ["read", "list", "scan"];

export const approving = ({accessor}) => button("Approve", async () => {
  const {warnings} = await askInbox("POST", "sys/control-group/authorize", {body: {accessor}});
  if (!warnings?.length) announce("", "Your approval was recorded.");
  again();
}, {name: "approve", kind: "main", image: "check"});

const deny = (accessor, reason) => askInbox("POST", "sys/approvals/deny", {body: {accessor, reason}}).then(again);

export const denying = request => button("Deny", async () => {
  const reason = await asked("Reason", {name: "reason", required: false, maxLength: 500, placeholder: "Optional: why not"},
    {title: `Deny the request of ${requesterOf(request)}?`, about: "This is final, even if others approve. The requester sees your name and reason.", verb: "Deny", kind: "danger full"});
  if (reason !== null) await deny(request.accessor, reason.trim());
}, {name: "deny", kind: "danger", asks: null});

export const cancelling = ({accessor}) => button("Cancel the request", () => deny(accessor, ""), {name: "cancel", kind: "quiet danger",
  asks: ["Cancel this request?", {about: "It will never run, and the approvals so far are lost.", verb: "Cancel the request"}]});

/** Asks for the token of a request that another session has made. Unwrapping the wrong token would execute another request. */
async function pastedToken({accessor}) {
  const token = (await asked("Wrapping token", {name: "token", type: "password"},
    {title: "This request was made elsewhere", about: "Paste the wrapping token that you got there."}))?.trim();
  if (!token) return null;
  const {data} = await askInbox("POST", "sys/wrapping/lookup", {token: null, body: {token}});
  if (data.approval?.accessor !== accessor) throw new Error("This wrapping token belongs to something else. It has not been used.");
  return token;
}

function collectedView(request, answer, page) {
  const isRead = READING.includes(request.request_operation);
  return [notice(isRead ? "warn" : "", h("p", null, h("strong", null, "The request was executed."), answer && " Its answer is shown only once: copy what you need now.")),
    answer && panel(null, unwrappedView(answer, `the response of ${request.request_path}`)), page && h("div", {className: "actions"}, action("Back to where you asked", `/ui/${page}`))];
}

/** An approval is used up even if the request then fails. If the response was lost, the request may have succeeded. */
async function showFailure(error, accessor, places) {
  places.outcome.replaceChildren(problem(error));
  if (await loadRequest(accessor).catch(() => true)) return;
  const doubt = error.status < 500 ? "" : " It may have been executed: check that first.";
  places.outcome.append(notice("plain", h("p", null, `This request cannot run again.${doubt} To try once more, ask for a new approval.`)));
  places.request.remove();
}

/** The outcome is shown outside the refreshing part of the page, which finds the request gone as soon as it runs. */
export function collecting(request, places) {
  const {accessor} = request;
  const collect = async () => {
    const entry = wrappingTokens.get(accessor), token = entry?.token ?? await pastedToken(request);
    if (!token) return null;
    places.outcome.replaceChildren();
    try {
      places.outcome.replaceChildren(h("div", null, collectedView(request, await unwrap(token, await policyNamespace()), entry?.page)));
    } catch (error) {
      return showFailure(error, accessor, places);
    }
    places.request.remove();
    return noteRequest(accessor, null);
  };
  return button(READING.includes(request.request_operation) ? "Collect the answer" : "Run the request", collect, {name: "collect", kind: "main"});
}
