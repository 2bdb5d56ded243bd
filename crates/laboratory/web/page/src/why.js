// Explains a step: the rules that it applies, the certificate that it rests on, and why that certificate is enough.

import { button, html, listed } from "./dom.js";
import { isComplete, isLiar } from "./model.js";
import { inWords, voteOf } from "./words.js";
/** @import { Arrow, Model, Scene, Tally } from "./types.ts" */

/**
 * @param {Model} model
 * @param {Scene} scene
 * @param {(step: number) => void} go
 */
export function why(model, scene, go) {
  const lies = [...scene.heard, ...scene.sent].filter((arrow) => arrow.truth);
  const [behind, tallies] = [
    certificateBehind(model, scene),
    scene.tallies.toSorted((one, other) => Number(isComplete(other)) - Number(isComplete(one))),
  ];
  const parts = [
    ...[...Map.groupBy(lies, (arrow) => arrow.text).values()].map((same) => explainLie(model, same)),
    ...[...new Set(scene.step.rules)].map((rule) => explainRule(model, rule)),
    ...(behind && !tallies.some(isComplete) ? [behind] : tallies.slice(0, 1)).map((tally) =>
      explainTally(model, scene, tally, go),
    ),
  ];
  const told = !behind && toldToExecute(model, scene);
  if (told) {
    const sentence = `${model.run.lanes[told.heard[0].from]} has said “${told.heard[0].text}”. `;
    parts.push(
      html(
        "p",
        {},
        sentence,
        button("Go there", () => go(told.number)),
      ),
    );
    parts.push(...told.step.rules.map((rule) => explainRule(model, rule)));
  }
  const nothing = html(
    "p",
    { class: "faint" },
    "No certificate or rule belongs to this step. A diamond in the diagram marks a step that completes a certificate.",
  );
  return parts.length > 0 ? parts : [nothing];
}

/**
 * @param {Model} model
 * @param {Arrow[]} same
 */
