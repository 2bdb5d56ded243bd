"""Generates the reference of commands, settings, metrics and exit codes from the program, or checks it.

The pages have prose of their own, and generated regions between `<!-- generated: NAME -->` and
`<!-- end -->`. The program cannot say what a setting or a file means, so the last column of those tables is written by
hand in the page and kept. A new setting gets a row with an empty cell, and the check fails until the cell is filled.
"""

import difflib
import http.client
import math
import os
import pathlib
import re
import subprocess
import tomllib
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from harness.cluster import PAGE_MAX, START_MAX, Bad, Cluster, output, page, wait_for
from harness.manual import FOREIGN, Run
from pages.advice import Syntax, wrong_advice

RECORD = "checks/pages/options.txt"
RULES = "deploy/monitoring/alerts.yml"
REGION = re.compile(r"(?s)(<!-- generated: ([\w-]+) -->\n)(.*?)(<!-- end -->)")
# The whole environment of the program: help texts depend on the width, and show the values of variables.
ENVIRONMENT = {"COLUMNS": "100", "NO_COLOR": "1", "LC_ALL": "C"}
# A gateway has these metrics only after it has served a call, and after the replicas have answered it.
LATE_METRICS = (
    "grpc_server_handling_seconds",
    "etcd_network_peer_round_trip_time_seconds",
    "etcd_server_quota_backend",
)


class Table(NamedTuple):
    """A table whose last column is kept from the page."""

    header: Sequence[str]
    rows: Sequence[Sequence[str]]


class Option(NamedTuple):
    """An argument or an option in a help text. The default and the environment variable may be empty."""

    usage: str
    default: str
    variable: str


Regions = dict[str, str | Table]


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """A table in Markdown."""
    lines = ["| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |\n" for row in (header, *rows)]
    return "".join([lines[0], "|---" * len(header) + "|\n", *lines[1:]])


def fill(text: str, regions: Regions) -> tuple[str, list[str]]:
    """A page with its regions replaced, and the rows that still lack their hand-written cell."""
    if sorted(found[2] for found in REGION.finditer(text)) != sorted(regions):
        raise Bad(f"a page must have exactly these generated regions: {', '.join(regions)}")
    unexplained: list[str] = []

    def replace(found: re.Match[str]) -> str:
        content = regions[found[2]]
        if isinstance(content, Table):
            old = (re.split(r"(?<!\\)\|", line)[1:-1] for line in found[3].splitlines() if line.startswith("| "))
            kept = {cells[0].strip(): cells[-1].strip().replace("\\|", "|") for cells in old}
            unexplained.extend(row[0] for row in content.rows if not kept.get(row[0]))
            content = table(content.header, ([*row, kept.get(row[0], "")] for row in content.rows))
        return f"{found[1]}\n{content}\n{found[4]}"

    return REGION.sub(replace, text), unexplained


def ask(synod: pathlib.Path, *arguments: object) -> subprocess.CompletedProcess[str]:
    """Runs the program without a terminal and without the caller's environment."""
    options: dict[str, Any] = {
        "env": ENVIRONMENT,
        "stdin": subprocess.DEVNULL,
        "encoding": "utf-8",
        "timeout": START_MAX,
    }
    return subprocess.run([synod, *map(str, arguments)], capture_output=True, check=False, **options)


def paragraph(text: str, title: str) -> str:
    """The lines between a title of a help text and the next empty line."""
    found = re.search(rf"(?m)^{title}:\n((?:.+\n)+)", text)
    return found[1] if found else ""


def help_texts(synod: pathlib.Path, *words: str) -> Iterator[tuple[str, str]]:
    """The name and the help text of a command, and of all commands below it."""
    name, ended = " ".join(("synod", *words)), ask(synod, *words, "--help")
    if ended.returncode != 0:
        raise Bad(f"`{name} --help` ended with {ended.returncode}: {ended.stderr}")
    text = "".join(f"{line.rstrip()}\n" for line in ended.stdout.splitlines())
    yield name, text
    below = (
        listed(paragraph(text, "Commands")) if words else [word for group in groups(text).values() for word in group]
    )
    for word in below:
        yield from help_texts(synod, *words, word)


