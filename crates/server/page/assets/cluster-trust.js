// Says how far each figure of a real cluster can be trusted, and writes figures briefly.

import { html } from "./dom.js";
/** @import { Overview } from "./cluster-types.ts" */

/** @typedef {"verified" | "vouched" | "assessed" | "measured" | "claimed"} Trust */

/** @param {Trust} trust */
export function trustTag(trust) {
  return html("span", { class: `live-tag live-${trust}` }, trust === "verified" ? "✓ verified" : trust);
}

/** @param {Overview} overview */
export function trustLegend({ vouchers, survives_lies }) {
  /** @type {[Trust, string][]} */
  const meanings = [
    ["verified", "This client has checked the signatures."],
    [
      "vouched",
      survives_lies
        ? `At least f+1 = ${vouchers} replicas report this much, so an honest one does.`
        : "Replicas report this. The protocol tolerates no lies, so they are believed.",
    ],
    [
      "assessed",
      "It follows from all answers together. A liar counts as sound until it is caught or stops taking part.",
    ],
    ["measured", "This client has timed it."],
    ["claimed", "It may rest on the word of one replica, and a faulty replica can say anything."],
  ];
  const entries = meanings.flatMap(([trust, meaning]) => [html("dt", {}, trustTag(trust)), html("dd", {}, meaning)]);
  return [html("h2", {}, "What can be believed"), html("dl", { class: "live-legend" }, ...entries)];
}

const BRIEF_NUMBER = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });

/**
 * A number in a few characters, however large a liar makes it.
 * @param {number | null | undefined} number
 */
export function briefNumber(number) {
  if (number === null || number === undefined) return "–";
  return number >= 1e15 ? number.toExponential(0) : BRIEF_NUMBER.format(Math.round(number * 10) / 10);
}

/**
 * A count with all its digits, as long as they are exact.
 * @param {number | undefined} count
 */
export function wholeNumber(count) {
  return count !== undefined && Number.isSafeInteger(count) ? count.toLocaleString("en") : briefNumber(count);
}
