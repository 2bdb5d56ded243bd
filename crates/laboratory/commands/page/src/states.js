// Follows each participant through a run: the votes that it counts, its view and its log.

/** @import { Run, Said, Scene, Slot, State, Tally } from "./types.ts" */

/** So many of the newest places of a log are kept. */
const SLOTS_KEPT = 12;
const STAGES = ["accepted", "prepared", "executed"];

/** @param {Run} run */
export function replicasOf({ lanes }) {
  return [...lanes.keys()].filter((lane) => lanes[lane].startsWith("r"));
}

/** @param {Tally} tally */
export function isComplete({ signers, need }) {
  return signers.length >= need;
}

/**
 * A tally in words, as in “2 of 3”. A certificate may bring more votes than are needed.
 * @param {Tally} tally
 */
export function countOf({ signers, need }) {
  return `${Math.min(signers.length, need)} of ${need}`;
}

/**
 * The later tally, unless it has fewer votes for the same place, and the participant's own vote is not among them.
 * @param {Tally | undefined} earlier
 * @param {Tally} later
 */
function leadingOf(earlier, later) {
  const place = (/** @type {Tally} */ { said }) => `${said.entries.at(-1)?.[0]} ${said.view}`;
  const isForeign = later.said.entries.length > 0 && later.signers.every(([signer]) => signer !== later.lane);
  return earlier && isForeign && place(earlier) === place(later) && earlier.signers.length > later.signers.length
    ? earlier
    : later;
}

/** Fills in the tallies and the states of the scenes of a run, one scene after the other. */
export class Follower {
  /** @param {Run} run */
  constructor(run) {
    this.run = run;
    this.replicas = replicasOf(run);
    /** @type {State[]} */
    this.states = run.lanes.map((_, lane) => {
      const standing = { lies: run.liars.includes(lane), is_down: false, status: null, accuses: [], timers: [] };
      return { standing, view: 0, log: [], executed: 0, tally: undefined };
    });
    this.tallies = run.lanes.map(() => /** @type {Map<string, Tally>} */ (new Map()));
    /** @type {Map<string, Said["entries"]>} The batches of each round, on which one vote is cast. */
    this.rounds = new Map(
      run.messages
        .filter((said) => said.phase === "propose" && said.vote)
        .map((said) => [`${said.value} ${said.entries.at(-1)?.[0]}`, said.entries]),
    );
  }

  /** @param {Scene} scene */
  follow(scene) {
    const { lane, standing, decides } = scene.step;
    if (lane !== null) {
      const before = this.states[lane];
      const sent = scene.sent.filter(({ fate }) => fate !== "withheld").map(({ said }) => said);
      const own = [...new Set([...decides.map((message) => this.run.messages[message]), ...sent])];
      if (standing.is_down || this.run.protocol === null) this.tallies[lane].clear();
      if (!standing.lies || this.run.protocol === null) this.count(scene, lane, own);
      const view = standing.status?.[1] ?? Math.max(before.view, ...own.map((said) => said.view ?? 0));
      const tally = standing.is_down || standing.lies ? undefined : scene.tallies.reduce(leadingOf, before.tally);
      this.states = this.states.with(lane, {
        standing,
        view,
        tally,
        ...this.logAfter(scene, before, standing.lies ? [] : own),
      });
    }
    scene.states = this.states;
  }

  /**
   * Counts the votes that a participant hears and casts, unless a rule says that it ignores them.
   * @param {Scene} scene
   * @param {number} lane
   * @param {Said[]} own
   */
  count(scene, lane, own) {
    const { run, replicas } = this;
    const { rules, counts } = scene.step;
    const isModel = run.protocol === null;
    const heard = rules.some((rule) => rule.startsWith("Ignore")) ? [] : scene.heard;
    // Whoever shows the proof of a decision has counted its votes before.
    const isCast = (/** @type {Said} */ { phase, kind }) =>
      phase !== "reply" && !/^(Decided|Learned|Stable)/.test(kind);
    const cast = isModel ? counts.map((message) => run.messages[message]) : own.filter(isCast);
    for (const { from, said } of [...heard, ...cast.map((said) => ({ from: lane, said }))]) {
      const { vote } = said;
      if (!vote) continue;
      const key = `${vote.name} ${vote.subject}`;
      const before = this.tallies[lane].get(key);
      if (before && isComplete(before) && !isModel) continue;
      const signers = [...(before?.signers ?? [])];
      for (const signer of vote.signers.length > 0 ? vote.signers.map((number) => replicas[number]) : [from]) {
        if (signers.every(([known]) => known !== signer)) signers.push([signer, scene.number]);
      }
      if (signers.length === before?.signers.length) continue;
      const need = { weak: run.weak, strong: run.quorum, all: replicas.length }[vote.needs];
      const tally = {
        said,
        vote,
        lane,
        step: scene.number,
        signers,
        need: isModel ? Math.max(need, signers.length) : need,
      };
      this.tallies[lane].set(key, tally);
      // A vote that its sender has only cast is not being counted yet.
      if (signers.some(([signer]) => signer !== lane)) {
        scene.tallies = [...scene.tallies.filter((other) => other !== before), tally];
      }
    }
  }

  /**
   * @param {Scene} scene
   * @param {State} before
   * @param {Said[]} own
   */
  logAfter({ step }, { log, executed }, own) {
    const enter = (/** @type {Slot} */ slot) => {
      const old = log.find(({ seq }) => seq === slot.seq);
      const isBehind = old && STAGES.indexOf(old.stage) > STAGES.indexOf(slot.stage);
      if (isBehind && (old.value === slot.value || old.stage === "executed")) return;
      log = [...log.filter((it) => it !== old), slot].sort((one, other) => one.seq - other.seq).slice(-SLOTS_KEPT);
    };
    for (const { stage, value, entries } of own) {
      const round = entries.length === 1 ? this.rounds.get(`${value} ${entries[0][0]}`) : undefined;
      for (const [seq, batch] of round ?? entries) if (stage) enter({ seq, value: batch, stage });
    }
    for (const act of step.acts) {
      if (act.kind === "tries") enter({ seq: act.seq, value: act.value, stage: "accepted" });
      if (act.kind === "executes") enter({ seq: act.seq, value: act.value, stage: "executed" });
      if (act.kind === "executes" || act.kind === "installs") executed = Math.max(executed, act.seq);
    }
    return { log, executed };
  }
}
