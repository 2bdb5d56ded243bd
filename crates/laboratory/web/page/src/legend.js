// Names the colours and the marks that a run's picture uses.

import { html } from "./dom.js";
import { valueColour } from "./model.js";
/** @import { Model } from "./types.ts" */

const PHASE_NAMES = {
  request: "request",
  propose: "proposal",
  prepare: "first vote",
  commit: "deciding vote",
  reply: "answer",
  view: "change of leader",
  state: "checkpoint",
};
const FATE_NAMES = { delayed: "slow", withheld: "never sent" };
/** So many values are named. */
const VALUES_NAMED = 4;

/**
 * @param {Model} model
 * @param {boolean} isRing
 */
export function legendOf({ run, flights, coloursValues }, isRing) {
  const key = (/** @type {string} */ style, /** @type {string} */ name) =>
    html("span", { class: `key ${style}` }, name);
  const used = new Set(flights.flatMap(({ said, fate, truth }) => [said.phase, fate, truth ? "lie" : ""]));
  const keys = (/** @type {Record<string, string>} */ names) =>
    Object.entries(names).map(([style, name]) => used.has(style) && key(style, name));
  const values = [...new Set(flights.flatMap(({ said }) => said.value ?? []))].sort().slice(0, VALUES_NAMED);
  const stages = isRing && run.protocol !== null ? ["accepted", "prepared", "executed"] : [];
  return [
    ...(coloursValues ? values.map((value) => key(valueColour(value), `about ${value}`)) : keys(PHASE_NAMES)),
    ...keys({ lie: "lie", ...(isRing ? {} : FATE_NAMES) }),
    !isRing &&
      run.protocol === null &&
      html("span", {}, "“2 of 3”: a replica has 2 votes, perhaps its own among them, and needs 3"),
    used.has("lost") && html("span", {}, "✕ lost"),
    ...stages.map((stage) => html("span", { class: `stage-key ${stage}` }, stage)),
  ];
}
