"""Turns what `checks/run performance` has measured into the tables of the manual.

In a page, the lines between `<!-- figures: NAME -->` and `<!-- end of figures -->` are replaced.
"""

import pathlib
import re
import statistics
from collections.abc import Iterable, Sequence
from typing import Any

from benchmarks.table import ROWS
from harness.cluster import say
from limits.memory_limit import ATTACKED_MIB, HONEST_MIB

Figures = dict[str, Any]

PAGES = ("README.md", "docs/reference/performance.md")
OWN_CLIENT = {
    "one put, links of 10 ms (ms)": "one put at a time, every link 10 ms each way",
    "one put, links of 10 ms, one replica down (ms)": "one put at a time, links of 10 ms, one backup or follower down",
    "one put (ms)": "one put at a time, on loopback",
    "its processor time (ms)": "the processor time of one put at a time",
    "one put, one replica down (ms)": "one put at a time, one backup or follower down",
    "63 x 1 puts (1/s)": "63 clients, 1 put outstanding each",
    "16 x 8 puts (1/s)": "16 clients, 8 puts outstanding each",
    "16 x 64 puts (1/s)": "16 clients, 64 puts outstanding each",
    "one get (ms)": "one get at a time",
    "16 x 8 gets (1/s)": "16 clients, 8 gets outstanding each",
}
GATEWAY = {"gateway, one put, links of 10 ms (ms)": "one put at a time through a gateway, links of 10 ms"} | {
    name: f"{load.clients} × {load.outstanding} {load.call}s through a gateway{state}"
    for setting, state in (("gateway", ""), ("gateway, on disk", ", state on disk"))
    for name, load, _ in ROWS
    if load.setting == setting
}
KUBERNETES = {
    "Kubernetes, 4 x 32 updates (1/s)": "updates like Kubernetes'",
    "Kubernetes, update, p99 (ms)": "an update like Kubernetes', 99th percentile",
    "Kubernetes, write to event (ms)": "from an update to its event, median",
    "Kubernetes, write to event, p99 (ms)": "from an update to its event, 99th percentile",
    "Kubernetes, list (ms)": "a list of 400 objects during updates, median",
}
TITLES = OWN_CLIENT | GATEWAY | KUBERNETES
HEADLINE = {
    "gateway, one put, links of 10 ms (ms)": "time of one put through the gateway, with 10 ms on every link",
    "16 x 64 puts (1/s)": "puts of 16 clients with 64 outstanding each",
    "gateway, 1 x 1 puts (1/s)": "puts of 1 client of etcd, through the gateway",
    "gateway, 4 x 32 puts (1/s)": "puts of 4 clients of etcd with 32 outstanding each, through the gateway",
    "Kubernetes, 4 x 32 updates (1/s)": "updates of 2 KiB with 100 watchers, as in Kubernetes",
}
CALLS = {
    "list a fifth": "list 200,000 keys",
    "list all": "list all keys",
    "count": "count all keys",
    "compare, count": "compare and count all keys in a transaction",
    "keys of a lease": "list the keys of a lease",
    "revoke, watch": "revoke that lease, until a watch has all events",
    "delete, watch": "delete all keys, until a watch has all events",
    "list values": "list 1 GiB of values",
}
RETURNS = {
    "missed 1%": "missed writes to a hundredth of the keys",
    "missed 1%, often": "missed more writes to that hundredth than its peers keep",
    "wiped, idle": "lost its disk, in an idle cluster",
    "wiped, load": "lost its disk, under full load",
}
CHANGES = {
    "the quota is raised": "raise the quota",
    "it is replaced": "replace one of four replicas",
    "the cluster grows to seven": "grow from four replicas to seven",
}


def number(value: float, digits: int = 3) -> str:
    """A number with so many significant digits, and commas between thousands."""
    return f"{float(f'{value:.{digits}g}'):,g}"


def seconds(value: float) -> str:
    """A time with two significant digits."""
    return f"{number(value, 2)} s"


