// Lets the visitor interfere at a step. That makes a new script: the old one up to the step, and then the interference.

import { inWords, isRefusal } from "./captions.js";
import { button, html, listed, refill } from "./dom.js";
import { leads } from "./model.js";
import { embedded, goToRun } from "./source.js";
/** @import { Box, Catalogue, Model, Row, Run, Scene } from "./types.ts" */

/** @typedef {(label: string, command: string) => HTMLElement} Offer */

/** So many messages in flight are offered. */
const FLYING_SHOWN = 24;
/** Liveness is promised only once the network is timely, and after several faulty primaries have been replaced. */
const JUDGE = "settle\njudge";

/**
 * @type {Record<string, string[]>} Where an attack draws lots, a script gives it the first lot, and with that these
 * attacks would show nothing, or never end. So the page chooses their draws.
 */
const DRAWS = {
  "split-offers": ["splits = 1", "side = 1"],
  "false-acceptances": ["splits = 1", "side = 1"],
  repeat: ["always times = 1"],
  delay: ["always at once = 1", "let go = 1"],
  amnesia: ["always forgets = 1", "forgets = 0"],
  pause: ["always falls asleep = 1", "falls asleep = 0", "for how long = 12"],
  "slow-primary": ["always gives in = 1"],
  "poison-state": ["always piece = 1"],
  swap: ["always field = 2"],
};

const WHILE_LEADING = "while the liar leads";

/** @type {[when: string, attacks: string][]} What the attacks wait for that may leave no trace in a quiet cluster. */
const OCCASIONS = [
  ["Its votes look right. It does harm only if a new leader needs a value that the liar has forgotten.", "discard"],
  [
    "This attack shows only in votes that the liar sends by themselves. A collector sends certificates.",
    "double-commit swap",
  ],
  ["This attack shows when the liar hears of a batch that it may not vote for yet.", "votes-for-all"],
  [
    `This attack shows only ${WHILE_LEADING}.`,
    "equivocate keep-apart conspire late-rival split-offers odd-batches wild-numbers withhold-proposals withhold-certificates slow-primary",
  ],
  [
    `This attack delays requests only ${WHILE_LEADING}.`,
    "just-in-time slow-and-mute stutter serve-forwarded busy-work dilute decoy pad-batches rare-rounds late-commits invented-clients lag-in-turn",
  ],
  [`This attack shows only once a request reaches the liar, as it does ${WHILE_LEADING}.`, "censor misroute own-keys"],
  ["This attack shows when it is the liar's turn to answer the client.", "lying-replies late-answers"],
  [
    "This attack shows in what the liar reports of its votes when another replica becomes the leader.",
    "hide-votes invent-votes false-acceptances",
  ],
  [
    "This attack needs the liar to take over from another leader, with numbers that some replica has yet to decide.",
    "own-value rewrite-settled",
  ],
  ["This attack needs a correct replica that has suspected the primary.", "hoard-suspicions"],
  ["This attack begins when another replica has a ballot.", "climb"],
  [
    "This attack needs a lying primary that has had nothing to propose for two status intervals. This client rarely pauses so long.",
    "leave-gap",
  ],
  ["This attack shows at the next checkpoint.", "false-checkpoints"],
  ["This attack needs a replica that has missed a checkpoint, and asks the liar for the state.", "poison-state"],
  ["This attack lies in status reports. Tick their box below to see them.", "false-hints ask-for-help"],
  ["Copies of true messages do no harm: each counts once, and no request is executed twice.", "repeat replay"],
  ["This attack changes only when messages arrive, and agreement does not depend on that.", "schedule pause delay"],
  ["A liar that forgets its votes does harm only if it is asked to vote on the same number again.", "amnesia"],
  ["This attack shows once the liar has received a proposal and a quorum of PREPAREs for it.", "other-kinds"],
];

/** The attacks that change nothing but a PRE-PREPARE. */
const ON_PRE_PREPARES = [
  "equivocate",
  "keep-apart",
  "conspire",
  "late-rival",
  "wild-numbers",
  "odd-batches",
  "leave-gap",
];
const NO_PRE_PREPARES =
  "This attack changes PRE-PREPAREs, and here the primary sends offers instead. Start afresh and try “Offers two batches for one number”.";

/**
 * The name of the liars' attack.
 * @param {Run} run
 */
export function attackOf({ script }) {
  return script?.match(/^\s*cluster .*, *attack = ([\w-]+)/m)?.[1];
}

/**
 * The commands that make a replica carry out an attack.
 * @param {string} replica
 * @param {string} attack
 */
export function commandsToLie(replica, attack) {
  return [...(DRAWS[attack] ?? []).map((draw) => `maybe choose ${draw}`), `lie ${replica}`];
}

