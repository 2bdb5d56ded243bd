// Derives from a run what each step means: its sentence, the votes that it counts, and the logs of the replicas.

import { listed } from "./dom.js";
import { collectedIn, inWords, phaseOf, roundOf, viewOf, voteOf } from "./words.js";
/** @import { Arrow, Model, Run, Scene, Slot, Step, Tally, Vote } from "./types.ts" */

/**
 * @param {Run} run
 * @returns {Model}
 */
export function modelOf(run) {
  const scenes = run.steps.map(emptyScene);
  for (const arrow of run.arrows) {
    if (run.steps[arrow.sent].lane === arrow.from) scenes[arrow.sent].sent.push(arrow);
    if (arrow.ended !== null) scenes[arrow.ended][arrow.is_lost ? "lost" : "heard"].push(arrow);
  }
  /** @type {Model} */
  const model = { run, scenes, certificates: [] };
  /** @type {Map<string, Tally>} */
  const tallies = new Map();
  for (const scene of scenes) {
    carryOver(run, scene, scenes[scene.number - 1]);
    if (run.protocol === null) countNamed(model, scene);
    else countVotes(model, scene, tallies);
    const texts = [...[...scene.sent, ...scene.heard, ...scene.lost].map((arrow) => arrow.text), ...scene.step.decides];
    scene.phase = texts.map(phaseOf).find((phase) => phase !== "routine") ?? "other";
    scene.isRoutine = isRoutine(scene, texts);
    scene.lie = [...scene.sent, ...scene.heard].find((arrow) => arrow.truth !== null);
    scene.text = sentenceOf(run, scene);
    const acts = (run.protocol === null ? scene.step.decides : scene.sent).length > 0;
    const step = { ...scene.step, rules: [] };
    // A liar in a lesson takes no steps, so its lies have no rows of their own.
    const heard = run.protocol === null ? scene.heard.filter((arrow) => arrow.truth) : [];
    scene.summary = acts ? sentenceOf(run, { ...scene, step, heard }) : scene.text;
  }
  for (const { step } of run.broken) if (scenes[step]) scenes[step].isRoutine = false;
  return model;
}

/**
 * @param {Step} step
 * @param {number} number
 * @returns {Scene}
 */
function emptyScene(step, number) {
  const lists = { heard: [], sent: [], lost: [], tallies: [], latest: [], views: [], held: [] };
  return { number, step, phase: "other", isRoutine: false, text: "", summary: "", lie: undefined, ...lists };
}

/**
 * @param {Run} run
 * @param {Scene} scene
 * @param {Scene | undefined} before
 */
function carryOver(run, scene, before) {
  const { lane, standing, decides, does } = scene.step;
  scene.latest = [...(before?.latest ?? run.lanes.map(() => undefined))];
  scene.views = [...(before?.views ?? run.lanes.map(() => 0))];
  scene.held = before?.held ?? [];
  if (lane !== null) {
    scene.latest[lane] = scene.step;
    const named = [...decides, ...scene.sent.map((arrow) => arrow.text)].map((text) => viewOf(text) ?? 0);
    scene.views[lane] = standing.status?.[1] ?? Math.max(scene.views[lane], ...named);
  }
  for (const [verb, rest] of does) {
    if (verb === "HOLD") scene.held = [...scene.held, rest];
    if (verb === "RELEASE") scene.held = [];
  }
}

/**
 * Counts the votes that a replica or a client hears and casts, unless a rule says that it ignores them.
 * @param {Model} model
 * @param {Scene} scene
 * @param {Map<string, Tally>} tallies
 */
