// SPDX-License-Identifier: Apache-2.0
// The server cuts a CA certificate to the mount's maximum TTL, and says so only once the certificate exists. So forms check first.
import {ask, orElse} from "../../base/api.js";
import {link} from "../../base/dom.js";
import {usableMount} from "../../base/mount.js";
import {counted, duration, sure} from "../../base/parts.js";

const DAY = 86400, USUAL_LIMIT = 32 * DAY;
const UNITS = {d: DAY, h: 3600, m: 60, s: 1, "": 1};

/** "1h30m" → 5400. Other units count as nothing: they are below a second, or the server refuses them. */
const secondsOf = ttl => [...String(ttl).matchAll(/([\d.]+)([^\d.]*)/g)].reduce((sum, [, count, unit]) => sum + count * (UNITS[unit.trim()] ?? 0), 0);

const inWords = seconds => (seconds % DAY === 0 ? counted(seconds / DAY, "day") : duration(seconds));

/** Every user of a mount may see its own limit. The server's, which applies otherwise, is only in the mount's settings. */
async function limitOf(mount) {
  const own = (await usableMount(mount)).config?.max_lease_ttl;
  return own || (await orElse(null, ask("GET", `sys/mounts/${mount}tune`, {isOptional: true})))?.data.max_lease_ttl;
}

/** Throws if the mount would cut this TTL. Asks if that is likely, but cannot be known. */
export async function checkValidity({ttl = ""}, {mount}) {
  const wanted = secondsOf(ttl), limit = await limitOf(mount);
  if (!(wanted > (limit ?? USUAL_LIMIT))) return;
  if (limit) {
    throw Object.assign(new Error(`Nothing was created: ${mount} allows certificates of at most ${inWords(limit)}. Raise its max_lease_ttl, or enter a shorter time.`),
      {link: ["Open its settings", link("mount", mount)]});
  }
  await sure("Create a certificate that may be cut short?", {verb: "Create it anyway",
    about: `${mount} has no max_lease_ttl of its own, so the server's applies: ${inWords(USUAL_LIMIT)}, unless that was changed. Your policies do not let you see it.`});
}
