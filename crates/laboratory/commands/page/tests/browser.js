// Starts what the tests of the page need: Chromium, and the program that the variable SYNOD names.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { chromium } from "playwright-core";

export const SYNOD = process.env.SYNOD ?? "synod";

/** Starts the system's Chromium, or the one that the variable CHROMIUM names. */
export async function launch() {
  return chromium.launch({ executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium" });
}

/** Starts `synod lab serve` on a free port. Returns its address, and a function that ends it. */
export async function serve() {
  const server = spawn(SYNOD, ["lab", "serve", "--port", "0", "--no-browser"], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const url = await new Promise((resolve, reject) => {
    let output = "";
    server.stdout.on("data", (text) => {
      const found = /(http:\S+)\n/.exec((output += text));
      if (found) resolve(found[1]);
    });
    server.on("error", reject).on("exit", () => reject(new Error(`the server has ended: ${output}`)));
  });
  return { url, stop: () => server.kill() };
}

/** Clicks a button that saves a file, and keeps the file under `path`. */
export async function save(page, label, path) {
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByText(label).first().click()]);
  await download.saveAs(path);
}

/** Opens an address. The test fails if the page throws, or if its content security policy has to step in. */
export async function visit(browser, t, url, options = {}) {
  const page = await browser.newPage(options);
  const errors = [];
  page.setDefaultTimeout(60_000);
  page.on("pageerror", (error) => errors.push(error.message));
  page.on("console", (message) => /Content Security Policy/.test(message.text()) && errors.push(message.text()));
  t.after(() => page.close().then(() => assert.deepEqual(errors, [])));
  await page.goto(url);
  return page;
}

/** Waits until the element has this text. */
export function sees(page, selector, text) {
  return page.locator(selector).filter({ hasText: text }).first().waitFor({ state: "attached" });
}

/** Steps on until the caption has this text. A running cluster may have to grow first. */
export async function stepTo(page, text) {
  const caption = page.locator(".narration");
  await caption.locator("p").first().waitFor({ state: "attached" });
  for (let steps = 0; !text.test((await caption.textContent()).replaceAll("\u00a0", " ")); steps++) {
    assert.ok(steps < 100, `no step says ${text}`);
    await page.waitForFunction(() =>
      document.querySelector(".steps").matches(`:not([max="${document.querySelector(".steps").value}"])`),
    );
    await page.getByText("Next ›").click();
  }
}

/** Clicks a replica of the running cluster and an entry of its menu, and waits until the caption tells of that. */
export async function interfere(page, replica, entry, told) {
  await page.getByLabel(`Interfere with ${replica}`).click();
  await page.locator(".menu").getByText(entry).click();
  await page.locator(".running:not([aria-busy])").waitFor();
  await stepTo(page, told);
}

/** Presses a key in the lecture hall, and returns the new address once the page shows what that address names. */
export async function turn(page, key) {
  const address = () => page.evaluate(() => location.hash);
  const slideOf = (hash) => hash.match(/live|opening|summary|lesson\/[\w-]+|slide=\w+/g).join();
  const [before, heading] = [await address(), await page.locator("h1").elementHandle()];
  await page.keyboard.press(key);
  await page.waitForFunction((hash) => location.hash !== hash, before);
  // The address changes first, and the old slide stays until the page has heard of that and made the new slide.
  if (slideOf(await address()) !== slideOf(before)) await page.waitForFunction((it) => !it.isConnected, heading);
  await page.locator(".slide, .row.current, .of-ring").first().waitFor({ state: "attached" });
  return address();
}
