// The mode for the lecture hall: one thing fills the screen, and a presenter's two keys lead on and back.

import { button, html } from "./dom.js";
import { addressWith, place } from "./source.js";

export function isInHall() {
  return place().parameters.has("hall");
}

/** The parameter that keeps the step for the next visit to the hall. A lesson's page has steps of its own. */
function stepOutsideHall() {
  return place().path[0] === "lesson" ? "slide-step" : "step";
}

export function hallButton() {
  const enter = () => {
    const step = place().parameters.get(stepOutsideHall());
    location.hash = addressWith({ hall: "1", step, "slide-step": null });
    // Without the permission, the picture still fills the window.
    document.documentElement.requestFullscreen?.().catch(() => {});
  };
  return button("Lecture hall", enter, {
    class: "to-hall",
    title: "Fill the screen. Page Down and Page Up lead on and back.",
  });
}

export function leaveHall() {
  const step = place().parameters.get("step");
  if (isInHall()) location.hash = addressWith({ hall: null, step: null, [stepOutsideHall()]: step });
  if (document.fullscreenElement) void document.exitFullscreen();
}

/**
 * @param {string} lesson
 * @param {string} query It keeps the address on the same path.
 * @param {string} slide
 */
export function slideAddress(lesson, query, slide) {
  return `#/lesson/${lesson}?${query}&hall=1&slide=${slide}`;
}

/** @param {string} text */
export function slideNumber(text) {
  return html("div", { class: "slide-number" }, text);
}

/**
 * The foot of a slide, with the links that the presenter's keys follow.
 * @param {{ back?: string, next?: string }} addresses
 * @param {...Node} more
 */
export function turns({ back, next }, ...more) {
  return html(
    "div",
    { class: "turns" },
    back && html("a", { rel: "prev", href: `${back}&step=last` }, "‹ back"),
    next && html("a", { rel: "next", href: next }, "next ›"),
    ...more,
  );
}

/**
 * The foot of a slide that could not be made. Both of the presenter's keys ask for that slide again.
 * @param {() => void} retry
 */
export function retries(retry) {
  const click = (/** @type {Event} */ event) => {
    event.preventDefault();
    retry();
  };
  return html("div", { class: "turns" }, html("a", { rel: "prev next", href: location.hash, click }, "try again"));
}

/**
 * Follows the link to the next or the previous slide, if the screen has one.
 * @param {number} direction
 */
export function turnSlide(direction) {
  const link = document.querySelector(`main:not([aria-busy]) a[rel~=${direction > 0 ? "next" : "prev"}]`);
  const back = place().parameters.get("back");
  if (link instanceof HTMLAnchorElement) link.click();
  // The summary offers the running cluster, which has no links of its own.
  else if (direction < 0 && back?.startsWith("#/summary")) location.hash = back;
}
