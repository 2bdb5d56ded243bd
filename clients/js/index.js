// Carries bytes between a gateway and the verifier, which decides everything. index.d.ts describes the interface.

/** Bytes of a response, at most. No proof is larger. */
const RESPONSE_BYTES_MAX = 64 << 20;
/** A gateway waits for the replicas for up to a minute. */
const USUAL_TIMEOUT_MILLISECONDS = 70_000;
/** A timer with a longer delay would fire at once. */
const TIMEOUT_MILLISECONDS_MAX = 2 ** 31 - 1;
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

/**
 * @typedef {object} Options
 * @property {boolean} [allowDevelopment]
 * @property {number} [timeoutMilliseconds]
 * @property {WebAssembly.Module | BufferSource | URL | string} [module]
 */

/**
 * The module that lies beside this file, once it is needed.
 * @type {WebAssembly.Module | undefined}
 */
let usualModule;

export class VerifierError extends Error {
  name = "VerifierError";

  /**
   * @param {string} kind
   * @param {unknown} detail
   * @param {ErrorOptions} [options]
   */
  constructor(kind, detail, options) {
    const isFailure = kind === "failed" || kind === "refused";
    const outcome = kind === "failed" ? "the operation has failed" : "the replicas have refused the request";
    super(isFailure ? `${outcome} with ${JSON.stringify(detail)}` : String(detail), options);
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
   * @param {Options} [options]
   */
  static async open(trustFile, gateway, options) {
    return new Verifier(await load(options?.module), trustFile, gateway, options ?? {});
  }

  /**
   * @param {Exports} exports
   * @param {Uint8Array} trustFile
   * @param {string | URL} gateway
   * @param {Options} options
   */
  constructor(exports, trustFile, gateway, options) {
    this.#exports = exports;
    this.#url = `${String(gateway).replace(/\/$/, "")}/v1/receipt`;
    this.#timeout = options.timeoutMilliseconds ?? USUAL_TIMEOUT_MILLISECONDS;
    if (!Number.isInteger(this.#timeout) || this.#timeout < 1 || this.#timeout > TIMEOUT_MILLISECONDS_MAX) {
      throw new VerifierError(
        "operation",
        `\`timeoutMilliseconds\` is an integer from 1 to ${TIMEOUT_MILLISECONDS_MAX}`,
      );
    }
    const opened = this.#run({ open: { file: hex(trustFile), development: options.allowDevelopment === true } });
    this.cluster = String(opened.cluster);
    this.service = String(opened.service);
  }

  /** @param {unknown} operation */
  async read(operation) {
    return this.send(Uint8Array.fromHex(this.#run({ read: { operation: json(operation), nonce: nonce() } })));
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
    const sign = { secret: hexOfSecret(secret), counter, operation: json(operation) };
    return Uint8Array.fromHex(this.#run({ sign }));
  }

  /** @param {Uint8Array<ArrayBuffer>} request */
  async send(request) {
    const digits = hex(request);
    const before = this.#run("progress");
    const receipt = await this.#post(request);
    return { ...this.#run({ verify: { request: digits, before, receipt: hex(receipt) } }), receipt };
  }

  /** @param {Uint8Array<ArrayBuffer>} body */
  async #post(body) {
    let response;
    let bytes;
    try {
      response = await fetch(this.#url, { method: "POST", body, signal: AbortSignal.timeout(this.#timeout) });
      bytes = await readBounded(response);
    } catch (error) {
      throw typed("gateway", "the gateway has not answered", error);
    }
    if (!response.ok) {
      const excuse = new TextDecoder().decode(bytes.subarray(0, EXCUSE_MAX)).trim();
      throw new VerifierError("gateway", `the gateway has answered with the status ${response.status}: ${excuse}`);
    }
    return bytes;
  }

  /** @param {object | string} command */
  #run(command) {
    const { memory, reserve, buffer, length, run } = this.#exports;
    const bytes = new TextEncoder().encode(json(command));
    let result;
    try {
      reserve(bytes.length);
      new Uint8Array(memory.buffer, buffer(), length()).set(bytes);
      run();
      result = JSON.parse(new TextDecoder().decode(new Uint8Array(memory.buffer, buffer(), length())));
    } catch (error) {
      throw typed("module", "the module has failed, or is not the verifier.wasm of this package", error);
    }
    if ("Err" in result) {
      throw new VerifierError(result.Err.kind, result.Err.detail);
    }
    return result.Ok;
  }
}

/**
 * Turns an error of the platform into one of this package.
 * @param {string} kind
 * @param {string} what
 * @param {unknown} cause
 */
function typed(kind, what, cause) {
  if (cause instanceof VerifierError) {
    return cause;
  }
  return new VerifierError(kind, `${what}: ${cause instanceof Error ? cause.message : cause}`, { cause });
}

/** @param {unknown} value */
function json(value) {
  try {
    return JSON.stringify(value, exactly);
  } catch (error) {
    throw typed("operation", "JSON cannot express the operation", error);
  }
}

/**
 * Writes what JSON lacks, or refuses it. `JSON.stringify` alone would make null of NaN, and `{}` of a map.
 * @param {string} key
 * @param {unknown} value
 */
function exactly(key, value) {
  const isCode = typeof value === "function" || typeof value === "symbol";
  const isNoNumber = typeof value === "number" && !Number.isFinite(value);
  if (isCode || isNoNumber || value instanceof Map || value instanceof Set) {
    throw new VerifierError("operation", `JSON cannot express \`${key}\``);
  }
  if (value instanceof Uint8Array) {
    return Array.from(value);
  }
  if (typeof value === "bigint") {
    // Only the integers of 64 and 128 bits take strings.
    return Number.isSafeInteger(Number(value)) ? Number(value) : value.toString();
  }
  return value;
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

/** @param {Options["module"]} given */
async function load(given) {
  try {
    if (!Uint8Array.fromHex) {
      throw new VerifierError("module", "this browser or runtime is too old, because it lacks `Uint8Array.fromHex`");
    }
    if (given === undefined) {
      usualModule ??= await compile(new URL("verifier.wasm", import.meta.url));
    }
    const module = given === undefined ? usualModule : await compile(given);
    const instance = await WebAssembly.instantiate(/** @type {WebAssembly.Module} */ (module));
    return /** @type {Exports} */ (instance.exports);
  } catch (error) {
    throw typed("module", "verifier.wasm cannot be loaded, so give it to `open` as the option `module`", error);
  }
}

/** @param {NonNullable<Options["module"]>} source */
async function compile(source) {
  if (source instanceof WebAssembly.Module) {
    return source;
  }
  const isAddress = typeof source === "string" || source instanceof URL;
  return WebAssembly.compile(isAddress ? await download(source) : source);
}

/**
 * @param {string | URL} address
 * @returns {Promise<Uint8Array<ArrayBuffer>>}
 */
async function download(address) {
  // Node's `fetch` reads no files.
  if (String(address).startsWith("file:")) {
    return Reflect.get(globalThis, "process").getBuiltinModule("node:fs/promises").readFile(new URL(address));
  }
  const response = await fetch(address);
  if (!response.ok) {
    throw new Error(`${address} has the status ${response.status}`);
  }
  return response.bytes();
}
