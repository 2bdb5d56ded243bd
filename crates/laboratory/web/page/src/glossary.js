// Explains the words that the lessons and the pictures use.

import { html } from "./dom.js";
import { embedded } from "./source.js";

/** @param {number[]} terms Positions in the glossary. */
export function definitions(terms) {
  const entries = terms.flatMap((position) => embedded.catalogue?.glossary[position] ?? []);
  return html("dl", {}, ...entries.flatMap(({ name, meaning }) => [html("dt", {}, name), html("dd", {}, meaning)]));
}

/** @param {number[]} terms Positions in the glossary; by default all. */
export function glossary(terms = [...(embedded.catalogue?.glossary.keys() ?? [])]) {
  return html("details", { class: "prose" }, html("summary", {}, "The words on this page"), definitions(terms));
}
