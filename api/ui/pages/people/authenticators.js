// SPDX-License-Identifier: Apache-2.0
// An entity's MFA keys. Without an entity ID, these are the caller's own keys; a caller may add a key but not replace one.
import {ask, attempt, dataAt, orElse, read, write} from "../../base/api.js";
import {again, h} from "../../base/dom.js";
import {form} from "../../base/form.js";
import {text} from "../../base/inputs.js";
import {announce} from "../../base/messages.js";
import {guarded, markSaved} from "../../base/once.js";
import {badge, button, panel, table} from "../../base/parts.js";
import {may} from "../../base/rights.js";
import {newKeyView} from "../../base/totp_key.js";

const TOTP = "identity/mfa/method/totp";

export const generatePath = entityId => `${TOTP}/${entityId ? "admin-generate" : "generate"}`;

/** The preference makes the person's name the key's label in the app, instead of their ID. */
const generate = (entityId, body) => ask("POST", generatePath(entityId), {body, prefer: "return=representation"});

/** Ends the guard of the key that is shown for a person and method, on this page or in the tray. */
function release(slot) {
  for (const view of document.querySelectorAll(`[data-key-of="${slot}"]`)) markSaved(view);
}

/** A self-enrolled key becomes active only after a valid code proves that the app has it. Until then, Enrol replaces the key. */
const confirmation = (body, keyView, finish) => form({
  className: "confirmation", verb: "Confirm", actions: h("button", {type: "button", className: "quiet", onclick: finish}, "Cancel"),
  fields: [keyView, text("code", "Code from the app", {required: true, inputMode: "numeric", autocomplete: "one-time-code"})],
  async submit({code}, {discard}) {
    await write(generatePath(), {...body, pending_code: code.replaceAll(" ", "")});
    discard();
    announce("", "Your authenticator is enrolled.");
    finish();
  },
});

function methodRow({method_id, name, issuer, has_key: hasKey}, {entityId, person, isOwn}, content) {
  const enrolled = isOwn ? undefined : entityId, body = {method_id, entity_id: enrolled}, label = name ? `${issuer} (${name})` : issuer;
  const slot = `${enrolled ?? "own"} ${method_id}`;
  const finish = () => {
    release(slot);
    again();
  };
  const enrol = async () => {
    const {value: pending} = enrolled ? {} : await attempt(generate(null, {...body, pending: true})); // a policy may allow only method_id
    const key = (pending ?? await generate(enrolled, body))?.data;
    if (!key?.url) return again(); // somebody else has created the key first, as the server's warning says
    const done = !pending && h("button", {type: "button", className: "main", onclick: finish}, "Done");
    const view = h("div", null, await newKeyView(key, done));
    release(slot); // the new key has replaced it
    content.replaceChildren(guarded(enrolled ? `the authenticator key of ${person}` : "your authenticator key",
      h("div", {"data-key-of": slot}, pending ? confirmation(body, view, finish) : view)));
    return (done || content.querySelector("input")).focus();
  };
  const reset = entityId && button("Reset", () => write(`${TOTP}/admin-destroy`, {method_id, entity_id: entityId}).then(finish), {kind: "quiet danger", needs: `update ${TOTP}/admin-destroy`,
    asks: [`Reset the authenticator for ${label}?`, {about: "Its codes stop working. Where a code is required, they cannot log in until you enrol a new one.", verb: "Reset"}]});
  return [label, hasKey ? badge("enrolled", "good") : badge("not enrolled"), h("div", {className: "actions"}, hasKey ? reset : button("Enrol", enrol))];
}

/** Returns null if there is no MFA method, or if the token may not enrol. person: the entity's name. */
export async function authenticatorsPanel(entityId, person) {
  const status = await may(`update ${generatePath(entityId)}`) && await orElse(null, read("identity/mfa/keys", entityId && {entity_id: entityId}));
  if (!status || status.data.methods.length === 0) return null;
  const isOwn = entityId && entityId === (await orElse(null, dataAt("auth/token/lookup-self")))?.entity_id && await may(`update ${generatePath()}`);
  const content = h("div");
  content.append(table(["Method", "State", ""], status.data.methods.map(method => methodRow(method, {entityId, person, isOwn}, content))));
  return panel("Authenticator", content, !entityId && h("p", {className: "quiet-text"}, "If you lose it, an administrator can reset it."));
}
