// A lesson: its design and its question, then its picture, then its repair.

import { button, complaint, html, refill } from "./dom.js";
import { definitions, glossary } from "./glossary.js";
import { hallButton, isInHall } from "./hall.js";
import { choicesOf, conclusionOf, linked, repairOf, runHeadings } from "./lesson-texts.js";
import { runsOf, slideOf } from "./slides.js";
import { remember } from "./source.js";
import { Viewer } from "./viewer.js";
/** @import { Catalogue, Lesson } from "./types.ts" */

/**
 * A lesson at its place in the whole course or on the short path.
 * @typedef {{ lesson: Lesson, title: string, where: string, introduction: string, terms: number[] }} Stop
 * @typedef {{ stop: Stop, before?: Stop, after?: Stop, news: number[], query: string, count: string }} Position
 *   `news` are the terms that no earlier lesson has used, and `query` keeps a link on the same path.
 *   `count` is as in “Lesson 2 of 6”.
 */

/**
 * @param {Catalogue} catalogue
 * @param {boolean} isForRaft
 * @returns {Stop[]}
 */
function stopsOf({ chapters, for_raft }, isForRaft) {
  const all = chapters.flatMap(({ title, introduction, lessons }, chapter) =>
    lessons.map((lesson, at) => {
      const where = `Chapter ${chapter + 1}: ${title} · lesson ${at + 1} of ${lessons.length}`;
      return { lesson, title: lesson.title, where, introduction: at === 0 ? introduction : "", terms: lesson.terms };
    }),
  );
  if (!isForRaft) return all;
  return for_raft.flatMap(({ id, title, text, terms }, at) =>
    all
      .filter(({ lesson }) => lesson.id === id)
      .map(({ lesson }) => {
        const where = `From Raft to PBFT · lesson ${at + 1} of ${for_raft.length}`;
        const both = [...new Set([...terms, ...lesson.terms])].sort((one, other) => one - other);
        return { lesson, title, where, introduction: text, terms: both };
      }),
  );
}

/**
 * @param {Catalogue} catalogue
 * @param {string} id
 * @param {URLSearchParams} parameters
 */
export async function lessonScreen(catalogue, id, parameters) {
  const isForRaft = parameters.get("path") === "raft";
  const stops = stopsOf(catalogue, isForRaft);
  const at = stops.findIndex(({ lesson }) => lesson.id === id);
  if (at < 0) throw new Error(`there is no lesson “${id}”; choose one in the course`);
  const [stop, known] = [stops[at], new Set(stops.slice(0, at).flatMap(({ terms }) => terms))];
  const news = stop.terms.filter((term) => !known.has(term));
  const query = isForRaft ? "path=raft" : "";
  const count = `Lesson ${at + 1} of ${stops.length}`;
  const position = { stop, before: stops[at - 1], after: stops[at + 1], news, query, count };
  return isInHall() ? slideOf(position, parameters.get("slide")) : pageOf(position, parameters);
}

/**
 * The whole lesson on one page.
 * @param {Position} position
 * @param {URLSearchParams} parameters
 */
function pageOf({ stop, after, news, query }, parameters) {
  const { lesson } = stop;
  // The search begins while the reader thinks about the question.
  const runs = runsOf(lesson).catch(complaint);
  const opening = html(
    "div",
    { class: "prose" },
    stop.introduction && html("p", {}, stop.introduction),
    news.length > 0 && html("div", { class: "words" }, html("h2", {}, "New words"), definitions(news)),
  );
  const [question, rest] = [html("div", { class: "question", tabindex: -1 }), html("div")];
  const next = after
    ? html("a", { class: "action primary", href: `#/lesson/${after.lesson.id}?${query}` }, `Next: ${after.title}`)
    : html("a", { class: "action primary", href: `#/summary?${query}` }, "Next: the summary");
  const answer = async (/** @type {string} */ given) => {
    remember("answer", given);
    opening.hidden = true;
    refill(question, ...answered(lesson, given)).classList.add("answered");
    refill(rest, html("p", { class: "faint" }, "Searching for the shortest counterexample…"));
    question.focus();
    scrollTo(0, 0);
    const [found, headings] = [await runs, runHeadings(lesson)];
    if (found instanceof Element) return void refill(rest, found);
    refill(
      rest,
      found.repair && html("h2", {}, headings.picture),
      new Viewer(found.picture, { kind: "lesson" }).element,
      html("div", { class: "question" }, html("h2", {}, "What it shows"), ...conclusionOf(lesson), repairOf(lesson)),
      found.repair && html("h2", {}, headings.repair),
      found.repair && new Viewer(found.repair, { kind: "lesson", prefix: "repair-" }).element,
      html("p", {}, next),
    );
  };
  refill(
    question,
    html("h2", {}, lesson.question),
    ...choicesOf(lesson).map((choice, at) => button(choice, () => void answer(String(at)), { class: "choice" })),
    button("Skip the question", () => void answer("none"), { class: "link" }),
    hallButton(),
  );
  const given = parameters.get("answer");
  if (given !== null) void answer(given);
  return [
    html("p", { class: "faint where" }, stop.where),
    html("h1", {}, stop.title),
    opening,
    html("p", { class: "prose" }, ...linked(lesson.text[0])),
    question,
    rest,
    glossary(stop.terms),
  ];
}

/**
 * @param {Lesson} lesson
 * @param {string} given
 */
function answered(lesson, given) {
  const choice = choicesOf(lesson)[Number(given)];
  const isRight = choice === lesson.right;
  return [
    html("p", {}, `${lesson.question} `, html("strong", {}, lesson.right)),
    choice !== undefined && html("p", { class: "faint" }, isRight ? "✓ You were right." : `✗ You said: ${choice}`),
  ];
}
