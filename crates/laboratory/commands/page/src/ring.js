// Draws one moment of a run: the replicas in a ring, the messages between them, their quorums and their logs.

import { labelOf } from "./captions.js";
import { rounded } from "./diagram.js";
import { refill, svg } from "./dom.js";
import { deedOf } from "./layout.js";
import { leads, linkName, roleOf, signOf, valueColour } from "./model.js";
import { countOf, isComplete, replicasOf } from "./states.js";
import { widthOf } from "./text.js";
import { leaderWord } from "./views.js";
/** @import { Flight, Model, Point, Run, Scene, Tally } from "./types.ts" */

/**
 * The way of a message during one beat, which leads from a row to the next.
 * @typedef {{ flight: Flight, from: Point, to: Point, until: number }} Trip
 *   It is at `to` when the part `until` of the beat has passed.
 */

export const RING_SIZE = { width: 690, height: 530 };
/** The middle of the ring, its largest radius, and how far a replica may be above or below the middle. */
const RING = { x: 410, y: 265, radius: 225, reach: 172 };
export const LOGS_WIDTH = 440;
const LOG_CELL = 44;
const LOG_CELLS = 9;
/** Messages arrive one after the other from this part of a beat on, so that quorums are seen to fill. */
export const FIRST_ARRIVAL = 0.6;
/** So many messages are drawn at once. */
const TRIPS_MAX = 400;

/**
 * Where each participant stands: the clients at the left, and the replicas clockwise from the upper left.
 * @param {Run} run
 * @returns {Point[]}
 */
function placesOf(run) {
  const replicas = replicasOf(run).length;
  const clients = run.lanes.length - replicas;
  const angleOf = (/** @type {number} */ number) => (2 * Math.PI * (number - 0.5)) / replicas - Math.PI / 2;
  const highest = Math.max(...replicasOf(run).map((_, number) => Math.abs(Math.sin(angleOf(number)))));
  const radius = Math.min(RING.radius, RING.reach / highest);
  // A larger ring is a little wider than high, which leaves room for what stands beside its replicas.
  const across = replicas > 4 ? Math.min(200, radius * 1.2) : radius;
  return run.lanes.map((_, lane) => {
    if (lane < clients) return [62, RING.y + (lane - (clients - 1) / 2) * Math.min(170, 440 / clients)];
    const angle = angleOf(lane - clients);
    return [rounded(RING.x + across * Math.cos(angle)), rounded(RING.y + radius * Math.sin(angle))];
  });
}

/** @param {Run} run */
function radiusOf(run) {
  return replicasOf(run).length > 9 ? 28 : 36;
}

/**
 * Each pair of replicas, with the name of its link and the path between them.
 * @param {Run} run
 */
function linksOf(run) {
  const [places, replicas] = [placesOf(run), replicasOf(run)];
  return replicas.flatMap((one, at) =>
    replicas.slice(at + 1).map((other) => {
      const name = linkName(run.lanes[one], run.lanes[other]);
      const edge = radiusOf(run) / Math.hypot(places[one][0] - places[other][0], places[one][1] - places[other][1]);
      const [from, to] = [edge, 1 - edge].map((part) => between(places[one], places[other], part));
      // The mark is a little off the middle, where the longest links cross.
      return { name, d: `M${from}L${to}`, mark: between(places[one], places[other], 0.4) };
    }),
  );
}

/**
 * @param {Point} from
 * @param {Point} to
 * @param {number} part
 * @returns {Point}
 */
function between([x0, y0], [x1, y1], part) {
  return [rounded(x0 + (x1 - x0) * part), rounded(y0 + (y1 - y0) * part)];
}

/**
 * @param {Run} run
 * @param {Scene} scene
 */
export function drawLinks(run, { cuts }) {
  const links = linksOf(run).flatMap(({ name, d, mark }) => [
    svg("path", { d, class: `wire ${cuts.includes(name) ? "cut" : ""}` }),
    cuts.includes(name) && svg("path", { d: `M${mark}m-8 -8l16 16m0 -16l-16 16`, class: "scissors" }),
  ]);
  return svg("g", {}, ...links);
}

/**
 * A participant after a step, with the votes that it has around it, and beside it what it does in that step's row.
 * @param {Model} model
 * @param {Scene} scene
 * @param {number} lane
 */
