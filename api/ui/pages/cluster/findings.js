// SPDX-License-Identifier: Apache-2.0
// Problems in a cluster that need attention. A finding is [title, explanation, ...actions that fix it].
import {attempt, dataAt, write} from "../../base/api.js";
import {again, h, link} from "../../base/dom.js";
import {announce} from "../../base/messages.js";
import {action, button, notice, panel} from "../../base/parts.js";
import {when} from "../../base/when.js";
import {scheduleLink} from "../snapshots/schedule.js";
import {aboutSecondaries} from "./sites.js";

/**
 * After a restore, the server cannot know which credentials still exist externally, so it quarantines those that seem expired.
 */
function aboutRestore({since, summary = "", leases = [], tokens = 0, forced_promotion: isPromoted, awaits_secondaries: isWaiting}) {
  const choose = (text, what, body, asks) => button(text, async () => {
    await write(`sys/storage/raft/quarantine/${what}`, body).catch(error => {
      if (error.message !== "nothing is in quarantine") throw error;
      announce("warn", "Somebody else has decided already, so nothing was changed.");
    });
    again();
  }, {asks, needs: `update sys/storage/raft/quarantine/${what}`});
  const count = leases.length + tokens;
  if (isWaiting) {
    return [["This site returned from an outage ", when(since)], `Revocation and rotation are on hold until its secondaries answer. Expired credentials and logins in quarantine: ${count}.`,
      choose("End the quarantine", "revoke", {}, ["Are you sure that no secondary was promoted?", {about: "Otherwise this locks out that site and its users.", verb: "End the quarantine"}])];
  }
  if (isPromoted) {
    return [["This site was promoted by force ", when(since)], `Automatic rotation is on hold. Expired credentials and logins in quarantine: ${count}.`,
      choose("End the quarantine", "revoke", {}, ["Has the former primary stopped?", {about: "Rotation resumes, and expired credentials are revoked.", verb: "End the quarantine"}])];
  }
  const expired = count === 0 ? "No credential had expired, but some" : `${count} ${count === 1 ? "credential or login" : "credentials and logins"} would have expired by now, but`;
  return [["A snapshot was restored ", when(since)], `${summary} ${expired} may have been renewed after the snapshot was made.`,
  choose("Renew them", "extend", {}), choose("Let them expire", "revoke", {},
    ["Let the credentials and logins in quarantine expire?", {about: "Those that were renewed after the snapshot was made stop working.", verb: "Let them expire"}])];
}

const viewDevices = () => [action("View devices", link("audit"))];
const viewExpiring = () => [action("View what expires", link("expiring"), {needs: "read sys/expiring"})];

/** Links to the pages that fix a finding. A kind needs no entry: its title and message come from the server. */
const LINKS = {
  snapshot_failing: ({subject}) => [action("View snapshots", link("snapshots")), action("Settings", scheduleLink(subject))],
  revocation_failing: () => [action("View leases", link("leases", "", {state: "failing"}))],
  audit_failing: viewDevices,
  audit_stanza_unapplied: viewDevices,
  certificate_expiring: viewExpiring,
  issuer_expiring: viewExpiring,
  login_trust_expiring: viewExpiring,
  policy_expiring: viewExpiring,
  seal_token_expiring: viewExpiring,
  expiry_unknown: viewExpiring,
  no_snapshot_schedule: () => [action("Schedule snapshots", scheduleLink())],
  no_audit_device: () => [action("Enable one", link("audit", "", {new: 1}))],
};

/** These kinds are about stored data, not about the node that reports them. */
const OF_RECORDS = ["snapshot_failing", "revocation_failing", "quarantine", "issuer_expiring", "login_trust_expiring", "policy_expiring", "expiry_unknown"];

const fromServer = (finding, place = "") => [`${finding.title ?? finding.kind}${place}`, finding.message, ...LINKS[finding.kind]?.(finding) ?? []];

/** Returns the details of a quarantine, if there is one and the token may read them. */
export const loadQuarantine = async health => health.quarantine && (await attempt(dataAt("sys/storage/raft/quarantine"))).value;

export const findingsList = findings => h("ul", {className: "findings"}, findings.map(([what, why, ...ways]) =>
  h("li", null, h("div", null, h("strong", null, what), h("p", null, why)), ways.length > 0 && h("div", {className: "actions"}, ways))));

export function findingsView({findings: ofNodes = [], cluster_findings: ofCluster}, quarantine, sites) {
  const findings = [
    ...quarantine ? [aboutRestore(quarantine)] : [], // with its choices, instead of the server's finding
    ...ofNodes.filter(({kind}) => !(quarantine && kind === "quarantine")).map(finding => fromServer(finding, OF_RECORDS.includes(finding.kind) ? "" : ` on ${finding.node_id}`)),
    ...aboutSecondaries(sites),
    ...(ofCluster ?? []).map(finding => fromServer(finding)),
  ].filter(Boolean);
  const gap = !ofCluster && h("p", {className: "quiet-text"}, "The leader has not checked the nodes' health, the snapshots and the audit log. It may run an older version.");
  if (findings.length === 0) return notice("", gap || h("p", null, h("strong", null, "Everything is in order.")));
  return panel("Needs attention", findingsList(findings), gap);
}
