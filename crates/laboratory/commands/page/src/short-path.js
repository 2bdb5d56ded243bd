// What frames the lessons: the opening of the short path, and the summary that sets Raft beside PBFT.

import { html } from "./dom.js";
import { hallButton, isInHall, slideAddress, slideNumber, turns } from "./hall.js";
import { embedded } from "./source.js";
/** @import { Catalogue } from "./types.ts" */

export const SHORT_PATH = {
  query: "path=raft",
  opening: "#/opening?path=raft",
  /** The time allows half a minute for each slide, and a minute more for each question. */
  length: "The six lessons have about 100 slides. Allow an hour to present them.",
};

/** Each row has a subject, what Raft does, and what PBFT does. */
const RAFT_AND_PBFT = [
  ["A faulty replica", "stops", "stops or lies"],
  ["Replicas for f faults", "2f+1, with quorums of f+1", "3f+1, with quorums of 2f+1"],
  ["Two quorums share", "a replica", "a correct replica"],
  ["Who orders requests", "an elected leader, for a term", "each replica in turn, for a view"],
  ["Who counts votes", "the leader", "every replica"],
  ["Rounds of votes", "one, on AppendEntries", "two: PREPARE and COMMIT"],
  ["Messages for a batch", "about 2n", "about 2n²"],
  ["A change of leader", "begins with one timeout", "needs f+1 replicas to ask for it"],
  ["The new leader", "says that its log is up to date", "shows 2f+1 reports with proofs"],
  ["A client believes", "the leader's answer", "f+1 equal answers"],
];

/**
 * The titles of the short path's lessons.
 * @param {string} [current] The name of the lesson that stands out.
 */
export function outline(current) {
  const lessons = embedded.catalogue?.for_raft ?? [];
  const items = lessons.map(({ id, title }) => html("li", { "aria-current": id === current && "step" }, title));
  return html("ol", { class: "outline" }, ...items);
}

/** @param {Catalogue} catalogue */
export function openingScreen({ for_raft: [first] }) {
  const heading = html("h1", { class: "opening" }, "From Raft to PBFT");
  const text = html(
    "div",
    { class: "prose" },
    html("h2", {}, "What has to change if a server may lie?"),
    html("p", {}, "Raft survives servers that stop. One server that is hacked or buggy can make it lose data."),
    html(
      "p",
      {},
      "PBFT, Practical Byzantine Fault Tolerance, survives that, as long as fewer than a third of the servers are faulty.",
    ),
    html(
      "p",
      {},
      "Each lesson takes one part of Raft. You predict what a fault does, watch the run, and see what PBFT does instead.",
    ),
  );
  if (isInHall()) {
    const slide = html("div", { class: "slide of-outline" }, html("figure", {}, outline()), text);
    const next = slideAddress(first.id, SHORT_PATH.query, "first");
    return [heading, slide, turns({ next }, slideNumber("Opening"))];
  }
  const begin = html(
    "a",
    { class: "action primary", href: `#/lesson/${first.id}?${SHORT_PATH.query}` },
    "Begin lesson 1",
  );
  return [heading, text, outline(), html("p", {}, SHORT_PATH.length), html("p", {}, begin, hallButton())];
}

/**
 * The end of the short path, and of the whole course.
 * @param {Catalogue} catalogue
 * @param {URLSearchParams} parameters
 */
export function summaryScreen({ chapters, for_raft }, parameters) {
  const heading = html("h1", {}, "Summary: Raft beside PBFT");
  const moral = html("p", {}, "Raft believes what one server says. PBFT believes only what enough replicas confirm.");
  const text = html("div", {}, comparisonTable(), moral);
  const invitation = "Now attack a running cluster";
  if (!isInHall()) {
    const live = html("a", { class: "action primary", href: "#/live" }, invitation);
    return [heading, text, html("p", {}, live, hallButton())];
  }
  const isForRaft = parameters.get("path") === "raft";
  const lessons = isForRaft ? for_raft : chapters.flatMap((chapter) => chapter.lessons);
  const back = slideAddress(lessons[lessons.length - 1].id, isForRaft ? SHORT_PATH.query : "", "last");
  const live = html("a", { href: `#/live?hall=1&back=${encodeURIComponent(location.hash)}` }, invitation);
  return [heading, html("div", { class: "slide of-summary" }, text), turns({ back }, live, slideNumber("The end"))];
}

function comparisonTable() {
  const columns = ["Raft", "PBFT"].map((name) => html("th", { scope: "col" }, name));
  const rows = RAFT_AND_PBFT.map(([subject, raft, pbft]) =>
    html("tr", {}, html("th", { scope: "row" }, subject), html("td", {}, raft), html("td", {}, pbft)),
  );
  return html("table", { class: "comparison" }, html("tr", {}, html("td"), ...columns), ...rows);
}
