// SPDX-License-Identifier: Apache-2.0
// Components shared by all pages. Their styles are in style.css.
import {Refused} from "./api.js";
import {go, h, link} from "./dom.js";
import {icon} from "./icons.js";
import {clearMessages, hasSuccess} from "./messages.js";
import {ifAllowed} from "./rights.js";

/** Renders a page header: breadcrumbs, title, description and actions. */
export const head = (title, {trail = [], about, actions} = {}) => h("header", {className: "head"},
  trail.length > 0 && h("nav", {className: "trail", ariaLabel: "Path"}, h("ol", null, trail.map(([text, href]) => h("li", null, h("a", {href}, text))))),
  h("div", {className: "title"}, h("h1", {tabIndex: -1}, title), actions && h("div", {className: "actions"}, actions)),
  about && h("p", {className: "about"}, about));

/** Renders tabs for sibling pages. all: [[text, href, isThis, needs]]. */
export const tabs = (label, all) => h("nav", {className: "tabs", ariaLabel: label}, all.map(([text, href, isThis, needs]) =>
  (isThis ? h("a", {href, ariaCurrent: "page"}, text) : ifAllowed(needs, h("a", {href}, text)))));

export const panel = (title, ...content) => h("section", {className: "panel"}, title && h("h2", null, title), content);

/** Renders a table. Each row is an array of cells, the first of which is the row's heading. */
export function table(headings, rows) {
  const isUsed = n => n === 0 || rows.length === 0 || rows.some(cells => [cells[n]].flat().some(part => part || part === 0)); // empty columns are dropped
  const used = headings?.map((_, n) => isUsed(n));
  const columns = (cells, make) => cells.map((cell, n) => used?.[n] !== false && make(cell, n));
  return h("table", null,
    headings && h("thead", null, h("tr", null, columns(headings, text => h("th", {scope: "col"}, text || h("span", {className: "unseen"}, "Actions"))))),
    h("tbody", null, rows.map(cells => h("tr", null, columns(cells, (cell, n) =>
      (n === 0 ? h("th", {scope: "row"}, cell) : h("td", {"data-of": headings?.[n] ?? ""}, cell)))))));
}

/** Renders one option in a list of class "cards". settings: {href, needs} of a link to its settings page. */
export const card = (image, text, href, about, settings) => h("li", {className: "card"}, icon(image), h("a", {href}, text), h("small", null, about),
  settings && ifAllowed(settings.needs, h("a", {href: settings.href, className: "more", title: "Settings", ariaLabel: `Settings of ${text}`}, icon("sliders"))));

/** Renders an empty state, with suggested actions. */
export const empty = (text, ...actions) => h("div", {className: "empty"}, h("p", null, text), actions);

export const notice = (kind, ...content) => h("div", {className: `notice ${kind}`, role: kind === "bad" ? "alert" : "status"}, content);

export const badge = (text, kind = "") => h("span", {className: `badge ${kind}`}, text);

const DOING = {SEE: "see anything in", GET: "read", LIST: "list the names in", SCAN: "search in", POST: "write to", PUT: "write to", PATCH: "change", DELETE: "delete"};

function ruleFor(refused) {
  const advice = h("div");
  const show = async () => advice.replaceChildren(await (await import("./needed.js")).adviceFor(refused));
  return h("details", {ontoggle: show}, h("summary", null, "What to ask an administrator for"), advice);
}

const doing = ({method, path}) => [`${DOING[method]} `, h("code", null, path)];

const mayNot = refused => (refused.approval ? [`you need approval by ${refused.approval.needs} to `, doing(refused), "."]
  : ["you may not ", doing(refused), ".", refused.denial?.rule && ` Reason: ${refused.denial.message}.`]);

/** Renders the button that files a refused request for approval. The event "filed" tells the surrounding form. */
function approvalOffer(refused) {
  const {needs, filed, file} = refused.approval;
  const work = async () => {
    const reason = await asked("Reason", {name: "reason", required: false, maxLength: 500, placeholder: "Optional: why you need it"}, {title: "Ask for approval", verb: "Send the request",
      about: ["Your request to ", doing(refused), ` will wait for ${needs}. They see your reason, and may see all its parameters.`]});
    if (reason === null) return;
    const accessor = await file(reason.trim());
    element.dispatchEvent(new Event("filed", {bubbles: true}));
    go(link("approvals", accessor));
  };
  const element = h("div", {className: "actions"}, filed && action("Open your request", link("approvals", filed), {kind: "main"}),
    button(filed ? "Ask again" : "Ask for approval", work, {type: "button", kind: filed ? "" : "main"}));
  return element;
}

