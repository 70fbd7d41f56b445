// SPDX-License-Identifier: Apache-2.0
// Forms. Pages make them here and nowhere else, so that all behave alike:
//
// - form() keeps what was typed as a draft, and shows an error at the input that it is about. Its result is cleared when an
//   input changes, except for what is shown only once (once.js).
// - createForm() refuses a name that exists.
// - editForm() sends only what was changed, and shows a colleague's change before it overwrites it; with events, at once.
// - deletion() asks first, and does not delete what a colleague has changed.
import {attempt, dataAt, names, read, Refused, remove, write} from "./api.js";
import {changedFields} from "./difference.js";
import {again, go, h} from "./dom.js";
import {keepsDraft} from "./drafts.js";
import {subscription} from "./events.js";
import {isSame, textOf} from "./json.js";
import {announce} from "./messages.js";
import {replaceResult} from "./once.js";
import {button, Cancelled, notice, problem, sure} from "./parts.js";
import {may} from "./rights.js";

/** What is typed, for comparing; read() throws while that is not valid. */
function stateOf(input) {
  try {
    return JSON.stringify(input.read());
  } catch (error) {
    return error;
  }
}

/** The inputs of a form, and their values when it was made or last saved. */
class Inputs {
  constructor(parts) {
    this.parts = parts.filter(part => !(part instanceof Node)).flatMap(part => [part, ...part.inputs ?? []]);
    this.all = this.parts.filter(part => part.read);
    this.showRelevant();
    this.markSaved();
  }
  markSaved() {
    this.saved = new Map(this.all.map(input => [input, stateOf(input)]));
  }
  shown = () => this.all.filter(({element}) => !element.hidden && !element.parentElement?.hidden);
  changed = () => this.shown().filter(input => String(stateOf(input)) !== String(this.saved.get(input)));
  showRelevant() {
    const conditional = this.parts.filter(({when}) => when);
    const values = conditional.length > 0 && valuesOf(this.all.filter(input => !(stateOf(input) instanceof Error)));
    for (const {element, when} of conditional) element.hidden = !when(values);
  }
  /** Throws at the first input that cannot be read, or is required and empty. */
  check() {
    for (const input of this.shown()) {
      const state = stateOf(input);
      if (state instanceof Error) this.refuse(input, state);
      if (input.required && !input.read()?.length) this.refuse(input, new Error(`Fill in "${input.label}".`));
    }
  }
  /** The input that the server's message concerns or names. A name like max_ttl is surer than a plain word like "name". */
  namedIn(message) {
    const position = ({name}) => message.search(new RegExp(`(?<![\\w/.-])${name.replace(/\W/g, ".").replaceAll("_", "[_ ]")}(?![\\w/-])`, "i"));
    const isSure = ({name}) => Number(name.includes("_") || message.includes(`"${name}"`));
    return this.shown().find(({concerns}) => concerns?.test(message))
      ?? this.shown().filter(one => one.input && !one.isGuide && position(one) >= 0).sort((a, b) => isSure(b) - isSure(a) || position(a) - position(b))[0];
  }
  refuse({element, input}, error) {
    const said = h("div", {className: "said at-field"}, problem(error)), help = input?.ariaDescribedByElements;
    element.after(said);
    element.closest("details")?.setAttribute("open", "");
    if (input) Object.assign(input, {ariaInvalid: "true", ariaDescribedByElements: [said]}).focus();
    said.scrollIntoView({block: "nearest"});
    this.clearError = () => {
      said.remove();
      if (input) Object.assign(input, {ariaInvalid: null, ariaDescribedByElements: help});
    };
    throw new Cancelled();
  }
  clearError() {}
  /** Throws again: at the input that a refusal is about, if there is one. */
  place(error) {
    const input = error instanceof Refused && error.status === 400 && this.namedIn(error.message);
    if (input) this.refuse(input, new Error(error.message.replace(/^Field validation failed: error converting input for field "\w+": expected/, "Enter")));
    throw error;
  }
}

const OUTDATED = "The request was sent before your latest change, so its result is not shown.";

const valuesOf = inputs => Object.fromEntries(inputs.filter(({isGuide}) => !isGuide).map(input => [input.name, input.read()]).filter(([, value]) => value !== undefined));

/**
 * fields: inputs (inputs.js) and other elements. submit(values, {changes, inputs, retry, discard}) may return a text, or elements
 * to show below the form. cancel: the address that Cancel leads to. actions: more buttons. layout(form): what stands around the
 * form and belongs to its draft. name: of the draft, where a page has two forms with the same verb. Other options are the button's.
 */
