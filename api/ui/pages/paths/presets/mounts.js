// SPDX-License-Identifier: Apache-2.0
// Presets for the settings that all engines and login methods have.
import {check} from "../../../base/inputs.js";

const TTLS = ["default_lease_ttl", "max_lease_ttl"];

function visibilityInput({name, label, stored}) {
  const input = check(name, label, {value: stored === "unauth"});
  return {...input, read: () => (input.read() ? "unauth" : "hidden")};
}

const lifetimes = what => ({default_lease_ttl: {label: `${what} expire after`, description: "If empty, the server's default applies."},
  max_lease_ttl: {description: "If empty, the server's maximum applies."}});

const tuning = (fields, omitted) => ({
  what: ({names: {path}}) => `the settings of ${path}/`, fields: {description: {description: ""}, ...fields}, omitted: () => omitted,
  // The server ignores an empty TTL.
  prepare: changes => ({...changes, ...Object.fromEntries(TTLS.filter(name => changes[name] === "").map(name => [name, "system"]))}),
});

const OF_LOGINS = ["token_type", "case_sensitive_alias", "user_lockout_config"];

export const ENGINE_TUNING = tuning(lifetimes("Credentials"), OF_LOGINS);
export const LEASELESS_TUNING = tuning({}, OF_LOGINS);
export const METHOD_TUNING = tuning({...lifetimes("Logins"), listing_visibility: {label: "Show it on the login page", input: visibilityInput}}, []);
