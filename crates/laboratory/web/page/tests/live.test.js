// The running cluster that the page opens on.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { interfere, launch, sees, serve, stepTo, visit } from "./browser.js";

const [browser, server] = await Promise.all([launch(), serve()]);
after(async () => {
  server.stop();
  await browser.close();
});

const still = (t, query = "") => visit(browser, t, `${server.url}#/live?${query}`, { reducedMotion: "reduce" });

test("the page opens on a cluster in which messages travel and logs grow", async (t) => {
  const page = await visit(browser, t, server.url);
  const message = await page.locator(".message").first().elementHandle();
  const before = await message.getAttribute("transform");
  await page.waitForFunction(([it, old]) => it.getAttribute("transform") !== old || !it.isConnected, [message, before]);
  await page.locator(".speed").fill("3");
  // The run in the page has three requests, so the fourth shows that the run grows.
  await sees(page, ".slot.executed", "D");
});

test("with reduced motion nothing moves by itself, and both views show the same step", async (t) => {
  const page = await still(t);
  await stepTo(page, /vote for A with PREPARE/);
  await page.reload();
  await sees(page, ".toggle", "Play");
  await stepTo(page, /vote for A with PREPARE/);
  assert.equal(await page.locator(".message").count(), 9);
  assert.equal(await page.locator(".quorum .cast").count(), 6);
  await page.getByText("Diagram").click();
  await page.locator('[data-row="2"] .row.current').waitFor();
});

test("the cluster replaces a crashed primary, which catches up later", async (t) => {
  const page = await still(t);
  await interfere(page, "r0", "Crash it", /r0 crashes/);
  await stepTo(page, /r1 has 3 VIEW-CHANGEs/);
  await stepTo(page, /accepts the result/);
  await sees(page, ".ring .primary", "r1");
  await interfere(page, "r0", "Start it again", /r0 starts again/);
  await stepTo(page, /r0 [^.]*executes A/);
});

test("a lying primary is exposed and replaced, and two liars make a fork", async (t) => {
  const page = await still(t);
  await interfere(page, "r0", "Make it lie", /r0 lies by sending/);
  await stepTo(page, /have proof that r0 is faulty/);
  await stepTo(page, /accepts the result/);
  await sees(page, ".verdict", /Safe.*r0 is faulty/);
  await interfere(page, "r1", "Make it lie too", /r1 becomes faulty/);
  await stepTo(page, /Two correct replicas disagree/);
  await sees(page, ".verdict", /Violated.*more than f/);
});

test("a click cuts a link, and without a quorum the cluster waits until it is helped", async (t) => {
  const page = await still(t);
  await page.locator('[data-link="r0 r2"]').click({ position: { x: 70, y: 70 } });
  await stepTo(page, /The link between r0 and r2 is cut/);
  assert.equal(await page.locator(".wire.cut").count(), 1);
  await interfere(page, "r2", "Cut it off", /links are cut/);
  await interfere(page, "r3", "Crash it", /r3 crashes/);
  await page.locator(".speed").fill("3");
  await page.getByText("▶ Play").click();
  await sees(page, ".notice", "waits for your help");
  await interfere(page, "r2", "Mend its links", /accepts the result/);
});

test("every protocol runs with seven replicas", async (t) => {
  const page = await still(t, "replicas=7");
  for (const protocol of await page.getByLabel("Protocol").locator("option").allTextContents()) {
    await page.getByLabel("Protocol").selectOption(protocol);
    await sees(page, ".facts", new RegExp(`^${protocol}: n = 7`));
    await stepTo(page, /accepts the result/);
  }
});
