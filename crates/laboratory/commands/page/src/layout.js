// Decides where everything stands in the space-time diagram: lanes, boxes, captions, and the two ends of each arrow.
//
// Boxes stand on the lanes, and arrows run in the gaps between the rows. Each arrow has places of its own on both of
// its boxes, so no two coincide. An arrow that passes rows runs down a gutter between two lanes, and crosses no box.

import { labelOf } from "./captions.js";
import { valueColour } from "./model.js";
import { countOf, isComplete } from "./states.js";
import { fittingSize, wrapped } from "./text.js";
import { VERDICT_WORDS } from "./verdict.js";
/** @import { Act, Box, Flight, Model, Row, View } from "./types.ts" */

/**
 * @typedef {{ lines: string[], size: number, style: string, height: number }} Paragraph
 * @typedef {{ row: Row, top: number, boxHeight: number, bottom: number, next: number, captionTop: number,
 *   contents: Map<Box, Paragraph[]>, caption: Paragraph[], start: number, view: View | undefined }} Strip
 *   A row as it is drawn. Arrows leave it at `bottom`, and the next strip begins at `next`.
 *   If a `view` begins with the row, its mark stands between `start` and `top`.
 */

/** The distance between lanes: the least, the least with captions beside, the most, and the most without captions. */
const LANE_WIDTH = { least: 56, beside: 84, most: 172, alone: 220 };
const CAPTION_WIDTH_LEAST = 230;
/** The space for the number of a row. */
export const NUMBER_WIDTH = 34;
export const PADDING = 5;
export const QUORUM_HEIGHT = 40;
/** The places of arrows in a gutter, from its middle. */
const TRACKS = [0, -5, 5, -2.5, 2.5];
/** So many messages or acts are named in a box. */
const ITEMS_MAX = 4;
/** The rows of a brief diagram share the height of so many full gaps. */
const BRIEF_GAPS = 2.2;
/** The space above and below the text of a box in a brief diagram. */
const BRIEF_PADDING = 2;
/** The sizes of the letters that name participants, their roles and views. */
const LETTERS = {
  page: { name: 16, role: 11, twoRoles: 11, view: 13 },
  hall: { name: 18, role: 17, twoRoles: 15, view: 18 },
};

export class Layout {
  /**
   * @param {Model} model
   * @param {number} width
   * @param {"captioned" | "bare" | "brief"} form A bare diagram has no captions. In a brief one, each box also says
   *   only what matters most, so that a whole run fits on a slide.
   */
  constructor(model, width, form = "captioned") {
    const hasCaptions = form === "captioned";
    this.isBrief = form === "brief";
    const lanes = model.run.lanes.length;
    const beside = Math.min(width * 0.64, width - CAPTION_WIDTH_LEAST - NUMBER_WIDTH) / lanes;
    this.model = model;
    this.hasCaptions = hasCaptions;
    this.letters = hasCaptions ? LETTERS.page : LETTERS.hall;
    this.isStacked = hasCaptions && beside < LANE_WIDTH.beside;
    const isBeside = hasCaptions && !this.isStacked;
    this.laneWidth = Math.max(
      LANE_WIDTH.least,
      Math.min(hasCaptions ? LANE_WIDTH.most : LANE_WIDTH.alone, isBeside ? beside : width / lanes),
    );
    this.boxWidth = this.laneWidth - (this.laneWidth < LANE_WIDTH.beside ? 4 : 18);
    this.width = Math.max(width, this.laneWidth * lanes);
    this.left = isBeside ? 0 : (this.width - this.laneWidth * lanes) / 2;
    this.captionLeft = (isBeside ? this.laneWidth * lanes : 0) + NUMBER_WIDTH;
    this.captionWidth = Math.min(640, width - this.captionLeft - 10);
    /** @type {Map<Flight, { start: number, end: number, gutter: number, sag: number }>} */
    this.routes = new Map(model.flights.map((flight) => [flight, { start: 0, end: 0, gutter: 0, sag: 0 }]));
    this.route();
    let top = 10;
    this.strips = model.rows.map((row) => {
      const strip = this.strip(row, top);
      top = strip.next;
      return strip;
    });
    const { verdict, rows } = model;
    /** Where the quorums of the verdict stand, below the last row. */
    this.quorumsTop = top;
    if (model.run.quorums?.length) top += QUORUM_HEIGHT * model.run.quorums.length + 30;
    const isBanner = hasCaptions && verdict?.row === rows.length - 1;
    /** The verdict below the last row. A verdict in the middle of a run is a part of its row's caption. */
    this.banner = { top, paragraphs: isBanner ? this.verdictText(width - 28, 16) : [] };
    this.height = top + heightOf(this.banner.paragraphs) + (isBanner ? 24 : 0);
  }

