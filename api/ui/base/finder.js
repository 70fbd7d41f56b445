// SPDX-License-Identifier: Apache-2.0
// Finding a secret by typing a part of its name, in all folders that one may list.
import {Refused, each, names, read} from "./api.js";
import {h, link} from "./dom.js";
import {icon} from "./icons.js";
import {longList} from "./parts.js";

const AT_ONCE = 6; // connections that a browser opens to a server
const SOON_MS = 100;

/** All names below a path, by the lists of its folders: for who may list, but not scan. */
async function walked(above, folder, told) {
  const keys = await names(above + folder).catch(error => {
    if (!(error instanceof Refused)) throw error;
    told.hidden++;
    return [];
  });
  const below = await each(keys.filter(key => key.endsWith("/")), key => walked(above, folder + key, told), 3);
  return [...keys.filter(key => !key.endsWith("/")).map(key => folder + key), ...below.flat()];
}

const scanned = async (above, told) => {
  try {
    return (await read(above, {scan: "true"}))?.data?.keys ?? [];
  } catch (error) {
    if (error instanceof Refused) return walked(above, "", told);
    throw error;
  }
};

/** A name, with what was typed marked in it. */
function marked(name, word) {
  const at = name.toLowerCase().indexOf(word);
  return at < 0 || word === "" ? name : [name.slice(0, at), h("mark", {className: "hit"}, name.slice(at, at + word.length)), name.slice(at + word.length)];
}

/**
 * A field to search in, and below what it finds `resting`: all of it while nothing is typed, and then what rest(words)
 * leaves of it. places: [{at: "secret/", above: "secret/metadata/"}], the mounts or folders, and where their names are listed.
 */
export function finder(label, places, resting, rest = words => (resting.hidden = words.length > 0)) {
  const told = {hidden: 0};
  const found = []; // [{path, lower}]
  const results = h("div", {className: "results"}), count = h("p", {className: "quiet-text", role: "status"});
  const input = h("input", {type: "search", placeholder: label, ariaLabel: label, spellcheck: false, "data-first": "", oninput: search});
  const wanted = () => input.value.toLowerCase().split(/\s+/).filter(Boolean);
  const pending = [...places];
  let isLoading = false, waits = places.length, isSoon = false, listed = "";

  /** Of hundreds of mounts, those come first whose names are typed. */
  async function loadAll() {
    while (pending.length > 0) {
      const typed = pending.findIndex(({at}) => wanted().some(word => at.toLowerCase().includes(word)));
      await load(...pending.splice(Math.max(0, typed), 1));
    }
  }
  async function load({at, above}) {
    const keys = await scanned(above, told);
    for (const key of keys) if (!key.endsWith("/")) found.push({path: at + key, lower: (at + key).toLowerCase()});
    waits--;
    if (waits === 0) show();
    else if (!isSoon) setTimeout(showSome, SOON_MS); // hundreds of mounts answer one after another
    isSoon = waits > 0;
  }
  function showSome() {
    isSoon = false;
    show();
  }
  function show() {
    const words = wanted();
    rest(words);
    if (words.length === 0) {
      results.replaceChildren();
      listed = "";
      count.textContent = "";
      return;
    }
    const hits = found.filter(({lower}) => words.every(word => lower.includes(word)));
    count.textContent = `${hits.length.toLocaleString("en")} of ${found.length.toLocaleString("en")} secrets`
      + (waits > 0 ? ", still searching …" : "") + (told.hidden > 0 ? `; skipped ${told.hidden === 1 ? "1 folder" : `${told.hidden} folders`} that you may not list` : "");
    const list = `${hits.length} ${words.join(" ")}`; // names are only added, so the same number is the same names
    if (list === listed) return; // what is replaced under the mouse cannot be clicked
    listed = list;
    results.replaceChildren(longList(hits, ({path}) => h("a", {href: link("kv", path)}, icon("key"), h("span", null, marked(path, words.at(-1))))));
  }
  function search() {
    if (!isLoading) Promise.all(Array.from({length: AT_ONCE}, loadAll)).catch(error => (count.textContent = error.message));
    isLoading = true;
    show();
  }
  return [h("div", {className: "find", role: "search"}, icon("search"), input), count, results, resting];
}
