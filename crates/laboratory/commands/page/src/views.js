// Finds where the views of a run begin, and which replica is the primary of each.

import { replicasOf } from "./states.js";
/** @import { Row, Run, View } from "./types.ts" */

/** @param {Run} run */
export function leaderWord({ protocol }) {
  return protocol?.endsWith("paxos") && protocol !== "byzantine-paxos" ? "leader" : "primary";
}

/**
 * The lane of the replica that leads a view or a ballot. The model of a lesson may have none.
 * @param {Run} run
 * @param {number} view
 */
export function primaryOf(run, view) {
  if (run.protocol === null) return run.primaries?.[view];
  const replicas = replicasOf(run);
  return replicas[view % replicas.length];
}

/**
 * A view ends when the first correct replica leaves it. The ballots of Paxos compete, and so they are not listed.
 * @param {Run} run
 * @param {Row[]} rows
 */
export function viewsOf(run, rows) {
  /** @type {View[]} */
  const views = [];
  if (leaderWord(run) !== "primary") return views;
  for (const row of rows) {
    const states = replicasOf(run).map((lane) => row.end.states[lane]);
    const correct = states.filter(({ standing }) => !standing.lies);
    const number = Math.max(0, ...correct.map(({ view }) => view));
    const primary = primaryOf(run, number);
    const isNew = number > (views.at(-1)?.number ?? -1);
    if (isNew && primary !== undefined) views.push({ number, primary, row: row.number });
  }
  return views;
}
