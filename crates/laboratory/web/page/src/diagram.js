// Draws a run as a space-time diagram: a lane for each participant, a box for what it does, and time flowing down.
// Only the rows that are asked for are drawn, so a long run costs no more than a short one.

import { svg } from "./dom.js";
import { NUMBER_WIDTH, PADDING, deedOf, heightOf, paragraph } from "./layout.js";
import { colourOf, roleOf } from "./model.js";
/** @import { Layout, Paragraph, Strip } from "./layout.js" */
/** @import { Box, Flight, Point, Scene } from "./types.ts" */

export const NAMES_HEIGHT = 44;
/** The height of a reminder below a name. */
export const REMINDER_HEIGHT = 24;
/** A message that does not arrive ends so many pixels before its receiver, and so many above the next row. */
const SHORT = { x: 16, y: 16 };
const FATE_WORDS = { arrives: "", lost: "lost", delayed: "slow", withheld: "never sent" };

/**
 * The names of the lanes, as they stand at a step.
 * @param {Layout} layout
 * @param {Scene} scene
 */
export function laneNames(layout, scene) {
  const { run } = layout.model;
  const names = run.lanes.map((name, lane) => {
    const [x, role, width] = [layout.x(lane), roleOf(run, scene, lane), Math.min(layout.boxWidth, 84)];
    return svg(
      "g",
      { class: `participant ${role}` },
      svg("rect", { x: x - width / 2, y: 2, width, height: NAMES_HEIGHT - 4, rx: name.startsWith("c") ? 4 : 20 }),
      svg("text", { x, y: 21, class: "name" }, name),
      svg("text", { x, y: 35, class: "role" }, role),
    );
  });
  return svg("g", {}, ...names);
}

/**
 * What the witnesses of the verdict have concluded before a row, below their names. Their boxes may be out of view.
 * @param {Layout} layout
 * @param {number} row
 */
export function reminders(layout, row) {
  const { model, boxWidth } = layout;
  const scenes = (model.verdict?.witnesses ?? []).map((step) => model.scenes[step]).filter((it) => it.row < row);
  return scenes.map(({ step: { lane, acts } }) => {
    const [text, colour] = acts.flatMap((act) => deedOf(model, act))[0];
    const reminder = paragraph(text, boxWidth - 2 * PADDING, 13, `deed bold ${colour}`);
    return svg(
      "g",
      { class: "reminder" },
      ...drawParagraphs([reminder], [layout.x(lane ?? 0), NAMES_HEIGHT], boxWidth),
    );
  });
}

/**
 * The rows from `first` up to `end`. What comes after the row `cursor` is faint.
 * @param {Layout} layout
 * @param {[first: number, end: number]} window
 * @param {number} cursor
 */
export function drawRows(layout, [first, end], cursor) {
  const strips = layout.strips.slice(first, end);
  const flights = layout.model.flights.filter(({ leaves, arrives }) => leaves < end && arrives >= first);
  const named = new Set();
  const arrows = flights.map((flight) => {
    // The word for a fate stands once in a gap.
    const key = `${flight.leaves} ${flight.fate}`;
    const isNamed = !named.has(key);
    named.add(key);
    return drawArrow(layout, flight, flight.leaves > cursor, isNamed);
  });
  return svg(
    "g",
    {},
    ...strips.map((strip) => background(layout, strip, cursor)),
    ...arrows.map(([line]) => line),
    ...arrows.map(([, words]) => words),
    ...strips.map((strip) => foreground(layout, strip, cursor)),
    end >= layout.strips.length && banner(layout, cursor),
  );
}

/**
 * Lines of text below each other. Paragraphs of the style `deed` stand on a coloured ground of this width.
 * @param {Paragraph[]} paragraphs
 * @param {Point} point
 * @param {number} width
 */
export function drawParagraphs(paragraphs, [x, y], width = 0) {
  return paragraphs.map(({ lines, size, style, height }) => {
    const [top, isDeed] = [y, style.startsWith("deed")];
    y += height;
    const baseline = (/** @type {number} */ line) => rounded(top + (isDeed ? 2 : 0) + size * (0.98 + 1.28 * line));
    return svg(
      "g",
      { class: style, "font-size": size },
      isDeed && svg("rect", { x: x - width / 2, y: top + 0.5, width, height: rounded(height - 2), rx: 4 }),
      ...lines.map((line, at) => svg("text", { x: rounded(x), y: baseline(at) }, `${line} `)),
    );
  });
}

