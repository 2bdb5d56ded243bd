// The field in which a script is edited. It numbers the lines, and marks the one that an error names.

import { html, refill } from "./dom.js";

export class ScriptEditor {
  /**
   * @param {string} script
   * @param {string} error What is wrong with the script, if anything.
   */
  constructor(script, error) {
    this.wrongLine = Number(/\bline (\d+):/i.exec(error)?.[1] ?? 0);
    this.numbers = html("pre", { class: "line-numbers", "aria-hidden": "true" });
    const input = () => {
      // After a change the number may belong to another line.
      this.wrongLine = 0;
      this.number();
    };
    const scroll = () => (this.numbers.scrollTop = this.field.scrollTop);
    const attributes = { rows: 10, wrap: "off", spellcheck: "false", "aria-label": "Script", input, scroll };
    /** @type {HTMLTextAreaElement} */
    this.field = html("textarea", attributes, script);
    this.element = html("div", { class: "editor" }, this.numbers, this.field);
    this.number();
    // A field cannot scroll before it is on the screen.
    new ResizeObserver((_, observer) => {
      observer.disconnect();
      this.revealWrongLine();
    }).observe(this.field);
  }

  number() {
    const all = this.field.value.split("\n").map((_, at) => `${at + 1}\n`);
    const wrong = all[this.wrongLine - 1];
    const before = all.slice(0, wrong ? this.wrongLine - 1 : 0).join("");
    const after = all.slice(wrong ? this.wrongLine : 0).join("");
    refill(this.numbers, before, wrong && html("mark", {}, wrong), after);
    this.field.setAttribute("aria-invalid", String(Boolean(wrong)));
  }

  revealWrongLine() {
    const mark = this.numbers.querySelector("mark");
    if (!mark) return;
    const lines = this.field.value.split("\n");
    const end = lines.slice(0, this.wrongLine).join("\n").length;
    this.field.focus({ preventScroll: true });
    this.field.setSelectionRange(end - lines[this.wrongLine - 1].length, end);
    this.field.scrollTop = mark.offsetTop - this.field.clientHeight / 2;
  }
}
