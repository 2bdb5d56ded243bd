// Makes controls, and passes on the functions with which the status page makes elements.

import { html } from "../../../../server/commands/assets/dom.js";
export * from "../../../../server/commands/assets/dom.js";
/** @import { Attributes } from "../../../../server/commands/assets/dom.js" */

/**
 * @param {string} label
 * @param {() => void} action
 * @param {Attributes} attributes
 */
export function button(label, action, attributes = {}) {
  return html("button", { type: "button", click: action, ...attributes }, label);
}

/**
 * @param {[value: string, label: string][]} options
 * @param {string} chosen
 */
export function select(options, chosen) {
  return html(
    "select",
    {},
    ...options.map(([value, label]) => html("option", { value, selected: value === chosen }, label)),
  );
}

/** @param {unknown} error */
export function complaint(error) {
  const text = error instanceof Error ? error.message : String(error);
  return html("p", { class: "complaint", role: "alert" }, text.charAt(0).toUpperCase() + text.slice(1));
}
