// Shows what needs the operators: warnings, what the page could not find out, proposals and suspensions.

import { URGENCIES, briefDuration, claimTag } from "./cluster-trust.js";
import { html, listed } from "./dom.js";
/** @import { Matter, Overview } from "./cluster-types.ts" */

/**
 * An operator's spent suspension is not among them, because the others may have decided not to renew it.
 * @param {Overview} overview
 */
function waitingMatters({ decisions }) {
  return (decisions.matters ?? []).filter((matter) => matter.kind !== "spent");
}

/**
 * What the page does not know, as sentences.
 * @param {Overview} overview
 */
function blindSpots({ untold, has_unordered_reads, decisions }) {
  const why = has_unordered_reads
    ? "Too few replicas have given the same answer in time."
    : "This protocol orders every read, and this page has nothing ordered.";
  const own = "UNKNOWN: whether proposals wait or other clients are suspended. Give --dir an operator's folder to see.";
  return [
    ...(untold.length ? [`UNKNOWN: ${listed(untold)}. ${why}`] : []),
    ...(decisions.state === "own" ? [own] : []),
  ];
}

/**
 * The most urgent warning comes first.
 * @param {Overview} overview
 */
export function clusterWarnings(overview) {
  const unknown = blindSpots(overview).map((text) => ({ text, urgency: "attention", trust: null }));
  const warnings = [...overview.warnings, ...unknown];
  return Object.entries(URGENCIES).flatMap(([urgency, { kind, sign, word }]) =>
    warnings
      .filter((warning) => warning.urgency === urgency)
      .map(({ text, trust }) => {
        const lead = html("strong", {}, `${sign} ${word}`);
        return html("p", { class: `live-warning ${kind}` }, lead, ` ${text} `, trust === "claimed" && claimTag());
      }),
  );
}

/**
 * Suspensions come first, so that no flood of proposals can push them out of sight.
 * @param {Overview} overview
 */
export function clusterDecisions(overview) {
  const matters = waitingMatters(overview);
  const suspensions = matters.filter((matter) => matter.kind === "suspended").map(suspensionCard);
  const proposals = matters.filter((matter) => matter.kind === "proposal").map(proposalCard);
  return [...suspensions, ...proposals].map((parts) => html("article", { class: "live-card live-matter" }, ...parts));
}

/** @param {Overview} overview */
export function clusterOperators(overview) {
  const { operators, rules, decisions } = overview;
  const spent = (decisions.matters ?? []).filter((matter) => matter.kind === "spent");
  const isCalm = decisions.state === "all" && !waitingMatters(overview).length;
  return [
    html("h2", {}, "Operators"),
    html("p", { class: "live-names" }, ...operators.map((name) => html("bdi", {}, name))),
    ...rules.map((rule) => html("p", {}, rule)),
    isCalm && html("p", {}, "No proposal waits, and no client is suspended."),
    ...spent.flatMap(({ operator, renew }) => [
      html("p", {}, html("bdi", {}, operator), " has no suspension left."),
      ...commandsToCopy("To propose another:", renew),
    ]),
  ];
}

/** @param {Matter & { kind: "suspended" }} matter */
function suspensionCard({ client, by, resume, revoke }) {
  return [
    html("h2", {}, "The client ", html("bdi", {}, client), " is suspended"),
    html("p", {}, "Its calls are refused. Ask ", html("bdi", {}, by), ", who has suspended it, for the reason."),
    ...commandsToCopy("Then propose one of these:", resume, revoke),
  ];
}

/** @param {Matter & { kind: "proposal" }} matter */
function proposalCard({ proposal: { number, proposer, action, votes, votes_needed }, vote }) {
  const expiries = votes.flatMap(({ operator, expires }) => [
    " The vote of ",
    html("bdi", {}, operator),
    ` ${expiryInWords(expires)}, at `,
    html("time", {}, expires),
    ".",
  ]);
  return [
    html("h2", {}, `Proposal ${number} by `, html("bdi", {}, proposer)),
    html("p", {}, html("strong", {}, action)),
    html("p", {}, `It has ${votes.length} of ${votes_needed} votes.`, ...expiries),
    ...(vote
      ? commandsToCopy("To oppose it, do nothing. To review it and vote:", vote)
      : [html("p", { class: "live-note" }, "You have voted for it.")]),
  ];
}

/** @param {string} date */
function expiryInWords(date) {
  const seconds = (Date.parse(date) - Date.now()) / 1000;
  return seconds > 0 ? `expires ${timeFromNow(seconds)}` : "was due to expire";
}

/** @param {number} seconds */
export function timeFromNow(seconds) {
  const duration = briefDuration(seconds);
  return duration ? `in ${duration}` : "within 2 minutes";
}

/**
 * @param {string} purpose
 * @param {...string} commands
 */
function commandsToCopy(purpose, ...commands) {
  const lines = commands.map((command) => html("code", { class: "live-command" }, command));
  return [html("p", { class: "live-note" }, purpose), ...lines];
}
