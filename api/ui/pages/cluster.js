// SPDX-License-Identifier: Apache-2.0
// The cluster page: findings that need attention, and the nodes.
import {ask, leader, moved, Refused, read, write} from "../base/api.js";
import {again, h, link} from "../base/dom.js";
import {live} from "../base/live.js";
import {announce} from "../base/messages.js";
import {action, badge, button, head, notice, panel, table} from "../base/parts.js";
import {findingsView, loadQuarantine} from "./cluster/findings.js";
import {secondariesView, siteStatus} from "./cluster/sites.js";

const LOOK_MS = 250, LOOKS = 40; // polling until another node leads

/** Returns {text, isLost} if removing a healthy voter leaves a quorum that counts on nodes which are not healthy. */
function quorumWithout(id, servers) {
  const voters = Object.values(servers).filter(({status}) => ["leader", "voter"].includes(status));
  const rest = voters.filter(node => node.id !== id), down = rest.filter(node => !node.healthy);
  if (down.length === 0 || !voters.find(node => node.id === id)?.healthy) return null;
  const needed = Math.floor(rest.length / 2) + 1, healthy = rest.length - down.length, isLost = healthy < needed;
  return {isLost, text: `Not healthy: ${down.map(node => node.name).join(", ")}. Without this node, the quorum is ${needed} of ${rest.length} voters, and the healthy ones are ${healthy}. ${
    isLost ? "The cluster would lose its quorum and stop serving requests. " : ""}Repair or remove the unhealthy nodes first.`};
}

/** The state is read again, because the row may be older than a node's failure. */
async function removalQuestion({id, name}) {
  const quorum = quorumWithout(id, (await read("sys/storage/raft/autopilot/state")).data.servers);
  return [`Remove ${name} from the cluster?`, {about: "It no longer counts towards the quorum. It can rejoin only as a new node, without its data.",
    details: quorum && notice("warn", h("p", null, quorum.text)), typed: quorum?.isLost ? name : undefined, verb: "Remove"}];
}

/** Removes a node that will not return. Until then, the node still counts towards the quorum. */
const removal = node => h("div", {className: "actions"}, button("Remove", () => write("sys/storage/raft/remove-peer", {server_id: node.id}).then(again),
  {kind: "quiet danger", ariaLabel: `Remove ${node.name}`, needs: "update sys/storage/raft/remove-peer", asks: () => removalQuestion(node)}));

async function stepDown() {
  const {is_self: isLeader, leader_address: before} = await leader();
  if (!isLeader) return announce("warn", (await moved()).message); // the user has confirmed it for a node that no longer leads
  await write("sys/step-down");
  for (let n = 0; n < LOOKS; n++) {
    const now = (await leader().catch(() => null))?.leader_address;
    if (now && now !== before) return announce("", `The leader is now ${now}.`);
    await new Promise(done => setTimeout(done, LOOK_MS));
  }
  return announce("warn", "No other node has taken over yet.");
}

/** If a colleague has sealed the node meanwhile, the request fails, but that counts as success. */
async function seal() {
  await write("sys/seal").catch(async error => {
    if (!(await ask("GET", "sys/seal-status", {token: null, within: ""})).sealed) throw error;
  });
  again();
}

/** A standby may forward this page's requests, but sealing and stepping down act on the node that receives them. */
function nodesView({servers}, {is_self: isLeader, leader_address: address}) {
  const nodes = Object.values(servers), leading = nodes.find(node => node.status === "leader")?.name;
  const rows = nodes.map(node => [node.name, node.address, badge(node.sealed ? "sealed" : node.status, node.status === "leader" ? "good" : ""),
    node.healthy ? badge("healthy", "good") : badge("not healthy", "bad"), node.behind, node.last_contact, node.version, node.status !== "leader" && removal(node)]);
  return panel("Nodes", table(["Node", "Address", "State", "Health", "Entries behind", "Last contact", "Version", ""], rows),
    !isLeader && h("p", null, `You are connected to a standby. The leader is ${leading}, where you have to log in again.`), h("div", {className: "actions", "data-leader": leading},
    !isLeader && /^https?:/.test(address) && action("Go to the leader", `${address}/ui/${location.hash}`),
    isLeader && nodes.length > 1 && button("Hand over leadership", stepDown, {needs: "update sys/step-down",
      asks: [`Hand over the leadership of ${leading}?`, {about: "Another node takes over. If it has another address, you have to log in there again.", verb: "Hand over"}]}),
    isLeader && button("Seal this node", seal, {kind: "danger", needs: "update sys/seal",
      asks: [`Seal ${leading}?`, {about: "It serves no requests until enough unseal or recovery keys are entered. With auto-unseal, a restart also unseals it.", verb: "Seal"}]})));
}

const healthNow = () => ask("GET", "sys/health", {query: {standbyok: "true", drsecondarycode: "200"}}).catch(() => ({}));

export default async function clusterPage() {
  const health = await healthNow(), quarantine = await loadQuarantine(health);
  if (health.replication_dr_mode === "secondary") throw new Refused(400, {errors: ["this is a secondary site"]}); // main.js then shows that site's page
  return [
    head("Cluster", {actions: action("Namespaces", link("namespaces"), {image: "folder"}), about: health.version && `${health.cluster_name}, version ${health.version}`}),
    await live(async () => {
      const [{data: state}, now] = await Promise.all([read("sys/storage/raft/autopilot/state", {findings: "true"}), healthNow()]);
      const leadership = await leader(); // asked last: the request for the state may have waited for an election that this node has won
      if (now.replication_dr_mode === "secondary") return again();
      const sites = now.replication_dr_mode === "primary" ? await siteStatus() : null;
      return [findingsView(state, quarantine, sites), nodesView(state, leadership), secondariesView(sites)];
    }),
  ];
}