export function form({fields, submit, verb = "Save", name = verb, cancel, actions, className = "panel", layout = element => element, ...options}) {
  const parts = fields.flat().filter(Boolean), inputs = new Inputs(parts);
  const result = h("div", {className: "outcome", role: "status"});
  const discard = () => {
    inputs.markSaved();
    whole.querySelector(".restored")?.remove();
  };
  let edits = 0;
  const [main, said] = button(verb, async () => {
    const sent = edits;
    replaceResult(result);
    inputs.clearError();
    inputs.check();
    const send = async () => submit(valuesOf(inputs.shown()), {changes: valuesOf(inputs.changed()), inputs: inputs.all, retry: () => main.click(), discard});
    const outcome = await send().catch(error => inputs.place(error));
    const isOutdated = edits !== sent && Boolean(outcome);
    if (edits === sent) discard();
    if (typeof outcome === "string") return isOutdated ? OUTDATED : outcome;
    replaceResult(result, outcome);
    if (isOutdated) replaceResult(result);
    result.scrollIntoView({block: "nearest"});
    return isOutdated && !result.firstChild ? OUTDATED : null;
  }, {kind: "main", ...options});
  const clearResult = ({target}) => {
    if (result.contains(target) || said.contains(target)) return;
    edits++;
    replaceResult(result);
    said.querySelector(":scope > :not(.bad, .conflict)")?.remove(); // a success, or an offer to file the earlier values for approval
  };
  const leave = () => {
    discard();
    go(cancel);
  };
  const element = h("form", {className, noValidate: true, oninput: () => inputs.showRelevant(), onchange: () => inputs.showRelevant()}, parts.map(part => part.element ?? part),
    h("div", {className: "actions"}, main, said, cancel && h("button", {type: "button", className: "quiet", onclick: leave}, "Cancel"), actions), result);
  element.addEventListener("input", clearResult);
  element.addEventListener("filed", ({target}) => said.contains(target) && discard());
  const whole = h("div", null, layout(element));
  return keepsDraft(name, whole, {isChanged: () => inputs.changed().length > 0, discard});
}

// ---- Creating ----

const isLostRace = error => error instanceof Refused && /check-and-set/.test(error.message);

const capitalized = what => what.replace(/^the /, "The ");

const taken = (what, href) => Object.assign(new Error(`${capitalized(what)} already exists. Nothing was changed.`), {link: href && ["Open it", href]});

/** true or false; undefined where the token may not find out. */
export async function exists(path) {
  try {
    return await read(path) !== null;
  } catch (error) {
    if ([400, 404].includes(error.status)) return false;
    if (error.status !== 403) throw error;
  }
  const [, directory, name] = /^(.*\/)(.*)$/s.exec(path);
  const {value: all} = await attempt(names(directory)).catch(() => ({}));
  if (all?.includes(name)) return true;
  return !all || all.some(one => one.toLowerCase() === name.toLowerCase()) ? undefined : false; // some names ignore case
}

/** Throws if the record exists. Who may overwrite it but not see it is asked. isThere: as exists() returns it. */
async function refuseExisting(what, isThere, writePath, href) {
  if (isThere) throw taken(what, href);
  if (isThere === undefined && await may(`update ${writePath}`))
    await sure(`Overwrite ${what}, if it exists?`, {about: "Your policies do not let you see whether it does.", verb: "Save anyway"});
}

const withoutEmpty = values => Object.fromEntries(Object.entries(values).filter(([, value]) => value !== "" && value?.length !== 0));

/**
 * A form for something new. All of these are functions of the values: what, its name in a sentence ("the role web"); path, where
 * it is read and written; body, by default all that is filled in but `name`; send, instead of writing the body to the path; href,
 * its page; done, by default going there. checksItself: the server refuses an existing name, by itself or by check-and-set.
 * isThere: whether the name is taken, where a read of the path does not tell.
 * Success is announced, because the next page may be one that the token may not see: "The role web was `participle`."
 */
export function createForm({what, path, body = ({name, ...rest}) => rest, send, href, done = values => go(href(values)), checksItself, isThere = values => exists(path(values)), participle = "saved", ...options}) {
  return form({verb: "Create", ...options, async submit(values) {
    if (!checksItself) await refuseExisting(what(values), await isThere(values), path(values), href?.(values));
    const answer = await (send ? send(values) : write(path(values), withoutEmpty(body(values)))).catch(error => {
      throw isLostRace(error) ? taken(what(values), href?.(values)) : error;
    });
    announce("", `${capitalized(what(values))} was ${participle}.`);
    return done(values, answer);
  }});
}

// ---- Editing ----

/** What saving would do to the colleague's values of the inputs that both have changed; null if there are none. */
function fieldClash({what, before, theirs, changes, inputs}) {
  const both = inputs.filter(({name}) => name in changes && !isSame(before?.[name], theirs[name]) && !isSame(changes[name], theirs[name]));
  const shown = record => Object.fromEntries(both.map(({name, label, describe = textOf}) => [label, describe(record[name])]));
  return both.length > 0 ? {title: `Somebody else has changed ${what} since you started editing`, difference: changedFields(shown(theirs), shown(changes))} : null;
}

