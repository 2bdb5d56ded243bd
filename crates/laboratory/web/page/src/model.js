// Arranges a run in rows: steps that happen side by side, such as the votes of all backups, share one row.

import { Narrator } from "./captions.js";
import { Follower, isComplete } from "./states.js";
import { verdictOf } from "./verdict.js";
/** @import { Act, Box, Flight, Model, Row, Run, Said, Scene } from "./types.ts" */

/** Steps that are more microseconds apart are not side by side. */
const ROW_MICROSECONDS = 2000;
/** So many colours stand for values. */
const VALUE_COLOURS = 6;

/**
 * @param {Run} run
 * @param {boolean} showsRoutine
 * @returns {Model}
 */
export function modelOf(run, showsRoutine) {
  /** @type {Scene[]} */
  const scenes = run.steps.map((step, number) => {
    return { number, step, heard: [], sent: [], tallies: [], states: [], cuts: [], isHolding: false, row: 0 };
  });
  const flights = flightsOf(run).filter(({ said }) => showsRoutine || said.phase !== "routine");
  for (const flight of flights) {
    scenes[flight.sent].sent.push(flight);
    if (flight.fate === "arrives") scenes[flight.ended ?? 0].heard.push(flight);
  }
  const follower = new Follower(run);
  for (const scene of scenes) {
    follower.follow(scene);
    followNetwork(scene, scenes[scene.number - 1]);
  }
  const rows = rowsOf(run, scenes);
  for (const flight of flights) {
    flight.leaves = scenes[flight.sent].row;
    flight.arrives = flight.fate === "arrives" ? scenes[flight.ended ?? 0].row : flight.leaves + 1;
  }
  // What a liar sends in place of a message says enough about that message.
  for (const box of rows.flatMap(({ boxes }) => boxes)) box.sent = box.sent.filter((it) => !isReplaced(it, box));
  const narrator = new Narrator(run);
  for (const row of rows) {
    Object.assign(row, run.protocol === null ? { caption: run.captions[row.number][1] } : narrator.tell(row));
  }
  const certificates = scenes.flatMap((scene) => scene.tallies.filter(isComplete));
  const coloursValues = run.protocol === null || doValuesCompete(run);
  const drawn = rows.flatMap(({ boxes }) => boxes.flatMap(({ sent }) => sent));
  return { run, scenes, rows, flights: drawn, certificates, verdict: verdictOf(run, scenes, rows), coloursValues };
}

/**
 * @param {Run} run
 * @returns {Flight[]}
 */
function flightsOf({ arrows, steps, messages }) {
  const rows = { leaves: 0, arrives: 0 };
  const sent = arrows.map(({ from, to, sent, ended, is_lost, message, truth }) => {
    /** @type {Flight["fate"]} */
    const fate = is_lost ? "lost" : ended === null ? "delayed" : "arrives";
    return { from, to, sent, ended, fate, said: messages[message], truth: truth?.map((it) => messages[it]) ?? null };
  });
  const withheld = steps.flatMap(({ lane, withholds }, sent) =>
    withholds.map(([to, message]) => {
      const fate = /** @type {const} */ ("withheld");
      return { from: lane ?? 0, to, sent, ended: null, fate, said: messages[message], truth: null };
    }),
  );
  return [...sent, ...withheld].map((flight) => Object.assign(flight, rows));
}

/**
 * @param {Scene} scene
 * @param {Scene | undefined} before
 */
function followNetwork(scene, before) {
  [scene.cuts, scene.isHolding] = [before?.cuts ?? [], before?.isHolding ?? false];
  for (const act of scene.step.acts) {
    if (act.kind === "holds" || act.kind === "releases") scene.isHolding = act.kind === "holds";
    if (act.kind !== "link") continue;
    const link = linkName(...act.ends);
    scene.cuts = [...scene.cuts.filter((other) => other !== link), ...(act.is_cut ? [link] : [])];
  }
}

/**
 * @param {string} one
 * @param {string} other
 */
export function linkName(one, other) {
  return [one, other].sort().join(" ");
}

/** @param {Act} act */
function isWorthTelling(act) {
  return act.kind !== "routine" && act.kind !== "judges" && !(act.kind === "starts" && act.is_first);
}

/**
 * @param {Run} run
 * @param {Scene[]} scenes
 */
