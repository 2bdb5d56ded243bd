// Shows a run: its verdict, the controls, the ring or the diagram, and what explains the current step.

import { attackPanel } from "./attack.js";
import { NAMES_HEIGHT, drawRows, laneNames, wholeRun } from "./diagram.js";
import { button, html, listed, refill, svg } from "./dom.js";
import { saveAnimation, savePage, savePicture } from "./export.js";
import { hallButton, isInHall } from "./hall.js";
import { Layout } from "./layout.js";
import { legendOf } from "./legend.js";
import { modelOf } from "./model.js";
import { Playback } from "./playback.js";
import { Ring } from "./ring.js";
import { canSimulate, place, remember } from "./source.js";
import { replicasOf } from "./states.js";
import { VERDICT_WORDS } from "./verdict.js";
import { why } from "./why.js";
/** @import { Run } from "./types.ts" */

/**
 * @typedef {object} Live What makes a run a running cluster.
 * @property {(target: number | string, element: Element) => void} pick Is told the lane or the link that is clicked.
 * @property {() => void} moved Is called when the next row is reached.
 */

/** @typedef {(row: number) => { above: Node, below: Node }} Around What a slide shows around the caption of a row. */

/** In the lecture hall a lane has this width, and the window this height, before both are magnified. */
const HALL = { lane: 125, height: 540 };

/** @type {WeakMap<Element, Viewer>} */
const viewers = new WeakMap();

/** The viewers that the keys move. Of the two runs of a lesson, that is the one with the focus, or the first in view. */
export function shownViewers() {
  const lessons = [...document.querySelectorAll(".viewer.lesson")];
  const chosen =
    lessons.find((element) => element.contains(document.activeElement)) ??
    lessons.find((element) => element.getBoundingClientRect().bottom > innerHeight / 3) ??
    lessons.at(-1);
  const elements = chosen ? [chosen] : [...document.querySelectorAll(".viewer")];
  return elements.flatMap((element) => viewers.get(element) ?? []);
}

/** A run on the screen. Its state stands in the address, under parameters that begin with `prefix`. */
export class Viewer {
  /**
   * A `lesson` shows its whole picture at first, and a `side` of a comparison begins at its outcome.
   * @param {Run} run
   * @param {{ kind?: "play" | "lesson" | "side", prefix?: string, live?: Live, around?: Around }} options
   */
  constructor(run, { kind = "play", prefix = "", live, around } = {}) {
    const { parameters } = place();
    this.kind = live ? "running" : kind;
    this.prefix = prefix;
    this.live = live;
    this.around = around;
    this.tab = parameters.get("tab") === "attack" ? "attack" : "why";
    this.view = parameters.get(`${prefix}view`) ?? (live ? "ring" : "diagram");
    this.showsRoutine = parameters.get(`${prefix}routine`) === "true";
    this.model = this.modelOf(run);
    /** @type {Layout | undefined} It is made when the diagram is first shown. */
    this.layout = undefined;
    this.zoom = 1;
    this.ring = new Ring(this.model, live?.pick);
    const rows = () => this.model.rows;
    this.playback = new Playback(rows, () => this.showFrame(), Boolean(live));
    /** The row that all parts show, and the step in it that the panel explains. */
    this.shown = -1;
    this.step = this.firstStep(parameters);
    /** Whether no step is chosen yet. */
    this.isOverview = kind === "lesson" && !isInHall() && !parameters.has(`${prefix}step`);
    this.playback.row = this.model.scenes[this.step].row;

    this.verdict = html("div", { class: "verdict", role: "status" });
    this.caption = html("div", { class: "narration", "aria-live": live ? "off" : "polite" });
    const input = () => this.go(this.slider.valueAsNumber);
    this.slider = html("input", { type: "range", min: 0, "aria-label": "Step", class: "steps", input });
    this.names = svg("svg", { class: "picture names", "aria-hidden": "true" });
    this.picture = svg("svg", { class: "picture rows", role: "img", "aria-label": "The run as a space-time diagram" });
    this.marker = html("div", { class: "marker" });
    this.sheet = html("div", { class: "sheet", click: (event) => this.click(event) }, this.marker, this.picture);
    this.scroller = html("div", { class: "scroller", scroll: () => this.draw() }, this.sheet);
    this.side = html("aside");
    this.legend = html("div", { class: "legend" });
    this.views = ["ring", "diagram"].map((view) =>
      button(view === "ring" ? "Ring" : "Diagram", () => this.choose(view), { class: "tab", "data-view": view }),
    );
    const logs = run.protocol !== null && this.ring.logs;
    const head = html("div", { class: "head" }, this.controls(), html("div", { class: "lanes" }, this.names));
    const moment = html("div", { class: "moment" }, this.ring.element, html("div", {}, this.caption, logs));
    const stage = html(
      "div",
      { class: "stage" },
      head,
      this.scroller,
      around && wholeRun(this.model),
      moment,
      this.legend,
    );
    this.element = html("section", { class: `viewer ${this.kind}` }, this.verdict, stage, this.side);
    viewers.set(this.element, this);
    this.showView();
    new ResizeObserver(() => this.arrange()).observe(this.scroller);
  }

