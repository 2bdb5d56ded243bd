// Explains a step: the rules that it applies, the certificate that it rests on, and why that certificate is enough.

import { inWords } from "./captions.js";
import { button, html, listed } from "./dom.js";
import { isComplete, replicasOf } from "./states.js";
import { leaderWord } from "./views.js";
/** @import { Box, Flight, Model, Row, Tally } from "./types.ts" */

/**
 * @param {Model} model
 * @param {Row} row
 * @param {number} step The participant of this step is explained.
 * @param {(step: number) => void} go
 */
export function why(model, row, step, go) {
  const { run, verdict } = model;
  const box = row.boxes.find(({ lane }) => lane === run.steps[step].lane) ?? row.boxes[0];
  const choice = (/** @type {Box} */ it) =>
    button(run.lanes[it.lane], () => go(it.scenes[it.scenes.length - 1].number), {
      class: "chip",
      "aria-pressed": String(it === box),
    });
  const flights = box ? [...box.heard, ...box.sent] : [];
  const lies = flights.filter(({ truth }) => truth);
  const tally = box?.tallies.findLast(isComplete) ?? box?.tallies[0];
  const texts = [...new Set(box?.sent.filter(({ fate }) => fate !== "withheld").map(({ said }) => `“${said.text}”`))];
  const [note, isJudged] = [noteAt(model, row), verdict?.row === row.number && run.protocol !== null];
  return [
    note && html("p", { class: "comment" }, note),
    row.boxes.length > 0 && html("p", {}, "Explain ", ...row.boxes.map(choice)),
    ...[...Map.groupBy(lies, ({ said }) => said).values()].map((same) => explainLie(model, same)),
    tally && explainTally(model, tally, go),
    ...[...new Set(box?.rules)].map((rule) => explainRule(model, rule)),
    texts.length > 0 && html("p", { class: "faint" }, `In full, ${run.lanes[box.lane]} sends ${listed(texts)}.`),
    ...(isJudged ? run.broken : []).map(({ rule, sentence }) =>
      html("p", { class: "faint" }, `The checker of the rule ${rule} says: ${sentence}`),
    ),
  ];
}

/**
 * The last comment of the script before the command that causes a row.
 * @param {Model} model
 * @param {Row} row
 */