def listed(lines: str) -> list[str]:
    """The commands in a list of a help text."""
    return [word for word in re.findall(r"(?m)^  (\S+)", lines) if word != "help"]


def groups(text: str) -> dict[str, list[str]]:
    """The commands under each heading in the help of the whole program."""
    titles = re.findall(r"(?m)^(\S.*):$", text.partition("\nExamples:")[0])
    return {title: listed(paragraph(text, title)) for title in titles}


def commands(helps: dict[str, str]) -> Regions:
    """One line for each command with the names of its subcommands, in the groups of the program's help."""
    sections = []
    for title, words in groups(helps["synod"]).items():
        rows = []
        for word in words:
            text = helps[f"synod {word}"]
            purpose = " ".join(text.split("\n\n")[0].split())
            subcommands = ", ".join(f"`{name}`" for name in listed(paragraph(text, "Commands")))
            rows.append([f"`{word}`", purpose, subcommands])
        sections.append(f"## {title}\n\n{table(['Command', 'Purpose', 'Subcommands'], rows)}")
    return {"index": "\n".join(sections)}


def options(text: str) -> Iterator[Option]:
    """The arguments and options in the help of a command, without --help."""
    # The examples follow the last list, and their lines can begin with an option, too.
    lists = "".join(re.findall(r"(?m)^(?!Example)[A-Z].*:\n((?: .*\n|\n)+)", text))
    entry = r"(?ms)^(?:  -\w, |      (?=--)|  (?=[<\[]))(\S+(?: [<\[]\S+)*)(.*?)(?=^ {2,6}\S|\Z)"
    for usage, description in re.findall(entry, lists):
        notes = dict(re.findall(r"\[(default|env): ([^\]]*)\]", " ".join(description.split())))
        if usage not in ("--help", "--version"):
            yield Option(usage, notes.get("default", ""), notes.get("env", "").rstrip("="))


def record(helps: dict[str, str]) -> str:
    """All commands with their arguments, options, defaults and variables, so that a review sees each change of them."""
    lines = []
    for name, text in sorted(helps.items()):
        lines.append(name)
        for usage, default, variable in options(text):
            fields = [usage, default and f"default {default}", variable and f"env {variable}"]
            lines.append("  " + " | ".join(filter(None, fields)))
    return "\n".join(lines) + "\n"


def syntax(text: str) -> Syntax:
    """What the command with this help text takes."""
    usages = [option.usage for option in options(text)]
    named = {usage.split()[0]: " <" in usage for usage in usages if usage.startswith("--")}
    arguments = [usage for usage in usages if not usage.startswith("--")]
    is_open = any(usage.endswith("...") for usage in arguments)
    return Syntax(named, math.inf if is_open else len(arguments))


def exit_codes(helps: dict[str, str]) -> Regions:
    """The exit codes of the program."""
    _, *found = re.split(r"(?m)^  (\d+) +", paragraph(helps["synod"], "Exit codes"))
    if not found:
        raise Bad("`synod --help` lists no exit codes")
    codes = [[code, " ".join(meaning.split())] for code, meaning in zip(found[::2], found[1::2], strict=True)]
    return {"codes": Table(["Code", "Meaning", "What to do"], codes)}


def accepted_keys(synod: pathlib.Path, folder: pathlib.Path, file: str) -> list[str]:
    """The top-level keys that a file of a replica may have. The program lists them when it meets an unknown key."""
    path = folder / file
    text = path.read_text(encoding="utf-8")
    path.write_text(f"unknown = 0\n{text}", encoding="utf-8")
    refusal = ask(synod, "recover", "--dir", folder).stderr
    path.write_text(text, encoding="utf-8")
    listed = re.search(r"expected one of ((?:`\w+`(?:, )?)+)", " ".join(refusal.split()))
    if not listed:
        raise Bad(f"the program did not list the keys of {file}: {refusal}")
    return re.findall(r"\w+", listed[1])


