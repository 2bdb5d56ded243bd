// Tells each row of a simulated run in sentences. The rows of a lesson's model have captions of their own.

import { listed } from "./dom.js";
import { countOf, isComplete, replicasOf } from "./states.js";
/** @import { Act, Box, Flight, Row, Run, Scene } from "./types.ts" */

/** A pause of so many microseconds is told. */
const PAUSE_MICROSECONDS = 5000;
/** A longer caption leaves out what matters least. The boxes of its row still show everything. */
const CAPTION_LETTERS = 170;
/** How much a clause matters. */
const [MINOR, USUAL, MAJOR] = [0, 1, 2];

/** So many different messages are named in a clause about a liar. */
const LABELS_NAMED = 3;
/** The time that a reader needs to find a caption, and for each of its words: 240 words a minute. */
const READING_MILLISECONDS = { glance: 800, word: 250 };
const REQUEST_TIMER =
  "A backup that knows of a request runs a timer, and suspects the primary if the request is not executed in time.";

/** @typedef {{ weight: number, step: number, text: string }} Clause Its text begins with a verb in the plural. */

/**
 * How many milliseconds it takes to read a text.
 * @param {string} text
 */
export function readingTime(text) {
  return READING_MILLISECONDS.glance + READING_MILLISECONDS.word * (text.match(/[^ ]+/g)?.length ?? 0);
}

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
    return verb.endsWith("y") ? `${verb.slice(0, -1)}ies` : /(s|sh|ch|o)$/.test(verb) ? `${verb}es` : `${verb}s`;
  });
}

/**
 * Operations such as `put x = 1`, which no line break is to split.
 * @param {string} operations
 */
export function unbroken(operations) {
  return operations.replace(/ (\S+) = /g, "\u00a0$1\u00a0=\u00a0");
}

/**
 * Whether a liar has sent bytes that are no valid message. They have no arrow.
 * @param {Act} act
 */
