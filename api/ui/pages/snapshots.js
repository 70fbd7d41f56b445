// SPDX-License-Identifier: Apache-2.0
// The snapshots page: schedules, immediate download, and restore.
import {ask, attempt, read} from "../base/api.js";
import {go, h, link} from "../base/dom.js";
import {download} from "../base/download.js";
import {check} from "../base/inputs.js";
import {live} from "../base/live.js";
import {action, badge, button, empty, field, head, panel, problem, sure, table} from "../base/parts.js";
import {ifAllowed} from "../base/rights.js";
import {when} from "../base/when.js";
import {CONFIG, scheduleLink, schedules} from "./snapshots/schedule.js";

const SNAPSHOT = "sys/storage/raft/snapshot";

/** For "never", the server answers the year 1. */
const isSet = time => Date.parse(time) > 0;

function latestOf(status) {
  if (status.isUnknown) return "You may not read its status.";
  if (status.consecutive_errors > 0) return [badge("failed", "bad"), " ", status.last_snapshot_error];
  return isSet(status.last_snapshot_end) ? [badge("saved", "good"), " ", when(status.last_snapshot_end)] : "none yet";
}

async function schedulesView() {
  const {value: all, refused} = await attempt(schedules());
  if (refused) return problem(refused);
  if (all.length === 0) return empty("No snapshots are scheduled. Without one, a mistake or the loss of all nodes cannot be undone.");
  return panel("Schedules", table(["Name", "Latest", "Next"], all.map(one =>
    [h("a", {href: scheduleLink(one.name)}, one.name), latestOf(one), isSet(one.next_snapshot_start) && when(one.next_snapshot_start)])));
}

function restoring() {
  const file = h("input", {type: "file", name: "snapshot"});
  const isForeign = check("foreign", "It is from another cluster, whose unseal keys are needed afterwards");
  const restore = async () => {
    const [chosen] = file.files;
    if (!chosen) throw new Error("Choose a snapshot file first.");
    await sure(`Restore ${chosen.name}?`, {about: "All data is reset to the time of the snapshot. Everything written since then is lost.", verb: "Restore"});
    await ask("POST", isForeign.read() ? `${SNAPSHOT}-force` : SNAPSHOT, {body: chosen});
    go(link("cluster"));
  };
  return h("details", {className: "panel"}, h("summary", null, "Restore a snapshot"),
    h("form", null, field("File", file), isForeign.element, h("div", {className: "actions"}, button("Restore", restore, {kind: "danger", asks: null}))));
}

const save = async () => download(`coffer-${new Date().toISOString().slice(0, 10)}.snap`, (await read(SNAPSHOT)).file);

const overview = async () => [
  head("Snapshots", {about: "A snapshot is an encrypted backup of all data. To use it, you need the current unseal keys, or the key of the seal.", actions: [
    button("Download a snapshot", save, {needs: `read ${SNAPSHOT}`}),
    action("Schedule snapshots", scheduleLink(), {kind: "main", image: "plus", needs: `write ${CONFIG}*`})]}),
  await live(schedulesView), ifAllowed([`update ${SNAPSHOT}`, `update ${SNAPSHOT}-force`], restoring()),
];

export default overview;
