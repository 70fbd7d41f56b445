// SPDX-License-Identifier: Apache-2.0
// What will stop working soon, in this namespace and below.
import {read} from "../base/api.js";
import {now} from "../base/clock.js";
import {h, link} from "../base/dom.js";
import {filtered, longTable} from "../base/list.js";
import {badge, empty, head, notice, tabs} from "../base/parts.js";
import {homeOf, namespace} from "../base/session.js";
import {when} from "../base/when.js";

const PERIODS = {"7d": "7 days", "30d": "30 days", "90d": "90 days", "365d": "365 days"};
const URGENT_MS = 7 * 86400000;

/** The title of each kind, and the address of an item's own page. A kind without an entry is shown by its name, with no link. */
const KINDS = {
  issuer: ["Issuer", ({mount, id}) => link("paths", mount, {at: "/issuer/{issuer_ref}", issuer_ref: id})],
  certificate: ["Certificate", ({mount, id}) => link("pki", mount + id)],
  ssh_host_certificate: ["SSH host certificate"],
  token: ["Token"],
  secret_id: ["Secret ID", ({mount, name}) => link("people", `application/${mount.replace(/^auth\//, "")}${name}`)],
  login_ca: ["CA for logins", ({mount, id}) => link("paths", mount, {at: "/certs/{name}", name: id})],
  login_crl: ["CRL for logins", ({mount, id}) => link("paths", mount, {at: "/crls/{name}", name: id})],
  listener_certificate: ["Listener's certificate"],
  seal_token: ["Seal's token"],
  policy: ["Policy", ({id}) => link("policies", id)],
};

const kindOf = ({kind}) => KINDS[kind]?.[0] ?? kind;
const placeOf = item => item.namespace + item.mount;

/** Renders an item's name as a link to its page. That page is in the item's namespace, which is relative to the current one. */
function nameOf(item) {
  const page = KINDS[item.kind]?.[1]?.(item);
  const home = item.namespace && homeOf([namespace(), item.namespace.slice(0, -1)].filter(Boolean).join("/"));
  return page ? h("a", {href: home + page}, item.name) : item.name;
}

function timeOf({expire_time: time}) {
  const left = Date.parse(time) - now();
  return badge(when(time), left <= 0 ? "bad" : left < URGENT_MS ? "warn" : "");
}

const row = item => [
  [nameOf(item), h("small", null, kindOf(item), placeOf(item) && [" in ", h("code", null, placeOf(item))])],
  timeOf(item),
  item.holder || item.holder_id,
  [item.advice, item.id && item.id !== item.name && h("small", null, "ID ", h("code", null, item.id))],
];

const listOf = items => filtered("Filter by name, kind, path or holder", items,
  hits => h("div", {className: "expiring"}, longTable(["Name", "When", "Holder", "What to do"], hits, row)),
  {text: item => [item.name, item.id, kindOf(item), placeOf(item), item.holder].join(" ")});

const gapsNotice = ({items, total, not_covered: gaps}) => (gaps.length > 0 || items.length < total) && notice("warn",
  items.length < total && h("p", null, `Only the first ${items.length.toLocaleString("en")} of ${total.toLocaleString("en")} items are shown and filtered. For more, run `,
    h("code", null, "coffer expiring"), " with ", h("code", null, "-limit"), "."),
  gaps.map(({path, reason}) => h("p", null, "Not covered: ", path && [h("code", null, path), ": "], reason)));

export default async function expiringPage(_, {within = "30d"}) {
  const {data} = await read("sys/expiring", {within});
  const none = `Nothing that ${data.not_covered.length > 0 ? "could be checked" : "you may see"} expires within ${PERIODS[within] ?? within}.`;
  return [
    head("Expiring", {about: "What will stop working, in this namespace and below. Credentials that were issued for a week or less are left out."}),
    tabs("Period", Object.entries(PERIODS).map(([period, text]) => [text, link("expiring", "", {within: period}), period === within])),
    gapsNotice(data),
    data.items.length > 0 ? listOf(data.items) : empty(none),
  ];
}
