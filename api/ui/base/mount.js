// SPDX-License-Identifier: Apache-2.0
// The check that comes before every page of a mount, so that none offers actions for a mount that cannot serve them.
import {read, Refused} from "./api.js";
import {link} from "./dom.js";
import {may} from "./rights.js";

export const BEING_DISABLED = "is being disabled, and serves no requests. If that does not end, some of its credentials could not be revoked.";

const listOf = path => (path.startsWith("auth/") ? ["Show the login methods", link("logins")] : ["Show the engines", link("secrets")]);

const absent = (path, message) => Object.assign(new Error(message), {link: listOf(path)});

/** The server gives the same refusal for a missing mount as for one without rights. The list of all mounts tells them apart, if it may be read. */
async function explain(path, error) {
  if (!(error instanceof Refused && error.status === 403)) throw error;
  const isAuth = path.startsWith("auth/"), name = path.split("/").slice(0, isAuth ? 2 : 1).join("/"), list = isAuth ? "sys/auth" : "sys/mounts";
  const all = await may(`read ${list}`) && (await read(list).catch(() => null))?.data;
  if (all && !Object.keys(all).some(one => `${path}/`.startsWith(isAuth ? `auth/${one}` : one)))
    throw absent(path, `Nothing is enabled at ${name}/. It may have been disabled or moved.`);
  throw new Refused(403, {errors: ["permission denied"]}, {method: "SEE", path: `${name}/*`});
}

/** Returns {path, type, options, …} of the mount that a path lies in. Throws unless that mount serves requests, and has one of these types if any are given. */
export async function usableMount(path, ...types) {
  const {data} = await read(`sys/internal/ui/mounts/${path}`).catch(error => explain(path, error));
  const name = path.startsWith("auth/") ? `auth/${data.path}` : data.path;
  if (data.tainted) throw Object.assign(new Error(`${name} ${BEING_DISABLED}`), {link: ["Finish disabling it", link("mount", name)]});
  if (types.length > 0 && !types.includes(data.type)) throw absent(path, `${name} is of the type ${data.type}, not ${types[0]}.`);
  return data;
}
