// Says how urgent a finding about a real cluster is, marks what is only claimed, and writes figures briefly.

import { html } from "./dom.js";
/** @import { Overview } from "./cluster-types.ts" */

/** The class of each urgency, and a sign and a word that need no colour. The worst comes first. */
export const URGENCIES = {
  outage: { kind: "live-outage", sign: "✕", word: "Outage" },
  fault: { kind: "live-bad", sign: "!", word: "Urgent" },
  attention: { kind: "live-warn", sign: "⚠", word: "Attention" },
  advice: { kind: "live-advice", sign: "•", word: "Advice" },
  none: { kind: "live-good", sign: "✓", word: "Healthy" },
};

/** The only label of the page, so that it stands out. */
export function claimTag() {
  return html("span", { class: "live-tag" }, "claimed");
}

/** @param {Overview} overview */
export function trustLegend({ status, vouchers, survives_lies }) {
  const heading = html("h2", {}, "What can be believed");
  if (status.too_many_faulty) {
    return [heading, html("p", {}, "Only signed evidence, because the faulty replicas can make up all else.")];
  }
  const unmarked = survives_lies
    ? `Everything else rests on signatures, on what this client has seen itself, or on the answers of at least ` +
      `f+1 = ${vouchers} replicas. A liar counts as sound until it is caught or stops taking part.`
    : "This protocol tolerates no lies, so everything else assumes that the replicas tell the truth.";
  return [
    heading,
    html("p", {}, claimTag(), " marks what may rest on the word of one replica. A faulty replica can say anything."),
    html("p", {}, unmarked),
  ];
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

/**
 * A duration in the largest unit of which it has at least two, or nothing if it is shorter than two minutes.
 * @param {number} seconds
 */
export function briefDuration(seconds) {
  const units = Object.entries({ years: 365 * 86400, days: 86400, hours: 3600, minutes: 60 });
  const unit = units.find(([, length]) => seconds >= 2 * length);
  return unit && `${Math.floor(seconds / unit[1])} ${unit[0]}`;
}
