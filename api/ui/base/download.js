// SPDX-License-Identifier: Apache-2.0
import {h} from "./dom.js";

/** Makes the browser save the content as a file. */
export function download(name, content, type = "text/plain") {
  const address = URL.createObjectURL(content instanceof Blob ? content : new Blob([content], {type}));
  h("a", {href: address, download: name}).click();
  setTimeout(() => URL.revokeObjectURL(address), 60000);
}
