// Arranges a run in rows: steps that happen side by side, such as the votes of all backups, share one row.

import { Narrator, topicOf } from "./captions.js";
import { Follower, isComplete } from "./states.js";
import { verdictOf } from "./verdict.js";
import { leaderWord, primaryOf, viewsOf } from "./views.js";
/** @import { Act, Box, Flight, Model, Row, Run, Scene } from "./types.ts" */

/** Steps that are more microseconds apart are not side by side. */
const ROW_MICROSECONDS = 2000;
/** So many colours stand for values. */
const VALUE_COLOURS = 6;

/**
 * @param {Run} recorded
 * @param {boolean} showsRoutine
 * @returns {Model}
 */
export function modelOf(recorded, showsRoutine) {
  const run = withRoundsNamed(recorded);
  /** @type {Scene[]} */
  const scenes = run.steps.map((step, number) => {
    return { number, step, heard: [], sent: [], tallies: [], states: [], cuts: [], isHolding: false, row: 0 };
  });
  const flights = showsRoutine ? flightsOf(run) : withoutRoutine(run, flightsOf(run));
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
  // What a liar sends in place of a message says enough about that message, and so does sending it a moment later.
  for (const box of rows.flatMap(({ boxes }) => boxes)) box.sent = box.sent.filter((it) => !isReplaced(it, box));
  const narrator = new Narrator(run);
  for (const row of rows) {
    Object.assign(row, run.protocol === null ? { caption: run.captions[row.number][1] } : narrator.tell(row));
  }
  const certificates = scenes.flatMap((scene) => scene.tallies.filter(isComplete));
  const drawn = rows.flatMap(({ boxes }) => boxes.flatMap(({ sent }) => sent));
  const views = viewsOf(run, rows);
  return { run, scenes, rows, views, flights: drawn, certificates, verdict: verdictOf(run, scenes, rows) };
}

/**
 * The simulator gives every digest a letter. Here a round is named after its batches instead, as in `[A,B]`, and the
 * later letters move up.
 * @param {Run} run
 * @returns {Run}
 */
function withRoundsNamed(run) {
  const starts = run.messages.filter(({ kind, value }) => kind === "Round" && /^[A-Z]/.test(value ?? ""));
  if (run.protocol === null || starts.length === 0) return run;
  const rounds = new Map(starts.map(({ value, entries }) => [value ?? "", entries.map(([, batch]) => batch)]));
  const rankOf = (/** @type {string} */ name) => name.charCodeAt(0) - 65 + 26 * Number(name.slice(1));
  const taken = [...rounds.keys()].map(rankOf);
  /** @type {(text: string) => string} */
  const renamed = (text) =>
    text.replace(/\b(?!I (?:was|am|have|hold|can)\b)[A-Z]\d*\b/g, (name) => {
      if (rounds.has(name)) return `[${rounds.get(name)?.map(renamed)}]`;
      const rank = rankOf(name) - taken.filter((it) => it < rankOf(name)).length;
      return `${String.fromCharCode(65 + (rank % 26))}${Math.floor(rank / 26) || ""}`;
    });
  /** @type {<T>(part: T) => T} Operations are the client's own words, and a purpose names no value. */
  const rewritten = (part) =>
    JSON.parse(JSON.stringify(part), (key, it) =>
      typeof it === "string" && key !== "operations" && key !== "purpose" ? renamed(it) : it,
    );
  return {
    ...run,
    messages: run.messages.map((said) => (said.phase === "request" ? said : rewritten(said))),
    steps: run.steps.map((step) => ({ ...step, acts: step.acts.map(rewritten) })),
    broken: rewritten(run.broken),
  };
}

/**
 * Leaves out status reports, and what a correct replica repeats in vain: it is lost, ignored, or known to its receiver.
 * @param {Run} run
 * @param {Flight[]} flights
 */
function withoutRoutine({ protocol, steps, lanes }, flights) {
  const told = flights.filter(({ said }) => said.phase !== "routine");
  if (protocol === null) return told;
  const sending = new Set(told.map(({ sent }) => sent));
  const crashes = [...steps.keys()].filter((step) => steps[step].acts.some(({ kind }) => kind === "crashes"));
  /** @type {Map<string, number>} For each message that was sent, the step at which its receiver has taken it. */
  const known = new Map();
  return told.filter(({ from, to, said, sent, ended, fate }) => {
    if (steps[sent].standing.lies || lanes[from].startsWith("c") || ended === null) return true;
    const key = `${from} ${to} ${said.kind} ${said.text}`;
    const before = known.get(key);
    const isTaken = fate === "arrives" && !steps[ended].rules.some((rule) => rule.startsWith("Ignore"));
    known.set(key, isTaken ? ended : (before ?? Infinity));
    if (before === undefined) return true;
    const isNews = before > ended || crashes.some((step) => steps[step].lane === to && before <= step && step < ended);
    return isTaken && (isNews || sending.has(ended) || steps[ended].decides.length > 0);
  });
}

/**
 * @param {Run} run
 * @returns {Flight[]}
 */
function flightsOf({ protocol, arrows, steps, messages }) {
  const rows = { leaves: 0, arrives: 0 };
  const sent = arrows.map(({ from, to, sent, ended, is_lost, message, truth }) => {
    /** @type {Flight["fate"]} */
    const fate = is_lost ? "lost" : ended === null ? "delayed" : "arrives";
    return { from, to, sent, ended, fate, said: messages[message], truth: truth?.map((it) => messages[it]) ?? null };
  });
  // A liar that holds requests back may send two proposals of which each alone would be correct.
  const proposals = sent.filter(
    (it) => protocol && it.said.phase === "propose" && steps[it.sent].standing.lies && !it.truth,
  );
  for (const [first, ...later] of Map.groupBy(proposals, (it) => `${it.from} ${topicOf(it)}`).values()) {
    for (const flight of later) if (flight.said.value !== first.said.value) flight.truth = [first.said];
  }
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
  // A fault stands between what was sent before it and what arrives after it.
  if (isFault(step) ? !isFault(end.step) : isFault(end.step) && heard.length > 0) return true;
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
  return (
    fate === "withheld" &&
    sent.some((it) => it.to === to && (it.truth ? it.said.kind === said.kind : it.said === said && it.fate !== fate))
  );
}

/** @param {Scene["step"]} step */
function isFault({ acts }) {
  return acts.some((act) => ["crashes", "starts", "lies", "link"].includes(act.kind) && isWorthTelling(act));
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
 * A value in as few signs as a dot has room for.
 * @param {string} value
 */
export function signOf(value) {
  if (value === "null") return "∅";
  return value.replace(/[[\]]/g, "").replace(",", "+").slice(0, 2);
}

/**
 * The class that gives a value its colour. A round of one batch has the colour of that batch.
 * @param {string | null} value
 */
export function valueColour(value) {
  const batch = value?.replace(/^\[(\w+)\]$/, "$1");
  return batch && /^[A-Z]/.test(batch) ? `value-${(batch.charCodeAt(0) - 65) % VALUE_COLOURS}` : "plain";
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

/**
 * Whether the view or the ballot that a replica is in is its own.
 * @param {Run} run
 * @param {Scene} scene
 * @param {number} lane
 */
export function leads(run, { states }, lane) {
  return primaryOf(run, states[lane].view) === lane;
}
