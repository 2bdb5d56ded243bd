// Shows how full the quota and the clients' budgets are, and the latest changes in the audit log.

import { timeFromNow } from "./cluster-decisions.js";
import { html } from "./dom.js";
/** @import { ClusterReport, Overview, Space } from "./cluster-types.ts" */

const BUDGETS_SHOWN_MAX = 5;
const CHANGE_LETTERS_MAX = 300;
const WHY_NO_CHANGES = {
  known: "No change is retained.",
  unknown: "The replicas have not told the history.",
  denied: "This client may not read the audit log.",
  "not-recorded": "This cluster has no retention, so it records no history.",
};

/** @param {Overview} overview */
export function clusterSpace({ status: { quota, budgets }, untold }) {
  const rows = (budgets ?? [])
    .slice(0, BUDGETS_SHOWN_MAX)
    .flatMap(({ client, live, history }) => [
      ...(live ? [spaceRow(live, "Live budget of ", html("bdi", {}, client))] : []),
      spaceRow(history, "History budget of ", html("bdi", {}, client)),
    ]);
  if (quota) rows.unshift(spaceRow(quota, "Quota of the store"));
  const more = (budgets?.length ?? 0) - BUDGETS_SHOWN_MAX;
  const none = untold.length ? "The replicas have told of none." : "There is no quota, and no budget to show.";
  return [
    html("h2", {}, "Quota and budgets"),
    ...(rows.length ? rows : [html("p", { class: "faint" }, none)]),
    more > 0 && html("p", { class: "live-note" }, `status --json lists ${more} more, which are under less pressure.`),
  ];
}

/**
 * @param {Space} space
 * @param {...(Node | string)} title
 */
function spaceRow({ used_bytes, bytes, full_in_seconds }, ...title) {
  const percent = bytes ? Math.floor((100 * used_bytes) / bytes) : 100;
  const outlook = full_in_seconds ? `, full ${timeFromNow(full_in_seconds)} at today's rate` : "";
  return html(
    "p",
    {},
    html("span", {}, ...title),
    html("span", { class: "faint" }, `${briefBytes(used_bytes)} of ${briefBytes(bytes)}${outlook}`),
    html("meter", { value: percent, max: 100, low: 79.5, high: 99.5, optimum: 0, "aria-label": `${percent}% used` }),
  );
}

/** @param {number} bytes */
function briefBytes(bytes) {
  const power = Math.min(4, Math.floor(Math.log2(bytes || 1) / 10));
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/** @param {ClusterReport["changes"]} changes */
export function clusterChanges(changes) {
  const rows = (changes?.rows ?? []).map(([revision, time, client, change]) =>
    html(
      "p",
      { class: "live-change" },
      html("span", { class: "faint" }, `${time}, revision ${revision}`),
      html("bdi", {}, client),
      html("span", {}, change.length > CHANGE_LETTERS_MAX ? `${change.slice(0, CHANGE_LETTERS_MAX)}…` : change),
    ),
  );
  const none = WHY_NO_CHANGES[changes?.state ?? "unknown"];
  return [html("h2", {}, "Latest history"), ...(rows.length ? rows : [html("p", { class: "faint" }, none)])];
}
