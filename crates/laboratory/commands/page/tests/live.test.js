// The running cluster that the page opens on.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { interfere, launch, sees, serve, stepTo, visit } from "./browser.js";
import { cutOffTexts } from "./geometry.js";

const [browser, server] = await Promise.all([launch(), serve()]);
after(async () => {
  server.stop();
  await browser.close();
});

const still = (t, query = "") => visit(browser, t, `${server.url}#/live?${query}`, { reducedMotion: "reduce" });

test("the page opens on a cluster in which messages travel and logs grow", async (t) => {
  const page = await visit(browser, t, server.url);
  // One element of a message is seen in two places.
  await page.waitForFunction(() => {
    const message = document.querySelector(".message");
    const [before, now] = [message?.seenAt, message?.getAttribute("transform")];
    if (message) message.seenAt = now;
    return before !== undefined && before !== now;
  });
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
  await sees(page, ".advice", "Why this attack fails: No two replicas");
  await stepTo(page, /have proof that r0 is faulty/);
  await stepTo(page, /accepts the result/);
  await sees(page, ".verdict", /Safe.*r0 is faulty/);
  await interfere(page, "r1", "Make it lie too", /r1 becomes faulty/);
  await stepTo(page, /Two correct replicas disagree/);
  await sees(page, ".verdict", /Violated.*more than f/);
  assert.deepEqual(await page.locator(".said.count").allTextContents(), ["3 of 3 COMMITs", "3 of 3 COMMITs"]);
  assert.equal(await page.locator(".fork").count(), 1);
  assert.deepEqual(await page.evaluate(cutOffTexts), []);
});

for (const protocol of ["pbft", "speculative-pbft", "linear-pbft", "byzantine-paxos", "paxos"]) {
  test(`${protocol}: a primary that has just proposed is seen to lie within three seconds`, async (t) => {
    const page = await still(t, `protocol=${protocol}`);
    await stepTo(page, /r0 [^.]*(proposes|offers)/);
    await page.clock.install();
    await page.clock.pauseAt(Date.now() + 60_000);
    await page.getByText("▶ Play").click();
    await page.getByLabel("Interfere with r0").click();
    await page.locator(".menu").getByText("Make it lie").click();
    await sees(page, ".ring .faulty", "r0");
    assert.doesNotMatch(await page.locator(".advice").textContent(), /while the liar leads/);
    await page.clock.runFor(3000);
    assert.match(await page.locator(".narration").textContent(), /r0 [^.]*lies by sending/);
  });
}

test("a click cuts a link, and without a quorum the cluster waits until it is helped", async (t) => {
  const page = await still(t);
  await page.locator('[data-link="r0 r2"]').click({ position: { x: 60, y: 60 } });
  await page.locator(".running:not([aria-busy])").waitFor();
  await stepTo(page, /The link between r0 and r2 is cut/);
  assert.equal(await page.locator(".wire.cut").count(), 1);
  await interfere(page, "r2", "Cut it off", /links are cut/);
  await interfere(page, "r3", "Crash it", /r3 crashes/);
  await page.locator(".speed").fill("3");
  await page.getByText("▶ Play").click();
  await sees(page, ".notice", "waits for your help");
  await interfere(page, "r2", "Mend its links", /accepts the result/);
});

test("a second click keeps the first, and so does the lecture hall", async (t) => {
  const page = await still(t);
  await stepTo(page, /accepts the result/);
  for (const replica of ["r2", "r3"]) {
    await page.getByLabel(`Interfere with ${replica}`).click();
    await page.locator(".menu").getByText("Crash it").click();
    await sees(page, ".ring .down", replica);
  }
  await page.getByText("Lecture hall").click();
  await page.locator(".hall").waitFor();
  assert.equal(await page.locator(".ring .down").count(), 2);
  await page.keyboard.press(" ");
  await sees(page, ".toggle", "Pause");
});

test("every protocol runs with seven replicas", async (t) => {
  const page = await still(t, "replicas=7");
  for (const protocol of await page.getByLabel("Protocol").locator("option").allTextContents()) {
    await page.getByLabel("Protocol").selectOption(protocol);
    await sees(page, ".facts", new RegExp(`^${protocol}: n = 7`));
    await stepTo(page, /accepts the result/);
  }
});

test("nothing moves aside or leaves a screen of 1280 by 720, whatever happens to the cluster", async (t) => {
  for (const query of ["", "protocol=speculative-pbft&replicas=7"]) {
    const page = await still(t, query);
    await page.setViewportSize({ width: 1280, height: 720 });
    await stepTo(page, /r0 (proposes|offers)/);
    const places = () =>
      page.evaluate(() => {
        const all = (selector) => [...document.querySelectorAll(selector)];
        const overflows = (it) => it.scrollHeight > it.clientHeight + 1 || it.scrollWidth > it.clientWidth + 1;
        return {
          boxes: all(".ring, .logs, .controls, .legend, .form").map((it) => it.getBoundingClientRect().toJSON()),
          overflowing: all("html, .guidance, .verdict, .narration, .moment")
            .filter(overflows)
            .map((it) => it.className),
        };
      });
    const expected = { ...(await places()), overflowing: [] };
    for (const happen of [
      () => interfere(page, "r0", "Make it lie", /r0 lies by sending/),
      () => stepTo(page, /announces view 1/),
      () => stepTo(page, /accepts the result/),
      () => interfere(page, "r1", "Make it lie too", query ? /r1 lies/ : /Two correct replicas disagree/),
      () => interfere(page, "r2", "Cut it off", /links are cut/),
    ]) {
      await happen();
      assert.deepEqual(await places(), expected);
    }
  }
});

test("a link can be cut by keyboard", async (t) => {
  const page = await still(t);
  await page.locator('[data-link="r0 r2"]').press("Enter");
  await sees(page, ".narration", "The link between r0 and r2 is cut");
});

test("a longer caption stays longer, and a batch has one colour in all phases and in the log", async (t) => {
  const page = await still(t);
  const colours = new Set();
  for (const phase of [/proposes/, /with PREPARE/, /send COMMIT/]) {
    await stepTo(page, phase);
    const hues = (all) => all.map((it) => getComputedStyle(it).getPropertyValue("--phase"));
    for (const hue of await page.locator(".message, .slot:not(.empty)").evaluateAll(hues)) colours.add(hue);
  }
  assert.equal(colours.size, 1);
  // This caption and its note have about 30 words, and more than half of their time is still to come.
  await page.clock.install();
  await page.clock.pauseAt(Date.now() + 60_000);
  await page.getByText("▶ Play").click();
  await page.clock.runFor(3000);
  assert.match(await page.locator(".narration").textContent(), /send COMMIT/);
  await page.clock.runFor(3000);
  assert.match(await page.locator(".narration").textContent(), /execute A/);
});