export function isRefusal(act) {
  return act.kind === "other" && act.text.startsWith("refused by everybody");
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
    /** @type {Set<string>[]} The requests that each participant has received in earlier rows. */
    this.requests = run.lanes.map(() => new Set());
    this.accused = run.lanes.map(() => new Set());
    /** @type {Set<number>} The replicas that may have votes from their disks, which no tally has seen. */
    this.restarted = new Set();
    /** The subjects of which a participant has set a vote aside, so that its count is in doubt. */
    this.doubted = run.lanes.map(() => new Set());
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
        (clauses.get(box) ?? []).filter(({ weight }) => weight >= least).map(({ text }) => text),
      ),
    ]);
    const fits = (/** @type {string[]} */ sentences) => sentences.join(" ").length <= CAPTION_LETTERS;
    const some = versions.filter((version) => version.length > 0);
    const told =
      some.find(fits) ?? some.at(-1) ?? this.sentences(boxes, (box) => receipts(box, this.requests[box.lane]));
    const requests = boxes.flatMap((box) => box.heard).filter(({ said }) => said.phase === "request");
    for (const { to, said } of requests) this.requests[to].add(said.text);
    const all = [
      pause >= PAUSE_MICROSECONDS && scenes.length > 0 && `${Math.round(pause / 1000)} ms pass.`,
      ...told,
      ...boxes.flatMap(({ lane, acts }) =>
        acts.map((act) => act.kind === "other" && !isRefusal(act) && `${this.run.lanes[lane]}: ${act.text}.`),
      ),
      this.ofLosses(flights),
      pause >= PAUSE_MICROSECONDS && this.ofWaiting(end),
    ].filter((sentence) => sentence !== false);
    const sentences = all.filter((_, at) => fits(all.slice(0, at)));
    // A protocol for crashes believes a single answer.
    const isMeant = (/** @type {Flight} */ { said, fate }) =>
      fate !== "withheld" && (said.vote?.needs !== "weak" || this.run.weak > 1);
    const purposes = new Set(flights.filter(isMeant).map(({ said }) => said.purpose));
    const isTimed = requests.some(({ from }) => end.states[from].standing.timers.includes("Request"));
    if (some.length === 0 && isTimed && this.run.weak > 1) purposes.add(REQUEST_TIMER);
    const news = [...purposes].filter((purpose) => !this.explained.has(purpose));
    this.explained.add(news[0]);
    return { caption: sentences.join(" ") || "Nothing happens.", note: news[0] ?? "" };
  }

  /**
   * One sentence for all participants that do the same.
   * @param {Box[]} boxes
   * @param {(box: Box) => string[]} clausesOf
   */
  sentences(boxes, clausesOf) {
    // A fault begins its row, so it is told first.
    const rank = (/** @type {Box} */ { acts }) =>
      Number(!acts.some(({ kind }) => ["crashes", "starts", "lies"].includes(kind)));
    const told = boxes
      .toSorted((one, other) => rank(one) - rank(other))
      .map((box) => ({ name: this.run.lanes[box.lane], clauses: clausesOf(box) }));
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
   * What a participant does, in the order in which it does that.
   * @param {Box} box
   * @returns {Clause[]}
   */
  clauses(box) {
    const { lane, tallies, acts, sent, scenes } = box;
    if (acts.some(({ kind }) => kind === "starts")) this.restarted.add(lane);
    for (const { step, heard } of scenes) {
      if (step.rules.some((rule) => rule.startsWith("Ignore"))) this.doubted[lane].add(heard[0]?.said.vote?.subject);
    }
    const leaving = sent.filter(({ fate }) => fate !== "withheld");
    // A lie shows beside the true messages for the same place.
    const places = new Set(leaving.filter(({ truth }) => truth).map(topicOf));
    const isOfLie = (/** @type {Flight} */ flight) => places.has(topicOf(flight));
    const clauses = [
      ...scenes.flatMap((scene) => this.ofScene(box, scene)),
      ...this.ofMessages(
        lane,
        leaving.filter((flight) => !isOfLie(flight)),
      ),
      ...this.ofLies(leaving.filter(isOfLie)),
      ...this.ofWithheld(sent.filter(({ fate }) => fate === "withheld")),
    ];
    if (clauses.length > 0) {
      const all = [...quorumsOf(box), ...clauses].sort((one, other) => one.step - other.step);
      return all.filter(({ text }, at) => all.findIndex((it) => it.text === text) === at);
    }
    const { executed } = scenes[0].states[lane];
    const last = tallies.at(-1);
    if (!last || tallies.some(isComplete) || this.restarted.has(lane)) return [];
    if (this.doubted[lane].has(last.vote.subject) || last.said.entries.some(([seq]) => seq <= executed)) return [];
    const about = last.said.entries.length > 0 ? ` for ${last.said.value}` : "";
    return weighted(MINOR, last.step, [`have only ${countOf(last)} ${last.vote.name}${about}`]);
  }

  /**
   * What a participant does in one step, apart from sending.
   * @param {Box} box
   * @param {Scene} scene
   */
  ofScene({ lane, acts }, { step, number }) {
    const accused = step.standing.accuses.filter((culprit) => !this.accused[lane].has(culprit));
    for (const culprit of accused) this.accused[lane].add(culprit);
    const executed = acts.flatMap((act) => (act.kind === "executes" ? [act.value] : []));
    const deeds = step.acts
      .filter((act) => acts.includes(act))
      .flatMap((act) => {
        const text = act.kind === "executes" && executed.length > 1 ? `execute ${listed(executed)}` : clauseOf(act);
        // A crash ends its step, so it comes after the messages of that step.
        return weighted(MAJOR, act.kind === "crashes" ? number + 0.5 : number, [text]);
      });
    return [
      ...weighted(
        MAJOR,
        number,
        accused.map((culprit) => `have proof that ${this.run.lanes[culprit]} is faulty`),
      ),
      ...deeds,
      ...weighted(USUAL, number, [
        step.rules.includes("StableCheckpoint") && "discard the log before the checkpoint",
        step.rules.includes("Undo") && "undo what was only tried",
      ]),
    ];
  }

  /**
   * Why time passes under a primary that is exposed.
   * @param {Scene} scene
   */
  ofWaiting({ states }) {
    const { run, sent } = this;
    const correct = replicasOf(run).filter((lane) => states[lane].standing.status);
    const view = Math.max(...correct.map((lane) => states[lane].view));
    const primary = replicasOf(run)[view % this.replicas];
    const isWaiting = (/** @type {number} */ lane) => {
      const { accuses, status } = states[lane].standing;
      const suspects = [...sent[lane]].some(({ vote }) => vote?.subject === `of view ${view}`);
      return status?.[1] === view && accuses.includes(primary) && accuses.length <= run.faults && !suspects;
    };
    const isMeant = run.weak > 1 && correct.length > 0 && correct.every(isWaiting);
    return isMeant && `${run.lanes[primary]} is exposed, but backups act on that only when a timer fires.`;
  }

  /**
   * @param {number} lane
   * @param {Flight[]} flights
   */
  ofMessages(lane, flights) {
    const told = [...Map.groupBy(flights, ({ said }) => said)].map(([said, all]) => {
      const isOld = this.sent[lane].has(said);
      this.sent[lane].add(said);
      const author = replicasOf(this.run)[(said.view ?? 0) % this.replicas];
      const isRelayed = (said.phase === "propose" || said.kind === "NewView") && lane !== author;
      const verb = isOld ? "repeat" : isRelayed ? "pass on" : "send";
      const [deed, step] = [(verb === "send" && said.deed) || `${verb} “${said.label}”`, all[0].sent];
      const weight = isOld || said.phase === "reply" || said.phase === "other" ? MINOR : USUAL;
      if (said.phase !== "request") return { deed, value: isOld ? null : said.value, weight, step };
      return { deed: this.ofRequest(lane, all, isOld), value: null, weight, step };
    });
    // One clause names all values for which the same is done.
    const alike = Map.groupBy(told, ({ deed, value }) =>
      deed
        .split(" ")
        .map((word) => (word === value ? "*" : word))
        .join(" "),
    );
    return [...alike].flatMap(([pattern, all]) => {
      const values = listed([...new Set(all.flatMap(({ value }) => value ?? []))]);
      return weighted(all[0].weight, all[0].step, [values ? pattern.replace("*", values) : pattern]);
    });
  }

  /**
   * @param {number} lane
   * @param {Flight[]} all
   * @param {boolean} isOld
   */
  ofRequest(lane, all, isOld) {
    const lanes = all.map(({ to }) => to);
    const receivers = new Set(lanes).size === this.replicas ? "all replicas" : this.names(lanes);
    if (this.run.lanes[lane].startsWith("r")) return `pass the request on to ${receivers}`;
    return isOld
      ? `send the unanswered request again, to ${receivers}`
      : `${unbroken(all[0].said.deed ?? "")} to ${receivers}`;
  }

  /**
   * Tells one lie with its receivers, and names the other messages that a correct replica would not have sent.
   * @param {Flight[]} flights
   */
  ofLies(flights) {
    const topics = [...Map.groupBy(flights, topicOf).values()];
    const main = topics.find((all) => new Set(all.map(labelOf)).size > 1 || all.some(({ truth }) => truth?.length));
    const rest = flights.filter((flight) => flight.truth && !main?.includes(flight));
    const others = weighted(main ? MINOR : MAJOR, rest[0]?.sent, [
      rest.length > 0 && `send ${quoted(rest)} against the rules`,
    ]);
    if (!main) return others;
    const sides = [...Map.groupBy(main, labelOf).values()];
    const parts = sides.map((all) => `${quoted(all)} to ${this.names(all.map(({ to }) => to))}`);
    const isSplit = sides.length === 2 && sides[0].every(({ to }) => sides[1].every((it) => it.to !== to));
    const what =
      sides.length > LABELS_NAMED ? quoted(main.filter(({ truth }) => truth)) : parts.join(isSplit ? " but " : " and ");
    return [...weighted(MAJOR, main[0].sent, [`lie by sending ${what}`]), ...others];
  }

  /**
   * One clause for all messages that are kept from the same receivers.
   * @param {Flight[]} withheld
   */
  ofWithheld(withheld) {
    const alike = Map.groupBy(Map.groupBy(withheld, labelOf).values(), (all) => this.names(all.map(({ to }) => to)));
    return [...alike].flatMap(([names, all]) =>
      weighted(USUAL, all[0][0].sent, [`withhold ${quoted(all.flat())} from ${names}`]),
    );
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
    const isCutOff = receivers.size > 0 && flights.every(({ to, fate }) => fate === "lost" || !receivers.has(to));
    if (isCutOff) return `Nothing of that reaches ${this.names([...receivers]).replace(" and ", " or ")}.`;
    // The network need not be the cause: a receiver may be down, or refuse a forgery.
    return lost.length > 0 && "Not all of that gets through.";
  }

  /** @param {number[]} lanes */
  names(lanes) {
    return listed([...new Set(lanes)].sort((one, other) => one - other).map((lane) => this.run.lanes[lane]));
  }
}

