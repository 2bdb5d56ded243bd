// The example `certificates` in Chromium, and the packed package in a project of its own.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, before, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { launch } from "./browser.js";

const PACKAGE = join(import.meta.dirname, "../../../../../clients/js");
const ISSUER_SECRET = new Uint8Array(32).fill(1);
const project = mkdtempSync(join(tmpdir(), "synod-verifier-"));
let example, site, gateway, trustFile, Verifier;

/** Serves on a free port, and returns the server with its address. */
async function listen(answer) {
  const server = createServer(answer).listen(0, "127.0.0.1");
  await once(server, "listening");
  return { server, port: server.address().port, url: `http://127.0.0.1:${server.address().port}` };
}

before(async () => {
  const free = [await listen(), await listen()];
  await Promise.all(free.map(({ server }) => server[Symbol.asyncDispose]()));
  [site, gateway] = free.map(({ url }) => url);
  const ports = free.map(({ port }) => String(port));
  example = spawn(process.env.CERTIFICATES, ports, { stdio: ["ignore", "pipe", "inherit"] });
  for await (const line of createInterface({ input: example.stdout })) {
    if (line.startsWith("Open ")) break;
  }
  // The gateway listens once it has reached the replicas.
  while (example.exitCode === null && !(await fetch(`${gateway}/livez`).catch(() => null))) await setTimeout(50);
  trustFile = await (await fetch(`${site}/registry.trust`)).bytes();

  const npm = (...words) => execFileSync("npm", words, { cwd: project, encoding: "utf8" });
  writeFileSync(join(project, "package.json"), '{ "type": "module" }');
  const packed = npm("pack", "--silent", PACKAGE).trim();
  npm("install", "--offline", "--no-audit", "--no-fund", `./${packed}`);
  ({ Verifier } = createRequire(join(project, "main.js"))("synod-verifier"));
});

after(() => {
  example?.kill("SIGINT");
  rmSync(project, { recursive: true });
});

const open = (url = gateway) => Verifier.open(trustFile, url, { allowDevelopment: true });
const statusOf = async (registry, serial) => (await registry.read({ Lookup: serial })).answer.Found.certificate.status;

test("the page accepts the true answer, and refuses those of the liars", async () => {
  await using browser = await launch();
  const page = await browser.newPage();
  await page.goto(site);
  const ask = async (serial, gateway, button = "Look it up") => {
    await page.getByLabel("Serial number").fill(serial);
    await page.getByLabel("Gateway").selectOption(gateway);
    await page.getByRole("button", { name: button }).click();
    return page.locator("output.verified, output.refused").textContent();
  };
  assert.match(await ask("2", ""), /^The certificate of shop.example is revoked/);
  assert.match(await ask("2", "forging"), /^No answer is accepted/);
  assert.match(await ask("2", "replaying"), /^No answer is accepted: .* another request/);
  assert.match(await ask("3", ""), /mail.example is revoked/);
  assert.match(await ask("4", ""), /old.example is expired/);
  assert.match(await ask("1", "", "Suspend"), /^Done/);
  assert.match(await ask("1", "forging"), /blog.example is suspended/);
});

test("the receipt of the same read a moment ago is refused", async () => {
  const { receipt } = await (await open()).read({ Lookup: "2" });
  const { server, url } = await listen((_, response) => response.end(receipt));
  await assert.rejects((await open(url)).read({ Lookup: "2" }), { kind: "unverified" });
  server.close();
});

test("a user is admitted without a vote, and its request counts once", async () => {
  const registry = await open();
  const secret = crypto.getRandomValues(new Uint8Array(32));
  const issue = { Issue: { serial: "9", holder: "ünï.example", expires: 2n ** 63n } };
  await assert.rejects(registry.send(await registry.sign(secret, issue, 0)), { kind: "gateway", message: /403/ });
  await registry.send(await registry.sign(ISSUER_SECRET, { Admit: registry.user(secret) }));
  const request = await registry.sign(secret, issue);
  assert.equal((await registry.send(request)).answer, "Done");
  assert.equal((await registry.send(request)).answer, "Done");
  await registry.send(await registry.sign(secret, { Mark: { serial: "9", status: "Revoked" } }));
  await assert.rejects(registry.send(request), { kind: "gateway", message: /424.*needs the counter 2/ });
  assert.equal(await statusOf(registry, "9"), "Revoked");
});

test("bad input gets a typed error", async () => {
  await assert.rejects(Verifier.open(trustFile, gateway), { kind: "trust", message: /development/ });
  await assert.rejects(Verifier.open(trustFile.subarray(0, 99), gateway), { kind: "trust" });
  const registry = await open();
  await assert.rejects(registry.read({ Lookup: 2 }), { kind: "operation", message: /operation.Lookup/ });
  await assert.rejects(registry.read({ Lookup: NaN }), { kind: "operation" });
  await assert.rejects(registry.send(new Uint8Array([0, 1, 50])), { kind: "gateway", message: /400/ });
});

test("the package has types, and is small", () => {
  const program = `import { Verifier } from "synod-verifier";
    const registry = await Verifier.open<string, number>(new Uint8Array(), "");
    export const total: number = (await registry.read("total")).answer;
    // @ts-expect-error
    await registry.read(1);`;
  writeFileSync(join(project, "main.ts"), program);
  const tsc = join(import.meta.dirname, "../node_modules/.bin/tsc");
  execFileSync(tsc, ["--noEmit", "--strict", "--module", "nodenext", "main.ts"], { cwd: project, stdio: "inherit" });
  assert.ok(gzipSync(readFileSync(join(PACKAGE, "verifier.wasm"))).length <= 300 << 10);
});
