// SPDX-License-Identifier: Apache-2.0
// The cluster: what needs looking at, the nodes, and snapshots.
import {ask, each, orElse, read, write} from "../base/api.js";
import {again, h, link} from "../base/dom.js";
import {action, badge, button, download, field, head, notice, panel, problem, sure, table, when} from "../base/parts.js";

const SKEW_MS = 2000;

const aboutNodes = ({servers, failure_tolerance: spare}) => [
  ...Object.values(servers).filter(node => !node.healthy).map(node => [`${node.name} is not healthy`, node.sealed ? "It is sealed. Enter the unseal keys on that node."
    : `It is ${node.behind} entries behind, and last responded ${node.last_contact} ago.`]),
  Object.keys(servers).length === 1 ? ["There is only one node", "If it fails, the service is down. Three nodes survive the loss of one."]
    : spare === 0 && ["The cluster cannot survive a node failure", Object.values(servers).every(node => node.healthy) ? "The loss of one stops the cluster. Add another: three nodes survive the loss of one."
      : "The loss of one more stops the cluster. Bring back the nodes that are missing."],
];

/** After a restore the server does not know which credentials live on elsewhere: it holds those that seem to have ended. */
function aboutRestore({since, leases = [], tokens = 0}) {
  const choose = (text, what, body) => button(text, async () => {
    await write(`sys/storage/raft/quarantine/${what}`, body);
    again();
  });
  const count = leases.length + tokens;
  return [["A snapshot was restored ", when(since)], count === 0 ? "Credentials that expire before you decide are kept: they may have been renewed after the snapshot was made."
    : `${count} ${count === 1 ? "credential or login" : "credentials and logins"} would have expired by now, but may have been renewed after the snapshot was made.`,
  choose("Keep them for a day", "extend", {ttl: "24h"}), choose("Let them expire", "revoke")];
}

const aboutHealth = health => [
  health.disk_space !== undefined && health.disk_space !== "enough" && ["The disk is filling up", "Nothing can be written once it is full."],
  Math.abs(health.clock_skew_ms) > SKEW_MS && ["The clocks of the nodes differ", `By ${health.clock_skew_ms} ms. Check that NTP is running.`],
];

const aboutSnapshots = snapshots => (snapshots.length === 0
  ? [["No snapshots are scheduled", "Without one, a mistake or the loss of all nodes cannot be undone.", action("Schedule snapshots", link("paths", "sys/", {at: "/storage/raft/snapshot-auto/config/{name}", verb: "post"}))]]
  : snapshots.filter(({consecutive_errors: errors}) => errors > 0).map(one => [`The snapshots "${one.name}" fail`, one.last_snapshot_error]));

const aboutRest = (devices, {lease_count: stuck} = {}) => [
  devices && Object.keys(devices).length === 0 && ["There is no audit log", "There is no record of who read which secret.", action("Enable one", link("paths", "sys/", {at: "/audit/{path}", verb: "post"}))],
  stuck > 0 && [`${stuck} credentials cannot be revoked`, "The system that they belong to is not responding, or rejects the request.", action("View leases", link("paths", "sys/", {at: "/leases"}))],
];

/** What this token may not know is left out. */
const known = async (path, query) => (await orElse(null, read(path, query)))?.data;

async function snapshotsOf() {
  const names = await orElse(null, read("sys/storage/raft/snapshot-auto/config", {list: "true"}));
  return each(names?.data?.keys ?? [], async name => ({name, ...await known(`sys/storage/raft/snapshot-auto/status/${name}`)}));
}

function findingsView(findings) {
  if (findings.length === 0) return notice("", h("p", null, h("strong", null, "Everything is in order.")));
  return panel("Needs attention", h("ul", {className: "findings"}, findings.map(([what, why, ...ways]) => h("li", null, h("div", null, h("strong", null, what), h("p", null, why)), ways.length > 0 && h("div", {className: "actions"}, ways)))));
}