export function drawParticipant(model, scene, lane) {
  const { run, rows } = model;
  const [[x, y], radius, role] = [placesOf(run)[lane], radiusOf(run), roleOf(run, scene, lane)];
  const { view, standing } = scene.states[lane];
  const box = rows[scene.row].boxes.find((it) => it.lane === lane);
  const tally = box?.tallies.findLast((it) => isComplete(it) && it.step <= scene.number) ?? scene.states[lane].tally;
  const isOver = scene === rows[scene.row].end;
  const [deed] = isOver ? (box?.acts.flatMap((act) => deedOf(act)).slice(-1) ?? []) : [];
  const leaving = (isOver && box?.sent.filter(({ fate }) => fate !== "withheld")) || [];
  const sent = leaving.find(({ said }) => leaving.some((it) => it.truth && it.said.kind === said.kind)) ?? leaving[0];
  const isLie = leaving.some(({ truth }) => truth);
  // A liar may send one kind of message with several values.
  const rivals = leaving.filter(({ said }) => isLie && said.kind === sent.said.kind && said.value !== sent.said.value);
  const label = sent && [labelOf(sent), ...new Set(rivals.map(({ said }) => said.value))].slice(0, 3).join(" and ");
  const isCounting = tally && tally.need > 1 && (!isComplete(tally) || model.scenes[tally.step].row === scene.row);
  /** @type {(string[] | false | undefined)[]} */
  const tags = [
    isCounting && [`${countOf(tally)} ${tally.vote.name}`, `count ${valueColour(tally.said.value)}`],
    deed ? [deed[0], `deed ${deed[1]}`] : sent && [label, `deed ${isLie ? "lie" : valueColour(sent.said.value)}`],
  ];
  const isClient = run.lanes[lane].startsWith("c");
  const isExposed = scene.states.some((other) => other.standing.accuses.includes(lane));
  const period = view > 0 && `${leaderWord(run) === "leader" ? "ballot" : "view"} ${view}`;
  const more = standing.lies && leads(run, scene, lane) ? leaderWord(run) : period;
  const words = [isExposed ? "exposed" : role, ...(more ? [more] : [])];
  // The tags stand outside the ring, where no message passes.
  const side = y < RING.y - 1 && !isClient ? -1 : 1;
  const outwards = isClient || replicasOf(run).length <= 4 ? 0 : (x - RING.x) * 0.2;
  return svg(
    "g",
    { class: `participant ${role}`, transform: `translate(${x} ${y})` },
    svg("rect", { x: -radius, y: -radius, width: 2 * radius, height: 2 * radius, rx: isClient ? 10 : radius }),
    isCounting && drawQuorum(tally, radius + (isClient ? 18 : 6)),
    svg("text", { y: words.length > 1 ? -8 : 1, class: "name" }, run.lanes[lane]),
    ...words.map((word, at) => svg("text", { y: words.length > 1 ? 7 + 14 * at : 17, class: "role" }, word)),
    ...tags
      .filter((tag) => tag !== false && tag !== undefined)
      .map(([text, style], at) => drawTag(text, style, x, outwards, side * (radius + (isClient ? 34 : 23) + 22 * at))),
  );
}

/**
 * A few words on a ground of their own, moved aside as far as the edge of the picture demands.
 * @param {string} text
 * @param {string} style
 * @param {number} origin
 * @param {number} wanted
 * @param {number} y
 */
function drawTag(text, style, origin, wanted, y) {
  const width = rounded(widthOf(text, { size: 13, isBold: true }) + 12);
  const x = rounded(Math.max(width / 2 + 1 - origin, Math.min(wanted, RING_SIZE.width - 1 - width / 2 - origin)));
  const ground = svg("rect", { x: x - width / 2, y: y - 10, width, height: 20, rx: 10 });
  return svg("g", { class: `said bold ${style}` }, ground, svg("text", { x, y: y + 4.5 }, text));
}

/**
 * A circle with an arc for each vote that is needed.
 * @param {Tally} tally
 * @param {number} radius
 */
function drawQuorum({ need, signers, said }, radius) {
  const point = (/** @type {number} */ turn) =>
    [Math.sin, (/** @type {number} */ it) => -Math.cos(it)].map((of) => rounded(radius * of(2 * Math.PI * turn)));
  const arcs = Array.from({ length: need }, (_, at) => {
    const d = `M${point(at / need + 0.015)}A${radius} ${radius} 0 0 1 ${point((at + 1) / need - 0.015)}`;
    return svg("path", { d, class: at < signers.length ? "cast" : "" });
  });
  return svg("g", { class: `quorum ${valueColour(said.value)}` }, ...arcs);
}

/**
 * The messages that are under way after a row.
 * @param {Model} model
 * @param {number} row
 * @returns {Trip[]}
 */
