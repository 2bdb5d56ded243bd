// Draws a run as a space-time diagram: a lane for each participant, a box for what it does, and time flowing down.
// Only the rows that are asked for are drawn, so a long run costs no more than a short one.

import { svg } from "./dom.js";
import { Layout, NUMBER_WIDTH, PADDING, QUORUM_HEIGHT, heightOf } from "./layout.js";
import { roleOf, signOf, valueColour } from "./model.js";
import { widthOf } from "./text.js";
/** @import { Paragraph, Strip } from "./layout.js" */
/** @import { Box, Flight, Model, Point, Row } from "./types.ts" */

export const NAMES_HEIGHT = 44;
/** A message that does not arrive ends so many pixels before its receiver, and so many above the next row. */
const SHORT = { x: 16, y: 16 };
/** The least width of a whole run on a slide before it is magnified: in all, for each lane, and for each row. */
const WHOLE_RUN = { width: 620, lane: 122, row: 52 };
const FATE_WORDS = { arrives: "", lost: "lost", delayed: "slow", withheld: "never sent" };

/**
 * The names of the lanes, as they stand in a row or, without a row, above the whole run.
 * @param {Layout} layout
 * @param {Row} [row]
 */
export function laneNames(layout, row) {
  const { model, letters, laneWidth } = layout;
  const names = model.run.lanes.map((name, lane) => {
    const x = layout.x(lane);
    const roles = rolesOfLane(model, lane, row);
    const size = roles.length > 1 ? letters.twoRoles : letters.role;
    const widthFor = (/** @type {string} */ text) => widthOf(text, { size, isBold: true }) + 12;
    const text = widthFor(roles.join(" ")) <= laneWidth ? roles.join(" ") : roles[0];
    const width = Math.max(Math.min(layout.boxWidth, 84), rounded(widthFor(text)));
    return svg(
      "g",
      { class: `participant ${roles[0]}` },
      svg("rect", { x: x - width / 2, y: 2, width, height: NAMES_HEIGHT - 4, rx: name.startsWith("c") ? 4 : 14 }),
      svg("text", { x, y: 20, class: "name", "font-size": letters.name }, name),
      svg("text", { x, y: 36, class: "role", "font-size": size }, text),
    );
  });
  return svg("g", {}, ...names);
}

/**
 * The words below the name of a lane, the most important first.
 * @param {Model} model
 * @param {number} lane
 * @param {Row} [row]
 */
function rolesOfLane({ run, rows, views }, lane, row) {
  const role = roleOf(run, (row ?? rows[0]).end, lane);
  if (views.length === 0) return [role];
  const shown = row ? views.filter((view) => view.row <= row.number).slice(-1) : views;
  const isPrimary = shown.every(({ primary }) => primary === lane);
  if (role === "faulty") return isPrimary ? [role, "primary"] : [role];
  if (role === "client" || role === "down") return [role];
  if (isPrimary) return ["primary"];
  // The word “backup” would stand above what the replica has proposed in another view.
  return [views.length > 1 ? "correct" : role];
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
    end >= layout.strips.length && drawQuorums(layout, cursor),
    end >= layout.strips.length && banner(layout, cursor),
  );
}

/**
 * A whole run in brief, as one picture that takes the size that it is given.
 * @param {Model} model
 */
export function wholeRun(model) {
  const width = Math.max(WHOLE_RUN.width, WHOLE_RUN.lane * model.run.lanes.length, WHOLE_RUN.row * model.rows.length);
  const layout = new Layout(model, width, "brief");
  const viewBox = `0 0 ${width} ${Math.ceil(layout.height + NAMES_HEIGHT)}`;
  return svg(
    "svg",
    { viewBox, preserveAspectRatio: "xMidYMin", class: "picture whole", role: "img", "aria-label": "The whole run" },
    svg("g", { transform: `translate(0 ${NAMES_HEIGHT})` }, drawRows(layout, [0, model.rows.length], Infinity)),
    laneNames(layout),
  );
}

/**
 * The quorums that the verdict rests on, each with a mark on the lanes of its members, and the replicas in both.
 * @param {Layout} layout
 * @param {number} cursor
 */
