// Saves a run as a picture, as an animation, or as a copy of this page that has nothing but that run.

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
/** An animation has the first rows of a run, each for so many seconds. */
const ANIMATION = { rows: 40, seconds: 1.5 };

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
    laneNames(layout, model.rows[0].end),
  ]);
}

/**
 * The ring as an SVG file that moves without a script. With reduced motion it stands still at its busiest row.
 * @param {Model} model
 */
export function saveAnimation(model) {
  const { run, verdict } = model;
  const rows = model.rows.slice(0, ANIMATION.rows);
  const trips = rows.map(({ number }) => tripsAfter(model, number));
  const busiest = trips.findIndex((some) => trips.every((other) => other.length <= some.length));
  /** @type {Map<string, number>} The ways of messages, each with the number of its class. */
  const ways = new Map();
  const frames = rows.map(({ number, end, caption }) => {
    const messages = trips[number].map(({ flight, from, to }) => {
      const way = `--x: ${rounded(to[0] - from[0])}px; --y: ${rounded(to[1] - from[1])}px`;
      if (!ways.has(way)) ways.set(way, ways.size);
      const moving = svg("g", { class: `trip way-${ways.get(way)}` }, drawMessage(model, flight));
      return svg("g", { transform: `translate(${from})` }, moving);
    });
    const texts = [caption, verdict?.row === number && verdict.sentence].filter(Boolean).join(" ");
    const side = [
      run.protocol !== null && drawLogs(run, end),
      ...drawParagraphs([paragraph(texts, LOGS_WIDTH - 12, 21, "caption")], [6, logsHeight(run) + 30]),
    ];
    const participants = run.lanes.map((_, lane) => drawParticipant(model, end, lane));
    return svg(
      "g",
      { class: `beat beat-${number}` },
      svg("g", { class: "ring" }, drawLinks(run, end), ...messages, ...participants),
      svg("g", { transform: `translate(${RING_SIZE.width} 50)` }, ...side),
    );
  });
  const { seconds } = ANIMATION;
  const style = [
    `.beat { visibility: hidden; animation: beat ${seconds * rows.length}s step-end infinite }`,
    `@keyframes beat { 0% { visibility: visible } ${100 / rows.length}% { visibility: hidden } }`,
    `.trip { animation: trip ${seconds}s linear infinite }`,
    "@keyframes trip { 90%, 100% { transform: translate(var(--x), var(--y)) } }",
    ...rows.map(({ number }) => `.beat-${number} { animation-delay: ${number * seconds}s }`),
    ...[...ways].map(([way, number]) => `.way-${number} { ${way} }`),
    `@media (prefers-reduced-motion: reduce) { .beat { animation: none } .beat-${busiest} { visibility: visible }`,
    `.trip { animation-delay: -${seconds * 0.4}s; animation-play-state: paused } }`,
  ];
  const size = { width: RING_SIZE.width + LOGS_WIDTH + 16, height: Math.max(RING_SIZE.height, logsHeight(run) + 300) };
  saveDrawing("animation.svg", size, frames, style.join(" "));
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
