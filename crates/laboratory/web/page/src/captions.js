// Tells each row of a simulated run in sentences. The rows of a lesson's model have captions of their own.

import { listed } from "./dom.js";
import { countOf, isComplete, replicasOf } from "./states.js";
/** @import { Act, Box, Flight, Row, Run } from "./types.ts" */

/** A pause of so many microseconds is told. */
const PAUSE_MICROSECONDS = 5000;
/** A longer caption leaves out what matters least. The boxes of its row still show everything. */
const CAPTION_LETTERS = 170;
/** How much a clause matters. */
const [MINOR, USUAL, MAJOR] = [0, 1, 2];

/** @typedef {[weight: number, text: string]} Clause It begins with a verb in the plural. */

/**
 * The name of a rule, a timer or a kind of message in words: “accept pre-prepare” for `AcceptPrePrepare`.
 * @param {string} name
 */
export function inWords(name) {
  const words = name.replace(/(?<=[a-z])([A-Z])/g, " $1").toLowerCase();
  return words.replace("pre prepare", "pre-prepare").replace("no op", "no-op");
}

/**
 * The label of a message. A lie that would look like the truth is called false.
 * @param {Flight} flight
 */
export function labelOf({ said, truth }) {
  return truth?.some((it) => it.label === said.label && it.detail === said.detail) ? `false ${said.label}` : said.label;
}

/**
 * A clause that begins with a verb in the plural, in the singular.
 * @param {string} clause
 */
function singular(clause) {
  return clause.replace(/^\w+/, (verb) => {
    if (verb === "have") return "has";
    return verb.endsWith("y") ? `${verb.slice(0, -1)}ies` : /(s|sh|ch)$/.test(verb) ? `${verb}es` : `${verb}s`;
  });
}

/**
 * Operations such as `put x = 1`, which no line break is to split.
 * @param {string} operations
 */
export function unbroken(operations) {
  return operations.replace(/ (\S+) = /g, "\u00a0$1\u00a0=\u00a0");
}

/** Tells the rows of a run, one after the other. */
export class Narrator {
  /** @param {Run} run */
  constructor(run) {
    this.run = run;
    this.replicas = replicasOf(run).length;
    /** The time of the row before. */
    this.at = 0;
    /** @type {Set<string | null>} The purposes of messages that were explained. */
    this.explained = new Set([null]);
    this.sent = run.lanes.map(() => new Set());
    this.accused = run.lanes.map(() => 0);
  }

  /** @param {Row} row */
  tell({ scenes, boxes, end }) {
    const pause = (scenes[0] ?? end).step.at - this.at;
    this.at = end.step.at;
    const flights = boxes.flatMap((box) => box.sent);
    const network = scenes.filter(({ step }) => step.lane === null).flatMap(({ step }) => step.acts);
    const clauses = new Map(boxes.map((box) => [box, this.clauses(box)]));
    const versions = [MINOR, USUAL, MAJOR].map((least) => [
      ...this.ofNetwork(network),
      ...this.sentences(boxes, (box) =>
        (clauses.get(box) ?? []).filter(([weight]) => weight >= least).map(([, it]) => it),
      ),
    ]);
    const fits = (/** @type {string[]} */ sentences) => sentences.join(" ").length <= CAPTION_LETTERS;
    const some = versions.filter((version) => version.length > 0);
    const told = some.find(fits) ?? some.at(-1) ?? this.sentences(boxes, receipts);
    const all = [
      pause >= PAUSE_MICROSECONDS && scenes.length > 0 && `${Math.round(pause / 1000)} ms pass.`,
      ...told,
      ...boxes.flatMap(({ lane, acts }) =>
        acts.map((act) => act.kind === "other" && `${this.run.lanes[lane]}: ${act.text}.`),
      ),
      this.ofLosses(flights),
    ].filter((sentence) => sentence !== false);
    const sentences = all.filter((_, at) => fits(all.slice(0, at)));
    // A protocol for crashes believes a single answer.
    const isMeant = (/** @type {Flight} */ { said, fate }) =>
      fate !== "withheld" && (said.vote?.needs !== "weak" || this.run.weak > 1);
    const purposes = new Set(flights.filter(isMeant).map(({ said }) => said.purpose));
    const news = [...purposes].filter((purpose) => !this.explained.has(purpose));
    for (const purpose of news.slice(0, 2)) this.explained.add(purpose);
    return { caption: sentences.join(" ") || "Nothing happens.", note: news.slice(0, 2).join(" ") };
  }

