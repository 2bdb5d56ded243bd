// Checks the geometry of every lesson's picture, of the other screens, and of the lecture hall.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { launch, sees, serve, visit } from "./browser.js";
import { coincidingArrows, cutOffTexts, isCurrentStepInView } from "./geometry.js";

const [browser, server] = await Promise.all([launch(), serve()]);
after(async () => {
  server.stop();
  await browser.close();
});

const SIZES = [
  { width: 1920, height: 1080 },
  { width: 1280, height: 720 },
  { width: 400, height: 800 },
];
const open = (t, name, viewport) => visit(browser, t, `${server.url}#/${name}`, { viewport, reducedMotion: "reduce" });

/** Goes to another screen of the same page, and waits until its viewers have drawn themselves. */
async function goTo(page, name) {
  const old = await page.locator("main > *").first().elementHandle();
  await page.evaluate((hash) => (location.hash = hash), `#/${name}`);
  await page.waitForFunction((element) => !element.isConnected, old);
  await page.locator(".rows .row, .of-ring .participant, .chapters").first().waitFor({ state: "attached" });
}

const lessonsOf = async (page) =>
  JSON.parse(await page.locator("#data").textContent()).catalogue.chapters.flatMap(({ lessons }) => lessons);

test("the checks notice an arrow on another arrow, and a text that leaves its box", async (t) => {
  const page = await open(t, "lesson/all-answers?answer=none", SIZES[1]);
  await page.locator(".box").first().waitFor();
  await page.evaluate(() => {
    const arrow = document.querySelector(".arrow");
    arrow.after(arrow.cloneNode(true));
    document.querySelector(".box text").textContent = "a text that is far too long for its box";
  });
  assert.equal((await page.evaluate(coincidingArrows)).length, 2);
  assert.deepEqual(await page.evaluate(cutOffTexts), ["a text that is far too long for its box"]);
});

test("no picture uses a term before a lesson has explained it, in the whole course and on the short path", async (t) => {
  const page = await open(t, "course", SIZES[1]);
  const { glossary, for_raft } = JSON.parse(await page.locator("#data").textContent()).catalogue;
  const [lessons, unexplained] = [await lessonsOf(page), []];
  const short = for_raft.map(({ id, terms }) => ({
    id,
    terms: [...terms, ...lessons.find((it) => it.id === id).terms],
  }));
  const wordsOf = new Map();
  for (const { id } of lessons) {
    await goTo(page, `lesson/${id}?answer=none`);
    wordsOf.set(
      id,
      (await page.locator(".rows text").allTextContents())
        .join("")
        .replace(/- /g, "-")
        .split(/[^\w+-]/),
    );
  }
  for (const path of [lessons, short]) {
    for (const [at, { id }] of path.entries()) {
      const known = path.slice(0, at + 1).flatMap(({ terms }) => terms);
      const isUsed = ({ forms }) =>
        forms.some((form) => wordsOf.get(id).some((word) => [form, `${form}s`].includes(word)));
      unexplained.push(
        ...glossary.filter((it, term) => !known.includes(term) && isUsed(it)).map((it) => `${id}: ${it.name}`),
      );
    }
  }
  assert.deepEqual(unexplained, []);
});

for (const size of SIZES) {
  test(`at ${size.width} pixels every lesson has its verdict, no arrows that coincide and no text cut off`, async (t) => {
    const page = await open(t, "course", size);
    const wrong = [];
    for (const { id, repair } of await lessonsOf(page)) {
      await goTo(page, `lesson/${id}?answer=none`);
      await sees(page, ".banner", repair ? /Violated|Stuck/ : "Safe");
      const found = [...(await page.evaluate(coincidingArrows)), ...(await page.evaluate(cutOffTexts))];
      assert.ok((await page.locator(".arrow").count()) > 1, id);
      wrong.push(...found.map((what) => `${id}: ${what}`));
    }
    assert.deepEqual(wrong, []);
  });

  test(`at ${size.width} pixels the other screens cut off no text`, async (t) => {
    const page = await open(t, "lesson/collector", size);
    for (const name of [
      "course",
      "play",
      "play/pbft/two_liars",
      "compare",
      "compare/liveness",
      "live",
      "live?replicas=7",
    ]) {
      await goTo(page, name);
      for (let steps = 0; steps < 6; steps++) {
        assert.deepEqual([...(await page.evaluate(cutOffTexts)), ...(await page.evaluate(coincidingArrows))], [], name);
        await page.keyboard.press("ArrowRight");
      }
    }
  });

  test(`at ${size.width} pixels the current step stays in view`, async (t) => {
    const page = await open(t, "course", size);
    for (const name of ["lesson/view-change?answer=none", "play/pbft/silent_primary"]) {
      await goTo(page, name);
      for (const key of [...Array(12).fill("ArrowRight"), "Home", "End", "ArrowLeft"]) {
        await page.keyboard.press(key);
        assert.ok(
          await page.evaluate(isCurrentStepInView),
          `${name}: ${await page.locator(".narration").textContent()}`,
        );
      }
    }
  });
}

test("in the lecture hall two keys lead through the whole course, and everything fits in large letters", async (t) => {
  const page = await open(t, "lesson/all-answers", { width: 1920, height: 1080 });
  const lessons = await lessonsOf(page);
  await page.getByText("Lecture hall").click();
  await page.locator(".slide").waitFor();
  const address = () => page.evaluate(() => location.hash);
  const slide = async () => (await address()).match(/lesson\/[\w-]+|slide=\w+/g).join();
  /** Presses a key, and returns the new address once the page shows what that address names. */
  const turn = async (key) => {
    const [before, slideBefore, heading] = [await address(), await slide(), await page.locator("h1").elementHandle()];
    await page.keyboard.press(key);
    await page.waitForFunction((hash) => location.hash !== hash, before);
    // The address changes first, and the old slide stays until the page has heard of that and made the new slide.
    if ((await slide()) !== slideBefore) await page.waitForFunction((element) => !element.isConnected, heading);
    await page.locator(".slide, .row.current").first().waitFor({ state: "attached" });
    await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve))));
    return address();
  };
  const wrong = [];
  for (let shown = ""; !shown.includes(lessons.at(-1).id) || !shown.includes("conclusion");) {
    shown = await turn("PageDown");
    const size = await page
      .locator(".narration p, .slide")
      .first()
      .evaluate((it) => parseFloat(getComputedStyle(it).fontSize));
    const isInView = !shown.includes("picture") || (await page.evaluate(isCurrentStepInView));
    const found = [
      ...(await page.evaluate(cutOffTexts)),
      size < 28 && `letters of ${size}`,
      !isInView && "not in view",
    ];
    wrong.push(...found.filter(Boolean).map((what) => `${shown}: ${what}`));
  }
  assert.deepEqual(wrong, []);
  await turn("PageUp");
  await sees(page, ".outcome", "Safe");
  await page.keyboard.press("Escape");
  await page.locator("nav").waitFor();
});
