// Measures the exported course that the variable COURSE names: how soon it moves, and how smoothly.

import { readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { gzipSync } from "node:zlib";
import { launch } from "./browser.js";

const [OPENINGS, SECONDS] = [7, 30];
const url = pathToFileURL(process.env.COURSE).href;
const browser = await launch();

/** Opens a screen. Returns the page, and the milliseconds from the navigation until a message has moved. */
async function open(name) {
  const page = await browser.newPage({ viewport: { width: 1920, height: 1080 } });
  await page.addInitScript(() => {
    window.hasMoved = new Promise((resolve) => {
      const look = (changes) => changes.some(({ oldValue }) => oldValue) && resolve(performance.now());
      const options = { subtree: true, attributeFilter: ["transform"], attributeOldValue: true };
      new MutationObserver((changes) =>
        look(changes.filter((it) => it.oldValue !== it.target.getAttribute("transform"))),
      ).observe(document, options);
    });
  });
  await page.goto(`${url}#/${name}`);
  return [page, await page.evaluate(() => window.hasMoved)];
}

try {
  console.log(`compressed with gzip: ${(gzipSync(readFileSync(process.env.COURSE)).length / 1e6).toFixed(2)} MB`);
  const times = [];
  while (times.length < OPENINGS) {
    const [page, time] = await open("live");
    times.push(Math.round(time));
    await page.close();
  }
  console.log(`until the first movement, median of ${OPENINGS}: ${times.sort((a, b) => a - b)[OPENINGS >> 1]} ms`);
  const [page] = await open("live?replicas=7");
  const frames = await page.evaluate(async (seconds) => {
    const times = [];
    while (times.length < 2 || times.at(-1) - times[0] < seconds * 1000)
      times.push(await new Promise(requestAnimationFrame));
    return times.slice(1).map((time, at) => time - times[at]);
  }, SECONDS);
  const [rate, longest] = [frames.length / SECONDS, Math.max(...frames)];
  console.log(`seven replicas: ${rate.toFixed(1)} frames a second, and the longest took ${longest.toFixed(0)} ms`);
} finally {
  await browser.close();
}