  /**
   * One sentence for all participants that do the same.
   * @param {Box[]} boxes
   * @param {(box: Box) => string[]} clausesOf
   */
  sentences(boxes, clausesOf) {
    const told = boxes.map((box) => ({ name: this.run.lanes[box.lane], clauses: clausesOf(box) }));
    const groups = Map.groupBy(told, ({ clauses }) => clauses.join());
    groups.delete("");
    return [...groups.values()].map((group) => {
      const names = group.map(({ name }) => name);
      const isAll = names.length > 2 && names.length === this.replicas && names.every((it) => it.startsWith("r"));
      const clauses = group[0].clauses.map((clause) => (names.length > 1 ? clause : singular(clause)));
      const subject = isAll ? "All replicas" : listed(names).replace(/^c\d+$/, "The client $&");
      return `${subject} ${[clauses.slice(0, -1).join(", "), clauses.at(-1)].filter(Boolean).join(", and ")}.`;
    });
  }

  /**
   * What a participant does.
   * @param {Box} box
   * @returns {Clause[]}
   */
  clauses(box) {
    const { lane, tallies, acts, rules, sent, scenes } = box;
    const { accuses } = scenes[scenes.length - 1].step.standing;
    const isAccusing = accuses.length > this.accused[lane];
    this.accused[lane] = Math.max(this.accused[lane], accuses.length);
    const executed = acts.flatMap((act) => (act.kind === "executes" ? [act.value] : []));
    const withheld = sent.filter(({ fate }) => fate === "withheld");
    const labels = listed([...new Set(withheld.map(({ said }) => `“${said.label}”`))]);
    const leaving = sent.filter(({ fate }) => fate !== "withheld");
    // A lie shows beside the true messages of its kind.
    const isOfLie = (/** @type {Flight} */ { said }) => leaving.some((it) => it.truth && it.said.kind === said.kind);
    const major = [
      isAccusing && `have proof that ${this.run.lanes[accuses[accuses.length - 1]]} is faulty`,
      ...acts.map((act) =>
        act.kind === "executes" && executed.length > 1 ? `execute ${listed(executed)}` : clauseOf(act),
      ),
    ];
    const clauses = [
      ...weighted(MAJOR, major),
      ...weighted(USUAL, [rules.includes("StableCheckpoint") && "discard the log before the checkpoint"]),
      ...this.ofMessages(
        lane,
        leaving.filter((flight) => !isOfLie(flight)),
      ),
      ...weighted(MAJOR, this.ofLies(leaving.filter(isOfLie))),
      ...weighted(MINOR, [
        withheld.length > 0 && `withhold ${labels} from ${this.names(withheld.map(({ to }) => to))}`,
      ]),
    ];
    if (clauses.length > 0) return [...weighted(MINOR, quorumsOf(box)), ...clauses];
    const waiting = tallies.filter((tally) => !isComplete(tally)).slice(-1);
    return weighted(
      MINOR,
      waiting.map((tally) => `have only ${countOf(tally)} ${tally.vote.name}`),
    );
  }

  /**
   * @param {number} lane
   * @param {Flight[]} flights
   */
  ofMessages(lane, flights) {
    const told = [...Map.groupBy(flights, ({ said }) => said)].map(([said, all]) => {
      const isOld = this.sent[lane].has(said);
      this.sent[lane].add(said);
      const deed = isOld ? `repeat “${said.label}”` : (said.deed ?? `send “${said.label}”`);
      const weight = isOld || said.phase === "reply" || said.phase === "other" ? MINOR : USUAL;
      if (said.phase !== "request") return { deed, value: isOld ? null : said.value, weight };
      return { deed: this.ofRequest(lane, all, isOld), value: null, weight };
    });
    // One clause names all values for which the same is done.
    const alike = Map.groupBy(told, ({ deed, value }) =>
      deed
        .split(" ")
        .map((word) => (word === value ? "*" : word))
        .join(" "),
    );
    return [...alike].flatMap(([pattern, all]) => {
      const values = listed(all.flatMap(({ value }) => value ?? []));
      return weighted(all[0].weight, [values ? pattern.replace("*", values) : pattern]);
    });
  }