function noteAt({ run }, { end }) {
  const before = (run.script ?? "").split("\n").slice(0, end.step.cause?.[0] ?? 1);
  const comments = before.join("\n").match(/(^#.*\n?)+/gm);
  return comments?.at(-1)?.replace(/^# ?/gm, "").replaceAll("\n", " ");
}

/**
 * @param {Model} model
 * @param {Flight[]} same
 */
function explainLie({ run }, same) {
  const [{ from, said, truth }, to] = [same[0], listed(same.map((flight) => run.lanes[flight.to]))];
  const instead = truth?.length
    ? `A correct replica would have said “${truth.map(({ text }) => text).join("; ")}”.`
    : run.protocol === null
      ? "A faulty participant may say whatever it can sign, and something else to each receiver."
      : "A correct replica would have said nothing of this kind.";
  const sentence = `${run.lanes[from]} tells ${to} “${said.text}”. ${instead}`;
  return html("p", { class: "lie-note" }, html("strong", {}, "A lie. "), sentence);
}

/**
 * @param {Model} model
 * @param {string} rule
 */
function explainRule({ run }, rule) {
  const [, text, source] = /^([^[]*)(?:\[(.*)\])?/.exec(run.rules[rule] ?? "") ?? [];
  const isRefusal = rule.startsWith("Ignore") || rule.startsWith("Refuse");
  const name = html("strong", {}, `${isRefusal ? "Refusal" : "Rule"}: ${inWords(rule)}. `);
  return html("p", {}, name, text.trim(), source && html("cite", {}, ` ${source.replaceAll("] [", ", ")}`));
}

/**
 * @param {Model} model
 * @param {number} lane
 */
function isEverFaulty({ scenes }, lane) {
  return scenes[scenes.length - 1].states[lane].standing.lies;
}

/**
 * @param {Model} model
 * @param {Tally} tally
 * @param {(step: number) => void} go
 */
function explainTally(model, tally, go) {
  const { run } = model;
  const { vote, signers, need, lane } = tally;
  const chips = signers.map(([signer, step]) => {
    const lies = isEverFaulty(model, signer);
    const label = run.lanes[signer] + (signer === lane ? " itself" : lies ? " (faulty)" : "");
    return button(label, () => go(step), { class: `chip ${lies ? "lies" : ""}`, title: "Go to where this is counted" });
  });
  const count = `${run.lanes[lane]} has ${signers.length} ${vote.name} ${vote.subject}, and needs ${need}.`;
  return html(
    "div",
    { class: "certificate" },
    html("p", {}, html("strong", {}, isComplete(tally) ? "Enough. " : "Not enough yet. "), count),
    html("p", {}, ...chips),
    isComplete(tally) && whyEnough(model, tally),
  );
}

/**
 * @param {Model} model
 * @param {Tally} tally
 */
function whyEnough(model, tally) {
  const { run } = model;
  const replicas = replicasOf(run);
  const lies = (/** @type {number} */ lane) => isEverFaulty(model, lane);
  const correct = (/** @type {number[]} */ lanes) => lanes.filter((lane) => !lies(lane)).map((lane) => run.lanes[lane]);
  if (tally.vote.needs === "all") {
    const sentence = `Nobody has voted, so only the answers of all replicas are enough. Then any ${run.quorum} view-change messages include ${run.weak} true reports of this batch.`;
    return html("p", {}, sentence);
  }
  const own = tally.signers.map(([lane]) => lane);
  const other = tally.vote.needs === "weak" ? undefined : partnerOf(model, tally);
  if (!other) {
    const [names, shared] = [correct(own), 2 * own.length - replicas.length];
    const general =
      tally.vote.needs === "strong" && shared > 0
        ? ` Any other ${own.length} of the ${replicas.length} replicas share at least ${shared} with them.`
        : "";
    const sentence = `Among them, ${listed(names)} ${names.length > 1 ? "are" : "is"} correct.${general}`;
    return html("p", {}, names.length > 0 ? sentence : "All of them are faulty.");
  }
  const theirs = other.signers.map(([lane]) => lane);
  const shared = replicas.filter((lane) => own.includes(lane) && theirs.includes(lane));
  /** @type {(lanes: number[], lane: number) => HTMLElement} */
  const cell = (lanes, lane) =>
    html("td", { class: shared.includes(lane) ? "shared" : "" }, lanes.includes(lane) ? (lies(lane) ? "✗" : "●") : "");
  /** @type {(label: string, lanes: number[]) => HTMLElement} */
  const row = (label, lanes) => html("tr", {}, html("th", {}, label), ...replicas.map((lane) => cell(lanes, lane)));
  const names = correct(shared);
  const conclusion =
    names.length > 0
      ? `They share the correct ${names.length > 1 ? "replicas" : "replica"} ${listed(names)}. ${sharedMeans(model, tally, other)}`
      : shared.length > 0
        ? `They share only ${listed(shared.map((lane) => run.lanes[lane]))}, and no correct replica. So nothing keeps them from contradicting each other.`
        : "They share no replica. So nothing keeps them from contradicting each other.";
  const head = html("tr", {}, html("th"), ...replicas.map((lane) => html("th", {}, run.lanes[lane])));
  return html(
    "div",
    {},
    html("p", {}, `Compare the ${other.vote.name} that ${run.lanes[other.lane]} has, ${other.vote.subject}:`),
    html("table", { class: "quorums" }, head, row("this", own), row("other", theirs)),
    html("p", {}, conclusion),
  );
}

/**
 * What it is good for that two quorums share a correct replica.
 * @param {Model} model
 * @param {Tally} one
 * @param {Tally} other
 */
function sharedMeans({ run }, one, other) {
  if (changesLeader(one) || changesLeader(other)) {
    return `A correct replica reports truthfully. The new ${leaderWord(run)} learns of a decision only if this replica has a certificate for it.`;
  }
  if (one.said.phase === "reply" || one.said.value === null) return "";
  if (one.said.value === other.said.value) {
    // The design of a lesson may lack this rule.
    const rule = "A correct replica votes once in a view, so no quorum of this view can vote for another value.";
    return run.protocol === null ? "" : rule;
  }
  return one.said.view === other.said.view
    ? "That does not help here, because this design lets a correct replica vote for both values."
    : `That excludes two values in one view or ballot. In a later one a correct replica votes again, so the change of ${leaderWord(run)} has to protect the earlier decision.`;
}

/** @param {Tally} tally */
function changesLeader({ said }) {
  return said.phase === "view" && said.entries.length === 0;
}

/**
 * The other quorum in the run that teaches most: one for a conflicting value, or one that changes the leader.
 * @param {Model} model
 * @param {Tally} tally
 */
function partnerOf({ certificates }, tally) {
  const signers = (/** @type {Tally} */ it) => String(it.signers.map(([lane]) => lane).sort());
  const seqOf = (/** @type {Tally} */ it) => it.said.entries.at(-1)?.[0];
  const others = certificates.filter((it) => it !== tally && it.vote.needs === "strong");
  const votes = others.filter((it) => !changesLeader(it));
  if (changesLeader(tally)) return votes.findLast((it) => it.step < tally.step);
  const rivals = votes.filter((it) => it.vote.name === tally.vote.name && seqOf(it) === seqOf(tally));
  return (
    rivals.findLast((it) => it.said.value !== tally.said.value) ??
    others.find((it) => it.step > tally.step && changesLeader(it)) ??
    rivals.find((it) => it.vote.subject === tally.vote.subject && signers(it) !== signers(tally)) ??
    (tally.said.phase === "reply" ? votes.findLast((it) => it.step < tally.step) : undefined)
  );
}
