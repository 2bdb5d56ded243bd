// The playground and the lecture hall, with a server.

import { after, test } from "node:test";
import { launch, sees, serve, visit } from "./browser.js";
import { testPlayground } from "./playground.js";

const [browser, server] = await Promise.all([launch(), serve()]);
after(async () => {
  server.stop();
  await browser.close();
});

const open = (t, name) => visit(browser, t, `${server.url}#/${name}`, { reducedMotion: "reduce" });

testPlayground(open);

for (const key of ["PageDown", "PageUp"]) {
  test(`${key} asks again for a slide whose request has failed`, async (t) => {
    const page = await open(t, "opening?path=raft&hall=1");
    await page.locator(".slide").waitFor();
    await page.route("**/run/**", (route) => route.abort(), { times: 1 });
    await page.keyboard.press("PageDown");
    await sees(page, ".complaint", "does not answer");
    await page.keyboard.press(key);
    await sees(page, ".slide-number", "Lesson 1 of 6 · slide 1 of");
  });
}

test("a key lets the running cluster go on after its requests have failed", async (t) => {
  const page = await open(t, "live?hall=1");
  await page.locator(".running").waitFor();
  await page.route("**/run", (route) => route.abort());
  await page.keyboard.press("End");
  await page.locator(".complaint").waitFor();
  await page.unroute("**/run");
  const last = await page.locator(".steps").getAttribute("max");
  await page.keyboard.press("PageDown");
  await page.locator(`.steps:not([max="${last}"])`).waitFor({ state: "attached" });
});
