// SPDX-License-Identifier: Apache-2.0
// The list of issued certificates. The server pages them by serial number, and can neither sort nor search them. So one page is
// loaded at first, and the rest when the user searches or asks for it.
import {attempt, orNone, read} from "../../base/api.js";
import {now} from "../../base/clock.js";
import {h, link} from "../../base/dom.js";
import {icon} from "../../base/icons.js";
import {longList, matches, openFirst, searchField, wordsOf} from "../../base/list.js";
import {action, badge, counted, empty, incomplete, notice, panel, problem} from "../../base/parts.js";
import {may} from "../../base/rights.js";
import {when} from "../../base/when.js";

const PAGE = 500;
const DAY_MS = 86400000;

/** Reads a list page by page. `after` is the last name so far. */
class Pager {
  after = "";
  limit = PAGE;
  isDone = false;
  constructor(path) {
    this.path = path;
  }
  /** A policy's pagination_limit refuses larger pages. The request is then repeated with "max", and the server picks the size. */
  async request() {
    const asking = orNone(null, read(this.path, {list: "true", ...(this.after && {after: this.after}), limit: this.limit || "max"}));
    const {value, refused} = await attempt(asking);
    if (!refused) return value;
    if (!this.limit) throw refused;
    this.limit = 0;
    return this.request();
  }
  /** Returns [[name, info]]. */
  async next() {
    const {keys = [], key_info: info = {}} = (await this.request())?.data ?? {};
    this.after = keys.at(-1) ?? this.after;
    this.isDone = keys.length < (this.limit || 1);
    return keys.map(name => [name, info[name]]);
  }
}

const entryOf = (serial, info, isRevoked) => ({...info, serial, isRevoked, endMs: Date.parse(info.not_after), text: [info.common_name, ...info.dns_names ?? [], serial].join(" ")});

const leftMs = ({endMs}) => endMs - now();
const isInForce = certificate => !certificate.isRevoked && leftMs(certificate) > 0;

/** What the user has just issued comes first, then the soonest expiry, and expired and revoked certificates last. */
const rankOf = certificate => (certificate.isNew ? -1 : isInForce(certificate) ? leftMs(certificate) : 1e15 - leftMs(certificate) / 1e3);

/** The certificates of a mount, as far as they are loaded. */
class Certificates {
  bySerial = new Map();
  revoked = new Set();
  constructor(mount) {
    this.details = new Pager(`${mount}certs/detailed`);
    this.revocations = new Pager(`${mount}certs/revoked`);
  }
  /** Both lists have the same order, so revocations are read only as far as the certificates. */
  async loadRevocations() {
    while (!this.revocations.isDone && !this.refusal && this.revocations.after < this.details.after) {
      const {value = [], refused} = await attempt(this.revocations.next());
      this.refusal = refused;
      for (const [serial] of value) this.revoked.add(serial);
    }
  }
  /** A page waits in `unchecked` until its revocations are loaded, so that a call after a failure does not skip it. */
  async loadPage() {
    this.unchecked ??= await this.details.next();
    await this.loadRevocations();
    for (const [serial, info] of this.unchecked) this.add({...this.bySerial.get(serial), ...entryOf(serial, info, this.revoked.has(serial))});
    this.unchecked = null;
    this.isWhole = this.details.isDone;
  }
  add(certificate) {
    this.bySerial.set(certificate.serial, {...certificate, rank: rankOf(certificate)});
  }
  sorted = () => [...this.bySerial.values()].sort((a, b) => a.rank - b.rank);
}

function state(certificate) {
  if (!isInForce(certificate)) return badge(certificate.isRevoked ? "revoked" : "expired");
  const days = leftMs(certificate) / DAY_MS;
  return badge(["expires ", when(certificate.not_after)], days < 7 ? "bad" : days < 30 ? "warn" : "");
}

const row = (mount, one) => h("a", {href: link("pki", mount + one.serial)}, icon("certificate"),
  h("span", null, one.common_name || one.dns_names?.[0] || one.serial), " ", h("small", null, one.isNew && [badge("new", "good"), " "], state(one)));

function expiryNotice(all, isWhole) {
  const soon = all.filter(one => isInForce(one) && leftMs(one) < 7 * DAY_MS).length;
  const count = soon === 1 ? "one certificate expires" : `${counted(soon, "certificate")} expire`;
  return soon > 0 && notice("warn", h("p", null, isWhole ? count.replace("one", "One") : `At least ${count}`, " within a week."));
}

/** Shows the certificates below a search field. A search covers all of them, so it loads the remaining pages. */
class ListView {
  above = h("div");
  results = h("div");
  constructor(mount, certificates) {
    Object.assign(this, {mount, certificates});
    this.search = searchField("Find a certificate by name", () => this.loadAll(), () => openFirst(this.results));
    this.element = h("div", null, this.search.element, this.above, this.results);
    this.show();
  }
  async loadAll() {
    const wasLoading = this.isLoading;
    Object.assign(this, {isLoading: true, error: null}).show();
    if (wasLoading) return;
    while (!this.certificates.isWhole && !this.error && this.element.isConnected) {
      await this.certificates.loadPage().catch(error => (this.error = error));
      this.show();
    }
    this.isLoading = false;
    this.show();
  }
  progress(count) {
    if (this.isLoading) return notice("plain", h("p", null, `${counted(count, "certificate")} so far, still loading …`));
    return notice("plain", h("p", null, `Only ${counted(count, "certificate")} are loaded, and others may expire sooner. A search loads the rest.`),
      h("div", {className: "actions"}, h("button", {type: "button", onclick: () => this.loadAll()}, "Load all"),
        action("What expires soon", link("expiring"), {kind: "quiet", needs: "read sys/expiring"})));
  }
  show() {
    const {isWhole, refusal} = this.certificates, all = this.certificates.sorted(), words = wordsOf(this.search.input.value);
    this.search.element.hidden = all.length === 0;
    this.above.replaceChildren(...[this.error && problem(this.error), !isWhole && this.progress(all.length),
      incomplete("Some of these may be revoked", refusal), expiryNotice(all, isWhole)].filter(Boolean));
    const hits = all.filter(({text}) => matches(text, words)), shown = `${hits.length} ${words}`;
    if (hits.length === 0) this.results.replaceChildren(isWhole ? empty(all.length > 0 ? `None of the ${all.length.toLocaleString("en")} matches.` : "Nothing has been issued yet.") : "");
    else if (shown !== this.shown) this.results.replaceChildren(panel(null, longList(hits, one => row(this.mount, one)))); // an equal list stays, or a click could be lost
    this.shown = shown;
  }
}

/** Returns {element, add(serial, info)}. A user who may only issue gets a note instead of the list. */
export async function certificateList(mount) {
  const certificates = new Certificates(mount), {refused} = await attempt(certificates.loadPage());
  if (refused) return {element: await may(`update ${mount}issue/*`) ? incomplete("Issued certificates are not shown", refused) : problem(refused)};
  while (!certificates.isWhole && certificates.bySerial.size < PAGE) await certificates.loadPage(); // a policy may allow only small pages
  const view = new ListView(mount, certificates);
  return {element: view.element, add(serial, info) {
    certificates.add({...entryOf(serial, info, false), isNew: true});
    view.show();
  }};
}
