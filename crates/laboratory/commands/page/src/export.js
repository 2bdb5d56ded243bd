// Saves a run as a picture, as an animation, or as a copy of this page that has nothing but that run.

import { readingTime } from "./captions.js";
import { NAMES_HEIGHT, drawParagraphs, drawRows, laneNames, rounded } from "./diagram.js";
import { svg } from "./dom.js";
import { Layout, paragraph } from "./layout.js";
import {
  LOGS_WIDTH,
  RING_SIZE,
  drawLinks,
  drawLogs,
  drawMessage,
  drawParticipant,
  logsHeight,
  tripsAfter,
} from "./ring.js";
/** @import { Model } from "./types.ts" */

const PICTURE_WIDTH = 1000;
/** An animation has so many of the first rows of a run. */
const ANIMATION_ROWS = 40;

/**
 * @param {string} name
 * @param {string} type
 * @param {string} text
 */
function download(name, type, text) {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([text], { type }));
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
}

/**
 * @param {string} name
 * @param {{ width: number, height: number }} size
 * @param {Element[]} contents
 * @param {string} moreStyle
 */
function saveDrawing(name, size, contents, moreStyle = "") {
  // An animation takes the width that it is given.
  const attributes = { ...(moreStyle ? {} : size), viewBox: `0 0 ${size.width} ${size.height}`, class: "picture" };
  const picture = svg("svg", attributes, svg("rect", { ...size, class: "paper" }), ...contents);
  // The page's policy admits no second style sheet, so this one is added to the text.
  const style = (document.querySelector("style")?.textContent ?? "").split("/* The page. */")[0] + moreStyle;
  const sheet = `><style>${style.replace(/\/\*.*?\*\//gs, "").replace(/\s+/g, " ")}</style>`;
  const text = new XMLSerializer().serializeToString(picture).replace(">", () => sheet);
  // XML cannot hold these characters, not even escaped.
  download(name, "image/svg+xml", `${text.replace(/(?!\n)[\p{Cc}\ufffe\uffff]/gu, "\ufffd")}\n`);
}

/** @param {Model} model */
export function savePicture(model) {
  const layout = new Layout(model, PICTURE_WIDTH);
  const rows = drawRows(layout, [0, model.rows.length], Infinity);
  saveDrawing("run.svg", { width: layout.width, height: Math.ceil(layout.height + NAMES_HEIGHT) }, [
    svg("g", { transform: `translate(0 ${NAMES_HEIGHT})` }, rows),
    laneNames(layout),
  ]);
}

/**
 * The ring as an SVG file that moves without a script. With reduced motion it stands still at its busiest row.
 * @param {Model} model
 */
export function saveAnimation(model) {
  const { run, verdict } = model;
  const rows = model.rows.slice(0, ANIMATION_ROWS);
  const trips = rows.map(({ number }) => tripsAfter(model, number));
  const busiest = trips.findIndex((some) => trips.every((other) => other.length <= some.length));
  /** @type {Map<string, number>} The ways of messages, each with the number of its class. */
  const ways = new Map();
  const texts = rows.map(({ number, caption }) =>
    verdict?.row === number ? `${caption} ${verdict.sentence}` : caption,
  );
  const frames = rows.map(({ number, end }) => {
    const messages = trips[number].map(({ flight, from, to }) => {
      const way = `--x: ${rounded(to[0] - from[0])}px; --y: ${rounded(to[1] - from[1])}px`;
      if (!ways.has(way)) ways.set(way, ways.size);
      const moving = svg("g", { class: `trip way-${ways.get(way)}` }, drawMessage(flight));
      return svg("g", { transform: `translate(${from})` }, moving);
    });
    const side = [
      run.protocol !== null && drawLogs(run, end),
      ...drawParagraphs([paragraph(texts[number], LOGS_WIDTH - 12, 21, "caption")], [6, logsHeight(run) + 30]),
    ];
    const participants = run.lanes.map((_, lane) => drawParticipant(model, end, lane));
    return svg(
      "g",
      { class: `beat beat-${number}` },
      svg("g", { class: "ring" }, drawLinks(run, end), ...messages, ...participants),
      svg("g", { transform: `translate(${RING_SIZE.width} 50)` }, ...side),
    );
  });
  const style = [
    ...timetable(texts.map(readingTime)),
    ...[...ways].map(([way, number]) => `.way-${number} { ${way} }`),
    `@media (prefers-reduced-motion: reduce) { .beat { animation: none } .beat-${busiest} { visibility: visible }`,
    ".beat .trip { animation: none; transform: translate(calc(var(--x) * 0.45), calc(var(--y) * 0.45)) } }",
  ];
  const size = { width: RING_SIZE.width + LOGS_WIDTH + 16, height: Math.max(RING_SIZE.height, logsHeight(run) + 300) };
  saveDrawing("animation.svg", size, frames, style.join(" "));
}

/**
 * The style that shows one beat after the other, and moves the messages of each while it is shown.
 * @param {number[]} times How many milliseconds each beat lasts.
 */
function timetable(times) {
  const startOf = (/** @type {number} */ beat) => times.slice(0, beat).reduce((sum, time) => sum + time, 0);
  const total = startOf(times.length);
  const beats = times.flatMap((time, beat) => {
    const [timing, share] = [`${total}ms ${startOf(beat)}ms infinite`, (100 * time) / total];
    return [
      `.beat-${beat} { animation: beat-${beat} ${timing} step-end }`,
      `@keyframes beat-${beat} { 0% { visibility: visible } ${share.toFixed(4)}% { visibility: hidden } }`,
      `.beat-${beat} .trip { animation: trip-${beat} ${timing} linear }`,
      `@keyframes trip-${beat} { ${(share * 0.9).toFixed(4)}%, 100% { transform: translate(var(--x), var(--y)) } }`,
    ];
  });
  return [".beat { visibility: hidden }", ...beats];
}

/** @param {Model} model */
export function savePage({ run }) {
  const data = JSON.stringify({ run }).replaceAll("<", "\\u003c");
  const code = document.querySelector("script[type=module]")?.outerHTML;
  // Written in two parts, because this text is inside such an element itself.
  const element = "scr" + "ipt";
  const body = `<${element} id="data" type="application/json">${data}</${element}>${code}`;
  download(
    "run.html",
    "text/html",
    `<!doctype html>\n<html lang="en">${document.head.outerHTML}<body>${body}</body></html>\n`,
  );
}
