// Runs the simulator that an exported course contains, as WebAssembly in a worker. The crate `synod-wasm` builds it.

/** @import { Run } from "./types.ts" */

/** How long one script or trace may be simulated. */
const SIMULATION_MILLISECONDS_MAX = 20_000;

/** The module and most runs come last in the file, so that the page moves while they are still being loaded. */
export const isLoaded = new Promise((resolve) => {
  if (document.readyState === "loading") addEventListener("DOMContentLoaded", resolve);
  else resolve(undefined);
});

/** The whole program of the worker. Its first message is the module, and each further one is a text to run. */
function simulatorWorker() {
  /** @type {Promise<WebAssembly.Module> | undefined} */
  let compiled;
  onmessage = async ({ data }) => {
    if (!compiled) {
      const letters = atob(data);
      const bytes = new Uint8Array(letters.length).map((_, at) => letters.charCodeAt(at));
      compiled = WebAssembly.compile(bytes);
      return;
    }
    try {
      // Each run gets a fresh instance, because memory never shrinks, and a panic leaves an instance broken.
      const { exports } = await WebAssembly.instantiate(await compiled);
      const { reserve, buffer, length, simulate } = /** @type {Record<string, (bytes?: number) => number>} */ (exports);
      const view = () => {
        const [start, bytes] = [buffer() >>> 0, length()];
        return new Uint8Array(/** @type {WebAssembly.Memory} */ (exports.memory).buffer, start, bytes);
      };
      const text = new TextEncoder().encode(data);
      reserve(text.length);
      view().set(text);
      try {
        simulate();
      } catch (error) {
        // A panic has left its sentence in the buffer.
        if (length() === 0) throw error;
      }
      postMessage(new TextDecoder().decode(view()));
    } catch (error) {
      // A state on a simulated disk reports a failed read by unwinding, which is a trap here.
      const why = "a browser cannot simulate this run, probably because a disk fails in it under a running service";
      postMessage(JSON.stringify({ Err: `${why} (${error}). \`synod lab serve\` can show it.` }));
    }
  };
}

/** @type {Worker | undefined} */
let worker;
/** @type {Promise<unknown>} Runs wait for each other. */
let lastSimulation = isLoaded;

function startedWorker() {
  if (!worker) {
    worker = new Worker(URL.createObjectURL(new Blob([`(${simulatorWorker})()`], { type: "text/javascript" })));
    worker.postMessage(document.getElementById("simulator")?.textContent);
  }
  return worker;
}

/**
 * Runs a script, a trace or a seed.
 * @param {string} text
 * @returns {Promise<Run>}
 */
export function simulateHere(text) {
  /** @type {(resolve: (run: Run) => void, reject: (error: Error) => void) => void} */
  const simulate = (resolve, reject) => {
    const running = startedWorker();
    const giveUp = (/** @type {string} */ why) => {
      clearTimeout(timer);
      running.terminate();
      worker = undefined;
      reject(new Error(why));
    };
    const tooLong = "the run takes too long to simulate for a picture; shorten it";
    const timer = setTimeout(() => giveUp(tooLong), SIMULATION_MILLISECONDS_MAX);
    running.onerror = () => giveUp("this browser does not let the page start its simulator");
    running.onmessage = ({ data }) => {
      clearTimeout(timer);
      const { Ok, Err } = JSON.parse(data);
      if (Ok) resolve(Ok);
      else reject(new Error(Err));
    };
    running.postMessage(text);
  };
  const run = lastSimulation.then(() => new Promise(simulate));
  lastSimulation = run.catch(() => {});
  return run;
}
