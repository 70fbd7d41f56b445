// SPDX-License-Identifier: Apache-2.0
import {now} from "./clock.js";
import {h} from "./dom.js";
import {UNITS} from "./parts.js";

const YEAR = 365.25 * 86400, MONTH = YEAR / 12;
const LONG_UNITS = [["year", YEAR, 2 * YEAR], ["month", MONTH, 2 * MONTH], ...UNITS]; // one month is too coarse

/** Renders a relative time, such as "3 days ago". The exact time is in the tooltip. */
export function when(date) {
  const seconds = (new Date(date) - now()) / 1000;
  const [unit, length] = LONG_UNITS.find(([, of, least = of]) => Math.abs(seconds) >= least) ?? UNITS.at(-1);
  const count = Math.round(Math.abs(seconds) / length);
  const text = `${count} ${unit}${count === 1 ? "" : "s"}`; // not Intl, whose slow start would delay the first page
  return h("time", {dateTime: date, title: new Date(date).toLocaleString()}, count === 0 ? "just now" : seconds > 0 ? `in ${text}` : `${text} ago`);
}
