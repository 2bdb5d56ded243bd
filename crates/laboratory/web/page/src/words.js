// Reads the messages of the protocols, in the words that the simulator and the lessons give them.

/** @import { Phase, Vote } from "./types.ts" */

/** @type {[Phase, RegExp][]} */
const PHASE_PATTERNS = [
  [
    "routine",
    /^(progress|what do you hold|I am in view|ask for the latest|the latest ballot|there is no ballot|reached)/,
  ],
  ["request", /^(REQUEST|request|write|read)/],
  ["propose", /^(PRE-PREPARE|OFFER|ROUND|propose|order|accept \S+ as)/],
  ["prepare", /^(PREPARE|echo|proposal of|vote)/],
  ["commit", /^(COMMIT|accept|chosen|decided|learned)/],
  ["reply", /^(REPLY|SPECULATIVE REPLY|the result|a wrong result|ack|stored)/],
  ["view", /^(VIEW-CHANGE|NEW-VIEW|suspect|prepare|promise|mandate|refuse)/],
  ["state", /^(CHECKPOINT|stable|fetch the state|piece of|no state|state)/],
];

/** @type {Record<Phase, string>} */
export const PHASE_NAMES = {
  request: "request",
  propose: "proposal",
  prepare: "first vote",
  commit: "deciding vote",
  reply: "reply",
  view: "change of leader",
  state: "checkpoint",
  other: "other",
  routine: "routine",
};

/**
 * @param {string} text
 * @returns {Phase}
 */
export function phaseOf(text) {
  return PHASE_PATTERNS.find(([, pattern]) => pattern.test(text))?.[0] ?? "other";
}

/**
 * The batches in a ROUND message, and the primary's PREPARE for the round that the message contains.
 * @param {string} text
 */
export function roundOf(text) {
  const [, name, view, list] = /^ROUND (\S+) (in view \d+): (.*)/.exec(text) ?? [];
  const batches = [...(list ?? "").matchAll(/(\S+) as number (\d+)/g)].map(([, value, seq]) => ({ value, seq: +seq }));
  return batches.length > 0
    ? { name, batches, vote: `PREPARE ${name} as number ${batches.at(-1)?.seq} ${view}` }
    : null;
}

/**
 * The votes in a certificate of the collector, each with the name of its signer.
 * @param {string} text
 */
export function collectedIn(text) {
  const [, kind, signers, what] = /^(PREPARE|COMMIT)s of (.*) for (.*)/.exec(text) ?? [];
  return (signers?.match(/r\d+/g) ?? []).map((signer) => ({ signer, text: `${kind} ${what}` }));
}

/**
 * What a message of a real protocol votes for. The primary's PRE-PREPARE or ROUND is its PREPARE.
 * @param {string} text
 * @returns {Vote | null}
 */
export function voteOf(text) {
  if (text.startsWith("SPECULATIVE ")) return { key: text, kind: "SPECULATIVE", value: "", seq: null, isWeak: true };
  const slot = /^(?:PRE-)?((PREPARE|COMMIT|accepted) (\S+) as number (\d+) in \w+ \S+)$/.exec(
    roundOf(text)?.vote ?? text,
  );
  if (slot) return { key: slot[1], kind: slot[2], value: slot[3], seq: Number(slot[4]), isWeak: false };
  const strong = /^(CHECKPOINT) \d+ with state \S+|^(VIEW-CHANGE) to view \d+|^(promise) ballot [^\s,]+/.exec(text);
  const [key, ...kinds] = strong ?? /^(REPLY) .*|^(suspect) the primary of view \d+/.exec(text) ?? [];
  return key === undefined ? null : { key, kind: kinds.join(""), value: "", seq: null, isWeak: !strong };
}

/**
 * The name of a rule or a timer in words: "accept pre-prepare" for `AcceptPrePrepare`.
 * @param {string} name
 */
export function inWords(name) {
  return name
    .replace(/(?<=.)([A-Z])/g, " $1")
    .toLowerCase()
    .replace("pre prepare", "pre-prepare")
    .replace("no op", "no-op");
}

/**
 * The view or the ballot that a message is sent in or leads to.
 * @param {string} text
 */
export function viewOf(text) {
  const found = /(?:in view|VIEW-CHANGE to|^prepare|^promise) (\d+)/.exec(text);
  return found && phaseOf(text) !== "request" ? Number(found[1]) : null;
}

/**
 * A sentence without the view of its messages, which the bands of the diagram show.
 * @param {string} text
 */
export function briefly(text) {
  return text
    .replace(/ as number (\d+) in (view|ballot) [\d.]+/g, " as #$1")
    .replace(/ \(primary suspected .*?\)/g, "");
}

/**
 * A checker's sentence, with the names that replicas have in the diagram.
 * @param {string} text
 */
export function withLaneNames(text) {
  return text.replace(/^at (\d+) /, "at sequence number $1, ").replace(/\breplica (\d+)/g, "r$1");
}