/** @param {number} number */
export function rounded(number) {
  return Math.round(number * 10) / 10;
}

/**
 * The ground of a row, and the lanes through it.
 * @param {Layout} layout
 * @param {Strip} strip
 * @param {number} cursor
 */
function background(layout, { row, top, next }, cursor) {
  const { verdict, run } = layout.model;
  const isBroken = verdict?.row === row.number && verdict.kind !== "safe" && row.number <= cursor;
  const style = `row ${isBroken ? "broken" : ""} ${row.number === cursor ? "current" : ""}`;
  const lanes = run.lanes.map((_, lane) => {
    const d = `M${rounded(layout.x(lane))} ${rounded(top - 10)}V${rounded(next - 10)}`;
    return svg("path", { d, class: `lane ${roleOf(run, row.end, lane)}` });
  });
  const ground = { y: rounded(top - 8), width: layout.width, height: rounded(next - top), rx: 6 };
  return svg("g", { "data-row": row.number }, svg("rect", { ...ground, class: style }), ...lanes);
}

/**
 * The boxes of a row, its number and its caption.
 * @param {Layout} layout
 * @param {Strip} strip
 * @param {number} cursor
 */
function foreground(layout, strip, cursor) {
  const { row, caption, captionTop } = strip;
  const x = layout.captionLeft - NUMBER_WIDTH / 2;
  const card = { y: rounded(captionTop - 2), width: layout.width, height: rounded(heightOf(caption) + 5), rx: 6 };
  const contents = svg(
    "g",
    { class: row.number > cursor ? "future" : "" },
    ...row.boxes.map((box) => drawBox(layout, strip, box)),
    caption.length > 0 && svg("text", { x, y: rounded(captionTop + 15), class: "number" }, String(row.number + 1)),
    ...drawParagraphs(caption, [layout.captionLeft, captionTop]),
  );
  return svg("g", { "data-row": row.number }, layout.isStacked && svg("rect", { ...card, class: "card" }), contents);
}

/**
 * @param {Layout} layout
 * @param {Strip} strip
 * @param {Box} box
 */
function drawBox(layout, { top, boxHeight, contents }, box) {
  const [x, width, paragraphs] = [layout.x(box.lane), layout.boxWidth, contents.get(box) ?? []];
  const isWitness = box.scenes.some(({ number }) => layout.model.verdict?.witnesses.includes(number));
  const isLying = box.sent.some(({ truth }) => truth);
  const style = `box ${isWitness ? "witness" : ""} ${isLying ? "lying" : ""}`;
  // A participant that only receives gets a bar for its arrows to end on.
  const height = paragraphs.length > 0 ? rounded(boxHeight) : 6;
  const tag = { x: rounded(x + width / 2 - 27), y: rounded(top - 9), width: 28, height: 14, rx: 7 };
  return svg(
    "g",
    { class: style, "data-step": box.scenes[box.scenes.length - 1].number },
    svg("rect", { x: rounded(x - width / 2), y: rounded(top), width, height, rx: 6, class: "frame" }),
    ...drawParagraphs(paragraphs, [x, top + (boxHeight - heightOf(paragraphs)) / 2], width - PADDING),
    isLying && svg("g", { class: "tag" }, svg("rect", tag), svg("text", { x: tag.x + 14, y: tag.y + 11 }, "lie")),
  );
}

/**
 * @param {Layout} layout
 * @param {number} cursor
 */
function banner({ banner: { top, paragraphs }, width, strips, model }, cursor) {
  const ground = { y: rounded(top), width, height: rounded(heightOf(paragraphs) + 18), rx: 8 };
  return (
    paragraphs.length > 0 &&
    svg(
      "g",
      { class: `banner ${model.verdict?.kind} ${cursor < strips.length - 1 ? "future" : ""}` },
      svg("rect", ground),
      ...drawParagraphs(paragraphs, [14, top + 11]),
    )
  );
}

