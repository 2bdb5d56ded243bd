// Breaks text into lines for pictures, because SVG does not do that itself.

/** The size at which words are measured. */
const MEASURED_SIZE = 100;
const ruler = document.createElement("canvas").getContext("2d");
/** @type {Map<string, number>} */
const wordWidths = new Map();
const WORDS_KEPT = 20_000;

/**
 * The width of a word in pixels.
 * @param {string} word
 * @param {{ size: number, isBold?: boolean }} font
 */
export function widthOf(word, { size, isBold }) {
  const key = `${isBold ? 700 : 400} ${word}`;
  if (!wordWidths.has(key) && ruler) {
    if (wordWidths.size >= WORDS_KEPT) wordWidths.clear();
    ruler.font = `${isBold ? 700 : 400} ${MEASURED_SIZE}px system-ui, sans-serif`;
    wordWidths.set(key, ruler.measureText(word).width);
  }
  return ((wordWidths.get(key) ?? 0) * size) / MEASURED_SIZE;
}

/**
 * The lines of a text. A word that is wider than a line is broken, after a hyphen if it has one.
 * @param {string} text
 * @param {number} width
 * @param {{ size: number, isBold?: boolean }} font
 */
export function wrapped(text, width, font) {
  const fits = (/** @type {string} */ piece) => widthOf(piece.trimEnd(), font) <= width;
  const pieces = text
    .split(/(?<= )/)
    .flatMap((word) => (fits(word) ? [word] : word.split(/(?<=-)/)))
    .flatMap((piece) => (fits(piece) ? [piece] : [...piece]));
  const lines = [""];
  let used = 0;
  for (const piece of pieces) {
    if (used > 0 && used + widthOf(piece.trimEnd(), font) > width) [lines[lines.length], used] = ["", 0];
    lines[lines.length - 1] += piece;
    used += widthOf(piece, font);
  }
  return lines.map((line) => line.trimEnd());
}

/**
 * The largest size, from `least` up to that of the font, at which no word of a text has to be broken but at a hyphen.
 * @param {string} text
 * @param {number} width
 * @param {{ size: number, isBold?: boolean }} font
 * @param {number} least
 */
export function fittingSize(text, width, font, least) {
  const widest = Math.max(...text.split(/ |(?<=-)/).map((piece) => widthOf(piece, font)));
  return Math.max(least, Math.min(font.size, Math.floor((font.size * width * 10) / widest) / 10));
}