const READING = ["SEE", "GET", "LIST", "SCAN"];

/** The text of an error in a script would mean nothing to the user, so it goes to the browser's console. */
function unexpected(error) {
  reportError(error);
  return notice("bad", h("p", null, "Something unexpected went wrong in this page. Reload it, and check whether your last action took effect."));
}

/**
 * Renders an error. For a denied request, it also shows which rule to ask for, or offers to ask for approval. An error may carry a
 * `link` or its own `view`.
 */
export function problem(error) {
  if (error.view) return error.view;
  if (error instanceof TypeError || error instanceof ReferenceError) return unexpected(error);
  if (error.approval)
    return notice("warn needs-approval", h("p", null, h("strong", null, "You need approval"), ` by ${error.approval.needs} to `, doing(error), "."), approvalOffer(error));
  if (error instanceof Refused && error.status === 403 && READING.includes(error.method) && hasSuccess()) return incomplete("The result is not shown", error);
  if (error instanceof Refused && error.status === 403 && error.method in DOING)
    return notice("bad", h("p", null, h("strong", null, error.message), " – ", mayNot(error)), ruleFor(error));
  return notice("bad", h("p", null, error.message, error.link && [" ", h("a", {href: error.link[1]}, error.link[0])]));
}

/**
 * Notes that a refusal has left the page incomplete: incomplete("Some people may be missing", refused). Renders nothing if there
 * was no refusal.
 */
export const incomplete = (what, refused) => refused && notice("plain", h("p", null, `${what}: `, mayNot(refused)), refused.approval ? approvalOffer(refused) : ruleFor(refused));

/** Thrown to end a button's work without a message: the user has pressed Cancel, or a field already shows the error. */
export class Cancelled extends Error {}

/**
 * A button that runs work() and shows the returned text, or the error, next to itself. It is disabled while work() runs. Enter
 * presses the first button of a form. kind: "main", "danger" or "quiet". needs: see rights.js. asks: the arguments of sure(), or
 * a function that returns them. A "danger" button must set `asks`; null means that the page itself is the confirmation.
 */
export function button(text, work, {kind = "", image, needs, asks, ...properties} = {}) {
  if (kind.includes("danger") && asks === undefined) throw new Error(`The button "${text}" must ask before it acts.`);
  const said = h("div", {className: "said"});
  const pressed = async event => {
    event.preventDefault();
    said.replaceChildren();
    clearMessages();
    const hadFocus = document.activeElement === element; // a disabled button loses the focus
    element.disabled = true;
    element.ariaBusy = "true";
    try {
      if (asks) await sure(...(typeof asks === "function" ? await asks() : asks));
      const done = await work(event);
      if (typeof done === "string") said.replaceChildren(notice("", h("p", null, done)));
    } catch (error) {
      if (!(error instanceof Cancelled)) said.replaceChildren(problem(error));
      if (said.firstChild) said.scrollIntoView({block: "nearest"});
    }
    element.disabled = false;
    element.ariaBusy = null;
    if (hadFocus && document.activeElement === document.body) element.focus({preventScroll: true});
  };
  const element = h("button", {type: "submit", className: kind, onclick: pressed, ...properties}, image && icon(image), text);
  return [ifAllowed(needs, element), said];
}

/** A link that looks like a button. */
export const action = (text, href, {kind = "", image, needs, ...properties} = {}) =>
  ifAllowed(needs, h("a", {className: `button ${kind}`, href, ...properties}, image && icon(image), text));

/** A button that copies the result of get() to the clipboard, and confirms it. what: tells it apart from the page's others. */
export function copier(get, label = "Copy", what = "") {
  if (!navigator.clipboard) return null;
  const text = h("span", {role: "status"}, label);
  return h("button", {type: "button", className: "quiet", ariaLabel: `${label} ${what}`.trim(), async onclick() {
    await navigator.clipboard.writeText(get());
    text.textContent = "Copied";
    setTimeout(() => (text.textContent = label), 2000);
  }}, icon("copy"), text);
}

/** Shows a dialog with these buttons and Cancel. Resolves to the value of the button that the user has pressed. */
const pressedIn = (ariaLabel, content, buttons, {focusesCancel = false} = {}) => new Promise(resolve => {
  const cancel = h("button", {type: "button", autofocus: focusesCancel, onclick: () => dialog.close("no")}, "Cancel");
  const dialog = h("dialog", {ariaLabel, onclose() {
    dialog.remove();
    resolve(dialog.returnValue);
  }}, h("form", {method: "dialog"}, content, h("div", {className: "actions"}, buttons, cancel)));
  document.body.appendChild(dialog).showModal();
});