def milliseconds(microseconds: float) -> str:
    """A latency with two significant digits."""
    return f"{number(microseconds / 1000, 2)} ms"


def percent(share: float) -> str:
    """A share as a percentage with two significant digits."""
    return f"{number(100 * share, 2)} %"


def table(head: Sequence[str], rows: Iterable[Sequence[object]]) -> str:
    """A table in Markdown."""
    head_line, *lines = (f"| {' | '.join(map(str, row))} |" for row in (head, *rows))
    return "\n".join([head_line, "|---" * len(head) + "|", *lines])


def recommended(measured: Figures) -> list[Figures]:
    """The rows of the recommended cluster."""
    return [row for row in measured["medians"] if row["store"] == "speculative-pbft"]


def slowdown(row: Figures) -> float:
    """How many times as slow as etcd a store is, whether the row has times or rates."""
    return row["figure"] / row["etcd"] if row["load"].endswith("(ms)") else row["etcd"] / row["figure"]


def headline(measured: Figures) -> str:
    """etcd and the recommended cluster under a few loads, and in the worst row of the whole comparison."""
    rows = []
    worst = max(recommended(measured), key=slowdown)["load"]
    titles = HEADLINE | {worst: f"{(TITLES | HEADLINE)[worst]} (synod's worst in the comparison)"}
    for title, row in titled(recommended(measured), "load", titles):
        unit = " ms" if row["load"].endswith("(ms)") else "/s"
        rows.append([title, number(row["etcd"]) + unit, number(row["figure"]) + unit])
    return table(["load", "etcd", "synod"], rows)


def comparison(measured: Figures, titles: dict[str, str]) -> str:
    """etcd and both protocols under these loads."""
    rows = []
    for load, title in titles.items():
        unit = " ms" if load.endswith("(ms)") else "/s"
        ours = [row for row in measured["medians"] if row["load"] == load and row["store"] != "cometbft"]
        cells = [title, number(ours[0]["etcd"]) + unit]
        for row in ours:
            cells += [number(row["figure"]) + unit, f"{row['ratio']} ({row['rounds']})"]
        rows.append(cells)
    return table(["load", "etcd", "`pbft`", "ratio to etcd", "`speculative-pbft`", "ratio to etcd"], rows)


def bounds(measured: Figures) -> str:
    """Each rate of the recommended cluster, and what a call takes of the busiest process and thread."""
    columns = ("bound, process", "bound, thread", "etcd's bound, process", "etcd's bound, thread")
    rows = (
        [title, f"{number(row['figure'])}/s", *(row[column] for column in columns)]
        for title, row in titled(recommended(measured), "load", TITLES)
        if row["load"].endswith("(1/s)")
    )
    return table(["load", "measured rate", *(column.replace(",", ": busiest") for column in columns)], rows)


def cometbft(measured: Figures) -> str:
    """CometBFT under the loads that it has had."""
    rows = (
        [title, number(row["figure"]) + (" ms" if row["load"].endswith("(ms)") else "/s"), row["ratio"]]
        for load, title in OWN_CLIENT.items()
        for row in measured["medians"]
        if (row["load"], row["store"]) == (load, "cometbft")
    )
    return table(["load", "CometBFT", "ratio to etcd"], rows)


def origin(figures: Figures) -> str:
    """What was compared, and where."""
    run = figures["etcd"]
    rows = [
        ("program", f"{figures['program']}, a release build of `{figures['commit']}`"),
        ("synod's clusters", figures["cluster"]),
        ("peers", f"{run['etcd'].replace(' Version:', '')} and CometBFT {run['cometbft']}"),
        ("machine", f"{run['processor']}, with {run['file_system'].split()[0]}"),
        ("disk", f"writes {figures['catching up']['disk_mib_per_s']:,} MiB/s"),
        ("command", f"`checks/run performance {figures['options']}`"),
        ("a turn beside etcd", f"`{run['load']}`"),
    ]
    return table(["condition", "value"], rows)


