// The running cluster that the page opens on. It is the run of a script, which grows while the visitor watches.
// A click ends the script at the present moment and adds a command, so the past stays as it was.

import { AttackChoice, attackOf, branched, commandsToLie, explainLiars, rowOfLie } from "./attack.js";
import { button, complaint, html, refill, select } from "./dom.js";
import { leads, linkName } from "./model.js";
import { wantsStillness } from "./playback.js";
import { SHORT_PATH } from "./short-path.js";
import { NO_SIMULATOR, addressWith, canSimulate, embedded, goToRun, simulate } from "./source.js";
import { Viewer } from "./viewer.js";
/** @import { Catalogue, Model, Row, Run } from "./types.ts" */

/** After so many requests the cluster starts afresh, because every change repeats the run from its start. */
const REQUESTS_MAX = 40;
/** The script grows when no more rows than these are left. */
const ROWS_AHEAD = 8;
const PAUSE = "wait 250 ms";
const PATIENCE = "wait 1000 ms";
/** A cluster that has not answered after so many times of patience is left alone until the visitor helps it. */
const PATIENCE_MAX = 3;

/** @type {LiveCluster | undefined} It goes on when the visitor enters the lecture hall, or comes back. */
let latestCluster;

/**
 * @param {Catalogue} catalogue
 * @param {URLSearchParams} parameters
 */
export async function liveScreen({ protocols }, parameters) {
  const protocol = protocols.find(({ name }) => name === parameters.get("protocol")) ?? protocols[0];
  const sizes = protocol.survives_lies ? ["4", "7"] : ["3", "5", "7"];
  const size = sizes.find((it) => it === parameters.get("replicas")) ?? sizes[0];
  const { opening } = embedded;
  if (!opening?.script) throw new Error("this file has no running cluster");
  const script = opening.script.replace(
    /^cluster [\w-]+, replicas = \d+/,
    `cluster ${protocol.name}, replicas = ${size}`,
  );
  const isKnown = latestCluster?.opening.script === script;
  const cluster =
    (isKnown && latestCluster) ||
    new LiveCluster(script === opening.script ? opening : await simulate(script), protocol);
  latestCluster = cluster;
  cluster.resume();
  /** @type {(name: string, values: string[], chosen: string) => HTMLElement} */
  const choice = (name, values, chosen) => {
    const field = select(
      values.map((value) => [value, value]),
      chosen,
    );
    field.addEventListener("change", () => (location.hash = addressWith({ [name]: field.value })));
    return html("label", {}, `${name[0].toUpperCase()}${name.slice(1)} `, field);
  };
  const names = protocols.map(({ name }) => name);
  const tools = [
    choice("protocol", names, protocol.name),
    choice("replicas", sizes, size),
    button("Start afresh", () => cluster.startAfresh()),
    button("Study this run", () => void goToRun(cluster.script, { step: String(cluster.viewer.step) })),
  ];
  return [
    html(
      "div",
      { class: "title" },
      html("h1", {}, `A cluster that survives ${protocol.survives_lies ? "lies" : "crashes"}`),
    ),
    html("div", { class: "guidance" }, cluster.trouble, cluster.advice),
    cluster.viewer.element,
    html(
      "div",
      { class: "form" },
      html(
        "a",
        { class: "action primary", href: SHORT_PATH.opening },
        "Why does it work? From Raft to PBFT in six lessons",
      ),
      ...(canSimulate() ? tools : []),
    ),
  ];
}

/** @param {Run["steps"][0]} step */
function isAnswer({ acts }) {
  return acts.some(({ kind }) => kind === "accepts");
}

/** @param {string[]} lines */
function requestsIn(lines) {
  return lines.filter((line) => line.startsWith("c0 ")).length;
}

/**
 * The lines that give a new liar something to lie about.
 * @param {string} attack
 * @param {number} sent How many requests the client has sent.
 */
function requestsForLiar(attack, sent) {
  const next = `c0 put x = ${sent + 1}`;
  // A liar cannot forge a request, so it needs two of them to propose two values that mean different things.
  if (attack === "two-values") return [next, `c0 put x = ${sent + 2}`];
  return [PAUSE, next];
}

/**
 * The rows that show what comes of a click: the fault, the proof against a liar, and the next primary.
 * @param {Model} model
 * @param {number} from The row of the click.
 * @param {number | undefined} liar The lane that the click has made a liar.
 */
