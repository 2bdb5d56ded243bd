"""Turns what `checks/run performance` has measured into the tables of the manual.

In a page, the lines between `<!-- figures: NAME -->` and `<!-- end of figures -->` are replaced.
"""

import pathlib
import re
import statistics
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from benchmarks.table import COMPARISONS, MANY_KEYS, PROTOCOLS, ROWS
from harness.cluster import say
from limits.memory_limit import ATTACKED_MIB, HONEST_MIB

Figures = dict[str, Any]

PAGES = ("README.md", "docs/reference/performance.md", "docs/auditing/performance.md")
OWN_CLIENT = {
    "one put, links of 10 ms (ms)": "one put, links of 10 ms",
    "one put, links of 10 ms, one replica down (ms)": "one put, links of 10 ms, one replica down",
    "one put (ms)": "one put on loopback",
    "one put, one replica down (ms)": "one put on loopback, one replica down",
    "63 x 1 puts (1/s)": "63 × 1 puts",
    "16 x 64 puts (1/s)": "16 × 64 puts",
    "16 x 8 gets (1/s)": "16 × 8 gets",
}
GATEWAY = {
    "gateway, one put, links of 10 ms (ms)": "one put, links of 10 ms",
    **{
        name: f"{load.clients} × {load.outstanding} {load.call}s{keys}"
        for setting, keys in (("gateway", ""), ("gateway, many keys", f", {MANY_KEYS:,} keys"))
        for name, load, _ in ROWS
        if load.setting == setting
    },
    "Kubernetes, 4 x 32 updates (1/s)": "updates like Kubernetes'",
    "Kubernetes, update, p99 (ms)": "such an update, 99th percentile",
    "Kubernetes, write to event (ms)": "from such an update to its event",
    "Kubernetes, list (ms)": "a list of 400 objects during such updates",
}
TITLES = OWN_CLIENT | GATEWAY
HEADLINE = {
    "gateway, one put, links of 10 ms (ms)": "time of one put, with 10 ms on every link",
    "gateway, 1 x 1 puts (1/s)": "puts of one client, on loopback",
    "gateway, 4 x 32 puts (1/s)": "puts of 4 clients with 32 outstanding each",
    "Kubernetes, 4 x 32 updates (1/s)": "updates of 2 KiB with 100 watchers, as in Kubernetes",
}
# The last word of each name is its unit.
AT_ANY_AGE = {
    "put ms": "a put",
    "get ms": "a get",
    "list ms": "list 4,000 keys in pages",
    "current backup s": "save the current state",
    "current restore s": "restore the current state",
    "full restore peak MiB": "memory to restore a full backup",
}
GROWING_WITH_AGE = {
    "full backup s": "save a full backup",
    "full restore s": "restore a full backup",
    "lost disk s": "a replacement fetches the state",
    "erasure s": "erase a value",
}


def number(value: float, digits: int = 3) -> str:
    """A number with so many significant digits, and commas between thousands."""
    return f"{float(f'{value:.{digits}g}'):,g}"


def spread(values: Iterable[float], unit: str = "") -> str:
    """The median of some measurements, and in brackets the lowest and the highest."""
    ascending = sorted(values)
    median = f"{number(statistics.median(ascending), 2)} {unit}".rstrip()
    return f"{median} ({number(ascending[0], 2)} to {number(ascending[-1], 2)})"


def with_unit(row: Figures, column: str) -> str:
    """A time or a rate of a comparison."""
    return number(row[column]) + (" ms" if row["load"].endswith("(ms)") else "/s")


def ratio(row: Figures) -> str:
    """The median of the rounds' ratios, with their range."""
    return f"{row['ratio']} ({row['rounds']})"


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
    titles = HEADLINE | {worst: f"{(TITLES | HEADLINE)[worst]} (the worst row of this benchmark)"}
    for title, row in titled(recommended(measured), "load", titles):
        rows.append([title, with_unit(row, "etcd"), with_unit(row, "figure"), ratio(row)])
    return table(["load", "etcd", "synod", "ratio (range)"], rows)


def gateway(measured: Figures) -> str:
    """etcd and a gateway of the recommended cluster."""
    rows = (
        [title, with_unit(row, "etcd"), with_unit(row, "figure"), ratio(row)]
        for title, row in titled(recommended(measured), "load", GATEWAY)
    )
    return table(["load", "etcd", "synod", "ratio"], rows)


def own_client(measured: Figures) -> str:
    """etcd, and the ratios of both protocols and of CometBFT to it."""
    ratios = {(row["load"], row["store"]): ratio(row) for row in measured["medians"]}
    protocols = PROTOCOLS[::-1]
    rows = (
        [title, with_unit(row, "etcd"), *(ratios.get((row["load"], store), "") for store in (*protocols, "cometbft"))]
        for title, row in titled(recommended(measured), "load", OWN_CLIENT)
    )
    return table(["load", "etcd", *(f"`{protocol}`" for protocol in protocols), "CometBFT"], rows)


def calls(measured: Figures) -> str:
    """etcd and a gateway under each kind of call, with the processor time of their servers."""
    columns = ["load", "etcd", "synod", "ratio"]
    return table(columns, ([row[column] for column in columns] for row in measured["calls"]))


def cache(measured: Figures) -> str:
    """What the cache leaves of the rate where it is of little use."""
    columns = ["load", "share of the rate"]
    return table(columns, ([row[column] for column in columns] for row in measured["shares"]))


