// Finds what a run comes to, and the place at which that can be seen.

import { unbroken } from "./captions.js";
import { listed } from "./dom.js";
/** @import { Row, Run, Scene, Verdict } from "./types.ts" */

export const VERDICT_WORDS = { safe: "✓ Safe", violated: "✗ Violated", stuck: "✗ Stuck" };

/** @type {Record<string, string>} What it means that a checker reports a rule. The panel “Why?” has its own words. */
const BROKEN_RULES = {
  Liveness: "The network is timely, and yet a request stays unanswered or a replica stays behind.",
  Results: "A client or a replica has a result that the service should never have given.",
  AcknowledgedWrites: "A client believes an answer that the correct replicas do not stand by.",
  UniqueCertificates: "Two quorums have voted for different batches at the same position.",
};

/**
 * @param {Run} run
 * @param {Scene[]} scenes
 * @param {Row[]} rows
 * @returns {Verdict | undefined}
 */
export function verdictOf(run, scenes, rows) {
  if (run.defence) return { kind: "safe", row: rows.length - 1, ...run.defence };
  const worst = run.broken.find(({ is_stuck }) => !is_stuck) ?? run.broken[0];
  if (!worst) {
    const isJudged = run.steps.slice(rows[rows.length - 1].end.number).some(isJudging);
    const which = downAt(run, scenes[scenes.length - 1]).length > 0 ? " that are up" : "";
    const caveat = tooManyDown(run, scenes[scenes.length - 1]);
    const sentence = `Every request is answered, and all correct replicas${which} agree. ${caveat}`.trim();
    return isJudged ? { kind: "safe", sentence, row: rows.length - 1, witnesses: [] } : undefined;
  }
  const { rule, is_stuck, step, witnesses } = worst;
  const excuse = is_stuck && scenes[step] && tooManyDown(run, scenes[step]);
  const sentence = (run.protocol && (excuse || BROKEN_RULES[rule])) || worst.sentence;
  const kind = is_stuck ? "stuck" : "violated";
  return forkOf(run, scenes) ?? { kind, sentence, row: scenes[step]?.row ?? 0, witnesses };
}

/**
 * The names of the replicas that are down.
 * @param {Run} run
 * @param {Scene} scene
 */
function downAt({ lanes }, { states }) {
  return lanes.filter((_, lane) => states[lane].standing.is_down);
}

/**
 * Says so if the replicas that are down, together with the liars, are more than the protocol is made for.
 * @param {Run} run
 * @param {Scene} scene
 */
function tooManyDown(run, scene) {
  const down = downAt(run, scene);
  const liars = run.lanes.filter((name, lane) => name.startsWith("r") && scene.states[lane].standing.lies);
  if (down.length === 0 || down.length + liars.length <= run.faults) return "";
  const [how, who] = down.length > run.faults ? ["down", down] : ["down or lie", [...down, ...liars]];
  return `More than f = ${run.faults} replicas are ${how} (${listed(who)}), so the protocol promises no progress.`;
}

/** @param {Run["steps"][0]} step */
function isJudging({ acts }) {
  return acts.some(({ kind }) => kind === "judges");
}

/**
 * The first two correct replicas that execute different batches with one sequence number.
 * @param {Run} run
 * @param {Scene[]} scenes
 * @returns {Verdict | undefined}
 */
function forkOf({ lanes }, scenes) {
  /** @type {Map<number, { value: string, told: string, number: number }>} */
  const firsts = new Map();
  for (const { step, number, row } of scenes) {
    for (const act of step.standing.lies ? [] : step.acts) {
      if (act.kind !== "executes") continue;
      const told = `${lanes[step.lane ?? 0]} has executed ${act.value} (${unbroken(act.operations.replaceAll(" (again, to no effect)", " once more"))})`;
      const first = firsts.get(act.seq) ?? { value: act.value, told, number };
      firsts.set(act.seq, first);
      if (first.value === act.value) continue;
      const why = `${first.told}${told}`.includes(" once more")
        ? " Liars cannot forge a request, but can reuse one."
        : "";
      const sentence = `Two correct replicas disagree on number ${act.seq}: ${first.told}, and ${told}.${why}`;
      return { kind: "violated", sentence, row, witnesses: [first.number, number] };
    }
  }
  return undefined;
}
