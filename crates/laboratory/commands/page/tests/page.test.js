// Uses the laboratory's page in a headless browser, as a visitor would.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";
import { SYNOD, launch, save, sees, serve, stepTo, visit } from "./browser.js";

const [browser, server] = await Promise.all([launch(), serve()]);
const folder = mkdtempSync(join(tmpdir(), "synod-page-"));
after(async () => {
  server.stop();
  await browser.close();
  rmSync(folder, { recursive: true });
});

const open = (...all) => visit(browser, ...all);
const screen = (name) => `${server.url}#/${name}`;
const script = (...lines) => screen(`play?${new URLSearchParams({ script: lines.join("\n") })}`);

/** Clicks the attacker's button for a command, and waits for the new run. */
async function attack(page, command) {
  const old = await page.locator(".viewer").elementHandle();
  await page.locator(`[data-command="${command}"]`).first().click();
  await old.waitForElementState("hidden");
  await sees(page, ".narration", "Step");
}

test("a lesson explains its words and asks first, then draws the counterexample, and leads on", async (t) => {
  const page = await open(t, screen("course"));
  await page.getByText("Begin at the beginning").click();
  await sees(page, ".words", "A correct replica follows the protocol");
  assert.equal(await page.locator(".viewer").count(), 0);
  await page.locator(".choice").first().click();
  await sees(page, ".banner", "Stuck");
  assert.equal(await page.locator(".arrow.reply, .arrow.arrives").count(), 7);
  assert.equal(await page.locator(".arrow.withheld").count(), 1);
  await sees(page, ".question", "The repair");
  await page.getByText("Next:").click();
  await sees(page, "h1", "A client accepts the first answer");
  assert.equal(await page.locator(".words", { hasText: "A correct replica follows" }).count(), 0);
});

test("the short path leads from its opening through six lessons to the summary", async (t) => {
  const page = await open(t, screen("course"));
  await page.getByText("Begin the short path").click();
  await page.getByText("Begin lesson 1").click();
  for (let lesson = 1; lesson <= 6; lesson++) {
    await sees(page, ".where", `From Raft to PBFT · lesson ${lesson} of 6`);
    await page.getByText("Skip the question").click();
    await page.locator(".banner").first().waitFor();
    await page.locator("a.primary").click();
  }
  await sees(page, "h1", "Summary");
  await page.getByText("Now attack a running cluster").click();
  await page.locator(".running").waitFor();
});

test("speculative answers count only if all replicas give them, and a log names batches and not rounds", async (t) => {
  const page = await open(t, screen("play/speculative-pbft/normal_case?view=ring"));
  await stepTo(page, /c0 has 4 equal answers/);
  await sees(page, ".certificate", /c0 has 4 equal answers SPECULATIVE REPLY.*needs 4/);
  await sees(page, ".slot.accepted", "A");
  await stepTo(page, /have 3 PREPAREs/);
  assert.deepEqual(await page.locator(".log").last().locator(".prepared").allTextContents(), ["A", "B"]);
});

test("a backup counts the votes in the collector's certificate", async (t) => {
  const page = await open(t, screen("play/linear-pbft/normal_case"));
  await stepTo(page, /r1, r2 and r3 have 3 PREPAREs/);
  await page.locator(".panel").getByText("r1", { exact: true }).first().click();
  await sees(page, ".certificate", /r1 has 3 PREPAREs for A/);
});

test("a decision shows its certificate, and the address brings the step back", async (t) => {
  const page = await open(t, screen("play"));
  await stepTo(page, /have 3 COMMITs/);
  await sees(page, ".certificate", /has 3 COMMITs for A as number 1 in view 0, and needs 3/);
  await sees(page, ".panel cite", "PBFT-OSDI99");
  const address = await page.evaluate(() => location.href);
  await sees(await open(t, address), ".narration", await page.locator(".narration").textContent());
});

test("one liar cannot fork PBFT, and two can", async (t) => {
  const page = await open(t, script("cluster pbft", "run"));
  await page.getByText("Play the attacker").click();
  await page.keyboard.press("End");
  await attack(page, "lie r0");
  await attack(page, "c0 put x = 1");
  await sees(page, ".verdict", /✓ Safe.*r0 is faulty/);
  await page.locator(".arrow.lie").first().waitFor({ state: "attached" });
  const old = await page.locator(".viewer").elementHandle();
  await page.goBack();
  await old.waitForElementState("hidden");
  await attack(page, "lie r1");
  await attack(page, "c0 put x = 1");
  await sees(page, ".verdict", /✗ Violated.*r0 and r1 are faulty/);
  await page.getByText("Go there").click();
  await page.getByText("Why?").click();
  await page.locator(".box.witness").last().click();
  await sees(page, ".certificate", "They share only r0 and r1, and no correct replica");
});