  /**
   * @param {number} lane
   * @param {Flight[]} all
   * @param {boolean} isOld
   */
  ofRequest(lane, all, isOld) {
    const receivers = all.length === this.replicas ? "all replicas" : this.names(all.map(({ to }) => to));
    if (this.run.lanes[lane].startsWith("r")) return `pass the request on to ${receivers}`;
    return isOld
      ? `send the unanswered request again, to ${receivers}`
      : `${unbroken(all[0].said.deed ?? "")} to ${receivers}`;
  }

  /** @param {Flight[]} flights */
  ofLies(flights) {
    const told = [...Map.groupBy(flights, ({ to }) => to)].map(([to, all]) => {
      return { to, what: listed([...new Set(all.map((flight) => `“${labelOf(flight)}”`))]) };
    });
    const parts = [...Map.groupBy(told, ({ what }) => what)].map(
      ([what, all]) => `${what} to ${this.names(all.map(({ to }) => to))}`,
    );
    return parts.length > 0 ? [`lie by sending ${parts.join(", but ")}`] : [];
  }

  /** @param {Act[]} acts */
  ofNetwork(acts) {
    const links = (/** @type {boolean} */ isCut) => {
      const all = acts.flatMap((act) => (act.kind === "link" && act.is_cut === isCut ? [act.ends] : []));
      const what = all.length > 1 ? `${all.length} links are` : `The link between ${all[0]?.join(" and ")} is`;
      return all.length > 0 && `${what} ${isCut ? "cut" : "mended"}.`;
    };
    const others = acts.map((act) => {
      if (act.kind === "releases") return "The network works again.";
      if (act.kind === "other") return `The simulator: ${act.text}.`;
      if (act.kind !== "holds") return false;
      const ends = [act.from && ` from ${act.from}`, act.to && ` to ${act.to}`, act.end && ` to or from ${act.end}`];
      const kind = act.message ? inWords(act.message).toUpperCase() : "message";
      return `From now on no ${kind}${ends.filter(Boolean).join("")} gets through.`;
    });
    return [links(true), links(false), ...others].filter((sentence) => sentence !== false);
  }

  /** @param {Flight[]} flights */
  ofLosses(flights) {
    const lost = flights.filter(({ fate }) => fate === "lost");
    const receivers = new Set(lost.map(({ to }) => to));
    const isCutOff = receivers.size === 1 && flights.every(({ to, fate }) => fate === "lost" || !receivers.has(to));
    if (isCutOff) return `Nothing of that reaches ${this.names([...receivers])}.`;
    return lost.length > 0 && `The network loses ${lost.length} of these messages.`;
  }

  /** @param {number[]} lanes */
  names(lanes) {
    return listed([...new Set(lanes)].map((lane) => this.run.lanes[lane]));
  }
}

/**
 * @param {number} weight
 * @param {(string | false)[]} texts
 * @returns {Clause[]}
 */
function weighted(weight, texts) {
  return [...new Set(texts)].flatMap((text) => (text ? [[weight, text]] : []));
}

/** @param {Box} box */
function quorumsOf({ tallies }) {
  return tallies.filter((it) => isComplete(it) && it.need > 1).map(({ need, vote }) => `have ${need} ${vote.name}`);
}

/**
 * What a participant receives, for a row in which nothing else happens.
 * @param {Box} box
 */
function receipts(box) {
  if (quorumsOf(box).length > 0) return quorumsOf(box);
  const labels = new Set(box.heard.map(({ said }) => (said.phase === "request" ? "the request" : `“${said.label}”`)));
  return labels.size > 0 ? [`receive ${listed([...labels])}`] : [];
}

/** @param {Act} act */
function clauseOf(act) {
  if (act.kind === "executes") return `execute ${act.value} (${unbroken(act.operations)})`;
  if (act.kind === "tries") return `try ${act.value} on a copy of the state`;
  if (act.kind === "accepts") return "accept the result";
  if (act.kind === "saves") return "save a checkpoint";
  if (act.kind === "installs") return `install the state after number ${act.seq}`;
  if (act.kind === "crashes") return "crash";
  if (act.kind === "starts") return "start again";
  return act.kind === "lies" && "become faulty";
}