def descriptor_keys(keys: list[str], written: dict[str, Any]) -> Iterator[str]:
    """The keys of a descriptor without its parameters. Those of repeated tables are named `table.key`."""
    for key in keys:
        if isinstance(written.get(key), list):
            yield from (f"{key}.{inner}" for inner in written[key][0])
        elif key != "parameters":
            yield key


def variables(helps: dict[str, str]) -> Iterator[list[str]]:
    """The environment variables that stand for options."""
    for name, text in helps.items():
        for usage, default, variable in options(text):
            if variable:
                yield [f"`{variable}`", f"`{name}`", f"`{usage.split()[0]}`", default]


def settings(synod: pathlib.Path, folder: pathlib.Path, helps: dict[str, str]) -> Regions:
    """The files that `genesis` writes into a new folder, their keys, and the environment variables."""
    output([synod, "genesis", "dev", "--dir", folder])
    replica = folder / "replica-0"
    # The page describes `.gitignore` once for all folders.
    paths = (path for top in (replica, folder / "client", folder / "alice") for path in top.rglob("[!.]*"))
    files = sorted(str(path.relative_to(folder)).replace("replica-0", "replica-N") for path in paths if path.is_file())
    written = tomllib.loads((replica / "descriptor.toml").read_text(encoding="utf-8"))
    keys = descriptor_keys(accepted_keys(synod, replica, "descriptor.toml"), written)
    known = {option.usage.split()[0] for option in options(helps["synod genesis draft"])}
    parameters = []
    for key, value in written["parameters"].items():
        option = "--" + key.removesuffix("_ms").replace("_bytes", "_size").replace("_", "-")
        parameters.append([f"`{key}`", str(value), f"`{option}`" if option in known else "none"])
    own = sorted(set(re.findall(r"\bSYNOD_[A-Z_]+", "".join(helps.values()))))
    return {
        "files": Table(["File", "Contents"], [[f"`{file}`"] for file in files]),
        "replica": Table(["Key", "Meaning"], [[f"`{key}`"] for key in accepted_keys(synod, replica, "replica.toml")]),
        "descriptor": Table(["Key", "Meaning"], [[f"`{key}`"] for key in keys]),
        "parameters": Table(["Parameter", "Default", "Option", "Meaning"], parameters),
        "variables": Table(["Variable", "Meaning"], [[f"`{variable}`"] for variable in own]),
        "option-variables": table(["Variable", "Command", "Option", "Default"], variables(helps)),
    }


def metric_table(text: str) -> str:
    """The metrics of a page in Prometheus' format, by name, with their labels but without any values."""
    rows = []
    for name, meaning, kind, samples in re.findall(r"(?m)^# HELP (\S+) (.*)\n# TYPE \S+ (\w+)\n((?:[^#].*\n)*)", text):
        labels = sorted(set(re.findall(r'[{,](\w+)="', samples)) - {"le"})
        # OpenMetrics, which replicas serve, names a counter without its ending.
        suffix = "_total" if kind == "counter" and not name.endswith("_total") else ""
        rows.append([f"`{name}{suffix}`", kind, ", ".join(f"`{label}`" for label in labels), meaning])
    if not rows or len(rows) != text.count("# HELP "):
        raise Bad(f"a page of metrics was not understood: {text[:500]}")
    return table(["Metric", "Type", "Labels", "Meaning"], sorted(rows))


def metrics(cluster: Cluster) -> Regions:
    """The metrics of a replica and of a gateway, after one write."""
    cluster.start_and_connect()
    gateway = cluster.start_gateway()
    connection = http.client.HTTPConnection(gateway, timeout=10 * PAGE_MAX)
    try:
        connection.request("POST", "/v3/kv/put", '{"key": "YQ==", "value": "Yg=="}')
        if (status := connection.getresponse().status) != 200:
            raise Bad(f"the gateway answered a write with {status}")
    finally:
        connection.close()

    def complete_page() -> str | None:
        text = page(gateway, "/metrics") or ""
        return text if all(f"\n{name}" in text for name in LATE_METRICS) else None

    of_gateway = wait_for(complete_page, START_MAX, f"the gateway lacked one of {LATE_METRICS}")
    wait_for(lambda: cluster.metric(0, "synod_budget_full_in_seconds{"), START_MAX, "a replica showed no forecast", 0.2)
    of_replica = page(cluster.admins[0], "/metrics") or ""
    return {"replica": metric_table(of_replica), "gateway": metric_table(of_gateway)}