/** @param {Box} box */
function showsLie({ sent, acts }) {
  return acts.some(isRefusal) || sent.some(({ truth, fate }) => truth || fate === "withheld");
}

/**
 * The row that best shows what a liar does: its first false proposal, or else its first lie of any kind.
 * @param {Model} model
 * @param {number} lane
 */
export function rowOfLie({ rows }, lane) {
  const lies = rows.flatMap(({ boxes }) => boxes).filter((box) => box.lane === lane && showsLie(box));
  const proposal = lies.find(({ sent }) => sent.some(({ truth, said }) => truth && said.phase === "propose"));
  return (proposal ?? lies.at(0))?.row;
}

/**
 * Why nothing has been seen of the liars up to a row, or else what stands against them. Empty if nobody lies.
 * @param {Model} model
 * @param {Row} row
 * @param {Catalogue["protocols"][0]} protocol
 */
export function explainLiars({ run, rows, verdict }, { end, number }, { name, survives_lies, attacks }) {
  const liars = run.lanes.filter((_, lane) => end.states[lane].standing.lies);
  const attack = attacks.flatMap((group) => group.attacks).find((it) => it.name === attackOf(run));
  if (liars.length === 0 || !attack) return "";
  const firstLie = rows.find(({ boxes }) => boxes.some(showsLie));
  const isSeen = firstLie !== undefined && firstLie.number <= number;
  if (!isSeen && !(verdict && verdict.row <= number)) {
    const unseen = `No lie of ${listed(liars)} has shown yet.`;
    if (firstLie) {
      const steps = firstLie.number - number;
      return `${unseen} The first one comes in ${steps === 1 ? "the next step" : `${steps} steps`}.`;
    }
    const isIdle = name === "speculative-pbft" && ON_PRE_PREPARES.includes(attack.name);
    const occasion = isIdle
      ? NO_PRE_PREPARES
      : OCCASIONS.find(([, names]) => names.split(" ").includes(attack.name))?.[0];
    const isLeading = liars.some((liar) => leads(run, end, run.lanes.indexOf(liar)));
    if (isLeading && occasion?.includes(WHILE_LEADING)) return `${unseen} The liar leads, and waits for an occasion.`;
    return `${unseen} ${occasion ?? attack.tells}`;
  }
  if (liars.length > run.faults) return `More than f = ${run.faults} replicas lie, so the protocol promises nothing.`;
  if (survives_lies) return `Why this attack fails: ${attack.withstood}`;
  if (name === "paxos") return "Paxos is made for crashes. It survives silence, and promises nothing against a lie.";
  return `The guard stops some lies, but not all. ${attack.withstood.includes("guard") ? attack.withstood : ""}`;
}

/** A field that offers the attacks on a protocol in groups, and says what the chosen attack does. */
export class AttackChoice {
  /**
   * @param {string | null} protocol
   * @param {string[]} wanted The first of these that the protocol has is chosen.
   */
  constructor(protocol, wanted) {
    const groups = embedded.catalogue?.protocols.find(({ name }) => name === protocol)?.attacks ?? [];
    const all = groups.flatMap(({ attacks }) => attacks);
    const chosen = wanted.find((name) => all.some((attack) => attack.name === name));
    const options = groups.map(({ title, attacks }) =>
      html(
        "optgroup",
        { label: title },
        ...attacks.map(({ name, title }) => html("option", { value: name, selected: name === chosen }, title)),
      ),
    );
    const sentence = html("p", { class: "faint" });
    const describe = () =>
      refill(sentence, html("code", {}, this.name), `: ${all.find(({ name }) => name === this.name)?.tells}`);
    this.field = html("select", { change: describe }, ...options);
    this.element = html("div", { class: "attack" }, html("label", {}, "Attack ", this.field), sentence);
    describe();
  }

  get name() {
    return this.field.value;
  }
}

/**
 * The last step that a script can end with after a row: it cannot end in the middle of what one event causes.
 * @param {Model} model
 * @param {Row} row
 */
function lastSceneOf({ scenes }, { end }) {
  return scenes.findLast(({ step }) => String(step.cause) === String(end.step.cause)) ?? end;
}

/**
 * The lines of a run's script up to a row and no further, and then these commands.
 * @param {Model} model
 * @param {Row} row
 * @param {string[]} commands
 * @param {string} [attack] What the first liar is to do, if one of the commands makes it.
 */
