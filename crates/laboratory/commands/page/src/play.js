// Free play: the visitor chooses a cluster and an attack, opens an example or a file, or writes a script.

import { AttackChoice } from "./attack.js";
import { button, complaint, html, refill, select } from "./dom.js";
import { ScriptEditor } from "./editor.js";
import { glossary } from "./glossary.js";
import { NO_SIMULATOR, canSimulate, goToRun, namedRun, simulate, textIn } from "./source.js";
import { Viewer } from "./viewer.js";
/** @import { Catalogue, Place, Run } from "./types.ts" */

/**
 * @param {Catalogue} catalogue
 * @param {Place} place
 */
export async function playScreen(catalogue, { path, parameters }) {
  const text = await textIn(parameters);
  const example = path.slice(1).join("/") || "pbft/normal_case";
  /** @type {Run | HTMLElement} */
  const run = await (text === null ? namedRun(`example/${example}`) : simulate(text)).catch(complaint);
  const script =
    run instanceof Element ? (text ?? "") : (run.script ?? (run.fingerprint && text?.startsWith("seed") ? text : ""));
  const examples = select(
    [["", "choose…"], ...catalogue.examples.map(({ id, title }) => /** @type {[string, string]} */ ([id, title]))],
    text === null ? example : "",
  );
  examples.addEventListener("change", () => (location.hash = `#/play/${examples.value}`));
  const editor = new ScriptEditor(script, run instanceof Element ? run.textContent : "");
  const trouble = html("div");
  const open = (/** @type {string} */ chosen, more = {}) =>
    void goToRun(chosen, more).catch((error) => refill(trouble, complaint(error)));
  const file = html("input", {
    type: "file",
    change: () =>
      void file.files?.[0]
        ?.slice(0, 9 << 20)
        .text()
        .then(open),
  });
  const tools = canSimulate() && [
    html("details", {}, html("summary", {}, "Another cluster"), clusterForm(catalogue, script)),
    html(
      "details",
      { open: run instanceof Element || parameters.has("editor") },
      html("summary", {}, "The script of this run"),
      editor.element,
      html(
        "p",
        {},
        button("Run this script", () => open(editor.field.value, { editor: "open" })),
      ),
    ),
  ];
  return [
    html(
      "div",
      { class: "form" },
      html("label", {}, "Example ", examples),
      tools && html("label", {}, "Script or trace ", file),
    ),
    tools ? html("div", { class: "tools" }, ...tools) : html("p", { class: "faint" }, `Note: ${NO_SIMULATOR}.`),
    trouble,
    run instanceof Element ? run : new Viewer(run).element,
    glossary(),
  ];
}

/**
 * The form for a new cluster. It begins as the cluster of this script is.
 * @param {Catalogue} catalogue
 * @param {string} script
 */
function clusterForm({ protocols }, script) {
  const line = /^\s*cluster ([\w-]+)(.*)$/m.exec(script) ?? ["", "pbft", ""];
  const option = (/** @type {string} */ name) => new RegExp(`${name} = ([^,]+)`).exec(line[2])?.[1];
  const number = (/** @type {number} */ value, /** @type {number} */ min) =>
    html("input", { type: "number", min, max: 13, value });
  const protocol = select(
    protocols.filter(({ name }) => name !== "guarded-paxos").map(({ name }) => [name, name]),
    line[1].replace("guarded-", ""),
  );
  const guard = html("input", { type: "checkbox", checked: line[1] === "guarded-paxos" });
  const chosen = () =>
    protocols.find(
      ({ name }) => name === (protocol.value === "paxos" && guard.checked ? "guarded-paxos" : protocol.value),
    ) ?? protocols[0];
  const [replicas, faults] = [
    number(Number(option("replicas") ?? chosen().replicas), 1),
    number(Number(option("faults") ?? 1), 0),
  ];
  const liars = number(option("liars")?.split(" ").length ?? 0, 0);
  const seed = html("input", { type: "number", min: 0, value: 1 });
  const offered = html("div");
  let attack = new AttackChoice(chosen().name, [option("attack") ?? "equivocate"]);
  const offerAttacks = () => {
    attack = new AttackChoice(chosen().name, [attack.name, "equivocate", "two-values"]);
    // Without a liar there is no attack to choose.
    refill(offered, liars.valueAsNumber > 0 && attack.element);
    guard.disabled = protocol.value !== "paxos";
  };
  offerAttacks();
  guard.addEventListener("change", offerAttacks);
  liars.addEventListener("input", offerAttacks);
  protocol.addEventListener("change", () => {
    replicas.value = String(chosen().replicas);
    offerAttacks();
  });
  const start = () => {
    const names = Array.from({ length: Math.min(liars.valueAsNumber || 0, 13) }, (_, id) => `r${id}`).join(" ");
    const cluster = `cluster ${chosen().name}, replicas = ${replicas.value}, faults = ${faults.value}`;
    const lines = names
      ? [
          `${cluster}, clients = 2, liars = ${names}, attack = ${attack.name}`,
          "c0 put x = 1",
          "c1 put x = 2",
          "run",
          "wait 1000 ms",
        ]
      : [cluster, "run", "c0 put x = 1", "run"];
    void goToRun(lines.join("\n"));
  };
  const startSeed = () => {
    const name = liars.valueAsNumber > 0 ? attack.name : "none";
    void goToRun(`seed ${seed.value}, protocol = ${chosen().name}, attack = ${name}`);
  };
  /** @type {[string, HTMLElement][]} */
  const fields = [
    ["Protocol", protocol],
    ["Guard", guard],
    ["n", replicas],
    ["f", faults],
    ["Liars", liars],
  ];
  return html(
    "div",
    {},
    html("div", { class: "form" }, ...fields.map(([label, field]) => html("label", {}, `${label} `, field))),
    offered,
    html(
      "div",
      { class: "form" },
      button("Start", start, { class: "primary" }),
      html("label", {}, "Or let chance decide the faults, in a cluster of the usual size. Seed ", seed),
      button("Run this seed", startSeed),
    ),
  );
}