def procedure(root: pathlib.Path, runbook: str) -> str:
    """The link from the reference to a section of the manual, which is named by its path and its anchor."""
    file, _, anchor = runbook.partition("#")
    for heading in re.findall(r"(?m)^#+ (.*)", (root / file).read_text(encoding="utf-8")):
        if re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-") == anchor:
            return f"[{heading}](../{runbook.removeprefix('docs/')})"
    raise Bad(f"the runbook {runbook} names no section")


def alerts(root: pathlib.Path, rules: str) -> str:
    """Each alert of these rules with its severity, its summary and description, and its procedure."""
    rows = []
    for rule in re.split(r"(?m)^ *- alert: ", rules)[1:]:
        name = rule.split()[0]
        severity = re.search(r"(?m)^ +labels: .*severity: (\w+)", rule)
        notes = re.search(r"(?ms)^ +summary: (.*?)(?:^ +description: (?:>-)?(.*?))?^ +runbook: (\S+)", rule)
        if not severity or not notes:
            raise Bad(f"the alert {name} needs a severity, a summary and a runbook, in this order")
        meaning = " ".join([*notes[1].strip().strip("'").split(), *(notes[2] or "").split()])
        meaning = re.sub(r"`?\{\{ \$labels\.(\w+) \}\}`?", lambda label: f"`{label[1].upper()}`", meaning)
        rows.append([f"`{name}`", severity[1], meaning, procedure(root, notes[3])])
    return table(["Alert", "Severity", "Meaning", "Procedure"], rows)


def reference(run: Run, write: bool = False) -> None:
    """Compare the reference of commands, settings, metrics and exit codes with the program.

    The pages are in docs/reference, and the keys of the descriptor in docs/auditing. Their tables come from the help
    texts, from the files that `genesis` writes, from the metrics of a running cluster, and from the alert rules.
    checks/pages/options.txt records all options with their defaults. With --write the pages and the record are brought
    up to date.

    Every command that a message, a log, an alert or a page suggests has to fit the help texts, too."""
    synod = run.program("synod")
    for name in list(filter(FOREIGN.match, os.environ)):
        del os.environ[name]  # The gateway would take etcd's variables for its settings.
    helps = dict(help_texts(synod))
    with Cluster(run) as cluster:
        of_settings = settings(synod, pathlib.Path(cluster.path, "defaults"), helps)
        of_descriptor = {"descriptor": of_settings.pop("descriptor")}
        pages: dict[str, Regions] = {
            "docs/auditing/descriptor.md": of_descriptor,
            "docs/reference/commands.md": commands(helps),
            "docs/reference/exit-codes.md": exit_codes(helps),
            "docs/reference/settings.md": of_settings,
            "docs/reference/metrics.md": metrics(cluster),
            "docs/reference/alerts.md": {"alerts": alerts(run.root, (run.root / RULES).read_text(encoding="utf-8"))},
        }
    files = {RECORD: record(helps)}
    for file, regions in pages.items():
        files[file], unexplained = fill((run.root / file).read_text(encoding="utf-8"), regions)
        run.failures += [f"{file}: fill in the last cell of the row {row}" for row in unexplained]
    for file, new in files.items():
        path = run.root / file
        old = path.read_text(encoding="utf-8")
        if write:
            path.write_text(new, encoding="utf-8")
        elif new != old:
            lines = difflib.unified_diff(old.splitlines(), new.splitlines(), "page", "program", n=1, lineterm="")
            difference = "\n".join(list(lines)[:40])
            run.failures.append(f"{file} is out of date, and --write updates it:\n{difference}")
    suggested, mistakes = wrong_advice(run.root, {name: syntax(text) for name, text in helps.items()})
    run.failures += mistakes
    run.report["commands"] = len(helps)
    run.report["suggested commands"] = suggested
