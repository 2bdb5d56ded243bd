// A lesson: its design and its question, then its picture, then its repair.

import { button, complaint, html, refill } from "./dom.js";
import { definitions, glossary } from "./glossary.js";
import { hallButton, isInHall } from "./hall.js";
import { embedded, namedRun, remember } from "./source.js";
import { Viewer } from "./viewer.js";
/** @import { Catalogue, Lesson } from "./types.ts" */

/**
 * A lesson at its place in the whole course or on the short path.
 * @typedef {{ lesson: Lesson, title: string, where: string, introduction: string, terms: number[] }} Stop
 * @typedef {{ stop: Stop, before?: Stop, after?: Stop, news: number[], query: string }} Position
 *   `news` are the terms that no earlier lesson has used, and `query` keeps a link on the same path.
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
  const position = { stop, before: stops[at - 1], after: stops[at + 1], news, query: isForRaft ? "path=raft" : "" };
  // The search begins while the reader thinks about the question.
  const run = namedRun(stop.lesson.example ? `example/${stop.lesson.example}` : `lesson/${id}`);
  run.catch(() => {});
  const picture = () => run.then((found) => new Viewer(found, { kind: "lesson" }).element).catch(complaint);
  return isInHall() ? slideOf(position, parameters.get("slide"), picture) : pageOf(position, parameters, picture);
}

/**
 * The whole lesson on one page.
 * @param {Position} position
 * @param {URLSearchParams} parameters
 * @param {() => Promise<HTMLElement>} picture
 */
function pageOf({ stop, after, news, query }, parameters, picture) {
  const { lesson } = stop;
  const opening = html(
    "div",
    { class: "prose" },
    stop.introduction && html("p", {}, stop.introduction),
    news.length > 0 && html("div", { class: "words" }, html("h2", {}, "New words"), definitions(news)),
  );
  const [question, rest] = [html("div", { class: "question" }), html("div")];
  const next = after
    ? html("a", { class: "action primary", href: `#/lesson/${after.lesson.id}?${query}` }, `Next: ${after.title}`)
    : html("a", { class: "action primary", href: "#/live" }, "Now attack a running cluster");
  const answer = async (/** @type {string} */ given) => {
    remember("answer", given);
    opening.hidden = true;
    refill(question, ...answered(lesson, given)).classList.add("answered");
    const stage = html("div", {}, html("p", { class: "faint" }, "Searching for the shortest counterexample…"));
    refill(rest, stage, html("div", { class: "question" }, ...conclusionOf(lesson)), html("p", {}, next));
    scrollTo(0, 0);
    refill(stage, await picture());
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
 * One of the slides of a lesson in the lecture hall.
 * @param {Position} position
 * @param {string | null} name
 * @param {() => Promise<HTMLElement>} picture
 */
async function slideOf({ stop, before, after, news, query }, name, picture) {
  const { lesson, title, introduction } = stop;
  const slides = [introduction && "introduction", news.length > 0 && "words", "question", "picture", "conclusion"];
  const names = slides.filter(Boolean);
  const at = Math.max(0, names.indexOf(name ?? (document.querySelector(".viewer") ? "picture" : "")));
  /** @type {(rel: string, label: string, to: Stop | undefined, slide: unknown) => Node | undefined} */
  const link = (rel, label, to, slide) => {
    const end = rel === "prev" && slide === "picture" ? "&step=last" : "";
    return to && html("a", { rel, href: `#/lesson/${to.lesson.id}?${query}&hall=1&slide=${slide}${end}` }, label);
  };
  const links = html(
    "div",
    { class: "turns" },
    link("prev", "‹ back", at > 0 ? stop : before, names[at - 1] ?? "conclusion"),
    link("next", "next ›", at + 1 < names.length ? stop : after, names[at + 1] ?? "first") ??
      html("a", { rel: "next", href: "#/live?hall=1" }, "next ›"),
  );
  if (names[at] === "picture") return [html("h1", {}, title), await picture(), links];
  const choices = html("ol", { type: "A" }, ...choicesOf(lesson).map((choice) => html("li", {}, choice)));
  const contents = {
    introduction: [html("p", {}, introduction)],
    words: [definitions(news)],
    question: [html("p", {}, ...linked(lesson.text[0])), html("h2", {}, lesson.question), choices],
    conclusion: [html("h2", {}, lesson.right), ...conclusionOf(lesson).filter((it) => it && it.tagName !== "H2")],
  };
  const content = contents[/** @type {keyof typeof contents} */ (names[at])];
  return [html("h1", {}, title), html("div", { class: `slide ${names[at]}` }, ...content), links];
}

/**
 * A text in which the names of lessons, which stand in backticks for the terminal, become links.
 * @param {string} text
 */
function linked(text) {
  const all = embedded.catalogue?.chapters.flatMap(({ lessons }) => lessons) ?? [];
  return text.split("`").map((part, at) => {
    const title = at % 2 === 1 && all.find(({ id }) => id === part)?.title;
    return title ? html("a", { href: `#/lesson/${part}`, title }, "another lesson") : part;
  });
}

/**
 * The answers in an order that does not give the right one away, and that is the same every time.
 * @param {Lesson} lesson
 */
function choicesOf({ id, right, wrong }) {
  const sum = [...id].reduce((total, letter) => total + letter.charCodeAt(0), 0);
  return wrong.toSpliced(sum % (wrong.length + 1), 0, right);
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

/** @param {Lesson} lesson */
function conclusionOf({ text, repair, example }) {
  /** @type {Record<string, string>} */
  const outcomes = {
    safe: "A search of all states of the repaired model finds nothing wrong.",
    stuck: "The repaired model is safe, but it can still get stuck.",
    violated: "That is not yet enough, as a later lesson shows.",
  };
  const what = repair?.what.replace(/\.$/, "");
  return [
    html("h2", {}, "What it shows"),
    html("p", {}, ...linked(text[1])),
    example !== null && html("p", {}, "A search of all states of a model of this design finds nothing wrong."),
    repair &&
      html("p", {}, html("strong", {}, "The repair: "), ...linked(`${what}. ${outcomes[repair.verdict] ?? ""}`)),
  ];
}
