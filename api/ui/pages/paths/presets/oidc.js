// SPDX-License-Identifier: Apache-2.0
// Presets for single sign-on, JWT logins and Coffer's own OIDC provider.
import {h} from "../../../base/dom.js";
import {lines, select, textArea} from "../../../base/inputs.js";
import {textOf} from "../../../base/json.js";
import {parseTyped} from "../../../base/typed_json.js";

export const redirectsOf = mount => ({"The web UI": `${location.origin}/ui/vault/${mount}oidc/callback`, "The command line": "http://localhost:8250/oidc/callback"});

export const PROVIDER = {
  fields: {
    oidc_discovery_url: ({record}) => ({required: !record, description: "Entra: https://login.microsoftonline.com/TENANT/v2.0. Keycloak: https://HOST/realms/REALM. Google: https://accounts.google.com."}),
    oidc_client_id: {}, oidc_client_secret: {}, default_role: {initial: "staff"},
  },
};

/** A read returns the whole issuer URL, but a write takes only its origin. */
export const OWN_PROVIDER = {folded: {issuer: ({record}) => ({stored: record?.issuer.replace(/\/v1\/.*$/, "")})}};

/** Returns how to show bound_claims. A new role starts restricted, so that opening it to everybody is a decision. */
function restrictionOf(claims, isSaved, usual) {
  const names = Object.keys(claims);
  if (names.length === 0) return isSaved ? "none" : usual;
  return names.join() === "groups" && [claims.groups].flat().every(group => typeof group === "string" && /^\S(.*\S)?$/.test(group)) ? "groups" : "claims";
}

/** The input for bound_claims. */
function whoInput({name, label, stored, isSaved, subject, usual, example, everybody}) {
  const claims = stored ?? {}, first = restrictionOf(claims, isSaved, usual);
  const groups = lines("groups", "Groups", {value: first === "groups" ? [claims.groups ?? []].flat() : [], help: 'One on each line, as the provider writes them in the claim "groups". One of them is enough.'});
  const other = textArea(name, "Required claims", {value: first === "claims" ? textOf(claims) : "", placeholder: example, help: "In JSON. Each claim has one value, or a list of accepted ones."});
  const who = select("who", label, [["groups", "Members of certain groups"], ["claims", "Those with certain claims"],
    ["none", subject ? `Only the subject ${subject}` : everybody]], {value: first, onchange: show});
  function show() {
    groups.element.hidden = who.read() !== "groups";
    other.element.hidden = who.read() !== "claims";
  }
  function read() {
    if (who.read() === "none") return {};
    const given = who.read() === "groups" ? groups.read().length > 0 && {groups: groups.read()} : parseTyped(other.read() || "{}");
    if (Object.keys(given ?? {}).length === 0) throw new Error(`Say who may log in: enter the ${who.read()}, or choose everybody.`);
    return given;
  }
  show();
  return {name, label, read, input: who.input, element: h("div", null, who.element, groups.element, other.element)};
}

const usesBrowser = ({role_type: type}) => type !== "jwt";

export const SSO_ROLE = {
  about: "A role says who may log in, and which policies they get.", deletion: "Nobody can log in with it any more.",
  fields: {
    bound_claims: ({record}) => ({label: "Who may log in", input: whoInput, subject: record?.bound_subject, usual: "groups", example: '{"hd": "example.com"}',
      everybody: "Everybody who has an account at the provider"}),
    token_policies: {},
    oidc_scopes: {label: "Scopes besides openid", initial: ["email"], when: usesBrowser, description: 'Some providers, such as Okta and Dex, send groups only with the scope "groups".'},
    user_claim: {initial: "sub", required: true, description: '"sub" never changes. "email" is easier to read, but safe only if people cannot choose their address.'},
    groups_claim: {label: "Claim with their groups", initial: "groups", description: "Without it, nobody who logs in with this role joins an external group."},
    token_ttl: {initial: "1h"}, token_max_ttl: {initial: "8h"},
    allowed_redirect_uris: ({mount}) => ({initial: Object.values(redirectsOf(mount)), when: usesBrowser, description: "Add those of the other nodes, unless all have one address."}),
  },
  folded: {claim_mappings: {initial: {email: "email"}}}, // so that people are shown and found by e-mail address
};

export const JWT_ROLE = {
  ...SSO_ROLE, folded: {},
  fields: {
    bound_claims: {label: "Who may log in", input: whoInput, usual: "claims", example: '{"repository_id": "74"}', everybody: "Everybody with the subject and audience below"},
    bound_subject: {}, bound_audiences: {}, role_type: {initial: "jwt"}, user_claim: {initial: "sub", required: true},
    token_policies: {}, token_ttl: {initial: "1h"}, token_max_ttl: {}, allowed_redirect_uris: {when: usesBrowser},
  },
};
