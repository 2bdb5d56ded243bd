// Draws the figures of the last minutes as small charts. Where a figure was unknown, its line has a shaded gap.

import { html, svg } from "./dom.js";
import { briefNumber, claimTag } from "./cluster-trust.js";
/** @import { Overview, Sample } from "./cluster-types.ts" */

const CHART_SIZE = { width: 300, height: 64 };

/** @typedef {{ figure: Exclude<keyof Sample, "at">, title: string, unit: string, claimed?: true, note: string }} Chart */

/**
 * @param {Overview} overview
 * @param {Sample[]} history
 */
export function clusterCharts({ measured, faults, status }, history) {
  const latency =
    measured === "read"
      ? "Of one read that replicas vouch for, without ordering it."
      : `Until ${status.needed} replicas have told their status. Nothing is ordered.`;
  /** @type {Chart[]} */
  const charts = [
    {
      figure: "tolerates",
      title: "Still tolerated",
      unit: `more, of f = ${faults}`,
      note: "Further faults that the cluster would survive.",
    },
    {
      figure: "rate",
      title: "Rate",
      unit: "operations/s",
      note: "Operations that were ordered and executed.",
    },
    { figure: "latency_ms", title: "Latency", unit: "ms", note: latency },
    { figure: "lag", title: "Lag", unit: "batches", claimed: true, note: "Of the slowest replica that answers." },
  ];
  return charts.map((chart) => clusterChart(chart, history));
}

/**
 * @param {Chart} chart
 * @param {Sample[]} history
 */
function clusterChart({ figure, title, unit, claimed, note }, history) {
  const { width, height } = CHART_SIZE;
  const newest = history[history.length - 1];
  const minutes = Math.max(1, Math.ceil((newest.at - history[0].at) / 60));
  const peak = Math.max(0, ...history.map((sample) => sample[figure] ?? 0));
  let [line, gaps] = ["", ""];
  history.forEach((sample, index) => {
    const [value, before] = [sample[figure], history[index - 1]];
    const [from, to] = [before ?? sample, sample].map(({ at }) => width * (1 - (newest.at - at) / (60 * minutes)));
    const y = height - 2 - ((height - 4) * (value ?? 0)) / (peak || 1);
    if (value === null) gaps += `M${from} 0H${to}V${height}H${from}Z`;
    else line += before && before[figure] !== null ? `V${y}H${to}` : `M${from} ${y}H${to}`;
  });
  const range = `peak ${briefNumber(peak)}`;
  const picture = { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: "none", role: "img" };
  const now = newest[figure];
  return html(
    "section",
    { class: "live-card live-chart" },
    html("h2", {}, `${title} `, claimed && claimTag()),
    html("p", {}, html("strong", {}, briefNumber(now)), now === null ? " no answer" : ` ${unit}`),
    svg(
      "svg",
      { ...picture, "aria-label": `${title} in the last ${minutes} min: ${range}` },
      svg("path", { class: "live-gaps", d: gaps }),
      svg("path", { class: "live-line", d: line }),
    ),
    html("p", { class: "live-axis" }, ...[`${minutes} min ago`, range, "now"].map((text) => html("span", {}, text))),
    html("p", { class: "live-note" }, note),
  );
}