function conflict({title, difference, verb = "Save mine anyway"}, overwrite, giveUp) {
  return Object.assign(new Error(title), {view: h("div", {className: "notice warn conflict", role: "alert"}, h("h2", null, title),
    difference && [h("p", null, "Saving yours would make these changes to theirs:"), difference],
    h("div", {className: "actions"}, button(verb, overwrite, {type: "button", kind: "danger", asks: null}), button("Continue with theirs", giveUp, {type: "button"})))});
}

/** A field for the top of a form, which says so as soon as the record is no longer that of edit.before. It is silent while edit.isSaving. */
function changeNotice(what, load, edit, {content = record => record, ...events}) {
  const shown = h("div", {role: "status"});
  const check = async () => {
    const theirs = await load().catch(() => undefined);
    if (theirs === undefined || edit.isSaving) return;
    const text = `Somebody else has just ${theirs ? "changed" : "deleted"} ${what}. Saving will not undo that without asking you.`;
    if (isSame(edit.before && content(edit.before), theirs && content(theirs))) shown.replaceChildren();
    else shown.replaceChildren(notice("warn", h("p", null, text)));
  };
  return {element: h("div", null, subscription(events, check), shown), clear: () => shown.replaceChildren()};
}

export function saved(caveat) {
  announce(caveat ? "warn" : "", "Saved.", caveat && ` ${caveat}`);
  again();
}

/**
 * A form for a record that exists; for settings that are not made yet, `record` is null and all values are sent. what: its name
 * in a sentence. Before saving, it is loaded again: from `path`, or by load(). save(changes, theirs) writes, by default the changes
 * to the path; theirs is null if the record is gone. clash: as fieldClash(). done: by default, the page is shown anew.
 * savesUnchanged: saving means something even if nothing was typed. canRecreate: the form has all that the record needs.
 * events: {types, concerns(path), content(record)}, which events may be about the record, and which part of it counts.
 */
export function editForm({what, record, path, load = () => dataAt(path), save = changes => write(path, changes), clash = fieldClash, done = () => saved(), savesUnchanged, canRecreate = true, events, fields, ...options}) {
  const edit = {before: record, isSaving: false}, warning = events && changeNotice(what, load, edit, events);
  async function submit(values, state) {
    const {changes, inputs, retry, discard} = state, {before} = edit;
    const theirs = await load();
    if (!theirs && before && !canRecreate) throw new Error(`${capitalized(what)} has been deleted since you started editing.`);
    const found = theirs ? clash({what, before, theirs, values, changes: before ? changes : values, inputs})
      : before && {title: `${capitalized(what)} has been deleted since you started editing`, verb: "Create it again"};
    warning?.clear();
    if (found) throw conflict(found, () => {
      edit.before = theirs;
      retry();
    }, () => {
      discard();
      again();
    });
    if (theirs && before && Object.keys(changes).length === 0 && !savesUnchanged) return "Nothing has changed.";
    try {
      edit.isSaving = true; // until the page is replaced: the event of this write is not a colleague's
      return done(await save(theirs && record ? changes : withoutEmpty(values), theirs, values));
    } catch (error) {
      edit.isSaving = false;
      if (isLostRace(error) && !isSame(theirs, await load())) return submit(values, state);
      throw error;
    }
  }
  return form({needs: path && `write ${path}`, ...options, fields: [warning, ...fields], submit});
}

// ---- Deleting ----

/** Throws unless load() gives `record` again, or nothing. */
export async function refuseChanged(what, record, load) {
  const now = await load();
  if (now && !isSame(now, record)) throw new Error(`Somebody else has changed ${what} since you opened it. Nothing was deleted: reload the page.`);
}

/**
 * The button that deletes the record at `path` and then leads to `href`. record: as it is shown; none if it may not be read.
 * about: the consequences. details(): loads an element with more of them. dependent: {path, record}, which is deleted with it.
 * around(removeAll): deletes by calling removeAll(), with steps of its own before and after.
 */
export function deletion({what, path, record, about, details, dependent, around = removeAll => removeAll(), href}) {
  const work = async () => {
    const all = [{path, record}, dependent].filter(Boolean);
    for (const one of all) if (one.record) await refuseChanged(what, one.record, () => dataAt(one.path));
    await around(async () => {
      for (const one of all) await remove(one.path);
    });
    announce("", `${capitalized(what)} was deleted.`);
    go(href);
  };
  return button("Delete", work, {kind: "danger", needs: `delete ${path}`, asks: async () => [`Delete ${what}?`, {about, details: await details?.(), verb: "Delete"}]});
}