  /** @param {Run} run */
  modelOf(run) {
    return modelOf(run, this.showsRoutine);
  }

  /** @param {URLSearchParams} parameters */
  firstStep(parameters) {
    const { scenes, rows, verdict } = this.model;
    const [step, line] = [parameters.get(`${this.prefix}step`), Number(parameters.get("line"))];
    const last = rows[rows.length - 1];
    if (step === "last") return last.end.number;
    if (step !== null && /^\d+$/.test(step) && scenes[Number(step)]) return Number(step);
    if (line > 0) return (rows.find(({ end }) => (end.step.cause?.[0] ?? 0) >= line) ?? last).end.number;
    if (this.kind !== "side") return rows[0].end.number;
    // The step that decides the outcome: the violation, the moment at which the liar is caught, or the first answer.
    const caught = rows.find(({ end }) => end.states.some(({ standing }) => standing.accuses.length > 0));
    const answered = rows.find(({ boxes }) => boxes.some(({ acts }) => acts.some(({ kind }) => kind === "accepts")));
    return (verdict && verdict.kind !== "safe" ? rows[verdict.row] : (caught ?? answered ?? last)).end.number;
  }

  get row() {
    return this.model.rows[this.playback.row];
  }

  controls() {
    const { toggle, speed } = this.playback;
    toggle.addEventListener("click", () => this.leaveOverview());
    return html(
      "div",
      { class: "controls" },
      toggle,
      button("‹ Back", () => this.stepBy(-1), { title: "Back by a step (left arrow)" }),
      button("Next ›", () => this.stepBy(1), { title: "On by a step (right arrow)", class: "primary" }),
      this.slider,
      ...(this.kind === "side"
        ? []
        : [html("label", {}, "Speed ", speed), html("span", { class: "tabs" }, ...this.views), hallButton()]),
    );
  }

  /**
   * Goes on with another run of the same participants, at the same row.
   * @param {Run} run
   */
  replace(run) {
    this.model = this.modelOf(run);
    this.ring.replace(this.model);
    this.playback.row = Math.min(this.playback.row, this.model.rows.length - 1);
    this.layout = undefined;
    this.showView();
  }

  /** @param {string} view */
  choose(view) {
    this.view = view;
    remember(`${this.prefix}view`, view);
    this.showView();
  }

  showView() {
    const { model, showsRoutine } = this;
    this.element.classList.toggle("of-ring", this.view === "ring");
    for (const tab of this.views) tab.setAttribute("aria-pressed", String(tab.dataset.view === this.view));
    this.slider.max = String(model.rows.length - 1);
    const change = () => {
      this.showsRoutine = !showsRoutine;
      remember(`${this.prefix}routine`, String(this.showsRoutine));
      const { step } = this;
      this.replace(model.run);
      this.goToStep(step);
    };
    refill(
      this.legend,
      ...legendOf(model, this.view === "ring"),
      model.run.protocol !== null &&
        html(
          "label",
          {},
          html("input", { type: "checkbox", checked: showsRoutine, change }),
          "status reports and repeats",
        ),
      this.view === "ring"
        ? button("Save as animation", () => saveAnimation(model))
        : button("Save as SVG", () => savePicture(model)),
      !this.live && button("Save as HTML", () => savePage(model)),
    );
    this.arrange();
  }