function milestonesOf(model, from, liar) {
  const fault = liar === undefined ? from : rowOfLie(model, liar);
  if (fault === undefined) return [];
  // If the cluster still answers after a crash or a cut, a later change of its primary has another cause.
  const later = model.rows.slice(fault);
  const answer = later.findIndex(({ scenes }) => scenes.some(({ step }) => isAnswer(step)));
  const story = liar === undefined && answer >= 0 ? later.slice(0, answer) : later;
  const isProof = (/** @type {Row} */ { end }) =>
    liar !== undefined && end.states.some(({ standing }) => standing.accuses.includes(liar));
  const isNewView = (/** @type {Row} */ { boxes }) =>
    boxes.some(({ sent }) => sent.some(({ said }) => said.kind === "NewView"));
  return [fault, ...[isProof, isNewView].flatMap((isMeant) => story.find(isMeant)?.number ?? [])];
}

class LiveCluster {
  /**
   * @param {Run} opening
   * @param {Catalogue["protocols"][0]} protocol
   */
  constructor(opening, protocol) {
    this.protocol = protocol;
    this.opening = opening;
    this.trouble = html("div");
    /** It stands in the place of the trouble while there is none. */
    this.advice = html("p", { class: "advice", role: "status" });
    /** How many runs were asked for. Only the last one counts. */
    this.asked = 0;
    this.isWaiting = false;
    /** @type {number | undefined} The lane that the last click has made a liar. */
    this.newLiar = undefined;
    const pick = (/** @type {number | string} */ target, /** @type {Element} */ element) => this.pick(target, element);
    this.viewer = new Viewer(opening, { live: { pick, moved: () => this.moved() } });
    this.menu = html("div", { popover: "auto", class: "menu", toggle: () => this.hold() });
    this.viewer.element.append(this.menu);
    /** Whether a click has changed the script, and its run is not there yet. */
    this.isChanging = false;
    this.viewer.playback.beat = 0;
    this.advise();
  }

  advise() {
    const invitation = canSimulate()
      ? "Click a replica to crash it or to make it lie. Click a link to cut it."
      : "This copy has no simulator, so it repeats one run.";
    const advice = explainLiars(this.viewer.model, this.viewer.row, this.protocol) || invitation;
    if (advice !== this.advice.textContent) refill(this.advice, advice);
  }

  /** Lets time pass once the cluster is on the screen, unless it is there already. */
  resume() {
    if (wantsStillness() || this.viewer.element.isConnected) return;
    // The playback ends at the first frame in which it is not on the screen.
    new ResizeObserver((_, observer) => {
      observer.disconnect();
      this.viewer.playback.play();
    }).observe(this.viewer.element);
  }

  get script() {
    return this.viewer.model.run.script ?? "";
  }

  /** Time stands still while the visitor chooses, and until the choice is simulated. */
  hold() {
    this.viewer.playback.isHeld = this.isChanging || this.menu.matches(":popover-open");
    if (this.isChanging) this.viewer.element.setAttribute("aria-busy", "true");
    else this.viewer.element.removeAttribute("aria-busy");
  }

  startAfresh() {
    [this.asked, this.isWaiting, this.isChanging] = [this.asked + 1, false, false];
    this.hold();
    refill(this.trouble);
    this.viewer.playback.row = 0;
    this.viewer.playback.hurry = undefined;
    this.viewer.replace(this.opening);
    this.advise();
  }

  moved() {
    const { model, playback } = this.viewer;
    // A violation is worth a look.
    if (model.verdict?.row === playback.row && playback.isPlaying) playback.pause();
    this.advise();
    this.grow();
  }

  /** Adds requests or time to the script if its end is near, or if its last request is unanswered. */
  grow() {
    const { model, playback } = this.viewer;
    const left = model.rows.length - 1 - playback.row;
    if (this.isWaiting) return;
    const lines = this.script.split("\n");
    const requests = requestsIn(lines);
    const answers = model.run.steps.filter(isAnswer).length;
    if (requests >= REQUESTS_MAX || !canSimulate()) {
      if (left === 0 && playback.isPlaying) this.startAfresh();
    } else if (answers >= requests) {
      if (left <= ROWS_AHEAD) void this.run([...lines, `c0 put x = ${requests + 1}`, PAUSE]);
    } else if (lines.slice(-PATIENCE_MAX).some((line) => line !== PATIENCE)) {
      void this.run([...lines, PATIENCE]);
    } else if (
      !this.trouble.firstChild &&
      model.rows.slice(playback.row).every(({ scenes }) => !scenes.some(({ step }) => isAnswer(step)))
    ) {
      const help = "As things stand, the client never gets its answer. The cluster waits for your help.";
      refill(this.trouble, html("p", { class: "notice", role: "status" }, help));
    }
  }