const isConfirmed = async (...dialog) => await pressedIn(...dialog) === "yes";

/** Like sure(), with a harmless alternative to `verb`. Resolves to whether the user has chosen `verb`. */
export async function rather(question, {about, verb, otherwise}) {
  const buttons = [h("button", {className: "danger full", value: "yes"}, verb), h("button", {value: "otherwise"}, otherwise)];
  const pressed = await pressedIn(question, [h("h2", null, question), h("p", null, about)], buttons, {focusesCancel: true});
  if (!["yes", "otherwise"].includes(pressed)) throw new Cancelled();
  return pressed === "yes";
}

/**
 * Asks for confirmation of an action that is irreversible or affects others. Cancel aborts the work of the calling button. typed:
 * text that the user must type first, for the costliest mistakes. details: an element with more information. Otherwise Cancel has
 * the focus, so that pressing Enter twice does no harm.
 */
export async function sure(question, {about, details, verb, typed} = {}) {
  const given = h("input", {autocomplete: "off", oninput: () => (yes.disabled = given.value !== typed)});
  const yes = h("button", {className: "danger full", value: "yes", disabled: Boolean(typed)}, verb);
  const content = [h("h2", null, question), about && h("p", null, about), details, typed && field(["Type ", h("code", null, typed), " to continue"], given)];
  if (!await isConfirmed(question, content, yes, {focusesCancel: !typed})) throw new Cancelled();
}

/** Prompts for a text. Resolves to null if the user cancels. properties: of the input. kind: of the button. options: for a drop-down. */
export async function asked(question, properties, {title, about, verb = "Continue", kind = "main", options} = {}) {
  const given = options ? choice(options, null, properties) : h("input", {autocomplete: "off", required: true, ...properties});
  const content = [title && h("h2", null, title), about && h("p", null, about), field(question, given)];
  return await isConfirmed(title ?? question, content, h("button", {className: kind, value: "yes"}, verb)) ? given.value : null;
}

/** Returns the elements for an input's label and help. A screen reader gets the help as the description, not as part of the name. */
export function labelParts(input, label, help) {
  const name = h("b", null, label), description = help && h("small", null, help);
  if (description && input.labels && !input.ariaLabel) Object.assign(input, {ariaLabelledByElements: [name], ariaDescribedByElements: [description]});
  return [name, description];
}

/** A labelled input: field("Name", h("input"), "what for"). */
export function field(label, input, help) {
  const [name, description] = labelParts(input, label, help);
  return h("label", null, name, input, description);
}

/** A drop-down. options: [[value, text]] or [text]. */
export const choice = (options, chosen, properties) => h("select", properties, options.map(one => {
  const [value, text] = [one].flat();
  return h("option", {value, selected: String(value) === String(chosen)}, text ?? value);
}));

export const UNITS = [["day", 86400], ["hour", 3600], ["minute", 60], ["second", 1]];

/** Formats seconds as the two largest non-zero units: "1 h 5 min". */
export function duration(seconds) {
  const short = {day: "d", hour: "h", minute: "min", second: "s"};
  let rest = Math.max(0, Math.floor(seconds));
  const parts = UNITS.map(([unit, of]) => {
    const count = Math.floor(rest / of);
    rest %= of;
    return count && `${count} ${short[unit]}`;
  }).filter(Boolean);
  return parts.slice(0, 2).join(" ") || "0 s";
}

/** Renders the remaining time after the words `before`, and keeps it up to date. At the end, `ended` replaces both. */
export function countdown(seconds, atEnd = () => {}, {before = "", ended = "expired"} = {}) {
  const end = Date.now() + seconds * 1000;
  const textFor = left => (left > 0 ? before + duration(left) : ended);
  const text = h("span", {role: "timer"}, textFor(seconds));
  let wasShown = false;
  const tick = setInterval(() => {
    const left = (end - Date.now()) / 1000;
    text.textContent = textFor(left);
    wasShown ||= text.isConnected;
    if (left > 0 && (text.isConnected || !wasShown)) return;
    clearInterval(tick);
    if (text.isConnected) atEnd();
  }, 1000);
  return text;
}

/** "1 lease", "2,000 leases" */
export const counted = (count, one, many = `${one}s`) => `${count.toLocaleString("en")} ${count === 1 ? one : many}`;
