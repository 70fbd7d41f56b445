// SPDX-License-Identifier: Apache-2.0
// Work on all secrets of a folder, for deleting or moving it.
import {each} from "../../base/api.js";

/**
 * Calls work(path) for each secret, and returns [[path, message]] for the failures. Any error other than 400, 403 or 404 stops
 * the remaining work.
 */
export async function failuresOf(paths, work) {
  let stop = null;
  const failures = await each(paths, async path => {
    const error = stop ?? await work(path).then(() => null, failure => failure);
    if (error && ![400, 403, 404].includes(error.status)) stop = error;
    return error && [path, error.message];
  });
  return failures.filter(Boolean);
}
