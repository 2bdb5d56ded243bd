// The mode for the lecture hall: one thing fills the screen, and a presenter's two keys lead on and back.

import { button } from "./dom.js";
import { addressWith, place } from "./source.js";

export function isInHall() {
  return place().parameters.has("hall");
}

export function hallButton() {
  const enter = () => {
    location.hash = addressWith({ hall: "1", step: null });
    // Without the permission, the picture still fills the window.
    document.documentElement.requestFullscreen?.().catch(() => {});
  };
  return button("Lecture hall", enter, {
    class: "to-hall",
    title: "Fill the screen. Page Down and Page Up lead on and back.",
  });
}

export function leaveHall() {
  if (isInHall()) location.hash = addressWith({ hall: null, slide: null, step: null });
  if (document.fullscreenElement) void document.exitFullscreen();
}

/**
 * Follows the link to the next or the previous slide, if the screen has one.
 * @param {number} direction
 */
export function turnSlide(direction) {
  const link = document.querySelector(`main:not([aria-busy]) a[rel=${direction > 0 ? "next" : "prev"}]`);
  const back = place().parameters.get("back");
  if (link instanceof HTMLAnchorElement) link.click();
  // The running cluster closes the course, and has no links of its own.
  else if (direction < 0 && back?.startsWith("#/lesson/")) location.hash = back;
}
