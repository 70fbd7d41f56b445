// SPDX-License-Identifier: Apache-2.0
// Snapshot schedules: their status, and the preset of their form.
import {attempt, dataAt, each, names} from "../../base/api.js";
import {link} from "../../base/dom.js";
import {suggester, text} from "../../base/inputs.js";

export const CONFIG = "sys/storage/raft/snapshot-auto/config/";
const GB = 1e9;

/** Returns all schedules as [{name, …status fields}]. */
export const schedules = async () => each(await names(CONFIG), async name => {
  const {value, refused} = await attempt(dataAt(`sys/storage/raft/snapshot-auto/status/${name}`));
  return {...value, name, isUnknown: Boolean(refused)};
});

/** The address of a schedule's form; without a name, of a new one. */
export const scheduleLink = name => link("paths", "sys/", {at: "/storage/raft/snapshot-auto/config/{name}", ...(name ? {name} : {verb: "post"})});

function spaceInput({name, stored}) {
  const input = text(name, "Most space for all of them, in GB", {value: stored ? stored / GB : "", required: true, type: "number", step: "any", min: 0, help: "Leave room for one more than are kept."});
  return {...input, read: () => input.read() && String(Math.round(Number(input.read()) * GB))};
}

const inS3 = label => ({label, when: ({storage_type: type}) => type === "aws-s3"});

export const SCHEDULE = {
  about: "A new schedule saves its first snapshot at once, so that you see whether it works.", deletion: "No more snapshots are saved by it. Those that it has saved stay.", verb: "Schedule", name: "hourly",
  fields: {
    interval: {label: "Save one every", initial: "1h", required: true}, retain: {label: "Keep the latest", initial: 24},
    storage_type: {label: "Where", initial: "local", options: [["local", "In a directory of the server"], ["aws-s3", "In S3"]], description: ""},
    aws_s3_bucket: {...inS3("Bucket"), required: true}, aws_s3_region: inS3("Region"),
    path_prefix: {initial: "/var/lib/coffer/backups", required: true,
      description: "In the bucket, or on whichever node is active, best on another disk. The packaged service may write below /var/lib/coffer, and /var/backups/coffer if that exists."},
    file_prefix: {label: "File names begin with"},
    local_max_space: {initial: 10 * GB, input: spaceInput, when: ({storage_type: type}) => type === "local"},
    aws_access_key_id: inS3("Access key ID"), aws_secret_access_key: inS3("Secret access key"),
  },
  connect({storage_type: type, path_prefix: {input}, file_prefix: prefix, "path:name": name}) {
    const usual = {local: input.value, "aws-s3": "coffer"};
    type.input.addEventListener("change", () => (input.value = Object.values(usual).includes(input.value) ? usual[type.read()] : input.value));
    const suggest = suggester(prefix), offer = () => suggest(name.read()); // schedules that share a place must not delete each other's files
    name.input.addEventListener("input", offer);
    offer();
  },
};