  /**
   * @param {string[]} lines
   * @param {number} line The cluster goes to this line, if there is one.
   */
  async run(lines, line = 0) {
    const number = ++this.asked;
    this.isWaiting = true;
    const run = await simulate(lines.join("\n")).catch(complaint);
    if (number !== this.asked) return;
    [this.isWaiting, this.isChanging] = [false, false];
    this.hold();
    refill(this.trouble, run instanceof Element && run);
    if (run instanceof Element) return run.append(". The run stays as it was. Try something else, or start afresh.");
    const { viewer } = this;
    viewer.replace(run);
    // Otherwise the next click would end the script before the command of this click.
    const scenes = viewer.model.scenes.filter(({ step }) => step.cause?.[0] === line);
    if (scenes.length > 0) {
      viewer.playback.jump(scenes[0].row);
      viewer.playback.hurryThrough(scenes[0].row, []);
      this.newLiar = scenes.find(({ step }) => step.acts.some(({ kind }) => kind === "lies"))?.step.lane ?? undefined;
    }
    // The steps up to a new primary would take more than a minute to read. They may come only as the script grows.
    const { hurry } = viewer.playback;
    if (hurry) viewer.playback.hurryThrough(hurry.from, milestonesOf(viewer.model, hurry.from, this.newLiar));
    this.advise();
    this.grow();
  }

  /**
   * @param {string[]} commands
   * @param {string} [attack]
   */
  interfere(commands, attack) {
    const { model, row, playback } = this.viewer;
    this.isChanging = true;
    this.hold();
    this.menu.hidePopover();
    playback.rewindBeat();
    const lines = branched(model, row, commands, attack);
    const more = attack ? requestsForLiar(attack, requestsIn(lines)) : [];
    void this.run([...lines, ...more, PAUSE], lines.length);
  }

  /**
   * @param {number | string} target A lane, or the name of a link.
   * @param {Element} element
   */
  pick(target, element) {
    if (this.isChanging) return;
    const { cuts } = this.viewer.row.end;
    if (typeof target === "string" && canSimulate()) {
      return this.interfere([`${cuts.includes(target) ? "mend" : "cut"} ${target}`]);
    }
    this.viewer.playback.rewindBeat();
    this.viewer.showFrame();
    refill(this.menu, ...(canSimulate() ? this.offersFor(Number(target)) : [complaint(NO_SIMULATOR)]));
    this.menu.showPopover();
    this.hold();
    const [at, own] = [element.getBoundingClientRect(), this.menu.getBoundingClientRect()];
    const within = (/** @type {number} */ wanted, /** @type {number} */ most) =>
      Math.max(8, Math.min(wanted, most - 8));
    const [left, top] = [within(at.right, innerWidth - own.width), within(at.top, innerHeight - own.height)];
    Object.assign(this.menu.style, { left: `${left}px`, top: `${top}px` });
    this.menu.querySelector("button")?.focus();
  }

  /** @param {number} lane */
  offersFor(lane) {
    const [{ run }, scene] = [this.viewer.model, this.viewer.row.end];
    const [name, { lies, is_down }] = [run.lanes[lane], scene.states[lane].standing];
    const links = run.lanes.filter((other) => other !== name).map((other) => linkName(name, other));
    const cut = links.filter((link) => scene.cuts.includes(link));
    /** @type {(label: string, commands: string[]) => HTMLElement} */
    const offer = (label, commands) => button(label, () => this.interfere(commands), { class: "choice" });
    const wanted = leads(run, scene, lane)
      ? ["split-offers", "equivocate", "two-values"]
      : run.weak > 1
        ? ["lying-replies"]
        : ["two-values"];
    const attack = new AttackChoice(run.protocol, wanted);
    const hasLiar = scene.states.some(({ standing }) => standing.lies);
    const lie = () => this.interfere(commandsToLie(name, (hasLiar && attackOf(run)) || attack.name), attack.name);
    const verb = (/** @type {string} */ word) => (/** @type {string} */ link) => `${word} ${link}`;
    return [
      html("h2", {}, `Replica ${name}`),
      !lies && (is_down ? offer("Start it again", [`start ${name}`]) : offer("Crash it", [`crash ${name}`])),
      cut.length < links.length && offer("Cut it off", links.filter((link) => !cut.includes(link)).map(verb("cut"))),
      cut.length > 0 && offer("Mend its links", cut.map(verb("mend"))),
      !lies && !is_down && button(hasLiar ? "Make it lie too" : "Make it lie", lie, { class: "choice" }),
      hasLiar ? html("p", { class: "faint" }, `The liars' attack: ${run.attack}`) : !is_down && attack.element,
      !lies &&
        !is_down &&
        !leads(run, scene, lane) &&
        html("p", { class: "faint" }, "Some attacks show only once the liar leads."),
    ];
  }
}
