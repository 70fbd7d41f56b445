// SPDX-License-Identifier: Apache-2.0
// Enabling a secrets engine or an auth method: a choice, and then what matters.
import {orElse, read, write} from "../base/api.js";
import {go, h, link} from "../base/dom.js";
import {BUILT_IN, ENGINES, METHODS} from "../base/kinds.js";
import {action, button, card, field, head} from "../base/parts.js";
import PAGES from "../engines/list.js";

const SIDES = {
  secret: {kinds: ENGINES, title: "Enable a secrets engine", back: ["Secrets", link("secrets")], path: "sys/mounts/", above: ""},
  auth: {kinds: METHODS, title: "Enable a login method", back: ["Login methods", link("logins")], path: "sys/auth/", above: "auth/"},
};

/** All types that the server has, those that are described here first. */
async function typesOf(side, kinds) {
  const offered = (await orElse(null, read(`sys/plugins/catalog/${side}`, {list: "true"})))?.data?.keys ?? [];
  return [...new Set([...Object.keys(kinds), ...offered])].filter(type => !BUILT_IN.includes(type));
}

async function choicePage(side, {kinds, title, back}) {
  const types = await typesOf(side, kinds);
  return [head(title, {trail: [back], about: side === "secret" ? "Choose what you want to store or generate." : "Choose how people or applications log in."}),
    h("ul", {className: "cards"}, types.map(type => card(kinds[type]?.image, kinds[type]?.title ?? type, link("enable", side, {type}), kinds[type]?.about)))];
}

function inputOf(setting) {
  if (setting.type === "check") {
    const input = h("input", {type: "checkbox", name: setting.name, checked: setting.checked ?? false});
    return {element: h("label", {className: "check"}, input, setting.label), read: () => (input.checked ? setting.value : undefined)};
  }
  const input = h("input", {name: setting.name, value: setting.value ?? "", autocomplete: "off"});
  return {element: field(setting.label, input, setting.help), read: () => input.value || undefined};
}

function formPage(type, {kinds, back, path: api, above}) {
  const {title = type, about, settings = []} = kinds[type] ?? {};
  const path = h("input", {name: "path", value: type, required: true, autocomplete: "off", spellcheck: false, "data-first": ""});
  const description = h("input", {name: "description", autocomplete: "off"});
  const inputs = settings.map(setting => [setting, inputOf(setting)]);
  const enable = async () => {
    const body = {type, description: description.value, config: {}, options: {}};
    for (const [setting, input] of inputs) if (input.read() !== undefined) body[setting.in][setting.name] = input.read();
    const name = path.value.replace(/^\/+|\/+$/g, "");
    await write(api + name, body);
    go(link(above === "" && PAGES.includes(type) ? type : "paths", `${above}${name}/`));
  };
  return [head(title, {trail: [back, ["All types", link("enable", above ? "auth" : "secret")]], about}),
    h("form", {className: "panel"}, field("Path", path, `Its secrets and settings are below ${above}PATH/`), inputs.map(([, {element}]) => element),
      field("Description", description, "Shown in the list"),
      h("div", {className: "actions"}, button("Enable", enable, {kind: "main"}), action("Cancel", back[1], {kind: "quiet"})))];
}

export default (side, {type}) => (type ? formPage(type, SIDES[side] ?? SIDES.secret) : choicePage(side, SIDES[side] ?? SIDES.secret));