test("judging in the middle of a run does not call it stuck", async (t) => {
  const page = await open(t, screen("play/pbft/equivocating_primary?tab=attack"));
  await sees(page, ".narration", "Step");
  await attack(page, "release\\a settle\\a judge");
  await sees(page, ".verdict", "✓ Safe");
});

test("a fork of Paxos is between two correct replicas, whose quorums share only the liar", async (t) => {
  const page = await open(t, screen("play/paxos/two_values"));
  await sees(page, ".verdict", /r1 has executed A \(put\sx\s=\s1\), and r2 has executed B \(put\sx\s=\s2\)/);
  await page.getByText("Go there").click();
  await sees(page, ".narration", "Two correct replicas disagree");
  await page.locator(".box.witness").last().click();
  await sees(page, ".certificate", "They share only r0, and no correct replica");
});

test("a dropped proposal is drawn as lost", async (t) => {
  const page = await open(t, screen("play?tab=attack"));
  await stepTo(page, /r0 proposes/);
  await attack(page, "drop PrePrepare r0>r3");
  assert.equal(await page.locator(".arrow .cross").count(), 1);
});

test("the guard stops both attacks on Paxos", async (t) => {
  for (const [name, verdict] of Object.entries({ safety: "Violated", liveness: "Stuck" })) {
    const page = await open(t, screen(`compare/${name}`));
    await sees(page, ".sides > :first-child .verdict", verdict);
    await sees(page, ".sides > :last-child .verdict", "Safe");
  }
});

test("the form starts a cluster of each protocol", async (t) => {
  for (const protocol of ["pbft", "byzantine-paxos", "paxos"]) {
    const page = await open(t, screen("play"));
    await page.getByText("Another cluster").click();
    await page.getByLabel("Protocol").selectOption(protocol);
    await page.getByRole("spinbutton", { name: "n", exact: true }).fill("7");
    await page.getByRole("button", { name: "Start", exact: true }).click();
    await sees(page, ".verdict", new RegExp(`Safe.*${protocol}: n = 7`));
  }
});

test("the form offers attacks only for a liar, in groups, and says what the chosen one does", async (t) => {
  const page = await open(t, screen("play"));
  await page.getByText("Another cluster").click();
  assert.equal(await page.locator(".tools .attack").count(), 0);
  await page.getByRole("spinbutton", { name: "Liars" }).fill("1");
  assert.ok((await page.locator(".attack optgroup").count()) > 5);
  await page.locator(".attack select").selectOption({ label: "Misquotes correct replicas" });
  await sees(page, ".attack", "frame: The corrupted replicas present");
});

test("what a run contains stays text, also in the files that work without a server", async (t) => {
  const markup = "</script><img/src=x/onerror=alert(1)>";
  const lines = ["cluster pbft", `c0 put x = ${markup}`, "run"];
  const [saved, exported, picture, source] = ["a.html", "b.html", "c.svg", "d.txt"].map((name) => join(folder, name));
  const page = await open(t, script(...lines));
  await save(page, "Save as HTML", saved);
  await save(page, "Save as SVG", picture);
  writeFileSync(source, lines.join("\n"));
  execFileSync(SYNOD, ["lab", "export", source, "--out", exported]);
  for (const file of [saved, exported]) {
    const copy = await open(t, pathToFileURL(file).href, { offline: true });
    await stepTo(copy, /execute A \(put x = <\/script><img/);
    assert.equal(await copy.locator("img").count(), 0);
  }
  const drawing = await open(t, pathToFileURL(picture).href, { offline: true });
  assert.equal(await drawing.locator("parsererror, img").count(), 0);
  assert.ok((await drawing.locator(".arrow").count()) > 20);
});

test("a wrong address says what is wrong", async (t) => {
  const wrong = [
    [screen("nowhere"), "no screen “nowhere”"],
    [screen("lesson/<b>"), "no lesson"],
    [screen("play?packed=AAAA"), "damaged or cut off"],
    [script("cluster pbft", "explode r0"), "line 2"],
    [script("synod-trace 99"), "trace is wrong"],
  ];
  for (const [url, text] of wrong) await sees(await open(t, url), ".complaint", text);
});

test("of a long run only the visible rows are drawn", async (t) => {
  const requests = Array.from({ length: 40 }, (_, number) => `c0 put x = ${number}\nrun`);
  const page = await open(t, script("cluster pbft", ...requests));
  await sees(page, ".narration", "of 240");
  await page.keyboard.press("End");
  await sees(page, ".rows", /put\sx\s=\s39/);
  assert.ok((await page.locator(".row").count()) < 20);
});
