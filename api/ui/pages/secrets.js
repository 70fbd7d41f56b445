// SPDX-License-Identifier: Apache-2.0
// The home page: a search for secrets, and the list of engines.
import {mounts as enabled} from "../base/api.js";
import {h, link} from "../base/dom.js";
import {finder} from "../base/finder.js";
import {BUILT_IN, ENGINES, aboutOf} from "../base/kinds.js";
import {action, badge, card, empty, head} from "../base/parts.js";
import {storeAt} from "../engines/kv/store.js";
import PAGES from "../engines/list.js";

/** Returns the link to a mount: its engine's own page if there is one, otherwise the generated forms for its paths. */
const pageOf = (type, path) => link(PAGES.includes(type) ? type : "paths", path);

const engine = ([path, mount]) => card(ENGINES[mount.type]?.image, path, pageOf(mount.type, path), mount.tainted ? badge("being disabled", "warn") : aboutOf(ENGINES, mount), !BUILT_IN.includes(mount.type) && {href: link("mount", path), needs: `read sys/mounts/${path}tune`});

export default async function secretsPage() {
  const mounts = Object.entries((await enabled()).secret).filter(([, {type}]) => !["system", "identity"].includes(type));
  const stores = mounts.filter(([, {type, tainted}]) => type === "kv" && !tainted);
  const engines = h("section", {ariaLabel: "Secrets engines"},
    mounts.every(([, {type}]) => BUILT_IN.includes(type)) && empty("There is no secrets engine here yet, or your policies give you none."),
    h("ul", {className: "cards"}, mounts.map(engine)));
  const keepMatching = words => {
    for (const one of engines.querySelectorAll("li")) one.hidden = !words.every(word => one.textContent.toLowerCase().includes(word));
  };
  return [
    head("Secrets engines", {actions: action("Enable an engine", link("enable", "secret"), {image: "plus", needs: "write sys/mounts/*"})}),
    stores.length > 0 ? finder("Find a secret by its name", stores.map(([path, mount]) => ({store: storeAt(path, mount), folder: ""})), engines, keepMatching) : engines,
  ];
}
