/** How a verifier works. */
export interface Options {
  /** Accepts a development cluster. Whoever has made its keys can make up any answer. */
  allowDevelopment?: boolean;
  /** How long a request may take, instead of 70,000. */
  timeoutMilliseconds?: number;
  /**
   * The package's `verifier.wasm`: compiled, as bytes, or as its address. Without this option it has to lie beside
   * `index.js`, which not every bundler sees to. Like the trust file, it must not come from the gateway.
   */
  module?: WebAssembly.Module | BufferSource | URL | string;
}

/** An answer that f+1 replicas have signed for this very request. */
export interface Verified<Answer> {
  answer: Answer;
  /** The batch that has given this answer. A repeated request was executed in an earlier one. */
  batch: number;
  /** The key of the client that has carried the request. The service sees it as the caller of a read. */
  carrier: string;
  /** The file that proves the request and its answer to others. */
  receipt: Uint8Array;
}

/** Why there is no answer. */
export class VerifierError extends Error {
  /**
   * - `module`: `verifier.wasm` cannot be loaded or run.
   * - `trust`: the trust file is damaged or outdated, or its cluster proves nothing.
   * - `operation`: an argument does not fit its type. Nothing was sent.
   * - `gateway`: the gateway has given no receipt.
   * - `unverified`: the gateway has lied, or is one of another cluster.
   * - `behind`: the cluster has lost what it had acknowledged. This verifier sends nothing more.
   * - `failed`: the operation has provably changed nothing, and never will.
   * - `refused`: the replicas have not taken a user's request this time.
   *
   * After any kind but `operation` and `failed`, a user's request may have been executed, or may still be.
   */
  readonly kind: "module" | "trust" | "operation" | "gateway" | "unverified" | "behind" | "failed" | "refused";
  /** For `failed` and `refused`, the variant of `synod::Failure`. */
  readonly failure?: unknown;
}

/**
 * Asks one version of a service through a gateway, and verifies each answer.
 *
 * Operations and answers look as they do at the service's gateway for JSON. Integers from 2^53 on are decimal strings,
 * and an operation may also have a `bigint`. Every method fails with a `VerifierError`.
 *
 * A verifier remembers the newest epoch and batch that were proved to it, so keep one for all requests.
 */
export class Verifier<Operation = unknown, Answer = unknown> {
  private constructor();

  /** `trustFile` has the bytes of `synod::trust_file`, which must not come from the gateway. */
  static open<Operation = unknown, Answer = unknown>(
    trustFile: Uint8Array,
    gateway: string | URL,
    options?: Options,
  ): Promise<Verifier<Operation, Answer>>;

  /** The name of the cluster, as 64 hexadecimal digits. */
  readonly cluster: string;
  /** The name of the service, with its version. */
  readonly service: string;

  /** Executes an operation that changes nothing. The answer was true at a moment during this call. */
  read(operation: Operation): Promise<Verified<Answer>>;

  /** The public key of the user with these 32 secret bytes, as the service's operations take it. */
  user(secret: Uint8Array): string;

  /** Signs an operation as a user. Without a `counter`, it first asks the cluster for the user's next one. */
  sign(secret: Uint8Array, operation: Operation, counter?: number): Promise<Uint8Array>;

  /** Has a signed request executed, at most once. After an error, send the same request again. */
  send(request: Uint8Array): Promise<Verified<Answer>>;
}
