// SPDX-License-Identifier: Apache-2.0
// Finds a secret by part of its name, in all folders that the token may list.
import {Refused, each, read} from "./api.js";
import {h, link} from "./dom.js";
import {icon} from "./icons.js";
import {longList, openFirst, searchField, wordsOf} from "./list.js";
import {counted, problem} from "./parts.js";
import {session} from "./session.js";

const AT_ONCE = 6; // connections that a browser opens to a server
const SOON_MS = 100;

/** Returns all paths below a folder by listing it recursively, for tokens that may list but not scan. */
async function walked(store, folder, told) {
  const {names, refused} = await store.list(folder);
  if (refused) told.hidden++;
  const here = names.filter(key => !key.endsWith("/")).map(key => folder + key);
  told.onSome?.(here);
  const below = await each(names.filter(key => key.endsWith("/")), key => walked(store, folder + key, told), 3);
  return [...here, ...below.flat()];
}

/** The paths of all secrets below a folder. told.hidden counts the folders that may not be listed, and told.onSome(paths) may get some paths early. */
export async function secretsBelow(store, folder, told) {
  try {
    return ((await read(store.above(folder), {scan: "true"}))?.data?.keys ?? []).filter(key => !key.endsWith("/")).map(key => folder + key);
  } catch (error) {
    if (error instanceof Refused) return walked(store, folder, told);
    throw error;
  }
}

/** Renders a name with the search word highlighted. */
function marked(name, word) {
  const at = name.toLowerCase().indexOf(word);
  return at < 0 || word === "" ? name : [name.slice(0, at), h("mark", {className: "hit"}, name.slice(at, at + word.length)), name.slice(at + word.length)];
}

/** The names of the secrets in some places. onChange() is called whenever more is known. */
class Names {
  found = new Map(); // path → the path in lower case
  hidden = 0; // folders that may not be listed
  failures = []; // [{place, error}]
  workers = 0;
  constructor(places, onChange) {
    Object.assign(this, {pending: [...places], onChange});
  }
  /** Loads what is still missing, including the places that have failed. */
  load(wanted) {
    this.pending.push(...this.failures.splice(0).map(({place}) => place));
    while (this.workers < AT_ONCE && this.pending.length > 0) this.work(wanted);
  }
  /** There may be hundreds of mounts, so those whose names match a word of wanted() are loaded first. */
  async work(wanted) {
    this.workers++;
    while (this.pending.length > 0) {
      const typed = this.pending.findIndex(({store}) => wanted().some(word => store.mount.toLowerCase().includes(word)));
      const [place] = this.pending.splice(Math.max(0, typed), 1);
      await this.loadPlace(place).catch(error => this.failures.push({place, error}));
    }
    this.workers--;
    this.onChange();
  }
  async loadPlace({store, folder}) {
    const told = {hidden: 0, onSome: paths => {
      for (const path of paths) this.found.set(store.mount + path, (store.mount + path).toLowerCase());
      this.onChange();
    }};
    told.onSome(await secretsBelow(store, folder, told));
    this.hidden += told.hidden;
  }
  matching = words => [...this.found].filter(([, lower]) => words.every(word => lower.includes(word))).map(([path]) => path);
  /** Returns the words that follow the number of hits and say what has not been searched. */
  caveats() {
    const failed = this.failures.map(({place}) => place.store.mount + place.folder);
    return (this.workers > 0 ? ", still searching …" : "") + (this.hidden > 0 ? `; skipped ${counted(this.hidden, "folder")} that you may not list` : "")
      + (failed.length > 0 ? `; the search failed in ${failed.length === 1 ? failed[0] : `${failed.length} engines`}` : "");
  }
}

/** Each page's search text, for the browser's Back button. The text stays in memory; the history entry only says that there is one. */
const searches = new Map();
const searchKey = () => `${session.token} ${location.hash}`;

function remember(text) {
  searches.set(searchKey(), text);
  if (!history.state?.hasSearch) history.replaceState({...history.state, hasSearch: true}, "");
}

const remembered = () => (history.state?.hasSearch && searches.get(searchKey())) || "";

/**
 * Renders a search field, its results, and below them the element `resting`. `resting` is shown whole while nothing is typed;
 * after that, rest(words) decides what remains visible. places: [{store, folder}], with stores from engines/kv/store.js.
 */
export function finder(label, places, resting, rest = words => (resting.hidden = words.length > 0)) {
  const names = new Names(places, changed);
  const results = h("div", {className: "results"}), count = h("p", {className: "quiet-text", role: "status"}), failure = h("div");
  const {element, input} = searchField(label, search, enter);
  const wanted = () => wordsOf(input.value);
  let timer = null, listed = "";
  let opensFirst = false; // Enter was pressed before the search was complete

  function changed() {
    if (names.workers > 0) timer ??= setTimeout(show, SOON_MS); // hundreds of mounts or folders answer one after another
    else show();
    if (names.workers === 0 && opensFirst && names.failures.length === 0) openFirst(results);
  }
  function show() {
    clearTimeout(timer);
    timer = null;
    const words = wanted(), hits = words.length > 0 ? names.matching(words) : [], error = words.length > 0 && names.workers === 0 && names.failures[0]?.error;
    rest(words);
    count.textContent = words.length > 0 ? `${hits.length.toLocaleString("en")} of ${names.found.size.toLocaleString("en")} secrets${names.caveats()}` : "";
    failure.replaceChildren(...(error ? [problem(error), h("button", {type: "button", onclick: search}, "Search again")] : []));
    const list = `${hits.length} ${words.join(" ")}`; // names are only added, so an equal count means equal names
    if (list === listed) return; // replacing an element under the mouse would swallow a click
    listed = list;
    results.replaceChildren(words.length > 0 ? longList(hits, path => h("a", {href: link("kv", path)}, icon("key"), h("span", null, marked(path, words.at(-1))))) : "");
  }
  function enter() {
    opensFirst = names.workers > 0;
    if (!opensFirst && !openFirst(results)) openFirst(resting);
  }
  function search() {
    remember(input.value);
    opensFirst = false;
    names.load(wanted);
    show();
  }
  input.value = remembered();
  if (input.value) search();
  return [element, count, failure, results, resting];
}
