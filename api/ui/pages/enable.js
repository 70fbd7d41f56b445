// SPDX-License-Identifier: Apache-2.0
// Enables a secrets engine or an auth method: the user picks a type, and then sets its main options.
import {orElse, read} from "../base/api.js";
import {go, h, link} from "../base/dom.js";
import {createForm} from "../base/form.js";
import {check, text} from "../base/inputs.js";
import {BUILT_IN, ENGINES, METHODS} from "../base/kinds.js";
import {card, head} from "../base/parts.js";
import PAGES from "../engines/list.js";
import {methodPage} from "./paths/place.js";

const SIDES = {
  secret: {kinds: ENGINES, title: "Enable a secrets engine", back: ["Secrets", link("secrets")], path: "sys/mounts/", above: ""},
  auth: {kinds: METHODS, title: "Enable a login method", back: ["Login methods", link("logins")], path: "sys/auth/", above: "auth/"},
};

/** Returns all types that the server offers, starting with those described in `kinds`. */
async function typesOf(side, kinds) {
  const offered = (await orElse(null, read(`sys/plugins/catalog/${side}`, {list: "true"})))?.data?.keys ?? [];
  return [...new Set([...Object.keys(kinds), ...offered])].filter(type => !BUILT_IN.includes(type));
}

async function choicePage(side, {kinds, title, back}) {
  const types = await typesOf(side, kinds);
  return [head(title, {trail: [back], about: side === "secret" ? "Choose what you want to store or generate." : "Choose how people or applications log in."}),
    h("ul", {className: "cards"}, types.map(type => card(kinds[type]?.image, kinds[type]?.title ?? type, link("enable", side, {type}), kinds[type]?.about)))];
}

const inputOf = ({type, name, label, checked, value, help}) => (type === "check" ? check(name, label, {value: checked}) : text(name, label, {value, help}));

function formPage(type, {kinds, back, path: api, above}) {
  const {title = type, about, settings = []} = kinds[type] ?? {};
  const nameOf = ({path}) => path.replace(/^\/+|\/+$/g, "");
  const page = path => (above ? methodPage(type, path) : link(PAGES.includes(type) ? type : "paths", path));
  const body = values => {
    const mount = {type, description: values.description, config: {}, options: {}};
    for (const setting of settings) if (values[setting.name]) mount[setting.in][setting.name] = setting.type === "check" ? setting.value : values[setting.name];
    return mount;
  };
  return [head(title, {trail: [back, ["All types", link("enable", above ? "auth" : "secret")]], about}), createForm({
    fields: [text("path", "Path", {value: type, required: true, help: `Its secrets and settings are below ${above}PATH/`, "data-first": ""}), settings.map(inputOf),
      text("description", "Description", {help: "Shown in the list"})],
    verb: "Enable", cancel: back[1], checksItself: true, participle: "enabled",
    what: values => `the ${above ? "login method" : "engine"} ${nameOf(values)}/`, path: values => api + nameOf(values), body, done: values => go(page(`${nameOf(values)}/`)),
  })];
}

export default function enablePage(given, {type}) {
  const side = given === "auth" ? "auth" : "secret";
  return type ? formPage(type, SIDES[side]) : choicePage(side, SIDES[side]);
}