function drawQuorums(layout, cursor) {
  const { quorums = [], lanes, liars } = layout.model.run;
  const [top, height] = [rounded(layout.quorumsTop), QUORUM_HEIGHT * quorums.length + 24];
  const x = (/** @type {number} */ lane) => rounded(layout.x(lane));
  const shared = (quorums[0]?.lanes ?? []).filter((lane) => quorums.every((it) => it.lanes.includes(lane)));
  const columns = shared.map((lane) => {
    const [role, width] = [liars.includes(lane) ? "faulty" : "correct", rounded(layout.laneWidth - 6)];
    const text = width < 110 ? role : `in both: ${role}`;
    return svg(
      "g",
      { class: `in-both bold ${role}` },
      svg("rect", { x: x(lane) - width / 2, y: top, width, height, rx: 8 }),
      svg("text", { x: x(lane), y: top + height - 6 }, text),
    );
  });
  const bands = quorums.map(({ name, lanes: members }, at) => {
    const [left, right, y] = [x(members[0]), x(members[members.length - 1]), top + QUORUM_HEIGHT * at + 29];
    const marks = members.flatMap((lane) => [
      svg("circle", { cx: x(lane), cy: y, r: 11 }),
      svg("text", { x: x(lane), y: y + 4, class: "member" }, lanes[lane]),
    ]);
    const label = svg("text", { x: (left + right) / 2, y: y - 15, class: "title" }, name);
    return svg("g", { class: "band bold" }, svg("path", { d: `M${left} ${y}H${right}` }), ...marks, label);
  });
  return svg("g", { class: `overlap ${cursor < layout.strips.length - 1 ? "future" : ""}` }, ...columns, ...bands);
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
function background(layout, { row, start, next }, cursor) {
  const { verdict, run } = layout.model;
  const isBroken = verdict?.row === row.number && verdict.kind !== "safe" && row.number <= cursor;
  const style = `row ${isBroken ? "broken" : ""} ${row.number === cursor ? "current" : ""}`;
  const lanes = run.lanes.map((_, lane) => {
    const d = `M${rounded(layout.x(lane))} ${rounded(start - 10)}V${rounded(next - 10)}`;
    return svg("path", { d, class: `lane ${roleOf(run, row.end, lane)}` });
  });
  const ground = { y: rounded(start - 8), width: layout.width, height: rounded(next - start), rx: 6 };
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
    drawViewMark(layout, strip),
    ...row.boxes.map((box) => drawBox(layout, strip, box)),
    caption.length > 0 && svg("text", { x, y: rounded(captionTop + 15), class: "number" }, String(row.number + 1)),
    ...drawParagraphs(caption, [layout.captionLeft, captionTop]),
  );
  return svg("g", { "data-row": row.number }, layout.isStacked && svg("rect", { ...card, class: "card" }), contents);
}

/**
 * A line across the lanes where one view ends, and a sign on the lane of the next view's primary.
 * @param {Layout} layout
 * @param {Strip} strip
 */
function drawViewMark(layout, { view, start }) {
  if (!view) return undefined;
  const { lanes } = layout.model.run;
  const size = layout.letters.view;
  const text = `view ${view.number}: ${lanes[view.primary]} is primary`;
  const width = rounded(widthOf(text, { size, isBold: true }) + 16);
  const height = size + 6;
  const right = layout.left + layout.laneWidth * lanes.length;
  const x = rounded(Math.max(layout.left, Math.min(layout.x(view.primary) - width / 2, right - width)));
  const y = rounded(start - 4);
  return svg(
    "g",
    { class: "view-mark bold", "font-size": size },
    svg("path", { d: `M${rounded(layout.left)} ${y + height / 2}H${rounded(right)}` }),
    svg("rect", { x, y, width, height, rx: 5 }),
    svg("text", { x: rounded(x + width / 2), y: y + size }, text),
  );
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
  const style = `box ${isWitness ? `witness ${layout.model.verdict?.kind}` : ""} ${isLying ? "lying" : ""}`;
  const height = rounded(boxHeight);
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
  const above = Math.min(SHORT.y, (last.next - last.bottom) * 0.4);
  const points =
    fate === "arrives"
      ? curve([gutter || start, last.bottom], [end, last.next - 1], 1, sag)
      : curve([start, last.bottom], [end - side * SHORT.x, last.next - above], 0.2, sag);
  const text = (/** @type {Point[]} */ some) => some.flat().map(rounded).join(" ");
  const detour = gutter ? `C${text(curve([start, first.bottom], [gutter, first.next - 8], 1, sag).slice(1))}` : "";
  const d = `M${text([[start, below]])}V${rounded(first.bottom)}${detour}L${text([points[0]])}C${text(points.slice(1))}`;
  // The mark of a view may stand between the gap and the receiver's box.
  const passesMark = fate === "arrives" && layout.strips[arrives].view !== undefined;
  const [x0, y0] = passesMark ? points[3] : beginningOf(points, 0.94)[3];
  const [x, y] = passesMark ? [end, layout.strips[arrives].top - 1] : points[3];
  const at = `translate(${text([[x, y]])})`;
  const turned = `${at} rotate(${rounded((Math.atan2(y - y0, x - x0) * 180) / Math.PI)})`;
  const [middleX, middleY] = beginningOf(points, 0.62)[3].map(rounded);
  const colour = valueColour(said.value);
  const style = `${truth ? "lie" : colour} ${fate} ${isFuture ? "future" : ""}`;
  const line = svg(
    "g",
    { class: `arrow ${style}` },
    svg("title", {}, truth ? `A lie: ${said.text}` : said.text),
    svg("path", { d: passesMark ? `${d}V${rounded(y)}` : d, class: "line" }),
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
        svg("text", { x: middleX, y: middleY + 4 }, signOf(said.value)),
      ),
    isNamed && fate !== "arrives" && svg("text", { x: middleX, y: middleY + 4, class: "fate" }, FATE_WORDS[fate]),
    arrives > leaves + 2 &&
      svg("text", { x: rounded(gutter), y: rounded(last.top - 18), class: "fate" }, FATE_WORDS.delayed),
  );
  return [line, words];
}