def encryption(measured: Figures) -> str:
    """What an encrypting gateway keeps of the rate."""
    return table(["load", "ratio"], ([GATEWAY[row["load"]], ratio(row)] for row in measured["medians"]))


def encrypted_comparisons(measured: Figures) -> str:
    """etcd and an encrypting gateway, while many programs compare and put one key."""
    title = f"{COMPARISONS.clients} programs compare and put one key"
    rows = ([title, with_unit(row, "etcd"), with_unit(row, "figure"), ratio(row)] for row in measured["medians"])
    return table(["load", "etcd", "synod, encrypted", "ratio"], rows)


def origin(figures: Figures) -> str:
    """What was compared, and where."""
    run = figures["etcd"]
    rows = [
        ("program", f"{figures['program']}, a release build of `{figures['commit']}`"),
        ("synod's clusters", figures["cluster"]),
        ("peers", f"{run['etcd'].replace(' Version:', '')} and CometBFT {run['cometbft']}"),
        ("machine", f"{run['processor']}, with {run['file_system'].split()[0]}"),
        ("command", f"`checks/run performance {figures['options']}`"),
    ]
    return table(["condition", "value"], rows)


def old_cluster(measured: Figures) -> str:
    """Calls and procedures at two ages."""
    young, old = measured["rounds"]["young"], measured["rounds"]["old"]
    young_gib, old_gib = (rounds[0]["state MiB"] / 1024 for rounds in (young, old))
    rows = []
    for name, title in (AT_ANY_AGE | GROWING_WITH_AGE).items():
        cells = [spread((row[name] for row in rounds), name.split()[-1]) for rounds in (young, old)]
        per_gib = statistics.median(row[name] for row in old) / old_gib
        rows.append([title, *cells, f"{number(per_gib, 2)} s" if name in GROWING_WITH_AGE else ""])
    return table(["", *(f"state of {number(gib, 2)} GiB" for gib in (young_gib, old_gib)), "for each GiB"], rows)


def chores(measured: Figures) -> str:
    """The slowest puts during work in the background."""
    rows = (
        [
            row["chore"],
            f"{row['puts']:,}",
            *(f"{number(row[it], 2)} ms" for it in ("median ms", "99th percentile ms", "longest ms")),
        ]
        for row in measured["one put after the other"]
    )
    return table(["work in the background", "puts", "median", "99th percentile", "longest"], rows)


def peaks_of_memory(measured: Figures) -> str:
    """The most memory of a correct replica, under honest loads and under attack."""
    rows = []
    for loads, limit in (("honest loads", HONEST_MIB), ("attacks", ATTACKED_MIB)):
        peaks = [row["peak MiB"] for row in measured[f"{loads} in {limit} MiB"]]
        rows.append([f"{len(peaks)} {loads}", f"{limit:,} MiB", spread(peaks, "MiB")])
    return table(["loads", "limit", "peak"], rows)


def faulty_replica(measured: Figures) -> str:
    """What the attacks that cost more than a fifth leave of the speed, and the least that any other attack leaves."""
    loads = ["loopback", "loopback, pauses", "10 ms", "10 ms, pauses"]
    rows = []
    for place in ("backup", "primary"):
        attacks = [row for row in measured["costs"] if row["place"] == place]
        groups = [(f"`{row['attack']}`", [row]) for row in attacks if row["is costly"]]
        others = [row for row in attacks if not row["is costly"]]
        for title, group in [*groups, (f"the worst of {len(others)} others", others)]:
            least = (min((f"{row[load]:.2f}" for row in group if load in row), default="") for load in loads)
            longest = max((row["longest wait in s"] for row in group), default=0)
            rows.append([place, title, *least, f"{longest} s"])
    return table(["liar", "attack", *loads, "longest wait"], rows)


def replacing_the_primary(measured: Figures) -> str:
    """The longest wait under each load, by how the primary ends."""
    rows = []
    for load in ("63 x 1", "16 x 64"):
        waits = measured[f"longest wait in ms, {load}"]
        cells = [spread(waits[ending], "ms") for ending in ("no fault", "handover", "silence")]
        rows.append([f"{load.replace('x', '×')} puts", *cells])
    return table(["load", "without a fault", "the primary hands over", "the primary falls silent"], rows)


def titled(rows: Iterable[Figures], key: str, titles: dict[str, str]) -> list[tuple[str, Figures]]:
    """The rows that have a title, in the order of the titles."""
    by_key = {row[key]: row for row in rows}
    return [(title, by_key[name]) for name, title in titles.items()]


def write_figures(root: pathlib.Path, figures: Figures) -> None:
    """Renews the tables of the parts that were measured, in all pages."""
    makers: list[tuple[str, str, Callable[[Figures], str]]] = [
        ("headline", "etcd", headline),
        ("gateway", "etcd", gateway),
        ("own client", "etcd", own_client),
        ("calls", "calls", calls),
        ("cache", "cache", cache),
        ("encryption", "encryption", encryption),
        ("encrypted comparisons", "encrypted comparisons", encrypted_comparisons),
        ("old cluster", "old cluster", old_cluster),
        ("chores", "old cluster", chores),
        ("faulty replica", "faulty replica", faulty_replica),
        ("replacing the primary", "replacing the primary", replacing_the_primary),
        ("peaks of memory", "peaks of memory", peaks_of_memory),
    ]
    tables = {name: make(figures[part]) for name, part, make in makers if part in figures}
    tables["origin"] = origin(figures)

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
