// SPDX-License-Identifier: Apache-2.0
// Writing a secret: a new one, or the one in view. What was typed outlives the session that ends meanwhile, and what
// somebody else has saved meanwhile is shown before anything is written over it.
import {Refused} from "../../base/api.js";
import {changedFields} from "../../base/difference.js";
import {go, h, link} from "../../base/dom.js";
import {button, head, notice, panel} from "../../base/parts.js";
import {editor} from "./editor.js";
import {trail} from "./folder.js";

/** What was typed and is not saved, by path: {data, secret}, `secret` as it was when the typing began. */
const drafts = new Map();

/** Who has saved meanwhile, and what: the choice is the user's. */
async function conflict(store, path, data, save) {
  const theirs = await store.read(path);
  return panel(`Somebody else has saved version ${theirs.current} since you started editing`,
    h("p", null, "Saving yours would make these changes to theirs:"), changedFields(theirs.data ?? {}, data),
    h("div", {className: "actions"}, button(`Save mine as version ${theirs.current + 1}`, () => save(theirs), {kind: "danger"}),
      button("Continue with theirs", () => {
        drafts.delete(store.mount + path);
        go(link("kv", store.mount + path, {edit: 1}));
      })));
}

function form(store, path, secret, data, place) {
  const fields = editor(data);
  const name = () => store.mount + path;
  const clash = h("div");
  const save = async of => {
    const given = fields.read();
    drafts.set(name(), {data: given, secret});
    try {
      await store.write(path, given, of);
    } catch (error) {
      if (!(error instanceof Refused && /check-and-set/.test(error.message))) throw error;
      clash.replaceChildren(await conflict(store, path, given, save));
      clash.scrollIntoView();
      return;
    }
    drafts.delete(name());
    go(link("kv", name()));
  };
  const keep = () => {
    try {
      if (path) drafts.set(name(), {data: fields.read(), secret});
    } catch {
      // it is being typed
    }
  };
  const submit = () => {
    if (place) path = place();
    return save(secret);
  };
  const back = path ? name() : store.mount;
  return [h("form", {className: "panel", oninput: keep}, place?.element, fields.element,
    h("div", {className: "actions"}, button("Save", submit, {kind: "main"}), h("button", {type: "button", className: "quiet", onclick() {
      drafts.delete(name());
      go(place ? link("kv", place.from) : link("kv", back));
    }}, "Cancel"))), clash];
}

export function editPage(store, path, read) {
  const {trail: above} = trail(store.mount, path);
  const draft = drafts.get(store.mount + path);
  const secret = draft?.secret ?? read;
  const {title} = trail(store.mount, path);
  return [
    head(`Edit ${title}`, {trail: [...above, [title, link("kv", store.mount + path)]],
      about: secret.version ? `You are editing version ${secret.version}. Saving creates a new version.` : null}),
    draft && notice("warn", h("p", null, "Your unsaved changes were restored.")),
    form(store, path, secret, draft?.data ?? secret.data ?? {}),
  ];
}

export function newPage(store, folder) {
  const input = h("input", {name: "path", value: folder, required: true, autocomplete: "off", spellcheck: false, "data-first": ""});
  const place = () => {
    const path = input.value.replace(/^\/+/, "");
    if (path === "" || path.endsWith("/")) throw new Error("Give the secret a name.");
    return path;
  };
  const {trail: above, title} = trail(store.mount, folder);
  return [
    head("New secret", {trail: [...above, [title, link("kv", store.mount + folder)]]}),
    form(store, "", {current: 0}, {}, Object.assign(place, {from: store.mount + folder,
      element: h("label", null, h("b", null, `Path in ${store.mount}`), input, h("small", null, "Use / for folders: app/production/database"))})),
  ];
}
