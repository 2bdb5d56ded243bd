// What the page says of simulated runs is true. The variable SEEDS widens the search.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { serve } from "./browser.js";
import { falseSentences } from "./claims.js";
import { branched, commandsToLie, explainLiars, laboratoryAt, modelOf, requests } from "./runs.js";

const SEEDS = Number(process.env.SEEDS ?? 3);
const CLICKS = 4;
const FORKING = ["equivocate", "split-offers", "two-values"];
const MISDEED = /lies by|against the rules|withholds|invalid message/;

const server = await serve();
after(() => server.stop());
const { protocols, cluster, simulate } = await laboratoryAt(server.url);
const play = async (lines) => modelOf(await simulate(lines), false);
const attacksOn = (protocol) => protocol.attacks.flatMap(({ attacks }) => attacks);
const named = (name) => protocols.find((it) => it.name === name);
const storyOf = ({ rows }) => rows.map(({ caption }) => caption).join("\n");
const lying = (protocol, replica, attack, rest = requests(1, 2)) =>
  play([`${cluster(protocol)}, attack = ${attack}`, ...requests(0), ...commandsToLie(replica, attack), ...rest]);

/** A function that picks from a list, by a sequence of numbers that the seed determines. */
function picker(seed) {
  let state = Math.imul(seed + 1, 0x9e3779b1);
  return (list) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return list[Math.floor((state / 2 ** 32) * list.length)];
  };
}

/** The commands of some click that the running cluster offers at a row. */
function click({ lanes }, { end }, attack, pick) {
  const replicas = lanes.filter((name) => name.startsWith("r"));
  const name = pick(replicas);
  const { lies, is_down } = end.states[lanes.indexOf(name)].standing;
  const link = [name, pick(replicas.filter((other) => other !== name))].sort().join(" ");
  const rewire = [`${end.cuts.includes(link) ? "mend" : "cut"} ${link}`];
  if (lies) return rewire;
  // With some attacks, more than f liars keep each other busy until the simulator gives up.
  const mayLie = FORKING.includes(attack) || !end.states.some(({ standing }) => standing.lies);
  return is_down ? [`start ${name}`] : pick([rewire, [`crash ${name}`], mayLie ? commandsToLie(name, attack) : rewire]);
}

for (const [number, protocol] of protocols.entries()) {
  test(`${protocol.name}: no caption is false, wherever the visitor clicks`, async () => {
    const opening = await play([cluster(protocol), ...requests(1, 2)]);
    for (let seed = 0; seed < SEEDS; seed++) {
      const pick = picker(seed * protocols.length + number);
      const attack = pick(attacksOn(protocol).filter(({ name }) => seed % 3 > 0 || FORKING.includes(name))).name;
      for (let [model, from, clicks] = [opening, 0, 0]; clicks < CLICKS; clicks++) {
        const row = pick(model.rows.slice(from, from + 10));
        const lines = branched(model, row, click(model.run, row, attack, pick), attack);
        model = await play([...lines, "wait 250 ms", ...requests(10 + clicks)]);
        assert.deepEqual(falseSentences(model), [], `seed ${seed}: ${falseSentences(model)}\n${model.run.script}`);
        from = model.scenes.find(({ step }) => step.cause?.[0] === lines.length).row;
      }
    }
  });

  test(`${protocol.name}: every attack of a primary or a backup is told, or the page says what it waits for`, async () => {
    const wrong = [];
    for (const { name, tells } of attacksOn(protocol)) {
      for (const replica of ["r0", "r1"]) {
        const model = await lying(protocol, replica, name);
        const advice = explainLiars(model, model.rows.at(-1), protocol);
        const isTold = model.verdict || MISDEED.test(storyOf(model));
        const isWaiting = advice.startsWith("No lie");
        const isExcused = isWaiting && !advice.includes(tells) && !(replica === "r0" && /liar leads/.test(advice));
        const isRight = (isTold ? !isWaiting : isExcused) && !(model.verdict && /fails/.test(advice));
        wrong.push(
          ...[...falseSentences(model), ...(isRight ? [] : [advice])].map((it) => `${name}, ${replica}: ${it}`),
        );
      }
    }
    assert.deepEqual(wrong, []);
  });
}

