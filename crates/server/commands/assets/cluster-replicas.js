// Lists what each real replica says, what is proved, seen or merely said against it, and how far its repair has come.

import { html, listed } from "./dom.js";
import { conditionOf } from "./cluster-map.js";
import { briefNumber, claimTag, wholeNumber } from "./cluster-trust.js";
/** @import { Overview, ReplicaWord } from "./cluster-types.ts" */

/** @param {Overview} overview */
export function clusterTable(overview) {
  const titles = ["View", "Executed", "Lag", "Ops/s", "Reaches", "Version"];
  const heading = (/** @type {string} */ title) => html("th", { scope: "col" }, title);
  const sources = [
    html("td", { colspan: 3 }),
    html("th", { colspan: titles.length, class: "live-span" }, "Each replica's own word ", claimTag()),
    html("td"),
  ];
  const head = [
    html("tr", {}, ...sources),
    html("tr", {}, ...["Replica", "Operator", "State", ...titles, "Answers in"].map(heading)),
  ];
  const rows = overview.status.replicas.map((word) => clusterRow(overview, word));
  return html("table", {}, html("thead", {}, ...head), html("tbody", {}, ...rows));
}

/**
 * @param {Overview} overview
 * @param {ReplicaWord} word
 */
function clusterRow(overview, word) {
  const [{ kind, sign, state }, member] = [conditionOf(overview, word.replica), overview.members[word.replica]];
  const [peers, others] = [word.usage?.peers ?? [], overview.members.length - 1];
  const figures = [
    ...[word.view, word.sequence, word.lag].map(wholeNumber),
    briefNumber(word.usage?.operations_per_second),
    peers.length === others
      ? "all"
      : peers.length > 6
        ? `${peers.length} of ${others}`
        : peers.map((id) => `#${id}`).join(" ") || "none",
    word.version?.slice(0, 24) ?? "–",
    `${briefNumber(member.round_trip_ms)} ms`,
  ];
  const cells =
    word.unreachable === undefined
      ? figures.map((text) => html("td", {}, text))
      : [html("td", { colspan: figures.length, class: "live-why" }, `${word.address}: ${word.unreachable}`)];
  return html(
    "tr",
    { class: kind },
    html("th", { scope: "row", title: word.address }, `${word.replica}${word.primary ? " ★" : ""}`),
    html("td", {}, member.operator),
    html("td", { class: "live-state" }, `${sign} ${state}`),
    ...cells,
  );
}

/** @param {Overview} overview */
export function clusterEvidence({ status, members, vouchers, culprit_commands }) {
  const proofs = status.proved_faulty.map(({ replica }) => html("p", {}, members[replica].proof));
  const commands = culprit_commands.map((command) => html("code", { class: "live-command" }, command));
  if (status.too_many_faulty) {
    const doubt = "So many replicas are faulty that they can outvote and accuse correct ones. Only a proof counts now.";
    return [html("h2", {}, "Evidence"), html("p", {}, doubt), ...proofs, ...commands];
  }
  const accused = status.replicas.filter((word) => word.accused_by.length && members[word.replica].proof === null);
  const claims = accused.map(({ replica, accused_by }) => {
    const names = listed(accused_by.map(String));
    const who = accused_by.length === 1 ? `Replica ${names} accuses` : `Replicas ${names} accuse`;
    const tag = accused_by.length < vouchers && claimTag();
    return html("p", {}, tag, ` ${who} replica ${replica}. This client has seen no proof of it.`);
  });
  const all = [...proofs, ...commands, ...wrongAnswerFindings(status.replicas), ...claims];
  const none = "Nobody is accused, and this client has seen no wrong answer. A replica may still lie to other clients.";
  return [html("h2", {}, "Evidence"), ...(all.length ? all : [html("p", { class: "faint" }, none)])];
}

/** @param {ReplicaWord[]} replicas */
function wrongAnswerFindings(replicas) {
  const liars = replicas.filter((word) => word.wrong_answers > 0);
  if (!liars.length) return [];
  const counts = liars.map(({ replica, wrong_answers }) => {
    const answers = wrong_answers === 1 ? "1 wrong answer" : `${wholeNumber(wrong_answers)} wrong answers`;
    return html("p", {}, `Replica ${replica} has given this client ${answers}.`);
  });
  return [
    ...counts,
    html("p", { class: "live-note" }, "This client cannot prove that to others. Follow this procedure of the manual:"),
    html("code", { class: "live-command" }, "docs/operating/failures.md#a-replica-gives-wrong-answers"),
  ];
}

/** @param {Overview} overview */
export function clusterRepairs({ status, members }) {
  const repaired = status.replicas.filter((word) => members[word.replica].is_under_repair);
  const repairs = repaired.map(({ replica, fetched }) =>
    html(
      "p",
      {},
      claimTag(),
      ` Replica ${replica}: ${members[replica].state}`,
      fetched && `, ${wholeNumber(fetched.entries)} of ${wholeNumber(fetched.total)} entries fetched`,
      fetched && html("progress", { value: fetched.entries, max: fetched.total }),
    ),
  );
  const none = "No replica says that it recovers or fetches the state.";
  return [
    html("h2", {}, "Repairs and transfers"),
    ...(repairs.length ? repairs : [html("p", { class: "faint" }, none)]),
  ];
}
