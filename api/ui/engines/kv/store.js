// SPDX-License-Identifier: Apache-2.0
// A common interface to secrets with and without versions.
import {ask, each, names, orElse, read, remove, Refused, write} from "../../base/api.js";
import {now} from "../../base/clock.js";
import {mergePatch} from "../../base/json.js";
import {folderListing} from "../../base/list.js";

/** Resolves to {answer}, where `answer` is null if nothing exists. Adds `refused`, the error, if the token lacks permission. */
const found = asking => asking.then(answer => ({answer}), error => {
  if (error instanceof Refused && error.status === 404) return {answer: null, about: error.answer?.data?.metadata};
  if (error instanceof Refused && error.status === 403) return {answer: null, refused: error};
  throw error;
});

/** A store without versions. A secret's API path is simply the mount plus its name. */
class Plain {
  constructor(mount) {
    this.mount = mount;
  }
  /** above(): the API path for listing, and for deleting all versions. writable(): the API path for writing. */
  above = path => this.mount + path;
  writable = path => this.mount + path;
  /** {names, refused}, as in list.js. A folder that a policy names is left out if it is known to be empty. */
  async list(folder) {
    const {names: all, refused} = await folderListing(this.above(folder), [this.writable(folder)]);
    if (!refused) return {names: all};
    const isEmpty = await each(all, async name => name.endsWith("/") && (await orElse(null, names(this.above(folder + name))))?.length === 0);
    return {names: all.filter((_, n) => !isEmpty[n]), refused};
  }
  async read(path) {
    const {answer, refused} = await found(read(this.mount + path));
    return {data: answer?.data ?? null, refused, versions: []};
  }
  write(path, data) {
    return write(this.mount + path, data);
  }
  remove(path) {
    return remove(this.mount + path);
  }
}

const CLOCK_ERROR_MS = 5000; // now() may lag a little, and a version that was just deleted must count as deleted

/** A version that is scheduled for deletion already has a deletion_time, which lies in the future. */
const isDeleted = ({deletion_time: time}) => Boolean(time) && Date.parse(time) <= now() + CLOCK_ERROR_MS;

/**
 * A store with versions. read() returns {data, version, current, custom, versions: [{version, created_time, isDeleted,
 * destroyed}]}, with the newest version first.
 */
class Versioned extends Plain {
  hasVersions = true;
  above = path => `${this.mount}metadata/${path}`;
  writable = path => `${this.mount}data/${path}`;
  async read(path, version) {
    const about = (await orElse(null, ask("GET", `${this.mount}metadata/${path}`, {prefer: "return=representation"})))?.data;
    const asked = Number(version ?? about?.current_version ?? 0);
    const {answer, about: deleted, refused} = await found(read(`${this.mount}data/${path}`, {version: asked}));
    const own = answer?.data?.metadata ?? deleted; // this version's metadata: the only source if the token may not read metadata/
    const versions = Object.entries(about?.versions ?? (own ? {[own.version]: own} : {})).map(([number, of]) => ({...of, version: Number(number), isDeleted: isDeleted(of)}));
    return {
      data: answer?.data?.data ?? null, refused, version: own?.version ?? asked, custom: (about ?? own)?.custom_metadata ?? {},
      current: about?.current_version ?? (version ? undefined : own?.version ?? 0), hasHistory: Boolean(about),
      versions: versions.sort((a, b) => b.version - a.version),
    };
  }
  /** Writes a new version, and fails if somebody has written since version `current`. */
  write(path, data, {current}) {
    return write(`${this.mount}data/${path}`, {data, options: {cas: current}});
  }
  /** Like write(), for a token that may patch the secret, but not update it. */
  patch(path, data, {current, data: before}) {
    return ask("PATCH", `${this.mount}data/${path}`, {body: {data: mergePatch(before, data), options: {cas: current}}});
  }
  /** Deletes the displayed version. */
  remove(path, {version, current}) {
    return version === current ? remove(`${this.mount}data/${path}`) : this.change("delete", path, version);
  }
  /** what: "delete", "undelete", "destroy". */
  change(what, path, version) {
    return ask("PUT", `${this.mount}${what}/${path}`, {body: {versions: [version]}});
  }
  removeAll(path) {
    return remove(`${this.mount}metadata/${path}`);
  }
}

/** Returns the store for a mount such as "secret/", given its entry from sys/internal/ui/mounts. */
export const storeAt = (mount, {type, options}) => (type === "kv" && options?.version === "2" ? new Versioned(mount) : new Plain(mount));