test("an attack that waits for an occasion shows when that comes", async () => {
  const newLeader = [...requests(1), "crash r0", ...requests(2), "wait 2000 ms"];
  const unseen = [];
  for (const [protocol, replica, attack, occasion] of [
    ["pbft", "r1", "equivocate", newLeader],
    ["pbft", "r1", "false-checkpoints", requests(1, 2, 3, 4)],
    ["pbft", "r0", "leave-gap", [...requests(1), "wait 500 ms"]],
    ["pbft", "r0", "poison-state", ["crash r3", ...requests(1, 2, 3, 4, 5), "start r3", "wait 2000 ms"]],
    ["paxos", "r1", "lying-replies", newLeader],
    ["paxos", "r2", "hide-votes", newLeader],
    ["paxos", "r2", "invent-votes", newLeader],
  ]) {
    if (!MISDEED.test(storyOf(await lying(named(protocol), replica, attack, occasion)))) unseen.push(attack);
  }
  assert.deepEqual(unseen, []);
});

test("the page never says that an attack waits for the liar to lead while the liar leads", async () => {
  const protocol = named("pbft");
  const adviceOn = async (replica, rest) => {
    const model = await lying(protocol, replica, "equivocate", rest);
    const row = model.rows.find(({ caption }) => caption.includes("becomes faulty"));
    return explainLiars(model, row, protocol);
  };
  assert.match(await adviceOn("r0", requests(1)), /The first one comes in the next step/);
  assert.match(await adviceOn("r0", []), /The liar leads, and waits/);
  assert.match(await adviceOn("r1", requests(1)), /only while the liar leads/);
});

test("a second replica behind the guard can be made to lie later", async () => {
  const model = await lying(named("guarded-paxos"), "r1", "climb", ["wait 250 ms", "lie r0", ...requests(1)]);
  assert.match(storyOf(model), /r0 becomes faulty/);
  assert.deepEqual(
    model.run.broken.filter(({ rule }) => rule === "Assertions"),
    [],
  );
});

test("the check notices a wrong order, subject, value, count, receiver or accusation", async () => {
  const model = await play([
    `${cluster(named("pbft"))}, attack = equivocate`,
    ...requests(1),
    "lie r0",
    ...requests(2),
  ]);
  assert.deepEqual(falseSentences(model), []);
  for (const [truth, falsehood] of [
    [/have 3 COMMITs, (execute A \(.*?\))/, "$1, have 3 COMMITs"],
    ["and send COMMIT", "crash, and send COMMIT"],
    ["r0 proposes", "r1 proposes"],
    ["COMMIT for A", "COMMIT for B"],
    ["have 3 PREPAREs", "have 5 PREPAREs"],
    ["to r1 but", "to r3 but"],
    ["proposes the batch A as number 1", "lies by sending “PRE-PREPARE A” to r1"],
    ["proof that r0", "proof that r3"],
  ]) {
    const rows = model.rows.map((row) => ({ ...row, caption: row.caption.replace(truth, falsehood) }));
    assert.notDeepEqual(falseSentences({ ...model, rows }), [], falsehood);
  }
});

test("rounds are named after their batches, and a primary that splits its offers is exposed and replaced", async () => {
  const protocol = named("speculative-pbft");
  const model = await play([cluster(protocol), ...requests(1, 2)]);
  assert.match(storyOf(model), /COMMIT for \[A\].*execute A.*COMMIT for \[B\].*execute B/s);
  assert.equal(storyOf(modelOf(model.run, false)), storyOf(model));
  const story = storyOf(await lying(protocol, "r0", "split-offers"));
  assert.match(story, /“OFFER B” to r1 but “OFFER C” to r2 and r3.*proof that r0 is faulty.*announces view 1/s);
});
