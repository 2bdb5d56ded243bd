// Moves through the rows of a run in real time, at the speed that the visitor sets.

import { readingTime } from "./captions.js";
import { button, html } from "./dom.js";
import { FIRST_ARRIVAL } from "./ring.js";
/** @import { Row } from "./types.ts" */

/** The part of a beat at which a picture stands still: its messages are halfway. */
const STILL = FIRST_ARRIVAL * 0.7;
/** A longer time between two frames means that the page was not visible. */
const FRAME_MILLISECONDS_MAX = 250;
/** A fast-forward takes so long, however many rows it passes. */
const HURRY_MILLISECONDS = 2000;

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
    /** The rows before `until` last only so many milliseconds each. */
    this.hurry = { until: 0, milliseconds: 0 };
    this.frame = 0;
    this.toggle = button("▶ Play", () => (this.isPlaying ? this.pause() : this.play()), { class: "toggle" });
    this.speed = html("input", { type: "range", min: -2, max: 3, step: 0.25, value: 0, class: "speed" });
  }

  /** The part of the beat that is to be shown. With reduced motion, the picture changes only from row to row. */
  get part() {
    return wantsStillness() ? STILL : this.beat;
  }

  get isHurrying() {
    return this.isPlaying && this.row < this.hurry.until;
  }

  /**
   * Plays the rows before this row in fast motion. A jump ends that.
   * @param {number} row
   */
  hurryTo(row) {
    this.hurry = { until: row, milliseconds: HURRY_MILLISECONDS / Math.max(1, row - this.row) };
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
    const duration = this.isHurrying ? Math.min(usual, this.hurry.milliseconds) : usual;
    this.beat = Math.min(1, this.beat + milliseconds / duration);
    if (this.beat === 1 && this.row < this.rows().length - 1) [this.row, this.beat] = [this.row + 1, 0];
    else if (this.beat === 1 && !this.isEndless) this.pause();
    this.changed();
  }

  /** @param {number} row */
  jump(row) {
    this.hurry.until = 0;
    [this.row, this.beat] = [Math.max(0, Math.min(this.rows().length - 1, row)), STILL];
    this.changed();
  }

  /** Goes back to before the first message of this beat has arrived. */
  rewindBeat() {
    this.beat = Math.min(this.beat, STILL);
  }
}