export function tripsAfter({ run, flights, rows }, row) {
  const [places, radius, next] = [placesOf(run), radiusOf(run), rows[row + 1]?.scenes ?? []];
  const flying = flights.filter(({ leaves, arrives, fate }) => leaves <= row && row < arrives && fate !== "withheld");
  /** @type {Map<string, number>} */
  const lanesTaken = new Map();
  return flying.slice(0, TRIPS_MAX).map((flight) => {
    const [[x0, y0], [x1, y1]] = [places[flight.from], places[flight.to]];
    const length = Math.hypot(x1 - x0, y1 - y0) || 1;
    // Messages keep to the right, and further messages on the same way keep further to the right.
    const taken = lanesTaken.get(`${flight.from} ${flight.to}`) ?? 0;
    lanesTaken.set(`${flight.from} ${flight.to}`, taken + 1);
    const aside = (11 + 21 * (taken % 3)) / length;
    const [dx, dy, edge] = [(y0 - y1) * aside, (x1 - x0) * aside, radius / length];
    const at = (/** @type {number} */ part) =>
      between([x0 + dx, y0 + dy], [x1 + dx, y1 + dy], edge + part * (1 - 2 * edge));
    const arrival = next.findIndex(({ number }) => flight.fate === "arrives" && number === flight.ended);
    const end = arrival >= 0 ? 1 : flight.fate === "lost" ? 0.55 : 0.25;
    const until = arrival >= 0 ? arrivalOf(arrival, next.length) : FIRST_ARRIVAL;
    return { flight, from: at(flight.leaves < row ? 0.25 : 0), to: at(end), until };
  });
}

/**
 * The part of a beat after which a step of the next row happens.
 * @param {number} step
 * @param {number} steps
 */
function arrivalOf(step, steps) {
  return FIRST_ARRIVAL + ((1 - FIRST_ARRIVAL) * (step + 1)) / steps;
}

/**
 * A message, at the origin. Its colour tells its value, and its shape or its sign tells its phase.
 * @param {{ said: Pick<Flight["said"], "phase" | "value"> } & Pick<Flight, "truth" | "fate">} flight
 */
export function drawMessage({ said: { phase, value }, truth, fate }) {
  const signs = { request: "?", reply: truth ? "✗" : "✓", view: "↻", state: "≡", other: "!", routine: "" };
  const isAboutValue = phase === "propose" || phase === "prepare" || phase === "commit";
  const sign = isAboutValue ? signOf(value ?? "") : signs[phase];
  return svg(
    "g",
    { class: `message ${phase} ${valueColour(value)} ${truth ? "false" : ""} ${fate}` },
    phase === "propose"
      ? svg("rect", { x: -11, y: -11, width: 22, height: 22 })
      : svg("circle", { r: phase === "routine" ? 5 : 11 }),
    svg("text", { y: 4.5 }, sign),
    fate === "lost" && svg("path", { d: "M-10 -10l20 20m0 -20l-20 20", class: "scissors" }),
  );
}

/** @param {Run} run */
export function logsHeight(run) {
  return 28 + 34 * replicasOf(run).length;
}

/**
 * The newest places of all logs.
 * @param {Run} run
 * @param {Scene} scene
 */
export function drawLogs(run, { states }) {
  const replicas = replicasOf(run);
  const newest = Math.max(
    ...states.map(({ log }) => log.at(-1)?.seq ?? 0).filter((_, it) => !states[it].standing.lies),
  );
  const numbers = Array.from({ length: LOG_CELLS }, (_, at) => Math.max(newest - LOG_CELLS, 0) + at + 1);
  const x = (/** @type {number} */ column) => LOGS_WIDTH - LOG_CELL * (LOG_CELLS - column - 0.5);
  const rows = replicas.map((lane, at) => {
    const [{ log, standing, executed }, y] = [states[lane], 24 + 34 * at];
    const cells = numbers.map((number, column) => {
      const slot = log.find(({ seq }) => seq === number);
      const isInstalled = number <= executed && slot?.stage !== "executed";
      const style = isInstalled ? "executed plain" : slot ? `${slot.stage} ${valueColour(slot.value)}` : "empty";
      return svg(
        "g",
        { class: `slot ${style}` },
        svg("rect", { x: x(column) - 19, y, width: 38, height: 28, rx: 5 }),
        (slot || isInstalled) && svg("text", { x: x(column), y: y + 19 }, isInstalled ? "✓" : slot?.value.slice(0, 4)),
      );
    });
    const style = `log ${standing.lies ? "faulty" : standing.is_down ? "down" : ""}`;
    return svg("g", { class: style }, svg("text", { x: 20, y: y + 20, class: "name" }, run.lanes[lane]), ...cells);
  });
  const heads = numbers.map((number, column) => svg("text", { x: x(column), y: 15, class: "number" }, String(number)));
  const correct = replicas.map((lane) => states[lane]).filter(({ standing }) => !standing.lies);
  const forks = numbers.map((number, column) => {
    const slots = correct.flatMap(({ log }) => log.filter(({ seq, stage }) => seq === number && stage === "executed"));
    const frame = { x: x(column) - 21, y: 2, width: 42, height: logsHeight(run) - 6, rx: 6, class: "fork" };
    return new Set(slots.map(({ value }) => value)).size > 1 && svg("rect", frame);
  });
  return svg("g", {}, ...forks, svg("text", { x: 20, y: 15, class: "number" }, "log"), ...heads, ...rows);
}