def large_states(measured: Figures) -> str:
    """Puts into a small store and into a large one."""
    head = ["keys", "memory of a replica", "clients × puts outstanding", "puts", "99th percentile"]
    rows = (
        [
            f"{row['keys']:,}",
            f"{row['MiB each']} MiB",
            f"{row['clients']} × {row['outstanding']}",
            f"{number(row['puts/s'])}/s",
            milliseconds(row["p99 us"]),
            f"{row['checkpoints, % cpu']} %",
        ]
        for row in measured["sizes"]
    )
    return table([*head, "processor time for checkpoints"], rows)


def state_on_disk(measured: Figures) -> str:
    """Puts into a state that is larger than the budget of memory."""
    head = ["clients × puts outstanding", "puts", "99th percentile", "peak memory of a replica", "files / state"]
    rows = (
        [
            f"{row['clients']} × {row['outstanding']}",
            f"{number(row['puts/s'])}/s",
            milliseconds(1000 * row["p99 ms"]),
            f"{row['peak MiB']} MiB",
            number(row["files / data"], 2),
        ]
        for row in measured["random puts"]
    )
    return f"{table(head, rows)}\n\nA replica was ready {seconds(measured['ready after s'])} after a restart."


def retention(measured: Figures) -> str:
    """Puts without and with a retention."""
    rows = (
        [
            row["load"].replace("x", "×"),
            f"{number(row['without'])}/s",
            f"{number(row['with'])}/s",
            f"{row['ratio']:.2f}",
        ]
        for row in measured["puts a second"]
    )
    return table(["clients × puts outstanding", "without a retention", "with a retention", "ratio"], rows)


def peaks_of_memory(measured: Figures) -> str:
    """The most memory of a correct replica, under honest loads and under attack."""
    rows = [
        [f"{HONEST_MIB} MiB", row["load"], f"{row['peak MiB']} MiB", "", ""]
        for row in measured[f"honest loads in {HONEST_MIB} MiB"]
    ]
    for row in measured[f"attacks in {ATTACKED_MIB} MiB"]:
        sizes = (f"{row[size]} MiB" for size in ("peak MiB", "log MiB"))
        rows.append([f"{ATTACKED_MIB:,} MiB", f"`{row['attack']}`", *sizes, seconds(row["slowest s"])])
    return table(["limit", "load", "peak", "largest log", "slowest put of an honest client"], rows)


def large_clusters(measured: Figures) -> str:
    """The cost of one put."""
    head = ["replicas", "protocol", "latency", "processor time", "messages", "signatures checked", "disk syncs"]
    rows = (
        [
            row["replicas"],
            f"`{row['protocol']}`",
            *(milliseconds(row[cost]) for cost in ("p50_us", "cpu_us_per_op")),
            *(f"{row[f'{cost}_per_op']:,.0f}" for cost in ("messages", "signatures_checked", "fsyncs")),
        ]
        for row in measured["clusters"]
    )
    return table(head, rows)


def faulty_primary(measured: Figures) -> str:
    """The share of the peaceful rate and the longest wait under each attack."""
    rows = []
    for attack in measured["share of the peaceful rate"]:
        row = [f"`{attack['attack']}`"]
        for links in ("loopback", "10 ms"):
            star = "*" if attack[f"view, {links}"] > 0 else ""
            row.append(f"{attack[links]:.2f}{star}")
            row.append(f"{attack[f'longest wait in s, {links}']} s")
        rows.append(row)
    return table(["attack", "rate on loopback", "longest wait", "rate over links of 10 ms", "longest wait"], rows)


def replacing_the_primary(measured: Figures) -> str:
    """The longest wait under each load, by how the primary ends."""
    loads = {"63 x 1": "63 clients with one put each", "16 x 64": "16 clients with 64 puts each"}
    rows = []
    for load, title in loads.items():
        waits = measured[f"longest wait in ms, {load}"]
        rows.append([title, *(f"{waits[ending]:,.0f} ms" for ending in ("no fault", "handover", "silence"))])
    return table(["load", "without a fault", "the primary hands over", "the primary falls silent"], rows)


