// Carries bytes between a gateway and the verifier, which decides everything. index.d.ts describes the interface.

/** Bytes of a response, at most. No proof is larger. */
const RESPONSE_BYTES_MAX = 64 << 20;
/** A gateway waits for the replicas for up to a minute. */
const USUAL_TIMEOUT_MILLISECONDS = 70_000;
/** Characters of a gateway's excuse that an error quotes, at most. */
const EXCUSE_MAX = 300;

/**
 * @typedef {object} Exports
 * @property {WebAssembly.Memory} memory
 * @property {(bytes: number) => void} reserve
 * @property {() => number} buffer
 * @property {() => number} length
 * @property {() => void} run
 */

/** @type {WebAssembly.Module | undefined} */
let compiled;

export class VerifierError extends Error {
  name = "VerifierError";

  /**
   * @param {string} kind
   * @param {unknown} detail
   */
  constructor(kind, detail) {
    const isFailure = kind === "failed" || kind === "refused";
    const outcome = kind === "failed" ? "the operation has failed" : "the replicas have refused the request";
    super(isFailure ? `${outcome} with ${JSON.stringify(detail)}` : String(detail));
    this.kind = kind;
    this.failure = isFailure ? detail : undefined;
  }
}

export class Verifier {
  #exports;
  #url;
  #timeout;

  /**
   * @param {Uint8Array} trustFile
   * @param {string | URL} gateway
   * @param {{ allowDevelopment?: boolean, timeoutMilliseconds?: number }} options
   */
  static async open(trustFile, gateway, options = {}) {
    compiled ??= await WebAssembly.compile(await readModule());
    const instance = await WebAssembly.instantiate(compiled);
    return new Verifier(/** @type {Exports} */ (instance.exports), trustFile, gateway, options);
  }

  /**
   * @param {Exports} exports
   * @param {Uint8Array} trustFile
   * @param {string | URL} gateway
   * @param {{ allowDevelopment?: boolean, timeoutMilliseconds?: number }} options
   */
  constructor(exports, trustFile, gateway, options) {
    this.#exports = exports;
    this.#url = `${String(gateway).replace(/\/$/, "")}/v1/receipt`;
    this.#timeout = options.timeoutMilliseconds ?? USUAL_TIMEOUT_MILLISECONDS;
    const opened = this.#run({ open: { file: hex(trustFile), development: options.allowDevelopment === true } });
    this.cluster = String(opened.cluster);
    this.service = String(opened.service);
  }

  /** @param {unknown} operation */
  async read(operation) {
    return this.send(Uint8Array.fromHex(this.#run({ read: { operation, nonce: nonce() } })));
  }

  /** @param {Uint8Array} secret */
  user(secret) {
    return String(this.#run({ user: { secret: hexOfSecret(secret) } }));
  }

  /**
   * @param {Uint8Array} secret
   * @param {unknown} operation
   * @param {number} [counter]
   */
  async sign(secret, operation, counter) {
    if (counter === undefined) {
      const question = this.#run({ counter: { user: this.user(secret), nonce: nonce() } });
      counter = Number((await this.send(Uint8Array.fromHex(question))).answer);
    }
    return Uint8Array.fromHex(this.#run({ sign: { secret: hexOfSecret(secret), counter, operation } }));
  }

  /** @param {Uint8Array<ArrayBuffer>} request */
  async send(request) {
    const digits = hex(request);
    const receipt = await this.#post(request);
    return { ...this.#run({ verify: { request: digits, receipt: hex(receipt) } }), receipt };
  }

  /** @param {Uint8Array<ArrayBuffer>} body */
  async #post(body) {
    let response;
    let bytes;
    try {
      response = await fetch(this.#url, { method: "POST", body, signal: AbortSignal.timeout(this.#timeout) });
      bytes = await readBounded(response);
    } catch (error) {
      throw new VerifierError("gateway", `the gateway has not answered: ${/** @type {Error} */ (error).message}`);
    }
    if (!response.ok) {
      const excuse = new TextDecoder().decode(bytes.subarray(0, EXCUSE_MAX)).trim();
      throw new VerifierError("gateway", `the gateway has answered with the status ${response.status}: ${excuse}`);
    }
    return bytes;
  }

  /** @param {object} command */
  #run(command) {
    const { memory, reserve, buffer, length, run } = this.#exports;
    const bytes = new TextEncoder().encode(JSON.stringify(command, exactly));
    reserve(bytes.length);
    new Uint8Array(memory.buffer, buffer(), length()).set(bytes);
    run();
    const result = JSON.parse(new TextDecoder().decode(new Uint8Array(memory.buffer, buffer(), length())));
    if ("Err" in result) {
      throw new VerifierError(result.Err.kind, result.Err.detail);
    }
    return result.Ok;
  }
}

/**
 * Writes what JSON lacks, or refuses it. `JSON.stringify` alone would make null of NaN, and `{}` of a map.
 * @param {string} key
 * @param {unknown} value
 */
function exactly(key, value) {
  if ((typeof value === "number" && !Number.isFinite(value)) || value instanceof Map || value instanceof Set) {
    throw new VerifierError("operation", `JSON cannot express \`${key}\``);
  }
  if (value instanceof Uint8Array) {
    return Array.from(value);
  }
  return typeof value === "bigint" ? value.toString() : value;
}

/** @param {Uint8Array} bytes */
function hex(bytes) {
  if (!(bytes instanceof Uint8Array)) {
    throw new VerifierError("operation", "bytes have to be a Uint8Array");
  }
  return bytes.toHex();
}

/** @param {Uint8Array} secret */
function hexOfSecret(secret) {
  if (secret?.length !== 32) {
    throw new VerifierError("operation", "the secret of a user has 32 bytes");
  }
  return hex(secret);
}

function nonce() {
  return hex(crypto.getRandomValues(new Uint8Array(16)));
}

/** @param {Response} response */
async function readBounded(response) {
  let total = 0;
  const limiter = new TransformStream({
    transform(chunk, controller) {
      total += chunk.length;
      if (total > RESPONSE_BYTES_MAX) {
        throw new Error("its response is too large");
      }
      controller.enqueue(chunk);
    },
  });
  return new Response(response.body?.pipeThrough(limiter)).bytes();
}

/** @returns {Promise<Uint8Array<ArrayBuffer>>} */
async function readModule() {
  const url = new URL("verifier.wasm", import.meta.url);
  // Node's `fetch` reads no files.
  if (url.protocol === "file:") {
    return Reflect.get(globalThis, "process").getBuiltinModule("node:fs/promises").readFile(url);
  }
  return (await fetch(url)).bytes();
}
