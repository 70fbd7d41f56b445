// SPDX-License-Identifier: Apache-2.0
// Reads the leases below a prefix, or their groups, page by page. The server filters and counts, so only what is shown is loaded.
import {attempt, mounts, read} from "../../base/api.js";
import {folderListing} from "../../base/list.js";
import {may} from "../../base/rights.js";

const LOOKUP = "sys/leases/lookup/";

export const prefixOf = ({lease_id: id}) => id.replace(/[^/]*$/, "");

/**
 * Returns the top-level folders that the token may list. The default policy's rule for sys/leases/lookup outranks a wildcard
 * below it, but only for the top-level list.
 */
async function topFolders() {
  const all = ["auth/", ...Object.keys((await mounts()).secret)], isListable = await Promise.all(all.map(name => may(`list ${LOOKUP}${name}`)));
  return all.filter((_, n) => isListable[n]);
}

/** For a prefix that may not be listed, returns the subfolders that the token's policies and the mounts reveal. */
async function knownBelow(prefix) {
  const named = (await folderListing(LOOKUP + prefix)).names.filter(name => name.endsWith("/"));
  return [...new Set([...named, ...(prefix ? [] : await topFolders())])].map(name => prefix + name);
}

/** `items` are the leases or groups read so far for which keep(item) is true. `refused` is set if the prefix itself may not be listed. */
export class Listing {
  items = [];
  #folders; // the folders that are still to be read, the current one first
  #page = {};
  #readFrom = new Map(); // path → folder. One mount's path may lie inside another folder, and must not count twice.

  constructor(prefix, query, keep = () => true) {
    Object.assign(this, {query, keep});
    this.#folders = [prefix];
  }

  get isDone() {
    return this.#folders.length === 0;
  }

  /** Whether the last page of groups has ended inside this path, so that its count may still grow. */
  isInside = path => Boolean(this.#page.position?.startsWith(path));

  /** Reads until there are `count` more items, or no more. It gives up after `pages` full pages, or once isWanted() is false. */
  async more(count, {pages = Infinity, isWanted = () => true} = {}) {
    const goal = this.items.length + count;
    for (let full = 0; !this.isDone && this.items.length < goal && full < pages && isWanted(); full += this.#page.next_cursor ? 1 : 0) await this.#next();
    return this;
  }

  async #next() {
    const [folder, ...others] = this.#folders;
    const {value, refused} = await attempt(read(LOOKUP + folder, {list: "true", ...this.query, cursor: this.#page.next_cursor ?? ""}));
    const below = refused && !this.query.shallow ? await knownBelow(folder) : [];
    this.refused ??= refused;
    this.#page = value?.data ?? {};
    this.items.push(...(this.#page.groups ?? this.#page.leases ?? []).filter(item => this.#isFrom(folder, item) && this.keep(item)));
    if (!this.#page.next_cursor) this.#folders = [...below, ...others];
  }

  #isFrom(folder, item) {
    const path = item.path ?? prefixOf(item);
    if (!this.#readFrom.has(path)) this.#readFrom.set(path, folder);
    return this.#readFrom.get(path) === folder;
  }
}

/** An exact ID, key or holder selects only exact matches: "userpass-dev" must not revoke the leases of "userpass-dev2". */
export const bestMatches = items => (items.some(item => item.exact) ? items.filter(item => item.exact) : items);