/** For a node that will not return: as long as it is a member, the others count on it. */
const removal = ({id, name}) => h("div", {className: "actions"}, button("Remove", async () => {
  if (!await sure(`Remove ${name} from the cluster?`, {about: "It no longer counts towards the quorum. It can rejoin only as a new node, without its data.", verb: "Remove"})) return;
  await write("sys/storage/raft/remove-peer", {server_id: id});
  again();
}, {kind: "quiet danger", ariaLabel: `Remove ${name}`}));

function nodesView({servers}) {
  const rows = Object.values(servers).map(node => [node.name, node.address, badge(node.sealed ? "sealed" : node.status, node.status === "leader" ? "good" : ""),
    node.healthy ? badge("healthy", "good") : badge("not healthy", "bad"), node.behind, node.last_contact, node.version, node.status !== "leader" && removal(node)]);
  return panel("Nodes", table(["Node", "Address", "State", "Health", "Entries behind", "Last contact", "Version", ""], rows), h("div", {className: "actions"},
    button("Hand over leadership", () => write("sys/step-down")),
    button("Seal this node", async () => {
      if (!await sure("Seal this node?", {about: "It serves no requests until it is unsealed again.", verb: "Seal"})) return;
      await write("sys/seal");
      again();
    }, {kind: "danger"})));
}

const today = () => new Date().toISOString().slice(0, 10);

function snapshotsView(snapshots) {
  const file = h("input", {type: "file", name: "snapshot"});
  const restore = async () => {
    if (!file.files[0]) throw new Error("Choose a snapshot file first.");
    if (!await sure("Restore this snapshot?", {about: "All data is reset to the time of the snapshot. Everything written since then is lost.", verb: "Restore"})) return;
    await ask("POST", `sys/storage/raft/snapshot${isForeign.checked ? "-force" : ""}`, {body: file.files[0]});
    again();
  };
  const isForeign = h("input", {type: "checkbox", name: "foreign"});
  return panel("Snapshots", h("p", null, "A snapshot is an encrypted backup of all data. To use it, you need the current unseal keys."),
    snapshots.length > 0 && table(["Scheduled snapshots", "Latest", "Next"], snapshots.map(one => [one.name, one.last_snapshot_end ? when(one.last_snapshot_end) : "none yet", one.next_snapshot_start ? when(one.next_snapshot_start) : ""])),
    h("div", {className: "actions"}, button("Download a snapshot", async () => {
      const {file: saved} = await read("sys/storage/raft/snapshot");
      download(`coffer-${today()}.snap`, saved);
    }, {kind: "main"})),
    h("details", null, h("summary", null, "Restore a snapshot"), h("form", null, field("File", file),
      h("label", {className: "check"}, isForeign, "It is from another cluster, whose unseal keys are needed afterwards"),
      h("div", {className: "actions"}, button("Restore", restore, {kind: "danger"})))));
}

export default async function clusterPage() {
  const [state, health, snapshots, devices, stuck] = await Promise.all([
    read("sys/storage/raft/autopilot/state").then(({data}) => data, error => error),
    ask("GET", "sys/health", {query: {standbyok: "true"}}).catch(() => ({})), snapshotsOf(), known("sys/audit"), known("sys/leases/count", {type: "irrevocable", include_child_namespaces: "true"})]);
  const held = health.quarantine && await known("sys/storage/raft/quarantine");
  const isRefused = state instanceof Error;
  const findings = [held && aboutRestore(held), ...(isRefused ? [] : aboutNodes(state)), ...aboutHealth(health), ...(isRefused ? [] : aboutSnapshots(snapshots)), ...aboutRest(devices, stuck)].filter(Boolean);
  return [
    head("Cluster", {actions: action("Namespaces", link("namespaces"), {image: "folder"}), about: health.version && `${health.cluster_name}, version ${health.version}`}),
    isRefused ? problem(state) : [findingsView(findings), nodesView(state), snapshotsView(snapshots)],
  ];
}