/**
 * The four points of the curve across a gap. With a steepness of 1 its head points down at one box.
 * @param {Point} from
 * @param {Point} to
 * @param {number} steepness
 * @param {number} sag How far it hangs down, from -0.5 to 0.5.
 * @returns {Point[]}
 */
function curve([x0, y0], [x1, y1], steepness, sag) {
  const [dx, dy] = [x1 - x0, y1 - y0];
  return [
    [x0, y0],
    [x0 + dx * 0.2, y0 + dy * (0.42 + 0.5 * sag)],
    [x1 - dx * 0.06, y1 - dy * (0.5 * steepness - 0.3 * sag)],
    [x1, y1],
  ];
}

/**
 * The first part of a curve, by de Casteljau's construction.
 * @param {Point[]} points
 * @param {number} part
 * @returns {Point[]}
 */
function beginningOf(points, part) {
  /** @type {(from: Point, at: number) => Point} */
  const towards = ([x, y], at) => [x + (points[at + 1][0] - x) * part, y + (points[at + 1][1] - y) * part];
  return points.length === 1 ? points : [points[0], ...beginningOf(points.slice(0, -1).map(towards), part)];
}

/**
 * An arrow, and the words on it, which no other arrow may cover.
 * @param {Layout} layout
 * @param {Flight} flight
 * @param {boolean} isFuture
 * @param {boolean} isNamed
 */
function drawArrow(layout, flight, isFuture, isNamed) {
  const { said, truth, fate, leaves, arrives } = flight;
  const { start, end, gutter, sag } = layout.way(flight);
  const [first, last] = [layout.strips[leaves], layout.strips[arrives - 1]];
  const below = first.top + first.boxHeight;
  const side = flight.to < flight.from ? -1 : 1;
  const points =
    fate === "arrives"
      ? curve([gutter || start, last.bottom], [end, last.next - 1], 1, sag)
      : curve([start, last.bottom], [end - side * SHORT.x, last.next - SHORT.y], 0.2, sag);
  const text = (/** @type {Point[]} */ some) => some.flat().map(rounded).join(" ");
  const detour = gutter ? `C${text(curve([start, first.bottom], [gutter, first.next - 8], 1, sag).slice(1))}` : "";
  const d = `M${text([[start, below]])}V${rounded(first.bottom)}${detour}L${text([points[0]])}C${text(points.slice(1))}`;
  const [[x0, y0], [x, y]] = [beginningOf(points, 0.94)[3], points[3]];
  const at = `translate(${text([[x, y]])})`;
  const turned = `${at} rotate(${rounded((Math.atan2(y - y0, x - x0) * 180) / Math.PI)})`;
  const [middleX, middleY] = beginningOf(points, 0.62)[3].map(rounded);
  const colour = colourOf(layout.model, said);
  const style = `${truth ? "lie" : colour} ${fate} ${isFuture ? "future" : ""}`;
  const line = svg(
    "g",
    { class: `arrow ${style}` },
    svg("title", {}, truth ? `A lie: ${said.text}` : said.text),
    svg("path", { d, class: "line" }),
    fate === "lost"
      ? svg("path", { d: "M-5 -5l10 10M5 -5l-10 10", transform: at, class: "cross" })
      : svg("path", { d: "M1 0l-10 -4.5v9z", transform: turned, class: "head" }),
  );
  const words = svg(
    "g",
    { class: `arrow-words ${style}` },
    truth &&
      said.value !== null &&
      svg(
        "g",
        { class: `badge ${colour}` },
        svg("circle", { cx: middleX, cy: middleY, r: 9 }),
        svg("text", { x: middleX, y: middleY + 4 }, said.value.slice(0, 2)),
      ),
    isNamed && fate !== "arrives" && svg("text", { x: middleX, y: middleY + 4, class: "fate" }, FATE_WORDS[fate]),
    arrives > leaves + 2 &&
      svg("text", { x: rounded(gutter), y: rounded(last.top - 18), class: "fate" }, FATE_WORDS.delayed),
  );
  return [line, words];
}