  /** Lays the diagram out for the width that it has now. */
  arrange() {
    const { clientWidth } = this.scroller;
    if (clientWidth > 0) {
      const fitting = Math.min(clientWidth / (HALL.lane * this.model.run.lanes.length), innerHeight / HALL.height);
      this.zoom = isInHall() ? Math.max(1, fitting) : 1;
      this.layout = new Layout(this.model, clientWidth / this.zoom, isInHall() ? "bare" : "captioned");
      this.sheet.style.height = `${this.layout.height * this.zoom + (isInHall() ? innerHeight : 0)}px`;
      this.place(this.names, 0, NAMES_HEIGHT);
    }
    this.showRow();
    if (this.view === "ring") this.ring.show(this.playback.row, this.playback.part);
  }

  /**
   * Lets an element show a part of the diagram.
   * @param {SVGElement} element
   * @param {number} top
   * @param {number} height
   */
  place(element, top, height) {
    const width = this.layout?.width ?? 0;
    const pixels = (/** @type {number} */ length) => `${length * this.zoom}px`;
    Object.assign(element.style, { top: pixels(top), width: pixels(width), height: pixels(height) });
    element.setAttribute("viewBox", `0 ${top} ${width} ${height}`);
  }

  leaveOverview() {
    if (!this.isOverview) return;
    this.isOverview = false;
    this.shown = -1;
  }

  /**
   * Returns whether there is a step in that direction.
   * @param {number} direction
   */
  stepBy(direction) {
    const row = this.isOverview && Number.isFinite(direction) ? 0 : this.playback.row + direction;
    this.go(row);
    // If the request for more rows has failed, no new row would ever cause another one.
    if (row > this.playback.row) this.live?.moved();
    return row === this.playback.row;
  }

  /** @param {number} row */
  go(row) {
    this.leaveOverview();
    this.playback.pause();
    this.playback.jump(row);
    this.rememberStep();
  }

  rememberStep() {
    // While the next screen is being made, the address belongs to that screen.
    if (!this.live && !this.element.closest("main[aria-busy]")) remember(`${this.prefix}step`, String(this.step));
  }

  /** @param {number} step */
  goToStep(step) {
    [this.step, this.shown] = [step, -1];
    this.go(this.model.scenes[step].row);
  }

  /** @param {Event} event */
  click(event) {
    const target = /** @type {Element} */ (event.target);
    const [step, row] = ["data-step", "data-row"].map((name) => target.closest(`[${name}]`)?.getAttribute(name));
    if (step) this.goToStep(Number(step));
    else if (row) this.go(Number(row));
  }

  showFrame() {
    const { row, part } = this.playback;
    if (row !== this.shown) {
      this.showRow();
      if (["lesson", "play"].includes(this.kind) && !isInHall()) this.reveal();
      if (this.playback.isPlaying) this.rememberStep();
      this.live?.moved();
    }
    if (this.view === "ring") this.ring.show(row, part);
  }

  /** Scrolls the whole page to the current step, if the picture reaches beyond the window. */
  reveal() {
    if (this.view !== "ring") this.marker.scrollIntoView({ block: "nearest" });
  }

  /** Shows the current row everywhere but in the ring. */
  showRow() {
    const { row, model, scroller, layout, zoom } = this;
    const { verdict, rows, scenes } = model;
    this.shown = row.number;
    if (scenes[this.step]?.row !== row.number) this.step = row.end.number;
    this.slider.value = String(row.number);
    // The verdict on a simulated run tells what matters in its row.
    const isViolation = verdict?.row === row.number && verdict.kind === "violated" && model.run.protocol !== null;
    const { above, below } = this.around?.(row.number) ?? {};
    this.element.classList.toggle("at-verdict", this.around !== undefined && row === rows.at(-1));
    const haste = this.playback.isHurrying ? "Fast-forward" : "";
    refill(
      this.caption,
      above,
      html("span", { class: "faint" }, this.live ? haste : `Step ${row.number + 1} of ${rows.length}`),
      !isViolation && html("p", {}, row.caption),
      !isViolation && row.note && html("p", { class: "faint purpose" }, row.note),
      verdict?.row === row.number &&
        html("p", { class: `outcome ${verdict.kind}` }, `${VERDICT_WORDS[verdict.kind]}: ${verdict.sentence}`),
      below,
    );
    this.showVerdict();
    if (this.kind === "play" || this.kind === "lesson") this.showSide();
    if (!layout || this.view === "ring") return;
    const { start, next } = layout.strips[row.number];
    const [from, to] = [(start - 10) * zoom, (row === rows.at(-1) ? layout.height : next) * zoom];
    Object.assign(this.marker.style, { top: `${from}px`, height: `${to - from}px` });
    if (from < scroller.scrollTop || to > scroller.scrollTop + scroller.clientHeight) {
      // In the lecture hall the picture begins with a whole row, because half of a box would say something else.
      const tops = layout.strips.map((strip) => (strip.start - 10) * zoom);
      const whole = isInHall() ? tops.find((top) => top >= to - scroller.clientHeight) : undefined;
      scroller.scrollTop = Math.min(from, whole ?? to - scroller.clientHeight * 0.85);
    }
    refill(this.names, laneNames(layout, this.isOverview ? undefined : row));
    this.draw();
  }

