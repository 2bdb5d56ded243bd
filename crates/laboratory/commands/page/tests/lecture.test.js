// The short path as a lecturer presents it, on a screen of 1280 by 720.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { launch, sees, serve, turn, visit } from "./browser.js";
import { cutOffTexts } from "./geometry.js";
import { modelOf } from "./runs.js";

const [browser, server] = await Promise.all([launch(), serve()]);
after(async () => {
  server.stop();
  await browser.close();
});

const options = { viewport: { width: 1280, height: 720 }, reducedMotion: "reduce" };
const open = (t, name) => visit(browser, t, `${server.url}#/${name}`, options);

/** What the audience sees. This function runs in the browser. */
function readSlide() {
  const visible = (selector) =>
    [...document.querySelectorAll(selector)].filter(
      (it) => it.checkVisibility({ visibilityProperty: true }) && it.getBoundingClientRect().width > 0,
    );
  const texts = (selector) => visible(selector).map((it) => it.textContent.trim());
  const pixels = (it) => parseFloat(getComputedStyle(it).fontSize) * it.getScreenCTM().a;
  return {
    address: location.hash,
    title: texts("h1")[0],
    number: texts(".slide-number")[0],
    paragraphs: texts(".slide p, .narration p"),
    current: texts(".outline [aria-current]"),
    boxes: texts(".box").map((text) => text.replace("- ", "-")),
    marks: texts(".view-mark"),
    roles: texts(":is(.names, .whole) .role"),
    letters: Math.min(...visible(".view-mark text, :is(.names, .whole) .role").map(pixels)),
  };
}

test("the short path in the lecture hall", async (t) => {
  const page = await open(t, "opening?path=raft");
  await sees(page, "main", "about 100 slides. Allow an hour");
  await page.getByText("Lecture hall").click();
  await page.locator(".slide").waitFor();
  assert.deepEqual(await page.evaluate(cutOffTexts), []);
  const slides = [await page.evaluate(readSlide)];
  while (!slides.at(-1).address.includes("summary")) {
    await turn(page, "PageDown");
    slides.push(await page.evaluate(readSlide));
  }
  const slidesAt = (pattern) => slides.filter(({ address }) => new RegExp(pattern).test(address));

  await t.test("has a title, and ends with Raft beside PBFT", async () => {
    assert.equal(slides[0].title, "From Raft to PBFT");
    assert.deepEqual(await page.locator("th[scope=col]").allTextContents(), ["Raft", "PBFT"]);
    assert.deepEqual(await page.evaluate(cutOffTexts), []);
    await page.keyboard.press("PageDown");
    assert.match(await page.evaluate(() => location.hash), /summary/);
  });

  await t.test("is as long as it says", () => {
    assert.ok(Math.abs(slides.length - 100) <= 8, `${slides.length} slides`);
  });

  await t.test("numbers the slides of each lesson without a gap", () => {
    const lessons = [...Map.groupBy(slides.slice(1, -1), ({ title }) => title).values()];
    for (const [lesson, all] of lessons.entries()) {
      const expected = all.map((_, at) => `Lesson ${lesson + 1} of 6 · slide ${at + 1} of ${all.length}`);
      assert.deepEqual(
        all.map(({ number }) => number),
        expected,
      );
    }
  });

  await t.test("begins a lesson with its place in the outline, and not with a run", () => {
    const introductions = slidesAt("slide=first").slice(1);
    assert.equal(introductions.length, 5);
    for (const { title, current, boxes } of introductions) {
      assert.deepEqual(current, [title]);
      assert.deepEqual(boxes, []);
    }
  });

  await t.test("shows the three phases beside their description", () => {
    const [{ boxes }] = slidesAt("normal-case.*slide=design");
    for (const phase of ["PRE-PREPARE A", "PREPARE A", "COMMIT A"]) assert.ok(boxes.includes(phase), phase);
  });

  await t.test("marks views and primaries in letters of at least 17 pixels", () => {
    for (const lesson of ["no-commit", "claimed-reports", "view-change"]) {
      for (const run of ["picture", "repair"]) {
        const steps = slidesAt(`${lesson}.*slide=${run}`);
        const verdict = steps.pop();
        assert.deepEqual(verdict.marks, ["view 0: r0 is primary", "view 1: r1 is primary"]);
        assert.doesNotMatch(verdict.roles.join(), /backup|primary/);
        assert.equal(steps[0].roles.at(-4), "primary");
        assert.equal(steps.at(-1).roles.at(-3), "primary");
      }
    }
    for (const { roles } of slidesAt("obey-primary.*slide=(picture|repair)")) assert.equal(roles[0], "faulty primary");
    const small = slides.filter(({ letters }) => letters < 17);
    assert.deepEqual(
      small.map(({ address, letters }) => `${address}: ${letters}`),
      [],
    );
  });

  await t.test("says which COMMITs are lost, and why a request that arrives again matters", () => {
    const story = slidesAt("view-change")
      .flatMap(({ paragraphs }) => paragraphs)
      .join(" ");
    assert.match(story, /COMMITs of view 0 are lost\. The network recovers.*works again.*leave for view 1/);
    assert.match(story, /r0 has received this request before\. A backup that knows of a request runs a timer/);
  });
});

test("every conclusion stands alone, and every PRE-PREPARE comes from the primary that its picture names", async (t) => {
  const page = await open(t, "course");
  const { chapters } = JSON.parse(await page.locator("#data").textContent()).catalogue;
  for (const { id, text, example, draws_repair } of chapters.flatMap(({ lessons }) => lessons)) {
    assert.doesNotMatch(text[1], /^But /, id);
    if (example) continue;
    for (const kind of draws_repair ? ["lesson", "repair"] : ["lesson"]) {
      const response = await fetch(`${server.url}run/${kind}/${id}`);
      const { flights, views } = modelOf(await response.json(), false);
      for (const { from, said, leaves } of flights.filter(({ said }) => said.label.startsWith("PRE-PREPARE"))) {
        const view = views.findLast(({ row }) => row <= leaves);
        assert.deepEqual([view?.number, view?.primary], [said.view, from], `${kind}/${id}`);
      }
    }
  }
});
