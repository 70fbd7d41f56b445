// SPDX-License-Identifier: Apache-2.0
// Shares a secret with somebody who may not read it, through a wrapping token that works once, within an hour.
import {ask} from "../../base/api.js";
import {h, link} from "../../base/dom.js";
import {replaceResult, shownOnce} from "../../base/once.js";
import {button, copier, notice} from "../../base/parts.js";
import {homeOf, namespace} from "../../base/session.js";

const LIFE = "1h";

/** Returns the sharing button. The token is shown in the element `given`. */
export function handover(store, path, {version}, given) {
  const wrap = async () => {
    const {data, refused} = await store.read(path, version); // read first: the server would also wrap a "deleted" response
    if (!data) throw refused ?? new Error("This secret has been deleted since you opened it.");
    const {wrap_info: {token}} = await ask("GET", store.writable(path), {query: version ? {version} : {}, wrap: LIFE});
    replaceResult(given, shownOnce(`the token that hands over ${store.mount}${path}`, notice("",
      h("p", null, "Send this token to the person. It shows them the secret once, within an hour:"), h("pre", null, token), copier(() => token, "Copy the token"),
      h("p", null, "They open it here, and need no login: ", h("code", null, location.origin + homeOf(namespace()) + link("unwrap"))))));
  };
  return button("Hand over once", wrap, {type: "button", kind: "quiet", image: "people"});
}
