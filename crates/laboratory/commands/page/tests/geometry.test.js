// Checks the geometry of every lesson's picture, of the other screens, and of the lecture hall.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { launch, sees, serve, turn, visit } from "./browser.js";
import { coincidingArrows, cutOffTexts, isCurrentStepInView, isWholeRunInView } from "./geometry.js";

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
  await page
    .locator(".rows .row, .of-ring .participant, .chapters, .outline, .comparison")
    .first()
    .waitFor({ state: "attached" });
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
      "opening",
      "summary",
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
          `${name}: ${await page.locator(".narration").first().textContent()}`,
        );
      }
    }
  });
}

for (const start of ["all-answers", "lazy-majority?path=raft"]) {
  test(`in the lecture hall two keys lead on from ${start}, and each slide fits with its picture`, async (t) => {
    const page = await open(t, `lesson/${start}`, SIZES[1]);
    await page.getByText("Lecture hall").click();
    await page.locator(".slide").waitFor();
    const [wrong, repaired] = [[], []];
    for (let shown = start; !shown.includes("summary"); shown = await turn(page, "PageDown")) {
      const { size, isVerdict, hasPicture } = await page.evaluate(() => ({
        size: parseFloat(getComputedStyle(document.querySelector(".narration p, .slide > div")).fontSize),
        isVerdict: document.querySelector(".outcome, .of-whole") !== null,
        hasPicture: [...document.querySelectorAll(".picture, .outline")].some(
          (it) => it.getBoundingClientRect().height > 120,
        ),
      }));
      const isInView = isVerdict
        ? await page.evaluate(isWholeRunInView)
        : !/slide=(picture|repair)/.test(shown) || (await page.evaluate(isCurrentStepInView));
      const found = [size < 22 && `letters of ${size}`, !isInView && "not in view", !hasPicture && "no picture"];
      wrong.push(...[...found, ...(await page.evaluate(cutOffTexts))].filter(Boolean).map((it) => `${shown}: ${it}`));
      if (isVerdict && shown.includes("slide=repair")) repaired.push(await page.locator(".outcome.safe").count());
    }
    assert.deepEqual(wrong, []);
    assert.deepEqual(repaired, Array(6).fill(1));
    assert.match(await turn(page, "PageUp"), /slide=last/);
    await turn(page, "PageUp");
    await sees(page, ".outcome", "Safe");
    await page.keyboard.press("Escape");
    await page.locator("nav").waitFor();
  });
}

test("two majorities share only the liar, and two quorums of three also share a correct replica", async (t) => {
  const page = await open(t, "lesson/lazy-majority?answer=none", SIZES[1]);
  await sees(page, ".banner", "Safe");
  const shared = (run) => page.locator(".viewer").nth(run).locator(".in-both").allTextContents();
  assert.deepEqual(await shared(0), ["in both: faulty"]);
  assert.deepEqual(await shared(1), ["in both: correct", "in both: faulty"]);
});
