// Draws the primary, and who reaches whom: the replicas on a ring, and a line for each connection.

import { html, svg } from "./dom.js";
import { claimTag } from "./cluster-trust.js";
/** @import { Faults, Overview } from "./cluster-types.ts" */

const MAP_SIZE = { width: 400, height: 330 };
/** With more replicas there is no room for words, or for the connections that work. */
const MAP_DETAILS_MAX = 10;

/**
 * How a replica is: its class, a sign that needs no colour, and its state.
 * @param {Overview} overview
 * @param {number} id
 */
export function conditionOf({ status, members, vouchers }, id) {
  const [word, { state, proof }] = [status.replicas[id], members[id]];
  if (word.unreachable !== undefined) return { kind: "live-down", sign: "✕", state };
  if (proof !== null) return { kind: "live-bad", sign: "!", state: "proved faulty" };
  if (status.too_many_faulty) return { kind: "live-warn", sign: "?", state };
  if (word.wrong_answers > 0) return { kind: "live-bad", sign: "!", state: "wrong answers" };
  if (word.accused_by.length >= vouchers) return { kind: "live-bad", sign: "!", state };
  if (word.takes_part && state === "normal") return { kind: "live-good", sign: "✓", state };
  return { kind: "live-warn", sign: "?", state };
}

/**
 * @param {Overview} overview
 * @param {Faults | null | undefined} faults
 */
export function clusterMap(overview, faults) {
  const ids = overview.members.map((_, id) => id);
  const links = ids.flatMap((from) => ids.slice(from + 1).map((to) => mapLink(overview, from, to)));
  const nodes = ids.map((id) => mapNode(overview, id, faults?.replicas[id]?.lie));
  const label = "The replicas and their connections. The table of replicas says the same in words.";
  const box = `0 0 ${MAP_SIZE.width} ${MAP_SIZE.height}`;
  const key = ids.length > MAP_DETAILS_MAX ? "No line: both ends report the connection." : "Solid: both ends say so.";
  return [
    html("h2", {}, "Who reaches whom ", claimTag()),
    svg("svg", { class: "live-map", viewBox: box, role: "img", "aria-label": label }, ...links, ...nodes),
    html("p", { class: "live-note" }, `${key} Dashed: only one does. Dotted, with ✕: neither does. ★ is the primary.`),
  ];
}

/**
 * @param {number} id
 * @param {number} count
 */
function mapPlace(id, count) {
  const angle = (2 * Math.PI * (id - 0.5)) / count - Math.PI / 2;
  const [across, down] = count === 1 ? [0, 0] : count > MAP_DETAILS_MAX ? [150, 150] : [150, count === 4 ? 130 : 108];
  return { x: MAP_SIZE.width / 2 + across * Math.cos(angle), y: MAP_SIZE.height / 2 + down * Math.sin(angle) };
}

/**
 * @param {Overview} overview
 * @param {number} from
 * @param {number} to
 */
function mapLink({ status: { replicas }, members }, from, to) {
  const isUp = members[from].reaches.includes(to);
  const isHalf = replicas[from].usage?.peers.includes(to) || replicas[to].usage?.peers.includes(from);
  const bothAnswer = [from, to].every((id) => replicas[id].unreachable === undefined);
  if (members.length > MAP_DETAILS_MAX && (isUp || !bothAnswer)) return null;
  const [one, other] = [from, to].map((id) => mapPlace(id, members.length));
  const kind = isUp ? "live-up" : isHalf ? "live-half" : "live-cut";
  // Not in the middle, where the diagonals meet.
  const cross = { x: one.x + 0.36 * (other.x - one.x), y: one.y + 0.36 * (other.y - one.y) };
  return svg(
    "g",
    { class: `live-link ${kind}` },
    svg("line", { x1: one.x, y1: one.y, x2: other.x, y2: other.y }),
    kind === "live-cut" && svg("text", cross, "✕"),
  );
}

/**
 * @param {Overview} overview
 * @param {number} id
 * @param {string | null | undefined} lie What the demo has told it to do.
 */
function mapNode(overview, id, lie) {
  const count = overview.members.length;
  const [{ x, y }, { kind, sign, state }] = [mapPlace(id, count), conditionOf(overview, id)];
  const leads = overview.status.replicas[id].primary;
  const radius = Math.min(count > 7 ? 20 : 30, 420 / count);
  const words = [`${sign} ${state.slice(0, 22)}`, ...(lie ? ["told to lie"] : [])];
  const firstLine = y < MAP_SIZE.height / 2 - 1 ? -radius - 15 - 17 * (words.length - 1) : radius + 16;
  const lines = words.map((text, line) =>
    svg("text", { class: line ? "live-word live-told" : "live-word", y: firstLine + 17 * line }, text),
  );
  const hasWords = count <= MAP_DETAILS_MAX;
  const name = hasWords || kind === "live-good" ? `${leads ? "★" : ""}${id}` : sign;
  return svg(
    "g",
    { class: `live-node ${kind}${leads ? " live-leads" : ""}`, transform: `translate(${x} ${y})` },
    svg("title", {}, `replica ${id}: ${state}`),
    svg("circle", { r: radius, "stroke-width": radius / (leads ? 6 : 12) }),
    svg("text", { class: "live-id", "font-size": radius * 0.85 }, name),
    ...(hasWords ? lines : []),
  );
}
