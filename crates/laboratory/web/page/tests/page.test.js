// Uses the laboratory's page in a headless browser, as a visitor would.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";
import { SYNOD, launch, save, serve } from "./browser.js";

const [browser, server] = await Promise.all([launch(), serve()]);
const folder = mkdtempSync(join(tmpdir(), "synod-page-"));
after(async () => {
  server.stop();
  await browser.close();
  rmSync(folder, { recursive: true });
});

/** Opens an address. The test fails if the page throws, or if its content security policy has to step in. */
async function open(t, url, options = {}) {
  const page = await browser.newPage(options);
  const errors = [];
  page.setDefaultTimeout(60_000);
  page.on("pageerror", (error) => errors.push(error.message));
  page.on("console", (message) => /Content Security Policy/.test(message.text()) && errors.push(message.text()));
  t.after(() => page.close().then(() => assert.deepEqual(errors, [])));
  await page.goto(url);
  return page;
}

const screen = (name) => `${server.url}#/${name}`;
const script = (...lines) => screen(`play?${new URLSearchParams({ script: lines.join("\n") })}`);

/** Waits until the element shows this text. */
const sees = (page, selector, text) => page.locator(selector).filter({ hasText: text }).first().waitFor();

/** Steps on until the caption has this text. */
async function stepTo(page, text) {
  await sees(page, ".caption", "Step");
  for (let steps = 0; !text.test(await page.locator(".caption").textContent()); steps++) {
    assert.ok(steps < 100, `no step says ${text}`);
    await page.keyboard.press("ArrowRight");
  }
}

/** Clicks the attacker's button for a command, and waits for the new run. */
async function attack(page, command) {
  const old = await page.locator(".viewer").elementHandle();
  await page.locator(`[data-command="${command}"]`).first().click();
  await old.waitForElementState("hidden");
  await sees(page, ".caption", "Step");
}

test("a lesson asks first, then draws the counterexample, and leads on", async (t) => {
  const page = await open(t, screen("course"));
  assert.equal(await page.locator(".chapters section").count(), 7);
  await page.getByText("Begin", { exact: true }).click();
  await page.locator(".choice").first().waitFor();
  assert.equal(await page.locator(".viewer").count(), 0);
  await page.locator(".choice").first().click();
  await sees(page, ".verdict", "Stuck");
  await sees(page, ".question", "The repair");
  await page.getByText("Next lesson").click();
  await sees(page, "h1", "A client accepts the first answer");
});

test("speculative answers count only if all replicas give them, and a log names batches and not rounds", async (t) => {
  const page = await open(t, screen("play/speculative-pbft/normal_case"));
  await stepTo(page, /is answered by all replicas/);
  await sees(page, ".certificate", /has 4 of the 4 messages that it needs: “SPECULATIVE REPLY/);
  await sees(page, ".replicas", "1: A accepted");
  await stepTo(page, /→ .*prepared/);
  await sees(page, ".certificate", /has 3 of the 3 messages that it needs: “PREPARE C/);
  await stepTo(page, /→ .*committed/);
  await sees(page, ".replicas", /1: A (committed|executed)2: B (committed|executed)/);
});

test("a backup counts the votes in the collector's certificate", async (t) => {
  const page = await open(t, screen("play/linear-pbft/normal_case"));
  await stepTo(page, /r1 gets PREPAREs of/);
  await sees(page, ".certificate", /r1 has 3 of the 3 messages that it needs: “PREPARE A/);
});

test("a decision shows its certificate, and the address brings the step back", async (t) => {
  const page = await open(t, screen("play"));
  await stepTo(page, /→ .*committed/);
  await sees(page, ".certificate", /has 3 of the 3 messages that it needs: “COMMIT A/);
  await sees(page, ".panel cite", "PBFT-OSDI99");
  const caption = await page.locator(".caption").textContent();
  await sees(await open(t, page.url()), ".caption", caption);
  await page.getByText("« Phase").click();
  assert.notEqual(await page.locator(".caption").textContent(), caption);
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
  await sees(page, ".certificate", "They share only r0 and r1, and no correct replica");
});

test("judging in the middle of a run does not call it stuck", async (t) => {
  const page = await open(t, screen("play/pbft/equivocating_primary?tab=attack"));
  await sees(page, ".caption", "Step");
  await attack(page, "release\\a wait 20000 ms\\a judge");
  await sees(page, ".verdict", "✓ Safe");
});

test("a lying leader of Paxos has two quorums that share only itself", async (t) => {
  const page = await open(t, screen("play/paxos/two_values"));
  await stepTo(page, /r0 gets accepted/);
  await sees(page, ".certificate", "They share only r0, and no correct replica");
});

test("a dropped proposal is drawn as lost", async (t) => {
  const page = await open(t, screen("play?tab=attack"));
  await stepTo(page, /sends PRE-PREPARE/);
  await attack(page, "drop PrePrepare r0>r3");
  await sees(page, ".caption", /lost: PRE-PREPARE .* to r3/);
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
    await page.getByLabel("Protocol").selectOption(protocol);
    await page.getByRole("spinbutton", { name: "n", exact: true }).fill("7");
    await page.getByRole("button", { name: "Start" }).click();
    await sees(page, ".verdict", new RegExp(`Safe.*${protocol}, n = 7`));
  }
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
    await stepTo(copy, /executes 1: put x = <\/script><img/);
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

test("no screen is wider than a telephone", async (t) => {
  const screens = { course: ".chapters", "lesson/shared-liars?answer=0": ".mark", play: ".mark", compare: ".mark" };
  for (const [name, selector] of Object.entries(screens)) {
    const page = await open(t, screen(name), { viewport: { width: 400, height: 800 }, colorScheme: "dark" });
    await page.locator(selector).first().waitFor();
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 400, name);
  }
});

test("of a long run only the visible rows are drawn", async (t) => {
  const requests = Array.from({ length: 40 }, (_, number) => `c0 put x = ${number}\nrun`);
  const page = await open(t, script("cluster pbft", ...requests));
  await sees(page, ".caption", /of \d{4}/);
  await page.keyboard.press("End");
  await sees(page, ".slot.executed", "40:");
  assert.ok((await page.locator(".row").count()) < 60);
});
