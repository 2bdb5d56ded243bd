// Where runs come from, and how the state of the page stands in its address.

import { askServer } from "../../../../server/commands/assets/ask.js";
import { isLoaded, simulateHere } from "./simulator.js";
/** @import { Embedded, Place, Run } from "./types.ts" */

/** @type {Embedded} */
export const embedded = JSON.parse(document.getElementById("data")?.textContent ?? "{}");

/** @type {Map<string, Run> | undefined} The runs of an exported course, by their names. */
let exportedRuns;

/** Longer scripts and traces are compressed in an address. */
const PLAIN_LENGTH_MAX = 1500;
const TEXT_BYTES_MAX = 8 << 20;

export const NO_SIMULATOR = "this copy of the page has no simulator; run `synod lab serve` to change its runs";

export function canSimulate() {
  return Boolean(embedded.is_served || embedded.has_simulator);
}

/**
 * Runs a script, a trace or a seed.
 * @param {string} text
 * @returns {Promise<Run>}
 */
export async function simulate(text) {
  return embedded.has_simulator ? simulateHere(text) : ask("run", text);
}

/**
 * Asks synod's server, and returns its answer.
 * @param {string} path
 * @param {string} [body]
 */
export async function ask(path, body) {
  if (!embedded.is_served) throw new Error(NO_SIMULATOR);
  return JSON.parse(await askServer(path, body === undefined ? {} : { method: "POST", body }));
}

/**
 * @param {string} name As in `lesson/no-commit`.
 * @returns {Promise<Run>}
 */
export async function namedRun(name) {
  if (embedded.is_served) return ask(`run/${encodeURI(name)}`);
  await isLoaded;
  exportedRuns ??= new Map(Object.entries(JSON.parse(document.getElementById("runs")?.textContent ?? "{}")));
  const run = exportedRuns.get(name);
  if (!run) throw new Error("there is no such run");
  return run;
}

/** @returns {Place} */
export function place() {
  const [path, query] = location.hash.replace(/^#\/?/, "").split("?");
  return { path: path.split("/").filter(Boolean), parameters: new URLSearchParams(query) };
}

/**
 * The present address with other parameters. Null removes a parameter.
 * @param {Record<string, string | null>} changes
 */
export function addressWith(changes) {
  const { path, parameters } = place();
  for (const [name, value] of Object.entries(changes)) {
    if (value === null) parameters.delete(name);
    else parameters.set(name, value);
  }
  return `#/${path.join("/")}?${parameters}`;
}

/**
 * Changes a parameter in the address, without drawing the screen anew.
 * @param {string} name
 * @param {string} value
 */
export function remember(name, value) {
  history.replaceState(null, "", addressWith({ [name]: value }));
}

/**
 * Goes to the run of a script or a trace.
 * @param {string} text
 * @param {Record<string, string>} more
 */
export async function goToRun(text, more = {}) {
  if (text.length > TEXT_BYTES_MAX) throw new Error("a script or a trace has at most 8 MiB; shorten it");
  const parameters = new URLSearchParams(more);
  if (text.length <= PLAIN_LENGTH_MAX) {
    parameters.set("script", text);
  } else {
    const packed = new Response(new Blob([text]).stream().pipeThrough(new CompressionStream("deflate")));
    const bytes = new Uint8Array(await packed.arrayBuffer());
    parameters.set("packed", btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join("")));
  }
  location.hash = `#/play?${parameters}`;
}

/**
 * The script or the trace in an address, if it has one.
 * @param {URLSearchParams} parameters
 */
export async function textIn(parameters) {
  const packed = parameters.get("packed");
  if (packed === null) return parameters.get("script");
  let text = "";
  try {
    const bytes = Uint8Array.from(atob(packed), (letter) => letter.charCodeAt(0));
    const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate"));
    const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
    for (let part = await reader.read(); !part.done && text.length <= TEXT_BYTES_MAX; part = await reader.read()) {
      text += part.value;
    }
  } catch {
    throw new Error("the run in this address is damaged or cut off; copy the whole address");
  }
  return text;
}