function rowsOf(run, scenes) {
  /** @type {Row[]} */
  const rows = [];
  const begin = (/** @type {Scene} */ end) =>
    rows.push({ number: rows.length, scenes: [], end, boxes: [], caption: "", note: "" });
  for (const scene of scenes) {
    const { heard, sent, tallies, step } = scene;
    const isModel = run.protocol === null;
    if (isModel || heard.length + sent.length + tallies.length > 0 || step.acts.some(isWorthTelling)) {
      const last = rows.at(-1);
      if (!last || (isModel ? run.captions[rows.length]?.[0] === scene.number : comesAfter(scene, last))) begin(scene);
      join(rows[rows.length - 1], scene);
    }
    scene.row = Math.max(0, rows.length - 1);
  }
  // Even a run in which nothing happens has a row to stand in.
  const last = scenes.at(-1);
  if (!last) throw new Error("this run has ended before its first step");
  if (rows.length === 0) begin(last);
  return rows;
}

/**
 * Whether a step cannot stand beside the steps of a row.
 * @param {Scene} scene
 * @param {Row} row
 */
function comesAfter({ heard, step }, { scenes: [first], end, boxes }) {
  if (heard.some(({ sent }) => sent >= first.number) || step.at - first.step.at > ROW_MICROSECONDS) return true;
  // The next command of a script begins a row of its own, unless it cuts in while messages are on their way.
  const isOver = boxes.some((box) => box.heard.length > 0) && !boxes.some((box) => box.sent.some(isArriving));
  return isOver && step.cause?.[0] !== end.step.cause?.[0];
}

/**
 * @param {Flight} flight
 * @param {Box} box
 */
function isReplaced({ fate, to, said }, { sent }) {
  return fate === "withheld" && sent.some((it) => it.truth && it.to === to && it.said.kind === said.kind);
}

/** @param {Flight} flight */
function isArriving({ fate }) {
  return fate === "arrives";
}

/**
 * @param {Row} row
 * @param {Scene} scene
 */
function join(row, scene) {
  const { lane, acts, rules } = scene.step;
  row.scenes.push(scene);
  row.end = scene;
  if (lane === null) return;
  /** @type {Box | undefined} */
  let box = row.boxes.find((it) => it.lane === lane);
  if (!box) {
    box = { lane, row: row.number, scenes: [], heard: [], sent: [], tallies: [], acts: [], rules: [] };
    row.boxes = [...row.boxes, box].sort((one, other) => one.lane - other.lane);
  }
  box.scenes.push(scene);
  box.heard.push(...scene.heard);
  box.sent.push(...scene.sent);
  box.acts.push(...acts.filter(isWorthTelling));
  box.rules.push(...rules);
  const isOutdated = (/** @type {Box["tallies"][0]} */ { vote }) =>
    scene.tallies.some((it) => it.vote.name === vote.name && it.vote.subject === vote.subject);
  box.tallies = [...box.tallies.filter((tally) => !isOutdated(tally)), ...scene.tallies];
}

/**
 * Whether two batches are proposed for one sequence number.
 * @param {Run} run
 */
function doValuesCompete({ messages }) {
  const entries = messages.filter(({ phase }) => phase === "propose").flatMap((said) => said.entries);
  const last = new Map(entries);
  return entries.some(([seq, value]) => last.get(seq) !== value);
}

/**
 * The class that gives a value its colour.
 * @param {string | null} value
 */
export function valueColour(value) {
  return value && /^[A-Z]/.test(value) ? `value-${(value.charCodeAt(0) - 65) % VALUE_COLOURS}` : "plain";
}

/**
 * The class that gives a message its colour.
 * @param {Model} model
 * @param {Said} said
 */
export function colourOf({ coloursValues }, { value, phase }) {
  return coloursValues ? valueColour(value) : phase;
}

/**
 * The word that stands under the name of a participant.
 * @param {Run} run
 * @param {Scene} scene
 * @param {number} lane
 */
export function roleOf(run, scene, lane) {
  const { standing } = scene.states[lane];
  if (standing.lies) return "faulty";
  if (standing.is_down) return "down";
  if (run.lanes[lane].startsWith("c")) return "client";
  if (leads(run, scene, lane)) return leaderWord(run);
  return run.protocol === null || leaderWord(run) === "leader" ? "correct" : "backup";
}

/** @param {Run} run */
export function leaderWord({ protocol }) {
  return protocol?.endsWith("paxos") && protocol !== "byzantine-paxos" ? "leader" : "primary";
}

/**
 * Whether the view or the ballot that a simulated replica is in is its own.
 * @param {Run} run
 * @param {Scene} scene
 * @param {number} lane
 */
export function leads({ lanes, protocol }, { states }, lane) {
  const first = lanes.indexOf("r0");
  return protocol !== null && states[lane].view % (lanes.length - first) === lane - first;
}
