// The verifier for JavaScript keeps the promises in checks/promises, and every failure is one of its own errors.

import assert from "node:assert/strict";
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

const ROOT = join(import.meta.dirname, "../../../../..");
const PACKAGE = join(ROOT, "clients/js");
const MODULE = join(PACKAGE, "verifier.wasm");
/** Nothing is sent there, because each test that asks a gateway replaces `fetch`. */
const GATEWAY = "http://gateway.invalid";
const { Verifier } = await import(join(PACKAGE, "index.js"));

const promised = (name) => new Uint8Array(readFileSync(join(ROOT, "checks/promises", name)));
const { losses, epochs } = JSON.parse(new TextDecoder().decode(promised("cases.json")));
const trustFile = promised("promises.trust");
const receiptOf = ({ epoch = 0, batch }) => new Response(promised(`epoch-${epoch}-batch-${batch}.proof`));

// A verifier has no folder, and has every read ordered.
for (const { name, steps } of [...losses, ...epochs].filter((it) => it.steps.every((step) => step.do === "order"))) {
  test(name, async (t) => {
    // The receipts were signed for a read whose random bytes are zero.
    t.mock.method(crypto, "getRandomValues", (bytes) => bytes);
    let response;
    t.mock.method(globalThis, "fetch", () => response);
    const verifier = await Verifier.open(trustFile, GATEWAY);
    const verdictAfter = async (answer) => {
      response = answer;
      try {
        await verifier.read(null);
        return "accepted";
      } catch (error) {
        return error.kind;
      }
    };
    const held = Promise.withResolvers();
    const overtaken = verdictAfter(held.promise);
    for (const step of steps) {
      if (step.sent_first) held.resolve(receiptOf(step));
      assert.equal(await (step.sent_first ? overtaken : verdictAfter(receiptOf(step))), step.verdict);
    }
  });
}

test("a bundle without the module beside it fails with a typed error, and works when it is given one", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "synod-bundle-"));
  t.after(() => rmSync(folder, { recursive: true }));
  copyFileSync(join(PACKAGE, "index.js"), join(folder, "bundle.mjs"));
  const bundled = (await import(join(folder, "bundle.mjs"))).Verifier;
  await assert.rejects(bundled.open(trustFile, GATEWAY), { name: "VerifierError", kind: "module" });
  const bytes = readFileSync(MODULE);
  const inline = `data:application/wasm;base64,${bytes.toBase64()}`;
  for (const module of [bytes, new WebAssembly.Module(bytes), pathToFileURL(MODULE), inline]) {
    assert.equal((await bundled.open(trustFile, GATEWAY, { module })).service, "promises/1");
  }
});

test("every wrong argument gets a typed error", async (t) => {
  const refuses = (call, kind) => assert.rejects(call, { name: "VerifierError", kind });
  const emptyModule = Uint8Array.fromHex("0061736d01000000");
  for (const module of [new TextEncoder().encode("<html>"), emptyModule, 7, null]) {
    await refuses(Verifier.open(trustFile, GATEWAY, { module }), "module");
  }
  await refuses(Verifier.open(trustFile, GATEWAY, { timeoutMilliseconds: -1 }), "operation");
  await refuses(Verifier.open("registry.trust", GATEWAY), "operation");

  t.mock.method(globalThis, "fetch", () => new Response("", { status: 404 }));
  await assert.rejects(Verifier.open(trustFile, GATEWAY, { module: "/verifier.wasm" }), { message: /status 404/ });
  const verifier = await Verifier.open(trustFile, GATEWAY, null);
  const circle = {};
  circle.self = circle;
  for (const operation of [circle, undefined, () => {}, [Symbol()], NaN]) {
    await refuses(verifier.read(operation), "operation");
  }
  await refuses(verifier.sign(new Uint8Array(32), null, -1), "operation");
  await refuses(verifier.read(null), "gateway");
});
