// A lesson in the lecture hall. Every slide has a picture at the left, and its text and its new words beside it.

import { wholeRun } from "./diagram.js";
import { html, refill } from "./dom.js";
import { definitions, firstUses } from "./glossary.js";
import { slideAddress, slideNumber, turns } from "./hall.js";
import { choicesOf, conclusionOf, linked, repairOf, runHeadings } from "./lesson-texts.js";
import { modelOf } from "./model.js";
import { Ring } from "./ring.js";
import { SHORT_PATH, outline } from "./short-path.js";
import { namedRun } from "./source.js";
import { Viewer } from "./viewer.js";
/** @import { Position } from "./lesson.js" */
/** @import { Lesson, Model, Row } from "./types.ts" */

/**
 * @typedef {object} Slide
 * @property {string} name
 * @property {Model} model
 * @property {"outline" | "cast" | "steps" | "whole"} shows
 *   The lessons of the short path, the participants alone, the run row by row, or all of the run at once.
 * @property {HTMLElement} text
 */

/**
 * The first run of a lesson, and the run in which its attack fails.
 * @param {Lesson} lesson
 */
export async function runsOf({ id, example, draws_repair }) {
  const picture = await namedRun(example ? `example/${example}` : `lesson/${id}`);
  return { picture, repair: draws_repair ? await namedRun(`repair/${id}`) : undefined };
}

/**
 * @param {Position} position
 * @returns {Promise<Slide[]>}
 */
async function slidesOf({ stop: { lesson, introduction }, before, query }) {
  const [runs, headings] = [await runsOf(lesson), runHeadings(lesson)];
  const [first, second] = [modelOf(runs.picture, false), runs.repair && modelOf(runs.repair, false)];
  /** @type {(name: string, model: Model, shows: Slide["shows"], ...text: import("./dom.js").Child[]) => Slide} */
  const slide = (name, model, shows, ...text) => ({ name, model, shows, text: html("div", {}, ...text) });
  const design = html("p", {}, ...linked(lesson.text[0]));
  const choices = html("ol", {}, ...choicesOf(lesson).map((choice) => html("li", {}, choice)));
  const question = [html("h2", {}, lesson.question), choices];
  const answer = [html("h2", {}, lesson.right), ...conclusionOf(lesson)];
  const picture = slide("picture", first, "steps", html("h2", {}, headings.picture), omissions(first));
  const repair = second && slide("repair", second, "steps", html("h2", {}, headings.repair), omissions(second));
  const opening =
    query && before
      ? slide("introduction", first, "outline", html("h2", {}, "Where we are"), html("p", {}, introduction))
      : slide("introduction", first, "cast", html("p", {}, introduction));
  // A part of PBFT is seen at work before the question asks about an attack on it.
  const rest =
    repair && !lesson.repair
      ? [
          slide("design", first, "whole", ...phasesOf(lesson)),
          picture,
          slide("question", first, "whole", ...question),
          repair,
          slide("conclusion", repair.model, "whole", ...answer),
        ]
      : [
          slide("question", first, "cast", design, ...question),
          picture,
          slide("conclusion", first, "whole", ...answer, repairOf(lesson)),
          ...(repair ? [repair] : []),
        ];
  return introduction ? [opening, ...rest] : rest;
}

/**
 * How a part of PBFT works, with a paragraph for each phase. A phase ends with the name of its message.
 * @param {Lesson} lesson
 */
function phasesOf({ text }) {
  return text[0].split(/(?<=[A-Z]{2}\.) /).map((phase) => {
    const parts = phase.split(/([A-Z-]{2,})(?=\.$)/);
    return html("p", {}, ...parts.map((part, at) => (at === 1 ? html("strong", {}, part) : part)));
  });
}

/**
 * What the picture of a model leaves out.
 * @param {Model} model
 */
function omissions({ run }) {
  const text = "Only messages that matter are drawn. A replica counts its own vote without an arrow.";
  return run.protocol === null && html("small", { class: "faint" }, text);
}

/**
 * The texts that a slide shows, one for each press of a key.
 * @param {Slide} slide
 */
function textsOf({ model, shows, text }) {
  const ofRow = (/** @type {Row} */ { number, caption, note, boxes }) => {
    const labels = boxes.flatMap(({ sent }) => sent.flatMap(({ said }) => [said.label, said.detail]));
    const verdict = model.verdict?.row === number ? [model.verdict.kind, model.verdict.sentence] : [];
    return [caption, note, ...labels, ...verdict].join(" ");
  };
  const blocks = [...text.querySelectorAll("p, h2, li")].map((block) => block.textContent);
  return shows === "steps" ? model.rows.map(ofRow) : [blocks.join(" ")];
}

/**
 * @param {Position} position
 * @param {string | null} name The name of a slide, or `last`. Without a name, a picture on the screen stays.
 */
export async function slideOf(position, name) {
  const { stop, news, count } = position;
  const wanted = name ?? (document.querySelector(".viewer") ? "picture" : "");
  const slides = await slidesOf(position);
  const at =
    wanted === "last"
      ? slides.length - 1
      : Math.max(
          0,
          slides.findIndex((it) => it.name === wanted),
        );
  const { model, shows, text } = slides[at];
  const texts = slides.map(textsOf);
  // The first slide also has the title, and the names and the roles of the participants.
  texts[0][0] += ` ${stop.title} replica faulty`;
  const earlier = texts.slice(0, at).flat().length;
  const terms = firstUses(news, texts.flat()).slice(earlier);
  const numberAt = (/** @type {number} */ row) => `${count} · slide ${earlier + row + 1} of ${texts.flat().length}`;
  const number = slideNumber(numberAt(0));
  const back = addressBefore(position, slides[at - 1]);
  const next = addressAfter(position, slides[at + 1]);
  const foot = turns({ back, next }, number);
  const heading = html("h1", {}, stop.title);
  if (shows === "steps") {
    const around = (/** @type {number} */ row) => {
      refill(number, numberAt(row));
      return { above: text, below: definitions(terms[row]) };
    };
    return [heading, new Viewer(model.run, { kind: "lesson", around }).element, foot];
  }
  const pictures = { outline: () => outline(stop.lesson.id), cast: () => castOf(model), whole: () => wholeRun(model) };
  const figure = html("figure", {}, pictures[shows]());
  (shows === "whole" ? text : figure).append(definitions(terms[0]));
  return [heading, html("div", { class: `slide of-${shows}` }, figure, text), foot];
}

/**
 * @param {Position} position
 * @param {Slide | undefined} slide The previous slide of the same lesson.
 */
function addressBefore({ stop, before, query }, slide) {
  if (slide) return slideAddress(stop.lesson.id, query, slide.name);
  if (before) return slideAddress(before.lesson.id, query, "last");
  return query ? `${SHORT_PATH.opening}&hall=1` : undefined;
}

/**
 * @param {Position} position
 * @param {Slide | undefined} slide The next slide of the same lesson.
 */
function addressAfter({ stop, after, query }, slide) {
  if (slide) return slideAddress(stop.lesson.id, query, slide.name);
  if (after) return slideAddress(after.lesson.id, query, "first");
  return `#/summary?${query}&hall=1`;
}

/**
 * The participants of a run, in a ring. The style sheet hides what they do.
 * @param {Model} model
 */
function castOf(model) {
  const ring = new Ring(model);
  ring.show(0, 0);
  return ring.element;
}
