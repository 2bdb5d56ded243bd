// The texts of a lesson that both its page and its slides show.

import { html } from "./dom.js";
import { isInHall } from "./hall.js";
import { embedded } from "./source.js";
/** @import { Lesson } from "./types.ts" */

/**
 * A text in which the names of lessons, which stand in backticks for the terminal, become links.
 * @param {string} text
 */
export function linked(text) {
  const all = embedded.catalogue?.chapters.flatMap(({ lessons }) => lessons) ?? [];
  return text.split("`").map((part, at) => {
    const title = at % 2 === 1 && all.find(({ id }) => id === part)?.title;
    return title
      ? html("a", { href: `#/lesson/${part}${isInHall() ? "?hall=1" : ""}`, title }, "another lesson")
      : part;
  });
}

/**
 * The answers in an order that does not give the right one away, and that is the same every time.
 * @param {Lesson} lesson
 */
export function choicesOf({ id, right, wrong }) {
  const sum = [...id].reduce((total, letter) => total + letter.charCodeAt(0), 0);
  return wrong.toSpliced(sum % (wrong.length + 1), 0, right);
}

/**
 * What the run of a lesson shows.
 * @param {Lesson} lesson
 */
export function conclusionOf({ text, example }) {
  return [
    html("p", {}, ...linked(text[1])),
    example !== null && html("p", {}, "A search of all states of a model of this design finds nothing wrong."),
  ];
}

/** @param {Lesson} lesson */
export function repairOf({ repair }) {
  /** @type {Record<string, string>} */
  const outcomes = {
    safe: "A search of all states of the repaired model finds nothing wrong.",
    stuck: "The repaired model is safe, but it can still get stuck.",
    violated: "That is not yet enough, as a later lesson shows.",
  };
  const text = repair && `${repair.what.replace(/\.$/, "")}. ${outcomes[repair.verdict] ?? ""}`;
  return text && html("p", {}, html("strong", {}, "The repair: "), ...linked(text));
}

/**
 * The headings of a lesson's first run, and of the run in which the attack fails.
 * @param {Lesson} lesson
 */
export function runHeadings({ repair, example }) {
  if (repair) return { picture: "The design fails", repair: "The same attack on the repaired design" };
  return { picture: example ? "The design holds" : "The protocol at work", repair: "The attack fails" };
}