  /** @param {number} lane */
  x(lane) {
    return this.left + this.laneWidth * (lane + 0.5);
  }

  /** Gives each arrow its places on its boxes, and a track in a gutter if it needs one. */
  route() {
    const { flights, run } = this.model;
    /** @type {number[][]} For each gutter and each track, the row from which it is free. */
    const gutters = run.lanes.map(() => []);
    const long = flights.filter(({ leaves, arrives }) => arrives > leaves + 1);
    for (const flight of long.sort((one, other) => one.leaves - other.leaves)) {
      const between = gutters.slice(Math.min(flight.from, flight.to), Math.max(flight.from, flight.to, 1));
      const trackIn = (/** @type {number[]} */ gutter) => [...gutter, 0].findIndex((free) => free <= flight.leaves);
      const gutter = between.reduce((best, it) => (trackIn(it) < trackIn(best) ? it : best), between[0] ?? []);
      const track = trackIn(gutter);
      gutter[track] = flight.arrives;
      const middle = this.x(gutters.indexOf(gutter)) + this.laneWidth / 2;
      this.way(flight).gutter = middle + TRACKS[track % TRACKS.length];
    }
    /** @type {(flights: Flight[], end: "start" | "end", own: "from" | "to", apart: number) => void} */
    const spread = (flights, end, own, apart) => {
      const other = (/** @type {Flight} */ it) => this.way(it).gutter || this.x(it.from + it.to - it[own]);
      const step = Math.min(apart, (this.boxWidth - 14) / flights.length);
      for (const [at, flight] of flights.toSorted((one, two) => other(one) - other(two)).entries()) {
        this.way(flight)[end] = this.x(flight[own]) + (at - (flights.length - 1) / 2) * step;
      }
    };
    for (const { boxes } of this.model.rows) for (const { sent } of boxes) spread(sent, "start", "from", 14);
    for (const all of Map.groupBy(flights, ({ arrives, to }) => `${arrives} ${to}`).values()) {
      spread(all, "end", "to", 20);
      // Arrows that cross a gap on the same way are bent apart.
      const origin = (/** @type {Flight} */ it) => Math.round((this.way(it).gutter || this.x(it.from)) / 30);
      for (const same of Map.groupBy(all, origin).values()) {
        same.sort(
          (one, other) =>
            Math.abs(this.way(other).end - this.x(other.from)) - Math.abs(this.way(one).end - this.x(one.from)),
        );
        for (const [at, flight] of same.entries())
          this.way(flight).sag = same.length > 1 ? at / (same.length - 1) - 0.5 : 0;
      }
    }
  }

  /** @param {Flight} flight */
  way(flight) {
    return this.routes.get(flight) ?? { start: 0, end: 0, gutter: 0, sag: 0 };
  }