def titled(rows: Iterable[Figures], key: str, titles: dict[str, str]) -> list[tuple[str, Figures]]:
    """The rows that have a title, in the order of the titles."""
    by_key = {row[key]: row for row in rows}
    return [(title, by_key[name]) for name, title in titles.items()]


def large_calls(measured: Figures) -> str:
    """The time of each call."""
    columns = ("s at a tenth", "s", "etcd s")
    rows = ([title, *(seconds(row[it]) for it in columns)] for title, row in titled(measured["calls"], "call", CALLS))
    return table(["call", "gateway, a tenth of the size", "gateway", "etcd"], rows)


def catching_up(measured: Figures) -> str:
    """How soon a replica is back."""
    returns = titled(measured["returns"], "replica", RETURNS)
    rows = ([title, seconds(row["back after s"]), percent(row["received / state"])] for title, row in returns)
    return table(["the replica has", "it is back after", "it receives, of the state's size"], rows)


def changes(measured: Figures) -> str:
    """How long a change takes, and holds writes up."""
    steps = titled(measured["steps"], "step", CHANGES)
    rows = ([title, seconds(row["seconds"]), seconds(row["longest wait, ms"] / 1000)] for title, row in steps)
    return table(["change", "it takes", "longest wait of a write"], rows)


def backups(measured: Figures) -> str:
    """The cost of a backup."""

    def median(rounds: str, column: str) -> float:
        return statistics.median(row[column] for row in measured[f"{rounds} in each round"])

    memory = measured["peak memory"][-1]
    rows = [
        ("time to save an idle cluster", seconds(median("speed", "save s"))),
        ("time to save under full load", seconds(median("rate", "save s"))),
        ("rate that writers keep meanwhile", percent(median("rate", "rate"))),
        ("time to verify", seconds(memory["verify s"])),
        ("memory to save", f"{memory['save MiB']:.0f} MiB"),
        ("memory to verify", f"{memory['verify MiB']:.0f} MiB"),
    ]
    return table(["figure", "measured"], rows)


def write_figures(root: pathlib.Path, figures: Figures) -> None:
    """Renews the tables in all pages."""
    tables = {
        "origin": origin(figures),
        "headline": headline(figures["etcd"]),
        "own client": comparison(figures["etcd"], OWN_CLIENT),
        "gateway": comparison(figures["etcd"], GATEWAY),
        "kubernetes": comparison(figures["etcd"], KUBERNETES),
        "bounds": bounds(figures["etcd"]),
        "cometbft": cometbft(figures["etcd"]),
        "large states": large_states(figures["etcd"]),
        "state on disk": state_on_disk(figures["state on disk"]),
        "retention": retention(figures["retention"]),
        "peaks of memory": peaks_of_memory(figures["peaks of memory"]),
        "large clusters": large_clusters(figures["large clusters"]),
        "faulty primary": faulty_primary(figures["faulty primary"]),
        "replacing the primary": replacing_the_primary(figures["replacing the primary"]),
        "large calls": large_calls(figures["large calls"]),
        "catching up": catching_up(figures["catching up"]),
        "changes": changes(figures["changes"]),
        "backups": backups(figures["backups"]),
    }

    def renew(found: re.Match[str]) -> str:
        return f"{found[1]}\n{tables[found[2]]}\n\n{found[3]}" if found[2] in tables else found[0]

    place = re.compile(r"(?s)(<!-- figures: ([a-z ]+) -->\n).*?(<!-- end of figures -->)")
    placed: set[str] = set()
    for page in (root / name for name in PAGES):
        text = page.read_text(encoding="utf-8")
        page.write_text(place.sub(renew, text), encoding="utf-8")
        placed |= {found[2] for found in place.finditer(text)}
    for name in sorted(tables.keys() - placed):
        say(f"no page has the line `<!-- figures: {name} -->`, so this table was not written:\n{tables[name]}")
