// What a student tries in the playground and the lecture hall. It has to work with a server and in WebAssembly alike.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { sees, turn } from "./browser.js";

const play = (...lines) => `play?${new URLSearchParams({ script: lines.join("\n"), tab: "attack", step: "last" })}`;

/** Clicks one of the attacker's buttons, and waits for the new run. */
async function press(page, button) {
  const old = await page.locator(".viewer").elementHandle();
  await button.click();
  await old.waitForElementState("hidden");
}

const command = (page, text) => press(page, page.locator(`[data-command="${text}"]`));
const judge = (page) => press(page, page.getByRole("button", { name: "Judge" }));

/** Stops the page's clock, so that only the test moves it. */
async function stopClock(page) {
  await page.clock.install();
  await page.clock.pauseAt(Date.now() + 60_000);
}

/** `open` shows a screen with reduced motion. */
export function testPlayground(open) {
  test("one crash is safe, and the verdict on two says that more than f are down", async (t) => {
    const page = await open(t, play("cluster pbft", "run"));
    await command(page, "crash r3");
    await command(page, "c0 put x = 1");
    await judge(page);
    await sees(page, ".verdict", "✓ Safe: Every request is answered, and all correct replicas that are up agree");
    await command(page, "crash r2");
    await judge(page);
    await sees(page, ".verdict", /✗ Stuck.*More than f = 1 replicas are down \(r2 and r3\)/);
    await command(page, "start r2");
    await judge(page);
    await sees(page, ".verdict", "✓ Safe");
  });

  for (const [cluster, fault, verdict] of [
    ["replicas = 6", "run", "Every request is answered"],
    ["replicas = 13", "crash r0", "Every request is answered"],
    ["replicas = 7", "crash r4 r5 r6", "More than f = 2 replicas are down"],
    ["liars = r3, attack = suspect-always", "run", "Every request is answered"],
    ["liars = r3, attack = replay", "run", "Every request is answered"],
  ]) {
    test(`Judge gives a verdict on progress: ${cluster}, ${fault}`, async (t) => {
      const page = await open(t, play(`cluster pbft, ${cluster}`, fault, "c0 put x = 1", "run"));
      await sees(page, ".verdict", "No promise is broken in this run");
      await judge(page);
      await sees(page, ".verdict", verdict);
    });
  }

  test("a command without effect is an error, unless a button has cut off what it was about", async (t) => {
    for (const wrong of ["hold Comit r0>r1", "hold rl", "choose foo = 1"]) {
      const page = await open(t, play("cluster pbft", wrong, "c0 put x = 1", "run"));
      await sees(page, ".complaint", "line 2: nothing like");
    }
    const page = await open(t, play("cluster pbft", "hold Commit", "c0 put x = 1", "run"));
    await page.getByText("‹ Back").click();
    await page.getByText("‹ Back").click();
    await command(page, "hold r0");
    await sees(page, ".verdict", "✓ Safe");
  });

  test("the editor marks the line of a mistake that follows a transcript", async (t) => {
    const shipped = readFileSync(new URL("../../../lab/scripts/pbft/normal_case.txt", import.meta.url), "utf8");
    const text = `${shipped}\ndeliver Comit`;
    const line = String(text.split("\n").length);
    const page = await open(t, "play");
    await page.getByLabel("Script or trace").setInputFiles({ name: "a.txt", mimeType: "", buffer: Buffer.from(text) });
    await sees(page, ".complaint", `line ${line}:`);
    assert.equal((await page.locator(".editor mark").textContent()).trim(), line);
    await page.waitForFunction(() => {
      const [mark, field] = ["mark", "textarea"].map((it) => document.querySelector(it).getBoundingClientRect());
      return mark.top >= field.top && mark.bottom <= field.bottom;
    });
    const selected = (it) => it.value.slice(it.selectionStart, it.selectionEnd);
    assert.equal(await page.locator("textarea").evaluate(selected), "deliver Comit");
  });

  for (const entry of ["Make it lie", "Crash it"]) {
    test(`the new primary comes within 15 s of the click “${entry}”`, async (t) => {
      const page = await open(t, "live");
      await page.locator(".running").waitFor();
      await stopClock(page);
      await page.getByText("▶ Play").click();
      await page.getByLabel("Interfere with r0").click();
      await page.locator(".menu").getByText(entry).click();
      await page.locator(".running:not([aria-busy])").waitFor();
      const captions = [];
      for (let seconds = 0; seconds < 15; seconds++) {
        await page.clock.runFor(1000);
        captions.push(await page.locator(".narration").textContent());
      }
      assert.match(captions.join(), /announces\sview\s1/);
      if (entry === "Make it lie") assert.match(captions.join(), /lies by sending.*proof that r0 is faulty/);
      assert.equal(await page.locator(".ring .primary", { hasText: "r1" }).count(), 1);
    });
  }

  test("a reload shows the step at which the run was paused", async (t) => {
    const page = await open(t, "play");
    await sees(page, ".narration", "Step 1 of");
    await stopClock(page);
    await page.getByText("▶ Play").click();
    await page.clock.runFor(15_000);
    await page.getByText("Pause").click();
    const caption = await page.locator(".narration").textContent();
    assert.doesNotMatch(caption, /Step 1 of/);
    await page.reload();
    assert.equal(await page.locator(".narration").textContent(), caption);
  });

  test("the links of a slide lead one slide on and back, and the hall is entered where it was left", async (t) => {
    const page = await open(t, "opening?path=raft&hall=1");
    await page.locator(".slide").waitFor();
    await turn(page, "PageDown");
    const follow = async (link, slide) => {
      await page.getByRole("link", { name: link }).click();
      await sees(page, ".slide-number", `Lesson 1 of 6 · slide ${slide} of`);
    };
    for (const slide of [2, 3, 4, 5]) await follow("next ›", slide);
    await follow("‹ back", 4);
    await page.keyboard.press("Escape");
    await page.getByText("Skip the question").waitFor();
    await page.getByText("Lecture hall").click();
    await sees(page, ".slide-number", "Lesson 1 of 6 · slide 4 of");
  });
}
