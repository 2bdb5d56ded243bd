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

/**
 * For each text, the terms that it is the first to use, itself or in the meaning of another of its terms.
 * @param {number[]} terms Positions in the glossary, in their order.
 * @param {string[]} texts
 */
export function firstUses(terms, texts) {
  const [all, left] = [embedded.catalogue?.glossary ?? [], new Set(terms)];
  return texts.map((text) => {
    // The meaning of a term uses only earlier terms.
    const used = [...left].reverse().filter((term) => {
      const words = text.split(/[^\w+-]/).map((word) => (/^.[^A-Z]*$/.test(word) ? word.toLowerCase() : word));
      const isUsed = all[term].forms.some((form) => words.includes(form) || words.includes(`${form}s`));
      if (isUsed) text += ` ${all[term].meaning}`;
      return isUsed;
    });
    for (const term of used) left.delete(term);
    return used.reverse();
  });
}