/**
 * @param {number} weight
 * @param {number} step
 * @param {(string | false)[]} texts
 * @returns {Clause[]}
 */
function weighted(weight, step, texts) {
  return [...new Set(texts)].flatMap((text) => (text ? [{ weight, step, text }] : []));
}

/** @param {Box} box */
function quorumsOf({ tallies }) {
  return tallies
    .filter((it) => isComplete(it) && it.need > 1)
    .flatMap(({ need, vote, step }) => weighted(MINOR, step, [`have ${need} ${vote.name}`]));
}

/**
 * Messages on one topic contradict each other if their values differ.
 * @param {{ said: Flight["said"] }} flight
 */
export function topicOf({ said }) {
  return `${said.kind} ${said.view} ${said.entries.at(-1)?.[0]}`;
}

/** @param {Flight[]} flights */
function quoted(flights) {
  const labels = [...new Set(flights.map((flight) => `“${labelOf(flight)}”`))];
  return listed(labels.length > LABELS_NAMED ? [...labels.slice(0, LABELS_NAMED), "more"] : labels);
}

/**
 * What a participant receives, for a row in which nothing else happens.
 * @param {Box} box
 * @param {Set<string>} known The requests that it has received before.
 */
function receipts(box, known) {
  if (quorumsOf(box).length > 0) return [...new Set(quorumsOf(box).map(({ text }) => text))];
  const isRepeat = box.heard.length > 0 && box.heard.every(({ said }) => known.has(said.text));
  if (isRepeat) return ["have received this request before"];
  const labels = new Set(box.heard.map(({ said }) => (said.phase === "request" ? "the request" : `“${said.label}”`)));
  return labels.size > 0 ? [`receive ${listed([...labels])}`] : [];
}

/** @param {Act} act */
function clauseOf(act) {
  if (isRefusal(act)) return "send an invalid message that nobody accepts";
  if (act.kind === "executes")
    return `execute ${act.value} (${unbroken(act.operations.replaceAll(" (again, to no effect)", " again, to no effect"))})`;
  if (act.kind === "tries") return `try ${act.value} on a copy of the state`;
  if (act.kind === "accepts") return "accept the result";
  if (act.kind === "saves") return "save a checkpoint";
  if (act.kind === "installs") return `install the state after number ${act.seq}`;
  if (act.kind === "crashes") return "crash";
  if (act.kind === "starts") return "start again";
  return act.kind === "lies" && "become faulty";
}
