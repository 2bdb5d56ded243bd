// The course: the short path for those who know Raft, and all chapters.

import { html } from "./dom.js";
import { glossary } from "./glossary.js";
import { SHORT_PATH } from "./short-path.js";
import { embedded } from "./source.js";
/** @import { Catalogue } from "./types.ts" */

/** Where the manual is, as seen from the course of synod's site. */
const MANUAL_ADDRESS = "../docs/README.html";

/** Says where the manual is. That becomes a link if the manual is beside this page, which may be anywhere. */
function manualNote() {
  const where = html("span", {}, "the manual, which is ", html("code", {}, "docs/README.md"), " in synod's source");
  const link = (/** @type {Response} */ { ok }) => {
    if (ok) where.replaceWith(html("a", { href: MANUAL_ADDRESS }, "the manual"));
  };
  const isOnSite = !embedded.is_served && location.protocol.startsWith("http");
  if (isOnSite) fetch(MANUAL_ADDRESS, { method: "HEAD" }).then(link, () => {});
  return html(
    "p",
    { class: "prose" },
    "To run a real cluster, or to write scripts for the simulator, read ",
    where,
    ".",
  );
}

/** @param {Catalogue} catalogue */
export function courseScreen({ chapters, for_raft }) {
  const entry = (/** @type {string} */ address, /** @type {string} */ title) =>
    html("li", {}, html("a", { href: `#/lesson/${address}` }, title));
  const sections = chapters.map(({ title, lessons }, at) =>
    html(
      "section",
      {},
      html("h3", {}, `${at + 1}. ${title}`),
      html("ul", {}, ...lessons.map(({ id, title }) => entry(id, title))),
    ),
  );
  const begin = (/** @type {string} */ address, /** @type {string} */ label, /** @type {string} */ style) =>
    html("p", {}, html("a", { class: `action ${style}`, href: address }, label));
  return [
    html("h1", {}, "Why Byzantine fault tolerance works"),
    html(
      "p",
      { class: "prose" },
      "A Byzantine fault is any fault at all: the machine may stop, or lie to others as cleverly as an attacker. Most lessons show a design that looks right. You predict what happens, see the shortest run that breaks the design, and learn what repairs it. The repairs add up to PBFT, Practical Byzantine Fault Tolerance.",
    ),
    html(
      "section",
      { class: "short-path" },
      html("h2", {}, "If you know Raft: the short path to PBFT"),
      html("p", {}, SHORT_PATH.length),
      html("ol", {}, ...for_raft.map(({ id, title }) => entry(`${id}?path=raft`, title))),
      begin(SHORT_PATH.opening, "Begin the short path", "primary"),
    ),
    html("h2", {}, "The whole course"),
    begin(`#/lesson/${chapters[0].lessons[0].id}`, "Begin at the beginning", ""),
    html("div", { class: "chapters" }, ...sections),
    manualNote(),
    glossary(),
  ];
}
