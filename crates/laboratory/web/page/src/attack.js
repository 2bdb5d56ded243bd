// Lets the visitor interfere at a step. That makes a new script: the old one up to the step, and then the interference.

import { inWords } from "./captions.js";
import { button, html, refill } from "./dom.js";
import { embedded, goToRun } from "./source.js";
/** @import { Model, Row, Scene } from "./types.ts" */

/** @typedef {(label: string, command: string) => HTMLElement} Offer */

/** So many messages in flight are offered. */
const FLYING_SHOWN = 24;
/** Liveness is promised only once the network is timely, and after several faulty primaries have been replaced. */
const JUDGE = "wait 20000 ms\njudge";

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
  const past = [...lines.slice(0, line - 1), last];
  const makesLiar = (/** @type {string} */ text) => /^\s*lie |^\s*cluster .*liars = /.test(text);
  // An attack without a liar is refused.
  if (!past.some(makesLiar)) {
    past[cluster] = past[cluster].replace(/, *attack = [\w-]+/, "");
    if (commands.some(makesLiar)) past[cluster] += `, attack = ${attack}`;
  }
  return [...past, ...commands];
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
      const lines = branched(model, row, [command], attack.name);
      void goToRun([...lines, "run"].join("\n"), { line: String(lines.length), tab: "attack" });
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
