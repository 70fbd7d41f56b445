// SPDX-License-Identifier: Apache-2.0
// The words for a held request, as sys/approvals describes it.
import {now} from "../../base/clock.js";
import {badge} from "../../base/parts.js";
import {when} from "../../base/when.js";

/** "Read aws/creds/admin" */
export const titleOf = ({request_operation: operation, request_path: path}) => `${operation[0].toUpperCase()}${operation.slice(1)} ${path}`;

/** A deleted entity has no name. */
export const requesterOf = ({requester: {person_name: name, display_name: login}}) => name ?? login;

/** The server's clock is known only to a second, but a request was never made "in 1 second". */
export const askedAt = ({creation_time: time}) => when(new Date(Math.min(Date.parse(time), now())).toISOString());

/** A requester cancels a request by denying it. */
export const isCancelled = ({denial, requester}) => denial?.entity_id === requester.entity_id;

/** Approvals beyond the required number do not count. */
export const countOf = ({approved_by: names, approvals}) => Math.min(names.length, approvals);

const sum = numbers => numbers.reduce((a, b) => a + b, 0);

export function stateBadge(request) {
  const {state, factors} = request;
  if (state === "pending") return badge(`pending: ${sum(factors.map(countOf))} of ${sum(factors.map(({approvals}) => approvals))}`, "warn");
  return isCancelled(request) ? badge("cancelled") : badge(state, {approved: "good", denied: "bad"}[state]);
}
