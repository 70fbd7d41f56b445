// SPDX-License-Identifier: Apache-2.0
// Presets for the settings that all engines and login methods have.
import {check} from "../../../base/inputs.js";

const TTLS = ["default_lease_ttl", "max_lease_ttl"];
const LOCKOUT = ["lockout_threshold", "lockout_duration", "lockout_counter_reset_duration", "lockout_disable"];

function visibilityInput({name, label, stored}) {
  const input = check(name, label, {value: stored === "unauth"});
  return {...input, read: () => (input.read() ? "unauth" : "hidden")};
}

const lifetimes = what => ({default_lease_ttl: {label: `${what} expire after`, description: "If empty, the server's default applies."},
  max_lease_ttl: {description: "If empty, the server's maximum applies."}});

/** A read returns these settings at the top level, with the prefix "user_". */
const lockout = ({record}) => ({description: `When to lock users out after failed logins: ${LOCKOUT.join(", ")}. Those left out keep their values.`,
  stored: Object.fromEntries(LOCKOUT.filter(name => `user_${name}` in (record ?? {})).map(name => [name, record[`user_${name}`]]))});

/** The server ignores an empty TTL and keeps an option that is left out, so each removal is spelt out. */
function withRemovals(changes, stored) {
  const ttls = TTLS.filter(name => changes[name] === "").map(name => [name, "system"]);
  const cleared = Object.fromEntries(Object.keys(stored?.options ?? {}).map(name => [name, ""]));
  return {...changes, ...Object.fromEntries(ttls), ...(changes.options && {options: {...cleared, ...changes.options}})};
}

const tuning = (fields, omitted) => ({
  what: ({names: {path}}) => `the settings of ${path}/`, fields: {description: {description: ""}, ...fields}, omitted: () => omitted,
  folded: {user_lockout_config: lockout}, prepare: withRemovals,
});

const OF_LOGINS = ["token_type", "case_sensitive_alias", "user_lockout_config"];

export const ENGINE_TUNING = tuning(lifetimes("Credentials"), OF_LOGINS);
export const LEASELESS_TUNING = tuning({}, OF_LOGINS);
export const METHOD_TUNING = tuning({...lifetimes("Logins"), listing_visibility: {label: "Show it on the login page", input: visibilityInput}}, []);
