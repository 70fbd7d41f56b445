// SPDX-License-Identifier: Apache-2.0
// Giving a secret to somebody who may not read it here: what they get is good for one look, and for an hour.
import {ask} from "../../base/api.js";
import {h, link} from "../../base/dom.js";
import {button, copier, notice} from "../../base/parts.js";
import {homeOf, namespace} from "../../base/session.js";

const LIFE = "1h";

/** The button for it; given: where the token is shown. */
export function handover(store, path, {version}, given) {
  const wrap = async () => {
    const {data, refused} = await store.read(path, version); // the server would also wrap the news that it is deleted
    if (!data) throw refused ?? new Error("This secret has been deleted since you opened it.");
    const {wrap_info: {token}} = await ask("GET", store.writable(path), {query: version ? {version} : {}, wrap: LIFE});
    given.replaceChildren(notice("", h("p", null, "Send this token to the person. It shows them the secret once, within an hour:"), h("pre", null, token), copier(() => token, "Copy the token"),
      h("p", null, "They open it here, and need no login: ", h("code", null, location.origin + homeOf(namespace()) + link("unwrap")))));
  };
  return button("Hand over once", wrap, {type: "button", kind: "quiet", image: "people"});
}
