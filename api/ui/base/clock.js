// SPDX-License-Identifier: Apache-2.0
// The server's clock. Times that the server reports must be compared with it, because the browser's clock may be wrong.
const MAX_AGE_MS = 300000;
const TOLERANCE_MS = 2000; // the server reports whole seconds, so a smaller difference is ignored

let offset = 0;
let last = null; // {time, done}: the latest comparison

/** Like Date.now(), by the server's clock. */
export const now = () => Date.now() + offset;

async function compare() {
  const sent = Date.now();
  const {server_time_utc: seconds} = await (await fetch("/v1/sys/health?standbyok=true", {redirect: "manual"})).json();
  const received = Date.now(), difference = seconds * 1000 + 500 - (sent + received) / 2;
  offset = Math.abs(difference) > TOLERANCE_MS + (received - sent) / 2 ? difference : 0;
}

/** Resolves once now() is right. If the server does not tell its time, now() stays as it was, and the next call asks again. */
export function clockKnown() {
  if (!last || Math.abs(Date.now() - last.time) > MAX_AGE_MS) last = {time: Date.now(), done: compare().catch(() => (last = null))};
  return last.done;
}