/** The ring on the screen. It changes only what has changed since the last frame. */
export class Ring {
  /**
   * @param {Model} model
   * @param {(target: number | string, element: Element) => void} [pick] Is told the lane or the link that is clicked.
   */
  constructor(model, pick) {
    const { run } = model;
    this.model = model;
    this.links = svg("g");
    this.messages = svg("g");
    this.participants = svg("g");
    /** @type {[Trip, SVGElement][]} */
    this.trips = [];
    this.row = -1;
    /** @type {Scene | undefined} */
    this.scene = undefined;
    const viewBox = `0 0 ${RING_SIZE.width} ${RING_SIZE.height}`;
    const layers = [this.links, this.messages, this.participants, pick && targetsOf(run, pick)];
    this.element = svg(
      "svg",
      { viewBox, class: "picture ring", role: "group", "aria-label": "The cluster" },
      ...layers,
    );
    const logs = { viewBox: `0 0 ${LOGS_WIDTH} ${logsHeight(run)}`, role: "img", "aria-label": "The logs" };
    this.logs = svg("svg", { ...logs, class: "picture logs" });
  }

  /**
   * Goes on with another run of the same participants.
   * @param {Model} model
   */
  replace(model) {
    [this.model, this.row, this.scene] = [model, -1, undefined];
  }

  /**
   * @param {number} row
   * @param {number} part How much of the beat after the row has passed.
   */
  show(row, part) {
    const { model } = this;
    if (row !== this.row) {
      this.trips = tripsAfter(model, row).map((trip) => [trip, drawMessage(trip.flight)]);
      refill(this.messages, ...this.trips.map(([, element]) => element));
      this.row = row;
    }
    for (const [{ from, to, until }, element] of this.trips) {
      element.setAttribute("transform", `translate(${between(from, to, Math.min(1, part / until))})`);
      element.classList.toggle("over", part >= until);
    }
    const next = model.rows[row + 1]?.scenes ?? [];
    const scene = next.findLast((_, at) => part >= arrivalOf(at, next.length)) ?? model.rows[row].end;
    if (scene !== this.scene) this.showScene(scene);
  }

  /** @param {Scene} scene */
  showScene(scene) {
    const [{ model }, before] = [this, this.scene];
    const { lanes } = model.run;
    if (scene.cuts !== before?.cuts) refill(this.links, drawLinks(model.run, scene));
    refill(this.participants, ...lanes.map((_, lane) => drawParticipant(model, scene, lane)));
    const isSame = scene.states.every(({ log, executed, standing: { lies, is_down } }, lane) => {
      const old = before?.states[lane];
      return (
        log === old?.log && executed === old.executed && lies === old.standing.lies && is_down === old.standing.is_down
      );
    });
    if (!isSame) refill(this.logs, drawLogs(model.run, scene));
    this.scene = scene;
  }
}

/**
 * What can be clicked. It is never drawn anew, so that it keeps the focus and loses no click.
 * @param {Run} run
 * @param {(target: number | string, element: Element) => void} pick
 */
function targetsOf(run, pick) {
  const places = placesOf(run);
  const asButton = (/** @type {number | string} */ target, /** @type {string} */ label) => {
    const click = (/** @type {Event} */ event) => pick(target, /** @type {Element} */ (event.currentTarget));
    const keydown = (/** @type {Event} */ event) => {
      if (!["Enter", " "].includes(/** @type {KeyboardEvent} */ (event).key)) return;
      event.preventDefault();
      event.stopPropagation();
      click(event);
    };
    return { class: "target", role: "button", tabindex: 0, "aria-label": label, click, keydown };
  };
  const links = linksOf(run).map(({ name, d }) => {
    const label = `Cut or mend the link between ${name.replace(" ", " and ")}`;
    return svg("path", { d, "data-link": name, ...asButton(name, label) }, svg("title", {}, label));
  });
  const replicas = replicasOf(run).map((lane) => {
    const [cx, cy] = places[lane];
    return svg("circle", { cx, cy, r: radiusOf(run) + 6, ...asButton(lane, `Interfere with ${run.lanes[lane]}`) });
  });
  return svg("g", {}, ...replicas, ...links);
}