function explainLie({ run }, same) {
  const [{ from, text, truth }, to] = [same[0], listed(same.map((arrow) => run.lanes[arrow.to]))];
  const instead = truth?.length
    ? `A correct replica would have said “${truth.join("; ")}”.`
    : run.protocol === null
      ? "A faulty participant may say whatever it can sign, and something else to each receiver."
      : "A correct replica would have said nothing of this kind.";
  return html(
    "p",
    { class: "lie-note" },
    html("strong", {}, "A lie. "),
    `${run.lanes[from]} tells ${to} “${text}”. ${instead}`,
  );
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
 * The earlier step in which a replica was told the decision that it executes now.
 * @param {Model} model
 * @param {Scene} scene
 */
function toldToExecute({ scenes }, { number, step }) {
  const seq = parseInt(step.does.find(([verb]) => verb === "executes")?.[1] ?? "");
  return scenes.findLast(
    (it) =>
      it.number < number &&
      it.step.lane === step.lane &&
      it.step.rules.some((rule) => rule.startsWith("Learn")) &&
      it.heard[0]?.text.includes(` as number ${seq} `),
  );
}

/**
 * The earlier certificate that lets a replica execute, reply, or send its next vote.
 * @param {Model} model
 * @param {Scene} scene
 */
function certificateBehind({ certificates }, { number, step, sent }) {
  const own = certificates.filter((tally) => tally.lane === step.lane && tally.step <= number);
  const decisions = own.filter(({ vote }) => vote.kind === "COMMIT" || vote.kind === "accepted");
  const executed = step.does.find(([verb]) => verb === "executes");
  if (executed) {
    // The votes for a round name its last batch.
    const seq = parseInt(executed[1]);
    return decisions.findLast(({ vote }) => vote.seq === seq) ?? decisions.find((it) => it.step === number);
  }
  const commit = sent.map((arrow) => voteOf(arrow.text)).find((vote) => vote?.kind === "COMMIT");
  if (commit) return own.find(({ vote }) => vote.key === commit.key.replace("COMMIT", "PREPARE"));
  return sent.some((arrow) => arrow.kind === "NewView")
    ? own.findLast(({ vote }) => vote.kind === "VIEW-CHANGE")
    : undefined;
}

/**
 * @param {Model} model
 * @param {Scene} scene
 * @param {Tally} tally
 * @param {(step: number) => void} go
 */
function explainTally(model, scene, tally, go) {
  const { run } = model;
  const { vote, signers, need, lane } = tally;
  const count =
    need === null
      ? `acts on the messages of ${signers.length}`
      : `has ${signers.length} of the ${need} messages that it needs`;
  const chips = signers.map(([signer, step]) => {
    const lies = isLiar(run, scene, signer);
    const label = run.lanes[signer] + (signer === lane ? " itself" : lies ? " (faulty)" : "");
    return button(label, () => go(step), {
      class: `chip ${lies ? "lies" : ""}`,
      title: "Go to where this message is counted",
    });
  });
  return html(
    "div",
    { class: "certificate" },
    html(
      "p",
      {},
      html("strong", {}, isComplete(tally) ? "Certificate. " : "Not enough yet. "),
      `${run.lanes[lane]} ${count}: “${vote.key}”.`,
    ),
    html("p", {}, ...chips),
    isComplete(tally) && whyEnough(model, scene, tally),
  );
}

/**
 * @param {Model} model
 * @param {Scene} scene
 * @param {Tally} tally
 */
function whyEnough(model, scene, tally) {
  const { run } = model;
  const replicas = [...run.lanes.keys()].filter((lane) => run.lanes[lane].startsWith("r"));
  const lies = (/** @type {number} */ lane) => isLiar(run, model.scenes.at(-1) ?? scene, lane);
  const correct = (/** @type {number[]} */ lanes) => lanes.filter((lane) => !lies(lane)).map((lane) => run.lanes[lane]);
  if (tally.vote.kind === "SPECULATIVE") {
    const sentence = `Nobody has voted, so only the answers of all replicas are enough. Then any ${run.quorum} view-change messages include ${run.weak} true reports of this batch.`;
    return html("p", {}, sentence);
  }
  const own = tally.signers.map(([lane]) => lane);
  const other = tally.vote.isWeak || own.length < run.quorum ? undefined : partnerOf(model, tally);
  if (!other) {
    const names = correct(own);
    const shared = 2 * own.length - replicas.length;
    const general =
      !tally.vote.isWeak && shared > 0
        ? ` Any other ${own.length} of the ${replicas.length} replicas share at least ${shared} with them.`
        : "";
    return html(
      "p",
      {},
      names.length > 0
        ? `Among them, ${listed(names)} ${names.length > 1 ? "are" : "is"} correct.${general}`
        : "All of them are faulty.",
    );
  }
  const theirs = other.signers.map(([lane]) => lane);
  const shared = replicas.filter((lane) => own.includes(lane) && theirs.includes(lane));
  const row = (/** @type {string} */ label, /** @type {number[]} */ lanes) =>
    html(
      "tr",
      {},
      html("th", {}, label),
      ...replicas.map((lane) =>
        html(
          "td",
          { class: shared.includes(lane) ? "shared" : "" },
          lanes.includes(lane) ? (lies(lane) ? "✗" : "●") : "",
        ),
      ),
    );
  const names = correct(shared);
  const conclusion =
    names.length > 0
      ? `They share the correct ${names.length > 1 ? "replicas" : "replica"} ${listed(names)}. ${sharedMeans(model, tally, other)}`
      : shared.length > 0
        ? `They share only ${listed(shared.map((lane) => run.lanes[lane]))}, and no correct replica. So nothing keeps them from contradicting each other.`
        : "They share no replica. So nothing keeps them from contradicting each other.";
  return html(
    "div",
    {},
    html("p", {}, `Compare the quorum that ${run.lanes[other.lane]} has for “${other.vote.key}”:`),
    html(
      "table",
      { class: "quorums" },
      html("tr", {}, html("th"), ...replicas.map((lane) => html("th", {}, run.lanes[lane]))),
      row("this", own),
      row("other", theirs),
    ),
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
    return "A correct replica reports truthfully. The new leader learns of a decision only if this replica has a certificate for it.";
  }
  if (one.vote.value === other.vote.value) {
    // The design of a lesson may lack this rule.
    const rule = "A correct replica votes once in a view, so no quorum of this view can vote for another value.";
    return run.protocol === null ? "" : rule;
  }
  const [first, second] = [one, other].map(({ vote }) => / in (?:view |ballot )?([\d.]+)/.exec(vote.key)?.[1]);
  if (first === undefined || second === undefined) return "";
  return first === second
    ? "That does not help here, because this design lets a correct replica vote for both values."
    : "That excludes two values in one view or ballot. In a later one a correct replica votes again, so the change of leader has to protect the earlier decision.";
}

/** @param {Tally} tally */
function changesLeader({ vote }) {
  return /^(VIEW-CHANGE|promise)/.test(vote.key);
}

/**
 * The other quorum in the run that teaches most: one for a conflicting value, or one that changes the leader later.
 * @param {Model} model
 * @param {Tally} tally
 */
function partnerOf({ run, certificates }, tally) {
  const signers = (/** @type {Tally} */ it) =>
    it.signers
      .map(([lane]) => lane)
      .sort()
      .join();
  const others = certificates.filter((it) => it !== tally && !it.vote.isWeak && it.signers.length >= run.quorum);
  const sameSlot = others.filter(({ vote }) => vote.kind === tally.vote.kind && vote.seq === tally.vote.seq);
  const conflicting = sameSlot.filter(({ vote }) => vote.value !== tally.vote.value);
  const decides = (/** @type {Tally} */ it) =>
    run.steps[it.step].does.some(([verb]) => /^(executes|learns)/.test(verb));
  // In a lesson, the step that breaks agreement is compared with the decision that it contradicts.
  const contradicted = run.protocol === null && decides(tally) ? conflicting.find(decides) : undefined;
  return (
    contradicted ??
    (changesLeader(tally) ? others.findLast((it) => it.step < tally.step && !changesLeader(it)) : undefined) ??
    (run.protocol === null ? (conflicting.find((it) => it.step > tally.step) ?? conflicting.at(-1)) : conflicting[0]) ??
    others.find((it) => it.step > tally.step && changesLeader(it)) ??
    sameSlot.find((it) => signers(it) !== signers(tally))
  );
}