  /**
   * @param {Row} row
   * @param {number} start
   * @returns {Strip}
   */
  strip(row, start) {
    const { rows, verdict, views } = this.model;
    // In a run with one view, the names of the lanes say who the primary is.
    const view = views.length > 1 ? views.find((it) => it.row === row.number) : undefined;
    const top = view ? start + this.letters.view + 12 : start;
    const padding = this.isBrief ? BRIEF_PADDING : PADDING;
    const contents = new Map(row.boxes.map((box) => [box, this.contentsOf(box)]));
    const boxHeight = Math.max(0, ...[...contents.values()].map(heightOf)) + 2 * padding;
    const size = this.isStacked || this.captionWidth < 300 ? 14 : 16;
    const caption = [
      paragraph(row.caption, this.captionWidth, size, "caption"),
      ...(row.note ? [paragraph(row.note, this.captionWidth, size - 2, "note")] : []),
      ...(verdict?.row === row.number && row !== rows.at(-1) ? this.verdictText(this.captionWidth, size) : []),
    ].filter(() => this.hasCaptions);
    const captionTop = this.isStacked ? top + boxHeight + 4 : top;
    const bottom = this.isStacked ? captionTop + heightOf(caption) + 4 : top + boxHeight;
    const heard = rows[row.number + 1]?.boxes.flatMap((box) => box.heard) ?? [];
    const crossing = [...new Set([...row.boxes.flatMap((box) => box.sent), ...heard])];
    const span = crossing.reduce((most, { from, to }) => Math.max(most, Math.abs(from - to)), 0);
    const gap = crossing.length > 0 ? 34 + 10 * Math.min(span, 6) + 2 * Math.min(crossing.length, 16) : 16;
    const next = Math.max(
      bottom + (this.isBrief ? Math.min(gap, 6 + (gap * BRIEF_GAPS) / rows.length) : gap),
      captionTop + heightOf(caption) + 16,
    );
    return { row, view, start, top, boxHeight, bottom, next, captionTop, contents, caption };
  }

  /**
   * @param {number} width
   * @param {number} size
   */
  verdictText(width, size) {
    const { kind = "safe", sentence = "" } = this.model.verdict ?? {};
    return [paragraph(`${VERDICT_WORDS[kind]}: ${sentence}`, width, size, `finding bold ${kind}`)];
  }