export function branched({ run }, { end }, commands, attack) {
  const lines = (run.script ?? "").split("\n");
  const cluster = lines.findIndex((text) => /^\s*cluster /.test(text));
  const [line, events] = end.step.cause ?? [cluster + 1, 0];
  const last =
    events > 0 ? `${lines[line - 1].replace(/\s+for \d+ events$/, "")} for ${events} events` : lines[line - 1];
  // An earlier verdict would stand for the whole run, although the attacker may yet mend what was stuck.
  const past = [...lines.slice(0, line - 1), last].filter((text) => text.trim() !== "judge");
  const makesLiar = (/** @type {string} */ text) => /^\s*lie |^\s*cluster .*liars = /.test(text);
  // An attack without a liar is refused.
  if (!past.some(makesLiar)) {
    past[cluster] = past[cluster].replace(/, *attack = [\w-]+/, "");
    if (commands.some(makesLiar)) past[cluster] += `, attack = ${attack}`;
  }
  // What these commands are about may have been cut off, or may never come.
  return [...past, ...commands].map((text) => text.replace(/^(\s*)(?=(hold|choose)\b)/, "$1maybe "));
}

/**
 * @param {Model} model
 * @param {Row} row
 */
export function attackPanel(model, row) {
  const { run } = model;
  const scene = lastSceneOf(model, row);
  const attack = new AttackChoice(run.protocol, ["equivocate", "two-values"]);
  /** @type {Offer} */
  const offer = (label, command) => {
    const branch = () => {
      const commands = command.startsWith("lie ")
        ? commandsToLie(command.slice(4), (hasLiar && attackOf(run)) || attack.name)
        : [command];
      const lines = branched(model, row, commands, attack.name);
      // A judgement holds only while nothing follows it, and some liars always have a message on its way.
      const delivery = command.endsWith(JUDGE) ? [] : ["run"];
      void goToRun([...lines, ...delivery].join("\n"), { line: String(lines.length), tab: "attack" });
    };
    return button(label, branch, { title: command, "data-command": command });
  };
  const requests = model.flights.filter(({ said, leaves }) => said.phase === "request" && leaves <= row.number);
  const hasLiar = scene.states.some(({ standing }) => standing.lies);
  const mending = scene.cuts.map((link) => `mend ${link}`);
  return [
    html(
      "p",
      { class: "faint" },
      "Try to make two correct replicas disagree. Each button ends the run at this step, does what it says, and delivers what is on its way. The browser's Back button undoes it.",
    ),
    html(
      "p",
      {},
      offer("Send a request", `c0 put x = ${new Set(requests.map(({ said }) => said)).size + 1}`),
      offer("Wait 1 s", "wait 1000 ms"),
      scene.isHolding && offer("Release all", "release"),
      offer("Judge", [...mending, "release", JUDGE].join("\n")),
    ),
    html("h4", {}, "Messages on their way"),
    messagesInFlight(model, scene, offer),
    html("h4", {}, "Participants"),
    participants(model, scene, offer),
    hasLiar ? html("p", { class: "faint" }, `The liars' attack: ${run.attack}`) : attack.element,
  ];
}

/**
 * @param {Model} model
 * @param {Scene} scene
 * @param {Offer} offer
 */
function messagesInFlight({ run, flights }, { number }, offer) {
  const flying = flights.filter(
    ({ sent, ended, fate }) => sent <= number && (ended ?? Infinity) > number && fate !== "withheld",
  );
  const rows = flying.slice(0, FLYING_SHOWN).map(({ from, to, said }) => {
    const which = `${said.kind} ${run.lanes[from]}>${run.lanes[to]}`;
    return html(
      "tr",
      {},
      html("td", { title: said.text }, `${run.lanes[from]} → ${run.lanes[to]} ${said.label}`),
      html("td", {}, ...["deliver", "hold", "drop"].map((verb) => offer(verb, `${verb} ${which}`))),
    );
  });
  return rows.length > 0
    ? html("table", { class: "offers" }, ...rows)
    : html("p", { class: "faint" }, "None at this step.");
}

/**
 * @param {Model} model
 * @param {Scene} scene
 * @param {Offer} offer
 */
function participants({ run }, { states }, offer) {
  const rows = run.lanes.map((name, lane) => {
    const { lies, is_down, timers } = states[lane].standing;
    const isCorrect = name.startsWith("r") && !lies;
    const offers = [
      isCorrect && (is_down ? offer("start", `start ${name}`) : offer("crash", `crash ${name}`)),
      offer("cut off", `hold ${name}`),
      isCorrect && !is_down && offer("lie", `lie ${name}`),
      ...timers.map((timer) => timer !== "Deadline" && offer(`fire ${inWords(timer)} timer`, `fire ${timer} ${name}`)),
    ];
    return html("tr", {}, html("th", {}, name), html("td", {}, ...offers));
  });
  return html("table", { class: "offers" }, ...rows);
}