  /** Draws the rows that are in view. */
  draw() {
    const { layout, zoom, scroller } = this;
    if (!layout) return;
    const [top, bottom] = [scroller.scrollTop / zoom - 300, (scroller.scrollTop + scroller.clientHeight) / zoom + 300];
    const first = Math.max(
      0,
      layout.strips.findLastIndex((strip) => strip.top < top),
    );
    const end = layout.strips.findLastIndex((strip) => strip.top < bottom) + 1;
    this.place(this.picture, Math.max(0, top), Math.min(bottom, layout.height) - Math.max(0, top));
    this.names.style.marginLeft = `${-scroller.scrollLeft}px`;
    refill(this.picture, drawRows(layout, [first, end], this.isOverview ? Infinity : this.playback.row));
  }

  showVerdict() {
    const { run, verdict } = this.model;
    const liars = run.lanes.filter((_, lane) => this.row.end.states[lane].standing.lies);
    const who = liars.length > 0 ? `${listed(liars)} ${liars.length > 1 ? "are" : "is"} faulty` : "Nobody lies";
    const beyond = liars.filter((name) => name.startsWith("r")).length > run.faults ? ", which is more than f" : "";
    const size = `n = ${replicasOf(run).length}, f = ${run.faults}, quorums of ${run.quorum}`;
    const fingerprint = run.fingerprint ? ` The fingerprint of this run is ${run.fingerprint}.` : "";
    const facts = `${run.protocol ?? "A small model"}: ${size}. ${who}${beyond}.${fingerprint} ${(run.protocol && run.remark) ?? ""}`;
    const isReached = verdict !== undefined && verdict.row <= this.row.number;
    const broken = verdict?.kind !== "safe" && (isReached || !this.live) ? verdict : undefined;
    const safe = this.live
      ? "No promise is broken so far."
      : (verdict?.sentence ?? "No promise is broken in this run.");
    const outcome = broken
      ? [html("strong", {}, `${VERDICT_WORDS[broken.kind]} at step ${broken.row + 1}: `), `${broken.sentence} `]
      : [html("strong", {}, "✓ Safe: "), `${safe} `];
    const isAway = broken && broken.row !== this.row.number && !this.live;
    // A lesson's picture has the verdict where it happens.
    const told = this.kind === "lesson" ? [] : [...outcome, isAway && button("Go there", () => this.go(broken.row))];
    const text = html("div", {}, ...told, html("span", { class: "facts" }, facts));
    this.verdict.className = `verdict ${this.kind === "lesson" ? "" : (broken?.kind ?? "safe")}`;
    // Screen readers announce every change.
    if (text.textContent !== this.verdict.textContent) refill(this.verdict, text);
  }

  showSide() {
    const { model, row } = this;
    const canAttack = canSimulate() && model.run.script !== null;
    const tab = (/** @type {string} */ name, /** @type {string} */ label) => {
      const choose = () => {
        this.tab = name;
        remember("tab", name);
        this.showSide();
      };
      return button(label, choose, { "aria-pressed": String(this.tab === name), class: "tab" });
    };
    const panel = this.isOverview
      ? [html("p", {}, "Click a box in the picture to see which votes it rests on.")]
      : canAttack && this.tab === "attack"
        ? attackPanel(model, row)
        : why(model, row, this.step, (step) => this.goToStep(step));
    refill(
      this.side,
      html("div", { class: "tabs" }, tab("why", "Why?"), canAttack && tab("attack", "Play the attacker")),
      html(
        "div",
        { class: "panel" },
        ...panel,
        model.run.protocol === null && html("p", { class: "faint" }, model.run.remark),
      ),
    );
  }
}