  /**
   * What a box says: the votes that are counted, what is done, and what is sent.
   * @param {Box} box
   */
  contentsOf({ tallies, acts, sent, heard, scenes }) {
    const { model } = this;
    const width = this.boxWidth - 2 * PADDING;
    /** @type {(text: string, size: number, style: string) => Paragraph} */
    const fitted = (text, size, style) => {
      const font = { size: this.laneWidth < LANE_WIDTH.beside ? size - 2 : size, isBold: style.includes("bold") };
      return paragraph(text, width, fittingSize(text, width, font, 7), style);
    };
    // Beside a complete quorum, stray votes only confuse.
    const counts = (tallies.some(isComplete) ? tallies.filter(isComplete) : tallies)
      .filter(({ need }) => need > 1)
      .slice(-2);
    const remarks = acts.flatMap((act) => (act.kind === "other" && model.run.protocol === null ? [act.text] : []));
    const deeds = acts.flatMap((act) => deedOf(act)).slice(-ITEMS_MAX);
    const named = sent.map((flight) => ({ ...flight, label: labelOf(flight) }));
    // In a lesson, a message may play no part but for its sender.
    const unheard = model.run.protocol === null ? scenes[0].step.decides.map((it) => model.run.messages[it]) : [];
    const all = [...unheard.map((said) => ({ said, label: said.label, truth: null, fate: "" })), ...named];
    const messages = [...Map.groupBy(all, ({ label, said }) => `${label} ${said.detail}`).values()];
    const full = [
      ...counts.map((tally) => {
        const { said } = tally;
        const { name } = tally.vote;
        const text = isComplete(tally) ? `has ${tally.need} ${name}` : `has ${countOf(tally)} ${name}`;
        const style = `count ${said.phase === "view" ? "plain" : valueColour(said.value)} ${isComplete(tally) ? "bold" : ""}`;
        return fitted(width < 85 ? countOf(tally) : text, 12, style);
      }),
      ...remarks.map((text) => fitted(text, 12, "remark")),
      ...deeds.map(([text, colour]) => fitted(text, 13, `deed bold ${colour}`)),
      ...messages.slice(0, ITEMS_MAX).flatMap((same, at) => {
        const { said, label } = same[0];
        const isWithheld = same.every(({ fate }) => fate === "withheld");
        const style = isWithheld ? "withheld" : valueColour(said.value);
        // Messages that follow each other with one detail share it.
        const detail = said.detail !== messages[at + 1]?.[0].said.detail && said.detail;
        const details = detail ? [fitted(detail.length > 40 ? `${detail.slice(0, 39)}…` : detail, 12, "detail")] : [];
        return [fitted(label, 13, `label bold ${style}`), ...details];
      }),
      ...(messages.length > ITEMS_MAX ? [fitted(`and ${messages.length - ITEMS_MAX} more`, 12, "detail")] : []),
    ];
    if (full.length === 0 && heard.length > 0) return [fitted("receives", 12, "remark")];
    if (!this.isBrief) return full;
    if (acts.some(({ kind }) => kind === "accepts")) return [fitted("accepts", 13, "deed bold plain")];
    if (deeds.length + messages.length === 0 && model.run.protocol !== null && heard.length > 0) {
      return [fitted("receives", 12, "remark")];
    }
    if (deeds.length + messages.length === 0) return full;
    // A request that is passed on matters less than the vote before it.
    const main = messages.filter(([{ said }]) => said.phase !== "request" || messages[0][0].said.phase === "request");
    // Of a report, what it reports matters more than its name.
    const labels = main.map(([{ said, label, fate }]) => {
      const isReport = /^(prepared|accepted): /.test(said.detail ?? "");
      const text = isReport
        ? `reports ${said.detail?.replace(/^.*: /, "")}`
        : said.detail?.startsWith("certificate: ")
          ? `certificate for ${said.value}`
          : label;
      return fitted(text, 13, `label bold ${fate === "withheld" ? "withheld" : valueColour(said.value)}`);
    });
    // A proposal stands for its sender's own vote.
    const isProposal = messages[0]?.[0].said.phase === "propose" && !sent.some(({ truth }) => truth);
    const done = full.filter(({ style }) => style.startsWith("deed"));
    return done.length > 0 ? done : labels.slice(0, isProposal ? 1 : 2);
  }
}

/**
 * What a box says of an act, with its colour.
 * @param {Act} act
 * @returns {[text: string, colour: string][]}
 */
export function deedOf(act) {
  const colour = "value" in act ? valueColour(act.value) : "plain";
  if (act.kind === "concludes") return [[act.text, colour]];
  if (act.kind === "executes" || act.kind === "tries") return [[`${act.kind} ${act.value}`, colour]];
  /** @type {Partial<Record<Act["kind"], string>>} */
  const texts = {
    accepts: "accepts the result",
    saves: "saves its state",
    installs: "installs the state",
    crashes: "crashes",
    starts: "starts",
    lies: "becomes faulty",
  };
  const text = texts[act.kind];
  return text ? [[text, act.kind === "lies" ? "lie" : colour]] : [];
}

/**
 * @param {string} text
 * @param {number} width
 * @param {number} size
 * @param {string} style
 * @returns {Paragraph}
 */
export function paragraph(text, width, size, style) {
  const lines = wrapped(text, width, { size, isBold: style.includes("bold") });
  return { lines, size, style, height: lines.length * size * 1.28 + (/deed|caption|finding/.test(style) ? 5 : 0) };
}

/** @param {Paragraph[]} paragraphs */
export function heightOf(paragraphs) {
  return paragraphs.reduce((sum, { height }) => sum + height, 0);
}
