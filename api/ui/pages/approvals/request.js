// SPDX-License-Identifier: Apache-2.0
// One held request: what it asks for, who has approved it, and what the user can do about it.
import {h, link} from "../../base/dom.js";
import {hiddenValues} from "../../base/hidden.js";
import {loadRequest} from "../../base/inbox.js";
import {live, slowingDown} from "../../base/live.js";
import {action, badge, copier, empty, head, notice, panel, table} from "../../base/parts.js";
import {session, wrappingTokens} from "../../base/session.js";
import {when} from "../../base/when.js";
import {approving, cancelling, collecting, denying} from "./actions.js";
import {askedAt, countOf, isCancelled, requesterOf, titleOf} from "./wording.js";

const TRAIL = [["Approvals", link("approvals")]];

const goneView = () => empty("This request no longer exists. It has been executed or revoked, or has expired.", action("All requests", link("approvals")));

// ---- The state, and the user's next step ----

const status = (kind, title, text, ...actions) => notice(kind, h("p", null, h("strong", null, title), " ", text), actions.length > 0 && h("div", {className: "actions"}, actions));

function pendingView(request) {
  const {own, can_approve: canApprove, needs} = request;
  if (!own && canApprove) return status("warn", `${requesterOf(request)} asks for your approval.`, "Check the request below first.", approving(request), denying(request));
  if (!own) return status("warn", "Pending.", `The request needs approval by ${needs}.`, denying(request));
  return status("warn", "Pending.", `Nothing has been read or changed yet. The request needs approval by ${needs}. This page updates itself.`,
    canApprove && approving(request), copier(() => location.href, "Copy the link for approvers"), cancelling(request));
}

function approvedView(request, places) {
  if (!request.own) return status("", "Approved.", `The request runs when ${requesterOf(request)} collects it.`, denying(request));
  return status("", "Approved.", "The request has not run yet. It runs once, when you press the button.", collecting(request, places), cancelling(request));
}

function deniedView(request) {
  const {person_name: name, reason, time} = request.denial;
  if (isCancelled(request)) return status("plain", "Cancelled.", ["The requester withdrew the request ", when(time), "."]);
  return status("bad", name ? `Denied by ${name}.` : "Denied.", reason ? `Reason: ${reason}` : "No reason was given.");
}

const lapsedView = () => status("plain", "This request can no longer run.", "The requester's token has ended, or has lost access to the path.");

const STATE_VIEWS = {pending: pendingView, approved: approvedView, denied: deniedView, lapsed: lapsedView};

// ---- The request ----

function factorItem(factor) {
  const {name, approvals, approved_by: names, group_names: groups, group_ids: ids} = factor, count = countOf(factor);
  return h("li", null, h("div", {className: "title"}, h("b", null, name), badge(`${count} of ${approvals}`, count === approvals ? "good" : "")),
    h("progress", {max: approvals, value: count, ariaLabel: `Approvals for ${name}`}),
    h("div", null, names.length > 0 ? `Approved by ${names.join(", ")}` : "Nobody has approved yet"), h("small", null, `From the members of ${[...groups ?? [], ...ids ?? []].join(" or ")}`));
}

const factorsPanel = ({factors}) => panel("Approvals", factors.length > 0 ? h("ul", {className: "factors"}, factors.map(factorItem)) : h("p", null, "No control group applies any more."));

function factsPanel(request) {
  const {display_name: login, remote_address: address} = request.requester;
  return panel("Request", table(null, [
    ["Requester", [requesterOf(request), h("br"), h("small", null, login, address && ` from ${address}`)]],
    ["Reason", request.reason || h("span", {className: "nothing"}, "none given")],
    ["Asked", [askedAt(request), ", expires ", when(request.expire_time)]]]));
}

/** A kv secret's keys get a row each, so that an approver sees them without revealing the values. */
function flattened(data) {
  const hasMembers = of => of?.constructor === Object && Object.keys(of).length > 0;
  const rows = Object.entries(data).flatMap(([name, of]) => (hasMembers(of) ? Object.entries(of).map(([key, member]) => [`${name}.${key}`, member]) : [[name, of]]));
  return new Set(rows.map(([name]) => name)).size === rows.length ? Object.fromEntries(rows) : data; // no row may hide another
}

function parametersPanel({request_data: data, request_data_hidden: isHidden}) {
  if (!data && !isHidden) return null;
  return h("div", {className: "parameters"}, panel("Parameters", isHidden
    ? h("p", null, 'The request has parameters. Seeing them needs "update" on sys/control-group/request.') : hiddenValues(flattened(data))));
}

/** For the command line: approvers need the accessor, and `coffer unwrap` needs the token. */
/** The request runs with the session's token, whoever collects its answer. */
function copiedToken({token}) {
  session.noteUse();
  return token;
}

function copiers({accessor}) {
  const entry = wrappingTokens.get(accessor);
  return h("div", {className: "actions"}, copier(() => accessor, "Copy the accessor"),
    entry && [copier(() => copiedToken(entry), "Copy the wrapping token"), h("small", null, "Keep it secret: whoever has it can collect the answer.")]);
}

const requestView = (request, places) => [STATE_VIEWS[request.state](request, places),
  h("div", {className: "halves"}, factsPanel(request), factorsPanel(request)), copiers(request)];

export async function requestPage(accessor) {
  const first = await loadRequest(accessor);
  if (!first) return [head("Request", {trail: TRAIL}), goneView()];
  const places = {outcome: h("div", {role: "status"})}, loaded = [first];
  const parameters = parametersPanel(first); // outside the refreshing part, which would mask revealed values again
  const state = await live(async () => {
    const request = loaded.pop() ?? await loadRequest(accessor);
    if (!request) parameters?.remove();
    return request ? requestView(request, places) : goneView();
  }, slowingDown);
  state.className = "request";
  places.request = h("div", null, state, parameters);
  return [head(titleOf(first), {trail: TRAIL}), places.outcome, places.request];
}
