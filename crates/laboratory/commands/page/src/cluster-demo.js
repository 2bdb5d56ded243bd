// The buttons of the demo. Each sends a line to the demo's prompt, and the answers are shown as a terminal would.

import { ClusterView } from "../../../../server/commands/assets/cluster.js";
import { button, html, refresh } from "./dom.js";
import { ask, embedded, place, remember } from "./source.js";
/** @import { AttackGroup, Faults } from "../../../../server/commands/assets/cluster-types.ts" */

const DEMO_ANSWERS_MAX = 30;

/** The lie that is chosen at first. Most lies show only at the primary, and this one shows at any replica. */
const FIRST_LIE = "lying-replies";

/** The secret of the demo's address, which outlasts a visit to the other screens. */
let demoSecret = embedded.has_cluster ? keptSecret() : null;

/** The addresses of the other screens have no secret, because they are shared. So the tab keeps it over a reload. */
function keptSecret() {
  const given = place().parameters.get("secret");
  try {
    if (given) sessionStorage.setItem("secret", given);
    return sessionStorage.getItem("secret");
  } catch {
    // A browser may forbid all storage.
    return given;
  }
}

export function clusterScreen() {
  demoSecret = keptSecret() ?? demoSecret;
  if (demoSecret) remember("secret", demoSecret);
  return [new ClusterView(demoSecret, DemoPanel).element];
}

class DemoPanel {
  #answers = html("div", { class: "live-answers", role: "log", "aria-label": "Answers", tabindex: 0 });
  /** @type {Faults | null} */
  #faults = null;
  /** @type {{ kill: HTMLElement, lie: HTMLElement, cut: HTMLElement, done: HTMLElement }[]} */
  #rows = [];
  #secret;

  /**
   * @param {string} secret
   * @param {AttackGroup[]} groups
   * @param {number} count How many replicas there are.
   */
  constructor(secret, groups, count) {
    this.#secret = secret;
    const attacks = groups.flatMap((group) => group.attacks);
    const option = (/** @type {AttackGroup["attacks"][0]} */ { name, title }) =>
      html("option", { value: name, selected: name === FIRST_LIE }, title);
    const options = groups.map((group) => html("optgroup", { label: group.title }, ...group.attacks.map(option)));
    const attack = html("select", {}, ...options);
    const tells = html("p", { class: "live-note" });
    const explain = () => (tells.textContent = attacks.find(({ name }) => name === attack.value)?.tells ?? "");
    attack.addEventListener("change", explain);
    explain();
    const rows = Array.from({ length: count }, (_, id) => this.#row(id, attack));
    const heal = button("Heal all", () => void this.#send("\\heal"), { class: "primary" });
    this.#answers.append(html("p", { class: "faint" }, "Each button types a command at the demo's prompt."));
    this.element = html(
      "section",
      { class: "live-card live-demo" },
      html(
        "div",
        {},
        html("h2", {}, "Break it"),
        html("div", { class: "live-rows" }, ...rows),
        html("div", { class: "live-form" }, html("label", {}, "The lie ", attack), heal),
        tells,
      ),
      html("div", { class: "live-use" }, html("h2", {}, "Use it"), ...this.#store(), this.#answers),
    );
  }

  /**
   * Changes the buttons in place, so that none loses the focus.
   * @param {Faults} faults
   */
  show(faults) {
    this.#faults = faults;
    faults.replicas.forEach(({ runs, lie, is_apart }, id) => {
      const row = this.#rows[id];
      for (const [element, label] of /** @type {const} */ ([
        [row.kill, runs ? "Kill" : "Start"],
        [row.lie, "Lie"],
        [row.cut, "Cut off"],
      ])) {
        if (element.textContent !== label) element.textContent = label;
        element.setAttribute("aria-label", `${label}: replica ${id}`);
      }
      row.cut.toggleAttribute("disabled", is_apart);
      row.cut.hidden = !faults.can_cut || faults.replicas.length === 1;
      refresh(row.done, [!runs && "killed", lie, is_apart && "cut off"].filter(Boolean).join(", "));
    });
  }

  /**
   * @param {number} id
   * @param {HTMLSelectElement} attack
   */
  #row(id, attack) {
    const apart = () => this.#faults?.replicas.flatMap(({ is_apart }, it) => (is_apart || it === id ? [it] : []));
    const row = {
      kill: button("Kill", () => void this.#send(`\\${this.#faults?.replicas[id].runs ? "kill" : "start"} ${id}`)),
      lie: button("Lie", () => void this.#send(`\\lie ${id} ${attack.value}`)),
      cut: button("Cut off", () => void this.#send(`\\partition ${apart()?.join(" ")}`)),
      done: html("span", { class: "live-told" }),
    };
    this.#rows.push(row);
    return html("div", {}, html("strong", {}, String(id)), ...Object.values(row));
  }

  #store() {
    const [key, value] = ["hello", "world"].map((text) => html("input", { value: text, maxlength: 500 }));
    const quoted = (/** @type {HTMLInputElement} */ { value: word }) =>
      /^[\w./:-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
    const steady = html("input", { type: "checkbox" });
    const latest = html("span", { class: "live-note" });
    let [writes, isWriting] = [0, false];
    steady.addEventListener("change", async () => {
      if (isWriting) return;
      for (isWriting = true; steady.checked && steady.isConnected; await new Promise((go) => setTimeout(go, 250))) {
        latest.textContent = latest.title = await this.#answerTo(`put counter ${++writes}`);
      }
      [isWriting, latest.textContent] = [false, ""];
    });
    return [
      html("div", { class: "live-form" }, html("label", {}, "Key ", key), html("label", {}, "Value ", value)),
      html(
        "div",
        { class: "live-form" },
        button("Put", () => void this.#send(`put ${quoted(key)} ${quoted(value)}`)),
        button("Get", () => void this.#send(`get ${quoted(key)}`)),
        button("Delete", () => void this.#send(`del ${quoted(key)}`)),
      ),
      html("div", { class: "live-steady" }, html("label", {}, steady, " Keep writing"), latest),
    ];
  }

  /** @param {string} line */
  async #send(line) {
    const answer = html("samp", {}, "waiting…");
    this.#answers.append(html("p", {}, html("kbd", {}, `synod> ${line}`), answer));
    if (this.#answers.children.length > DEMO_ANSWERS_MAX) this.#answers.firstChild?.remove();
    this.#answers.scrollTop = this.#answers.scrollHeight;
    answer.textContent = await this.#answerTo(line);
    this.#answers.scrollTop = this.#answers.scrollHeight;
  }

  /**
   * @param {string} line
   * @returns {Promise<string>}
   */
  #answerTo(line) {
    return ask("cluster", `${this.#secret} ${line}`).then(
      (said) => said.trimEnd(),
      (error) => `${error.message}; open the address that the demo has printed`,
    );
  }
}
