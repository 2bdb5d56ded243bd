// The two classic attacks on Paxos, each without and with the guard, side by side.

import { html } from "./dom.js";
import { glossary } from "./glossary.js";
import { namedRun } from "./source.js";
import { Viewer } from "./viewer.js";

const COMPARISONS = [
  {
    name: "safety",
    script: "two_values",
    text: "The leader proposes different values to different replicas. Plain Paxos believes the leader. With the guard, replicas sign their messages and show each other what the leader has proposed.",
  },
  {
    name: "liveness",
    script: "climb",
    text: "A faulty replica begins one higher ballot after the other, and proposes nothing. Plain Paxos follows it for ever. With the guard, a replica has to wait for its turn.",
  },
];

/** @param {string} name */
export async function compareScreen(name = "safety") {
  const comparison = COMPARISONS.find((it) => it.name === name);
  if (!comparison) throw new Error(`there is no attack “${name}” to compare; there are safety and liveness`);
  const sides = [
    ["paxos", "Without the guard"],
    ["guarded-paxos", "With the guard"],
  ].map(async ([protocol, title]) => {
    const viewer = new Viewer(await namedRun(`example/${protocol}/${comparison.script}`), {
      prefix: `${protocol}-`,
      kind: "side",
    });
    return html("div", {}, html("h2", {}, title), viewer.element);
  });
  const links = COMPARISONS.map((it) =>
    html(
      "a",
      { class: `action ${it === comparison ? "primary" : ""}`, href: `#/compare/${it.name}` },
      `The attack on ${it.name}`,
    ),
  );
  return [
    html("div", { class: "title" }, html("h1", {}, "Paxos with a guard and without"), html("p", {}, ...links)),
    html(
      "p",
      { class: "notice" },
      "Paxos is made for crashes. The guard is a layer around it that stops these two attacks, but not every attack: no protocol can with three replicas and one liar. “Safe” below speaks of this one run.",
    ),
    html("p", {}, comparison.text),
    html("div", { class: "sides" }, ...(await Promise.all(sides))),
    glossary(),
  ];
}
