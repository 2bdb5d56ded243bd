// The screen of a real cluster. It shows what synod has concluded, and says so when that is no longer fresh.

import { askForReport } from "./ask.js";
import { clusterCharts } from "./cluster-charts.js";
import { clusterDecisions, clusterOperators, clusterWarnings } from "./cluster-decisions.js";
import { clusterMap } from "./cluster-map.js";
import { clusterEvidence, clusterRepairs, clusterTable } from "./cluster-replicas.js";
import { clusterChanges, clusterSpace } from "./cluster-store.js";
import { URGENCIES, briefDuration, briefNumber, trustLegend, wholeNumber } from "./cluster-trust.js";
import { html, refill, refresh } from "./dom.js";
/** @import { ClusterReport, DemoControls, Overview } from "./cluster-types.ts" */

const CLUSTER_TERMS =
  "A batch is a group of requests that are ordered together. The view counts the changes of the primary, and the epoch the changes that the operators have made. Faults add up within an epoch. The level is the version of the store's rules. A replica that is proved faulty counts as a fault until the operators replace it.";
const CLUSTER_POLL_MS = 400;
/** An older sample is not shown as the present. */
const CLUSTER_STALE_SECONDS = 10;

export class ClusterView {
  #stale = html("p", { class: "complaint", role: "alert", hidden: true });
  /** What a screen reader says. The banner has figures that change all the time, so it cannot be read out itself. */
  #spoken = html("p", { class: "live-spoken", role: "status" });
  #banner = html("header", {}, html("h1", {}, "Asking the replicas…"));
  #warnings = html("div");
  #decisions = html("section", { class: "live-decisions", "aria-label": "Decisions" });
  #operators = html("section", { class: "live-card", "aria-label": "Operators" });
  #space = html("section", { class: "live-card live-space", "aria-label": "Quota and budgets" });
  #changes = html("section", { class: "live-card live-changes", "aria-label": "Latest history" });
  #map = html("section", { class: "live-card" });
  #table = html("section", { class: "live-card live-table", "aria-label": "Replicas", tabindex: 0 });
  #charts = html("div", { class: "live-charts" });
  #evidence = html("section", { class: "live-card live-evidence" });
  #repairs = html("section", { class: "live-card" });
  #legend = html("section", { class: "live-card" });
  #body = html("div", { class: "live-body" }, this.#banner);
  /** @type {InstanceType<DemoControls> | undefined} */
  #demo;
  #secret;
  #Controls;
  /** The time of the sample that is on the screen, by synod's clock. */
  #drawn = -1;
  /** When that sample was taken, by the browser's clock. */
  #taken = Date.now();
  /** The seconds of its age that synod may have spent waiting for a silent replica. They do not make it stale. */
  #excused = 0;
  element = html("div", { class: "live" }, this.#stale, this.#spoken, this.#body);

  /**
   * @param {string | null} secret From the address that the command has printed.
   * @param {DemoControls} [Controls]
   */
  constructor(secret, Controls) {
    this.#secret = secret;
    this.#Controls = Controls;
    let isAsking = false;
    const poll = async () => {
      this.#showAge();
      if (isAsking) return;
      isAsking = true;
      // The age of the last sample tells the visitor that synod does not answer.
      const report = await askForReport(secret).catch(() => null);
      isAsking = false;
      if (report?.lacks_secret) this.#lock();
      else if (report) this.#show(report);
    };
    const timer = setInterval(() => (this.element.isConnected ? void poll() : clearInterval(timer)), CLUSTER_POLL_MS);
    void poll();
  }

  #lock() {
    [this.#drawn, this.#taken] = [-1, Date.now()];
    document.title = "synod";
    refresh(this.#spoken);
    const text = "To see the cluster, open the whole address that synod has printed.";
    if (this.#body.textContent !== text) refill(this.#body, html("p", {}, text));
  }

  #showAge() {
    const isStale = Date.now() - this.#taken > 1000 * (CLUSTER_STALE_SECONDS + this.#excused);
    if (isStale !== this.#stale.hidden) return;
    const since = new Date(this.#taken).toLocaleTimeString();
    this.#stale.textContent = `Out of date: no news from synod since ${since}. Does its command still run?`;
    this.#stale.hidden = !isStale;
    this.#body.classList.toggle("live-stale", isStale);
    if (isStale) document.title = "Out of date · synod";
  }

  /** @param {ClusterReport} report */
  #show({ now, delay_seconds_max, overview, history, changes, demo }) {
    const at = history.at(-1)?.at;
    if (!overview || at === undefined) return;
    this.#taken = Date.now() - 1000 * (now - at);
    this.#excused = Math.min(now - at, delay_seconds_max);
    this.#showAge();
    // Time goes back when the command is started again, perhaps for another cluster.
    if (this.#drawn < 0 || at < this.#drawn) this.#arrange(overview, demo);
    if (demo?.faults) this.#demo?.show(demo.faults);
    if (at === this.#drawn) return;
    this.#drawn = at;
    const { kind, word } = URGENCIES[overview.verdict.urgency];
    document.title = `${word}: ${overview.verdict.headline} · synod`;
    refresh(this.#spoken, `${word}: ${overview.verdict.headline}`);
    this.#banner.className = `live-banner ${kind}`;
    refresh(this.#banner, ...clusterBanner(overview));
    refresh(this.#warnings, ...clusterWarnings(overview));
    refresh(this.#decisions, ...clusterDecisions(overview));
    refresh(this.#operators, ...clusterOperators(overview));
    refresh(this.#space, ...clusterSpace(overview));
    refresh(this.#changes, ...clusterChanges(changes));
    refresh(this.#map, ...clusterMap(overview, demo?.faults));
    refresh(this.#table, clusterTable(overview));
    refresh(this.#charts, ...clusterCharts(overview, history));
    refresh(this.#evidence, ...clusterEvidence(overview));
    refresh(this.#repairs, ...clusterRepairs(overview));
    refresh(this.#legend, ...trustLegend(overview), html("p", { class: "faint" }, CLUSTER_TERMS));
  }

  /**
   * @param {Overview} overview
   * @param {ClusterReport["demo"]} demo
   */
  #arrange(overview, demo) {
    const [secret, Controls] = [this.#secret, this.#Controls];
    this.#demo = demo && secret && Controls ? new Controls(secret, demo.attacks, overview.members.length) : undefined;
    const findings = html("div", { class: "live-findings" }, this.#evidence, this.#repairs);
    const details = html("div", { class: "live-details" }, this.#table, findings);
    const top = html("div", { class: "live-top" }, this.#map, this.#demo?.element ?? details);
    const limits = html("div", { class: "live-details" }, this.#space, this.#operators);
    const store = html("div", { class: "live-store" }, limits, this.#changes);
    const urgent = [this.#warnings, this.#decisions];
    // In the demo a warning must not move the buttons from under the pointer.
    const parts = this.#demo ? [top, ...urgent, this.#charts, details, store] : [...urgent, top, store, this.#charts];
    refill(this.#body, this.#banner, ...parts, this.#legend);
  }
}

/** @param {Overview} overview */
function clusterBanner({ verdict: { urgency, headline, summary, remedy }, status, executed, protocol }) {
  const { sign, word } = URGENCIES[urgency];
  const primary = status.replicas.find((replica) => replica.primary);
  const age = status.epoch_age_seconds;
  /** @type {[string, string | undefined][]} */
  const facts = [
    ["Primary", primary && `★ ${primary.replica}`],
    ["View", primary && wholeNumber(status.view)],
    ["Batches", primary && wholeNumber(executed)],
    ["Level", briefNumber(status.level)],
    ["Epoch", wholeNumber(status.epoch)],
    ["Epoch's age", age === null ? undefined : (briefDuration(age) ?? `${Math.floor(age)} s`)],
  ];
  const fact = (/** @type {(typeof facts)[0]} */ [name, value = "–"]) =>
    html("div", {}, html("dt", {}, name), html("dd", {}, html("strong", {}, value)));
  // The summary need not repeat the headline.
  const rest = headline.startsWith("Tolerates") ? summary.replace(/^tolerates \d+ more faults?: /, "") : summary;
  const verdict = [
    html("strong", { class: "live-urgency" }, `${sign} ${word}`),
    html("h1", {}, headline),
    html("p", {}, `${rest.charAt(0).toUpperCase()}${rest.slice(1)}.`),
  ];
  return [
    html("div", {}, ...verdict),
    html("dl", { "aria-label": `The cluster, which runs ${protocol}` }, ...facts.map(fact)),
    remedy !== null && html("p", { class: "live-remedy" }, html("strong", {}, "What to do: "), remedy),
  ];
}