function countVotes({ run, certificates }, scene, tallies) {
  const { lane, rules, decides, standing } = scene.step;
  if (lane === null) return;
  // What a faulty leader of Paxos collects is all that its protocol has of a decision.
  const isLyingLeader = standing.lies && scene.heard.some((arrow) => voteOf(arrow.text)?.kind === "accepted");
  if (standing.lies && !isLyingLeader) return;
  for (const [name, tally] of standing.is_down ? tallies : []) {
    if (tally.lane === lane && !isComplete(tally)) tallies.delete(name);
  }
  const heard = rules.some((rule) => rule.startsWith("Ignore")) ? [] : scene.heard;
  const cast = isLyingLeader ? heard : scene.sent.filter((arrow) => arrow.kind !== "Reply");
  const own = [...decides, ...cast.map((arrow) => arrow.text)];
  const collected = heard.flatMap(({ text }) => collectedIn(text));
  const all = [
    ...heard,
    ...collected.map(({ signer, text }) => ({ from: run.lanes.indexOf(signer), text })),
    ...own.map((text) => ({ from: lane, text })),
  ];
  const replicas = run.lanes.filter((name) => name.startsWith("r")).length;
  for (const { from, text } of all) {
    const vote = voteOf(text);
    if (!vote) continue;
    const before = tallies.get(`${lane} ${vote.key}`);
    if (before && (isComplete(before) || before.signers.some(([signer]) => signer === from))) continue;
    /** @type {Tally} */
    const tally = {
      vote,
      lane,
      step: scene.number,
      signers: [...(before?.signers ?? []), [from, scene.number]],
      need: vote.kind === "SPECULATIVE" ? replicas : vote.isWeak ? run.weak : run.quorum,
    };
    tallies.set(`${lane} ${vote.key}`, tally);
    // An acceptor of Paxos votes, and collects nothing.
    if (/^(accepted|promise)$/.test(vote.kind) && from === lane && !before && !isComplete(tally)) continue;
    scene.tallies = [...scene.tallies.filter((other) => other !== before), tally];
    if (isComplete(tally)) certificates.push(tally);
  }
}

/**
 * In the model of a lesson, a step that acts on the messages of several participants is a certificate.
 * @param {Model} model
 * @param {Scene} scene
 */
function countNamed({ certificates }, { number, step: { lane, counts }, heard, tallies }) {
  if (lane === null) return;
  const lanes = [...new Set([...heard.map((arrow) => arrow.from), ...counts.map(() => lane)])].sort();
  if (lanes.length < 2) return;
  const key = [...new Set([...counts, ...heard.map((arrow) => arrow.text)])].join("; ");
  const vote = { kind: "", key, value: [...new Set(key.match(/\b[A-Z]\b/g))].join(), seq: null, isWeak: false };
  tallies.push({ vote, lane, step: number, signers: lanes.map((signer) => [signer, number]), need: null });
  certificates.push(...tallies);
}

/** @param {Tally} tally */
export function isComplete({ signers, need }) {
  return need === null || signers.length >= need;
}

/**
 * Whether a step is only the background of a running cluster: its start, its status reports, and its lookups.
 * @param {Scene} scene
 * @param {string[]} texts
 */
function isRoutine({ step: { does, rules, withholds } }, texts) {
  const isUsual = (/** @type {[string, string]} */ [verb, rest]) =>
    verb === "looks up" ||
    (verb === "STARTS" && rest === "with an empty disk") ||
    (verb === "timer" && /^status|^clients that/.test(rest));
  const all = [...texts, ...withholds.map(([, text]) => text)];
  return (
    does.every(isUsual) &&
    rules.every((rule) => rule.startsWith("Ignore")) &&
    all.every((text) => phaseOf(text) === "routine")
  );
}

/**
 * The messages, each once, with all who are at its other end.
 * @param {Run} run
 * @param {[lane: number, text: string][]} messages
 * @param {string} joint
 */
function grouped(run, messages, joint) {
  const ends = Map.groupBy(messages, ([, text]) => text);
  return [...ends]
    .map(([text, all]) => `${text} ${joint} ${listed([...new Set(all.map(([lane]) => run.lanes[lane]))])}`)
    .join("; ");
}

/**
 * @param {Run} run
 * @param {Scene} scene
 */
