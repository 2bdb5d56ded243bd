// The search of the manual and its tables on a phone. The variable SITE names the folder of `cargo xtask site`.

import assert from "node:assert/strict";
import { join } from "node:path";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";
import { launch } from "./browser.js";

const browser = await launch();
after(() => browser.close());

async function open(path, query = {}) {
  const page = await browser.newPage({ viewport: { width: 375, height: 700 } });
  // mdBook writes a space in its links as %20, and does not read a plus sign as one.
  const parameters = new URLSearchParams(query).toString().replaceAll("+", "%20");
  await page.goto(`${pathToFileURL(join(process.env.SITE, path))}?${parameters}`);
  return page;
}

for (const [search, procedure] of [
  ["take a backup", "operating/backup.html"],
  ["add a client", "operating/clients.html"],
  ["a disk is full", "operating/failures.html#a-disk-is-full"],
  ["upgrade from 1.1.0", "operating/older-clusters.html"],
  ["migration from etcd", "etcd/moving.html"],
]) {
  test(`a search for "${search}" finds its procedure first`, async () => {
    const page = await open("docs/tutorial.html", { search });
    const first = new URL(
      await page
        .locator("#mdbook-searchresults a")
        .first()
        .evaluate((link) => link.href),
    );
    assert.ok(`${first.pathname}${first.hash}`.includes(procedure), first.href);
  });
}

test("a page marks the words of a search, and not every letter a", async () => {
  const page = await open("docs/operating/backup.html", { highlight: "save a snapshot" });
  const marked = new Set((await page.locator("mark").allTextContents()).map((word) => word.toLowerCase()));
  assert.deepEqual(marked, new Set(["save", "snapshot"]));
});

test("a phone shows the row of an alert that was searched for, and no table is wider than the screen", async () => {
  const page = await open("docs/reference/alerts.html", { highlight: "SynodHistoryRefuted" });
  await page.waitForFunction(() => document.querySelector("mark").getBoundingClientRect().top < innerHeight);
  assert.ok(await page.locator("main table").evaluate((table) => table.scrollWidth <= innerWidth));
});
