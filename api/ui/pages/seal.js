// SPDX-License-Identifier: Apache-2.0
// The pages shown before anybody can log in: for an uninitialized cluster and for a sealed node.
import {ask} from "../base/api.js";
import {again, h} from "../base/dom.js";
import {logo} from "../base/icons.js";
import {button, field} from "../base/parts.js";
import {sharesForm, sharesView} from "../base/shares.js";

const put = (path, body) => ask("PUT", path, {body, token: null, within: ""});

function keysPage({keys_base64: keys, recovery_keys_base64: recovery, root_token: token}, {threshold, owners}) {
  const isRecovery = !keys?.length;
  const name = isRecovery ? "Recovery key" : "Unseal key";
  const shares = (isRecovery ? recovery ?? [] : keys).map((key, n) => [`${name} ${n + 1}`, key]);
  return sharesView(shares, {
    what: `the ${name.toLowerCase()}s and the root token`, owners, others: [["Root token", token]], onward: again,
    warning: `${threshold} of ${shares.length} are needed ${isRecovery ? "to generate a new root token" : "after every start of a node"}: without them, all secrets are lost.`,
    advice: "The root token may do everything: use it to set up the first login method and policies, and then revoke it.",
  });
}

/** The form for joining a cluster, for a node that was started without the addresses of the others. */
function joining() {
  const address = h("input", {name: "leader_api_addr", placeholder: "https://node1.example.com:8200", autocomplete: "off", spellcheck: false});
  const authority = h("textarea", {name: "leader_ca_cert", rows: 4, placeholder: "-----BEGIN CERTIFICATE-----", spellcheck: false});
  return h("details", null, h("summary", null, "Join an existing cluster instead"), h("form", null,
    field("Address of one of its nodes", address), field("CA certificate", authority, "The CA that issued that node's certificate. Leave empty to use the system's CAs"),
    h("div", {className: "actions"}, button("Join", async () => {
      if (!address.value.trim()) throw new Error("Give the address of a node of the cluster.");
      await put("sys/storage/raft/join", {leader_api_addr: address.value.trim(), ...(authority.value.trim() && {leader_ca_cert: authority.value})});
      again();
    }))));
}

export function initPage({type}) {
  const isShamir = type === "shamir";
  const kind = isShamir ? "secret" : "recovery";
  const form = sharesForm();
  const page = h("section", {className: "narrow"}, h("form", null,
    logo(), h("h1", null, "A new cluster"),
    h("p", null, isShamir ? "Everything stored here is encrypted. The key to it is split into shares for several people, so that no single person can unseal the cluster."
      : "This cluster unseals itself. The recovery key, which is needed to generate a new root token, is split into shares for several people."),
    form.elements,
    h("div", {className: "actions"}, button("Initialize", async () => {
      const order = await form.order();
      const answer = await put("sys/init", {[`${kind}_shares`]: order.shares, [`${kind}_threshold`]: order.threshold, [isShamir ? "pgp_keys" : "recovery_pgp_keys"]: order.keys});
      page.replaceWith(h("section", {className: "panel keys"}, keysPage(answer, order)));
    }, {kind: "main"}))), joining());
  return page;
}

const CHECK_MS = 3000;

/**
 * Renders the page again when the node is unsealed, or when others have entered keys. New progress is ignored while a key is
 * being typed.
 */
function watch(key, progress) {
  const timer = setInterval(async () => {
    if (!key.isConnected) return clearInterval(timer);
    const now = await ask("GET", "sys/seal-status", {token: null, within: ""}).catch(() => null);
    return now && (!now.sealed || (now.progress !== progress && !key.value)) && again();
  }, CHECK_MS);
}

const WHY_SEALED = {
  shamir: ["It cannot read its data until enough key holders have entered their unseal keys here."],
  auto: ["If somebody sealed it, it stays sealed until enough recovery keys are entered here, or until it is restarted.",
    "If it has just started, it unseals itself as soon as it reaches the service that keeps its key."],
  migration: ["Its seal is being changed. Entering enough of the present keys here approves that change."],
};

export function unsealPage({progress, t: needed, recovery_seal: isAuto, migration, replication_dr_mode: mode}) {
  const key = h("input", {name: "key", type: "password", autocomplete: "off", required: true, "data-first": ""});
  const send = body => put("sys/unseal", body).then(again);
  watch(key, progress);
  return h("form", {className: "narrow"},
    logo(), h("h1", null, "This node is sealed"),
    WHY_SEALED[migration ? "migration" : isAuto ? "auto" : "shamir"].map(text => h("p", null, text)),
    mode === "secondary" && h("p", null, "It belongs to a secondary site. Once that has its first copy, it needs the primary site's keys."),
    h("p", null, h("progress", {max: needed, value: progress, ariaLabel: "Keys entered"}), ` ${progress} of ${needed} keys entered.`),
    field(migration ? "Unseal or recovery key" : isAuto ? "Recovery key" : "Unseal key", key),
    h("div", {className: "actions"}, button("Unseal", () => send({key: key.value.trim(), ...(migration && {migrate: true})}), {kind: "main"}),
      progress > 0 && button("Start again", () => send({reset: true}), {kind: "quiet", type: "button",
        asks: ["Discard the keys that were entered so far?", {about: "Their holders have to enter them again.", verb: "Start again"}]})));
}