function sentenceOf(run, { step, heard, sent, lost }) {
  const of = (/** @type {Arrow[]} */ arrows, /** @type {"from" | "to"} */ end) =>
    grouped(
      run,
      arrows.map((arrow) => [arrow[end], arrow.text]),
      end,
    );
  /** @type {Record<string, string>} */
  const verbs = {
    HOLD: "the network holds back",
    RELEASE: "the network releases all that it has held",
    JUDGE: "the checkers judge the run",
    timer: "timer:",
  };
  const isModel = run.protocol === null;
  const isAlone = step.does.length + sent.length === 1;
  const does = step.does.filter(([verb, rest]) => isAlone || (verb !== "looks up" && !rest.startsWith("status")));
  const parts = [
    heard.length > 0 && `gets ${of(heard, "from")}`,
    ...does.map(([verb, rest]) => `${Object.hasOwn(verbs, verb) ? verbs[verb] : verb.toLowerCase()} ${rest}`.trim()),
    isModel
      ? step.decides.length > 0 && `says ${step.decides.join("; ")}`
      : sent.length > 0 && `sends ${of(sent, "to")}`,
    lost.length > 0 && `lost: ${of(lost, "to")}`,
    step.withholds.length > 0 && `withholds ${grouped(run, step.withholds, "from")}`,
  ];
  const rules = [...new Set(step.rules)].map(inWords).join(", ");
  const said = parts.filter(Boolean).join(", ");
  return [step.lane !== null && run.lanes[step.lane], said, rules && `→ ${rules}`].filter(Boolean).join(" ");
}

/**
 * The log of each lane after a step, by sequence numbers.
 * @param {Model} model
 * @param {number} cursor
 */
export function logsAt({ run, scenes }, cursor) {
  const logs = run.lanes.map(() => /** @type {Map<number, Slot>} */ (new Map()));
  const rounds = new Map(run.arrows.flatMap(({ text }) => roundOf(text) ?? []).map((it) => [it.name, it.batches]));
  /** A vote for a round is a vote for each of its batches. */
  const batchesOf = (/** @type {Vote | null} */ vote) =>
    vote?.seq ? (rounds.get(vote.value) ?? [{ value: vote.value, seq: vote.seq }]) : [];
  for (const { step, tallies, heard, sent } of scenes.slice(0, cursor + 1)) {
    if (step.lane === null) continue;
    const log = logs[step.lane];
    const set = (/** @type {number} */ seq, /** @type {Partial<Slot>} */ change) => {
      const slot = log.get(seq) ?? { value: "", stage: "", request: "" };
      const isSettled = slot.stage === "executed" || (slot.stage === "committed" && change.stage !== "executed");
      log.set(seq, isSettled ? slot : { ...slot, ...change });
    };
    for (const { text } of step.rules.includes("Accept") ? [...heard, ...sent] : []) {
      const [, value, seq] = /^OFFER (\S+) as number (\d+)/.exec(text) ?? [];
      if (seq) set(Number(seq), { value, stage: "accepted" });
    }
    for (const vote of step.decides.map(voteOf)) {
      const stage = vote?.kind === "PREPARE" ? "proposed" : vote?.kind === "COMMIT" ? "prepared" : "accepted";
      for (const { seq, value } of batchesOf(vote)) set(seq, { value, stage });
    }
    for (const { vote } of tallies.filter(isComplete)) {
      for (const { seq, value } of vote.kind === "PREPARE" ? [] : batchesOf(vote))
        set(seq, { value, stage: "committed" });
    }
    const told =
      step.rules.some((rule) => rule.startsWith("Learn")) && /^\w+ (\S+) as number (\d+)/.exec(heard[0]?.text ?? "");
    if (told) set(Number(told[2]), { value: told[1], stage: "committed" });
    for (const [verb, rest] of step.does) {
      if (verb === "executes") set(parseInt(rest), { stage: "executed", request: rest.replace(/^\d+: /, "") });
    }
  }
  return logs;
}

/**
 * Whether a lane is faulty at a step.
 * @param {Run} run
 * @param {Scene} scene
 * @param {number} lane
 */
export function isLiar(run, scene, lane) {
  return run.liars.includes(lane) || (scene.latest[lane]?.standing.lies ?? false);
}
