// Plays the exported course that the variable COURSE names. It contains the simulator, and gets no network.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";
import { gzipSync } from "node:zlib";
import { SYNOD, interfere, launch, sees, stepTo, visit } from "./browser.js";
import { testPlayground } from "./playground.js";

const browser = await launch();
after(() => browser.close());

const options = { offline: true, reducedMotion: "reduce" };
const open = (t, name) => visit(browser, t, `${pathToFileURL(process.env.COURSE)}#/${name}`, options);
const play = (text) => `play?${new URLSearchParams({ script: text })}`;

testPlayground(open);

test("the course links to the manual where the site has it", async (t) => {
  const page = await visit(browser, t, "about:blank");
  const files = { "/course/index.html": { path: process.env.COURSE }, "/docs/README.html": { body: "The manual" } };
  await page.route("**/*", (route) => route.fulfill(files[new URL(route.request().url()).pathname] ?? { status: 404 }));
  await page.goto("http://localhost/course/index.html#/course");
  await page.getByRole("link", { name: "the manual" }).click();
  await page.waitForURL("**/docs/README.html");
  await sees(await open(t, "course"), "code", "docs/README.md");
});

test("the file has less than 5 MB when it is compressed", () => {
  assert.ok(gzipSync(readFileSync(process.env.COURSE)).length < 5e6);
});

test("its cluster can be attacked", async (t) => {
  const page = await open(t, "live");
  await interfere(page, "r0", "Make it lie", /r0 lies by sending/);
  await stepTo(page, /accepts the result/);
  await sees(page, ".ring .primary", "r1");
});

test("a wrong script is refused, and the simulator goes on", async (t) => {
  const page = await open(t, play("cluster pbft\nexplode r0"));
  await sees(page, ".complaint", "line 2");
  await page.getByLabel("Script", { exact: true }).fill("cluster paxos\nc0 put ü = 1\nrun");
  await page.getByText("Run this script").click();
  await sees(page, ".narration", /put\sü/);
});

test("a seed gives the same run as in the terminal", async (t) => {
  const page = await open(t, "course");
  const protocols = JSON.parse(await page.locator("#data").textContent()).catalogue.protocols;
  // These runs are short. The page gives up on one that takes 20 s.
  const seeds = protocols.flatMap(({ name }) => [7, 9].map((seed) => [seed, name, "any"]));
  for (const [seed, protocol, attack] of [...seeds, [7, "pbft", "none"], [2 ** 40, "pbft", "conspire"]]) {
    const told = execFileSync(SYNOD, ["sim", "--seed", seed, "--protocol", protocol, "--attack", attack].map(String));
    const text = `seed ${seed}, protocol = ${protocol}, attack = ${attack}`;
    await page.evaluate((name) => (location.hash = `#/${name}`), play(text));
    await sees(page, "textarea", text);
    const shown = await page.locator(".facts, .complaint").textContent();
    assert.ok(shown.includes(/fingerprint of this run is \w+/.exec(told)[0]), `${text}: ${shown}`);
  }
});

test("a file that is not the simulator is refused", () => {
  const { status, stderr } = spawnSync(SYNOD, ["lab", "export", "--out", "-", "--simulator", process.env.COURSE]);
  assert.equal(status, 64);
  assert.match(String(stderr), /not a module/);
});
