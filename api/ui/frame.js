// SPDX-License-Identifier: Apache-2.0
// What stands around every page: where one can go, and who one is here.
import {homeOf, namespace, orElse, read, session, write} from "./base/api.js";
import {h, link} from "./base/dom.js";
import {icon, logo} from "./base/icons.js";
import {button, countdown} from "./base/parts.js";

const MENU = [
  ["", [["Secrets", "secrets", "key"], ["Leases", "leases", "clock"]]],
  ["Access", [["People", "people", "people"], ["Policies", "policies", "shield"], ["Login methods", "logins", "door"]]],
  ["Server", [["Cluster", "cluster", "nodes"], ["All settings", "paths", "sliders", "sys/"]]],
];

const OF_ALL = ["cluster"]; // is the whole server's, and not part of a namespace
const FEW = 12; // namespaces that the menu has room for

const image = logo(); // made once: the frame is made anew for each page
let me = null; // the token of the session, as the server describes it
let below = []; // the namespaces within the one that is open

const left = () => (Date.parse(me.expire_time) - Date.now()) / 1000;

/** The names that whoever has a token may know. */
export const namespacesBelow = async () => (await read("sys/internal/ui/namespaces").catch(() => null))?.data?.keys ?? [];

/** Has the menu ask again who one is, and where. */
export const forget = () => (me = null);

/** Who works here is not logged out: a token that can be renewed is, when half of its time is over. */
export async function renewed() {
  if (me?.id !== session.token) [me, below] = await Promise.all([orElse(null, read("auth/token/lookup-self")).then(answer => answer?.data ?? null), namespacesBelow()]);
  if (!me?.renewable || left() > me.creation_ttl / 2) return;
  await orElse(null, write("auth/token/renew-self")).catch(() => null); // it may have reached its longest life
  me = (await orElse(null, read("auth/token/lookup-self")))?.data ?? null;
}

async function leave() {
  await write("auth/token/revoke-self").catch(() => null); // it may have ended by itself
  session.end();
  location.replace(homeOf(namespace()));
}

/** Where one is, and can go from here: up to where one's token is from, and down. Nothing where nobody uses namespaces. */
function where() {
  const here = namespace();
  if (!here && below.length === 0) return null;
  const steps = here.split("/").filter(Boolean), top = (me?.namespace_path ?? "").replace(/\/$/, "");
  const above = steps.map((_, n) => steps.slice(0, n).join("/")).filter(one => one.startsWith(top));
  const to = (name, text) => h("li", null, h("a", {href: homeOf(name)}, text));
  return h("details", {className: "where"}, h("summary", {ariaLabel: `Namespace: ${here || "root"}`}, icon("folder"), h("span", null, here ? `${here}/` : "Root")),
    h("ul", null, above.map(one => to(one, one ? `↑ ${one}/` : "↑ Root")), below.slice(0, FEW).map(key => to(here ? `${here}/${key.slice(0, -1)}` : key.slice(0, -1), key)),
      h("li", null, h("a", {href: link("namespaces")}, "All namespaces"))));
}

const who = () => h("div", {className: "who"},
  me && [h("b", null, me.display_name), h("span", null, `Policies: ${me.policies.join(", ")}`), h("br"), me.expire_time ? ["Session expires in ", countdown(left())] : "Session does not expire"],
  button("Log out", leave, {image: "door"}));

/** Which of the menu the page belongs to: what is below a mount, to the engines or the login methods. */
function current() {
  const [, name = "secrets", path = ""] = /^#\/(\w+)\/?([^?]*)/.exec(location.hash) ?? [];
  if (name === "namespaces") return name;
  if (name === "paths" ? path === "sys/" : name !== "enable" && MENU.some(([, items]) => items.some(([, page]) => page === name))) return name;
  return path.startsWith("auth") ? "logins" : "secrets";
}

export function frame() {
  const here = current();
  const element = h("header", {className: "frame"},
    h("a", {className: "brand", href: "#/"}, image, "Coffer"),
    h("button", {type: "button", className: "open", ariaExpanded: "false", onclick() {
      this.ariaExpanded = String(element.classList.toggle("opened"));
    }}, icon("menu"), "Menu"),
    where(),
    h("nav", {ariaLabel: "Pages"}, MENU.map(([title, items]) => [title && h("h2", null, title),
      items.filter(([, page]) => !(namespace() && OF_ALL.includes(page))).map(([text, page, image, path]) => {
        const item = h("a", {href: link(page, path)}, icon(image), text);
        if (page === here) item.ariaCurrent = "page";
        return item;
      })])),
    who());
  return element;
}
