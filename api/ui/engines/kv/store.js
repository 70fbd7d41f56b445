// SPDX-License-Identifier: Apache-2.0
// Secrets with and without versions, read and written in the same way.
import {ask, each, names, orElse, read, remove, Refused, write} from "../../base/api.js";
import {folderListing} from "../../base/list.js";

/** {answer}, null where there is nothing; {refused: error} for a caller who may not know. */
const found = asking => asking.then(answer => ({answer}), error => {
  if (error instanceof Refused && error.status === 404) return {answer: null, about: error.answer?.data?.metadata};
  if (error instanceof Refused && error.status === 403) return {answer: null, refused: error};
  throw error;
});

/** Without versions: a path is a path. */
class Plain {
  constructor(mount) {
    this.mount = mount;
  }
  /** Where names are listed, secrets are written, and all of a secret is deleted. */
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

/** What is to be deleted later has a time for it already. */
const isDeleted = ({deletion_time: time}) => Boolean(time) && Date.parse(time) <= Date.now();

/** With versions: {data, version, current, custom, versions: [{version, created_time, isDeleted, destroyed}]}, the newest first. */
class Versioned extends Plain {
  hasVersions = true;
  above = path => `${this.mount}metadata/${path}`;
  writable = path => `${this.mount}data/${path}`;
  async read(path, version) {
    const about = (await orElse(null, read(`${this.mount}metadata/${path}`)))?.data;
    const asked = Number(version ?? about?.current_version ?? 0);
    const {answer, about: deleted, refused} = await found(read(`${this.mount}data/${path}`, {version: asked}));
    const own = answer?.data?.metadata ?? deleted; // of this version: all there is for who may not read the metadata
    const versions = Object.entries(about?.versions ?? (own ? {[own.version]: own} : {})).map(([number, of]) => ({...of, version: Number(number), isDeleted: isDeleted(of)}));
    return {
      data: answer?.data?.data ?? null, refused, version: own?.version ?? asked, custom: (about ?? own)?.custom_metadata ?? {},
      current: about?.current_version ?? (version ? undefined : own?.version ?? 0), hasHistory: Boolean(about),
      versions: versions.sort((a, b) => b.version - a.version),
    };
  }
  /** Fails if somebody has written since version `current`. */
  write(path, data, {current}) {
    return write(`${this.mount}data/${path}`, {data, options: {cas: current}});
  }
  /** The version that is in view. */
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

/** Who may see nothing of an engine needs a rule for what is in it, and not for the question which engine it is. */
const mountOf = place => read(`sys/internal/ui/mounts/${place}`).catch(error => {
  if (!(error instanceof Refused && error.status === 403)) throw error;
  throw new Refused(403, {errors: ["permission denied"]}, {method: "SEE", path: place.replace(/\/.*/, "/*")});
});

/** mount: "secret/", with what sys/internal/ui/mounts says about it. */
export const storeAt = (mount, {type, options}) => (type === "kv" && options?.version === "2" ? new Versioned(mount) : new Plain(mount));

export async function storeOf(place) {
  const {data} = await mountOf(place);
  return storeAt(data.path, data);
}

/** Does the work for each secret, and returns [[path, why]] of those that failed. Anything but a refusal of one secret stops the rest. */
export async function failuresOf(paths, work) {
  let stop = null;
  const failures = await each(paths, async path => {
    const error = stop ?? await work(path).then(() => null, failure => failure);
    if (error && ![400, 403, 404].includes(error.status)) stop = error;
    return error && [path, error.message];
  });
  return failures.filter(Boolean);
}
