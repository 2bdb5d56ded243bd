// Moves through the rows of a run in real time, at the speed that the visitor sets.

import { readingTime } from "./captions.js";
import { button, html } from "./dom.js";
import { FIRST_ARRIVAL } from "./ring.js";
/** @import { Row } from "./types.ts" */

/** The part of a beat at which a picture stands still: its messages are halfway. */
const STILL = FIRST_ARRIVAL * 0.7;
/** A longer time between two frames means that the page was not visible. */
const FRAME_MILLISECONDS_MAX = 250;
/** A fast-forward takes so long from one stop to the next, however many rows it passes. */
const HURRY_MILLISECONDS = 2000;
/** It rests so long at each stop but the last. */
const STOP_MILLISECONDS = 3000;

export function wantsStillness() {
  return matchMedia("(prefers-reduced-motion: reduce)").matches;
}

export class Playback {
  /**
   * @param {() => Row[]} rows The rows that there are now.
   * @param {() => void} changed Is called for every frame, and after every jump.
   * @param {boolean} isEndless Whether more rows may come, so that the last row does not end the playback.
   */
  constructor(rows, changed, isEndless) {
    this.rows = rows;
    this.changed = changed;
    this.isEndless = isEndless;
    this.row = 0;
    /** How much of the beat after the row has passed. */
    this.beat = STILL;
    this.isPlaying = false;
    /** Whether time stands still although the playback is on, as while a menu is open. */
    this.isHeld = false;
    /** @type {{ from: number, stops: number[] } | undefined} The fast-forward: its first row, and where it rests. */
    this.hurry = undefined;
    this.frame = 0;
    this.toggle = button("▶ Play", () => (this.isPlaying ? this.pause() : this.play()), { class: "toggle" });
    this.speed = html("input", { type: "range", min: -2, max: 3, step: 0.25, value: 0, class: "speed" });
  }

  /** The part of the beat that is to be shown. With reduced motion, the picture changes only from row to row. */
  get part() {
    return wantsStillness() ? STILL : this.beat;
  }

  get isHurrying() {
    return this.isPlaying && this.hurriedMilliseconds() < STOP_MILLISECONDS;
  }

  /**
   * Plays the rows between these stops in fast motion. A jump ends that.
   * @param {number} from
   * @param {number[]} stops
   */
  hurryThrough(from, stops) {
    this.hurry = { from, stops: stops.toSorted((one, other) => one - other) };
  }

  /** How long the fast-forward lets the present row last. */
  hurriedMilliseconds() {
    const { from = 0, stops = [] } = this.hurry ?? {};
    const next = stops.find((stop) => stop > this.row);
    if (next === undefined) return Infinity;
    if (stops.includes(this.row)) return STOP_MILLISECONDS;
    const last = stops.findLast((stop) => stop < this.row);
    return HURRY_MILLISECONDS / Math.max(1, next - (last === undefined ? from : last + 1));
  }

  play() {
    if (this.row === this.rows().length - 1 && !this.isEndless) [this.row, this.beat] = [0, 0];
    this.isPlaying = true;
    this.toggle.textContent = "❚❚ Pause";
    let before = performance.now();
    const tick = () => {
      // The visitor has left the screen.
      if (!this.toggle.isConnected) return this.pause();
      this.frame = requestAnimationFrame(tick);
      const now = performance.now();
      if (!this.isHeld) this.advance(Math.min(now - before, FRAME_MILLISECONDS_MAX));
      before = now;
    };
    cancelAnimationFrame(this.frame);
    this.frame = requestAnimationFrame(tick);
  }

  pause() {
    cancelAnimationFrame(this.frame);
    this.isPlaying = false;
    this.toggle.textContent = "▶ Play";
  }

  /** @param {number} milliseconds */
  advance(milliseconds) {
    const { caption, note } = this.rows()[this.row];
    const usual = readingTime(`${caption} ${note}`) / 2 ** this.speed.valueAsNumber;
    const duration = Math.min(usual, this.hurriedMilliseconds());
    this.beat = Math.min(1, this.beat + milliseconds / duration);
    if (this.beat === 1 && this.row < this.rows().length - 1) [this.row, this.beat] = [this.row + 1, 0];
    else if (this.beat === 1 && !this.isEndless) this.pause();
    this.changed();
  }

  /** @param {number} row */
  jump(row) {
    this.hurry = undefined;
    [this.row, this.beat] = [Math.max(0, Math.min(this.rows().length - 1, row)), STILL];
    this.changed();
  }

  /** Goes back to before the first message of this beat has arrived. */
  rewindBeat() {
    this.beat = Math.min(this.beat, STILL);
  }
}
