// SPDX-License-Identifier: Apache-2.0
// Unwraps a response and renders it. Unwrapping the token of an approved request executes that request, so the response can be that
// of any path.
import {answerView, lease} from "./answer.js";
import {ask, Refused} from "./api.js";
import {hiddenValues} from "./hidden.js";
import {shownOnce} from "./once.js";
import {session} from "./session.js";

const INVALID = /wrapping token|^permission denied$/;
const NOT_SECRET = /^(username|arn|version|destroyed|\w+_time)$/;

/** Drops the path from a refusal, because no rule for sys/wrapping/unwrap would help. `isTokenInvalid` marks a used or expired token. */
export const unwrap = (token, within) => ask("POST", "sys/wrapping/unwrap", {token, within, body: session.token ? {recipient_token: session.token} : {}}).catch(error => {
  if (!(error instanceof Refused)) throw error;
  if (error.status === 404 && !error.answer?.errors?.length) throw Object.assign(new Error("The request was executed, but there is nothing at its path."), {status: 404});
  throw Object.assign(new Refused(error.status, error.answer), {isTokenInvalid: [400, 403].includes(error.status) && INVALID.test(error.message)});
});

/** A secret without versions may have keys named "data" and "metadata" too, so the whole shape must be that of a version. */
const isOfVersion = ({data, metadata, ...others}) => Object.keys(others).length === 0 && data?.constructor === Object
  && metadata?.constructor === Object && ["version", "created_time", "deletion_time", "destroyed"].every(name => name in metadata);

/** A versioned secret has its values in data.data, and a login in `auth`. Null fields of credentials do not apply to their kind. */
function valuesView({data, auth, wrap_info: wrapped, lease_id: leaseId}) {
  if (data && isOfVersion(data)) return hiddenValues(data.data);
  const entries = Object.entries(data ?? auth ?? wrapped).filter(([, value]) => value !== null);
  const isCredential = Boolean(leaseId), isVersion = entries.some(([name]) => name === "deletion_time");
  return hiddenValues(Object.fromEntries(entries), {open: isCredential || isVersion ? entries.map(([name]) => name).filter(name => NOT_SECRET.test(name)) : []});
}

/** Renders the response, with its secrets hidden. It cannot be unwrapped again, so it is guarded (once.js) under the name `what`. */
export function unwrappedView(answer, what = "the secret that you opened") {
  if (!(answer?.data ?? answer?.auth ?? answer?.wrap_info)) return answerView(answer);
  return shownOnce(what, answer.lease_id ? lease(answer) : null, valuesView(answer));
}
