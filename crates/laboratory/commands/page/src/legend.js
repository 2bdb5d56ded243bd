// Names the colours and the marks that a run's picture uses.

import { html, svg } from "./dom.js";
import { valueColour } from "./model.js";
import { drawMessage } from "./ring.js";
import { leaderWord } from "./views.js";
/** @import { Model, Phase } from "./types.ts" */

/** @param {string} leader What the protocol calls the replica that proposes. */
const phaseNames = (leader) => ({
  request: "request",
  propose: "proposal",
  prepare: "first vote",
  commit: "deciding vote",
  reply: "answer",
  view: `new ${leader}`,
  state: "state",
  other: "other",
});
const FATE_NAMES = { delayed: "slow", withheld: "withheld" };
/** So many values are named. */
const VALUES_NAMED = 4;

/**
 * @param {Model} model
 * @param {boolean} isRing
 */
export function legendOf({ run, flights }, isRing) {
  const key = (/** @type {string} */ style, /** @type {string} */ name) =>
    html("span", { class: `key ${style}` }, name);
  const used = new Set(flights.flatMap(({ said, fate, truth }) => [said.phase, fate, truth ? "lie" : ""]));
  const keys = (/** @type {Record<string, string>} */ names) =>
    Object.entries(names).map(([style, name]) => used.has(style) && key(style, name));
  const values = [...new Set(flights.flatMap(({ said }) => said.value ?? []))]
    .filter((value) => /^[A-Z]/.test(value))
    .sort()
    .slice(0, VALUES_NAMED);
  // The legend of a simulated ring is complete from the start, so that it does not grow with the run.
  const isFixed = isRing && run.protocol !== null;
  /** @type {(phase: string, name: string, truth: [] | null) => HTMLElement} */
  const shape = (phase, name, truth) => {
    const dot = drawMessage({ said: { phase: /** @type {Phase} */ (phase), value: null }, truth, fate: "arrives" });
    dot.classList.replace("message", "specimen");
    return html("span", {}, svg("svg", { viewBox: "-13 -13 26 26", "aria-hidden": "true" }, dot), name);
  };
  const shapes = Object.entries(phaseNames(leaderWord(run))).map(
    ([phase, name]) => (isFixed || used.has(phase)) && shape(phase, name, null),
  );
  const stages = isFixed ? ["accepted", "prepared", "executed"] : [];
  return [
    ...(isFixed
      ? [html("span", {}, "A colour stands for a batch.")]
      : values.map((value) => key(valueColour(value), `about ${value}`))),
    ...(isRing ? [...shapes, shape("commit", "lie", [])] : keys({ lie: "lie", ...FATE_NAMES })),
    !isRing &&
      run.protocol === null &&
      html("span", {}, "“2 of 3”: a replica has 2 votes, perhaps its own among them, and needs 3"),
    (isFixed || used.has("lost")) && html("span", {}, "✕ lost"),
    ...stages.map((stage) => html("span", { class: `stage-key ${stage}` }, stage)),
  ];
}
