"""The files in deploy/, and the completion and man pages of the program, each before the tool that will read it.

Nothing is installed, and no service or Kubernetes of this machine is touched. A part whose tool is missing is skipped.
"""

import json
import os
import pathlib
import re
import shutil
import subprocess
from collections.abc import Iterator
from typing import Any

from harness.cluster import Bad, CannotTry, Folder, chosen, leave_out, page, say, wait_for
from harness.machines import lean_program
from harness.manual import Manual, Run
from programs.etcd_suites import build_kubernetes, need

TOOL_MAX = 600  # Seconds for one call of a tool. The tests of the alerts take over a minute on a busy machine.
EXPOSURE_MAX = 20  # In tenths, on the scale of `systemd-analyze security`, where 100 is no protection.
KINDS = {"synod-replica": "replica", "synod-gateway": "gateway"}  # Jobs, and their tables in the reference of metrics.
OWN_LABELS = {"job", "instance", "cluster"}  # Prometheus adds these, and the metric `up`.
# These put their clocks forward at 23:00, 00:00, 01:00, 02:00, 02:45 and 03:00.
TIME_ZONES = ("America/Nuuk", "America/Havana", "Europe/London", "Europe/Berlin", "Pacific/Chatham", "Europe/Helsinki")
SELECTOR = re.compile(r"([a-z_][a-z0-9_]*)(?:\{([^{}]*)\})?")
METRIC = re.compile(r"up|(?:synod|etcd|grpc_server|process)_\w+")

Metrics = dict[str, dict[str, set[str]]]  # For each job its metrics, each with its labels.


def tool(*command: object, **options: Any) -> str:
    """What a tool says on both of its outputs. It has to succeed."""
    words = list(map(str, command))
    streams: dict[str, Any] = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    ended = subprocess.run(words, encoding="utf-8", timeout=TOOL_MAX, check=False, **streams, **options)
    if ended.returncode != 0:
        raise Bad(f"`{' '.join(words)}` ended with {ended.returncode}: {ended.stdout.strip()[-2000:]}")
    return ended.stdout.strip()


def read(run: Run, name: str) -> str:
    """A file of the repository."""
    return (run.root / name).read_text(encoding="utf-8")


def known_metrics(reference: str) -> Metrics:
    """What the reference of metrics lists. `checks/run reference` compares that page with a running cluster."""
    known: Metrics = {}
    for job, kind in KINDS.items():
        table = reference.partition(f"<!-- generated: {kind} -->")[2].partition("<!-- end -->")[0]
        known[job] = {"up": set()}
        for name, form, labels in re.findall(r"(?m)^\| `(\w+)` \| (\w+) \|([^|]*)\|", table):
            for ending in ("_bucket", "_sum", "_count") if form == "histogram" else ("",):
                known[job][name + ending] = set(re.findall(r"\w+", labels))
    return known


def unknown_names(query: str, known: Metrics) -> Iterator[str]:
    """What is wrong with the metrics and the labels that a query selects."""
    for name, selector in SELECTOR.findall(query):
        if not selector and not METRIC.fullmatch(name):
            continue
        labels = dict(re.findall(r'(\w+)[=!~]+"([^"]*)"', selector))
        if labels.get("job") not in known:
            yield f"{name} is not selected by one of the jobs {', '.join(known)}"
        elif name not in known[labels["job"]]:
            yield f"the job {labels['job']} has no metric {name}"
        elif strange := labels.keys() - OWN_LABELS - known[labels["job"]][name]:
            yield f"{name} has no label {', '.join(sorted(strange))}"


def dashboard_queries(run: Run) -> list[str]:
    """The queries of all panels, with values in place of Grafana's variables."""
    panels = json.loads(read(run, "deploy/monitoring/dashboard.json"))["panels"]
    queries = (target["expr"] for panel in panels for target in panel.get("targets", []))
    return [query.replace("$__rate_interval", "1m").replace("$cluster", ".*") for query in queries]


def names(run: Run) -> str:
    """Rules and dashboard name metrics and pages that exist, and each rule has a test."""
    rules, tests = (read(run, f"deploy/monitoring/{name}.yml") for name in ("alerts", "alerts.test"))
    alerts, expressions = re.findall(r"- alert: (\w+)", rules), re.findall(r"(?m)^ {8}expr: (.*(?:\n {10}.*)*)", rules)
    if not alerts or len(alerts) != len(expressions):
        raise Bad(f"{len(alerts)} rules were found, and {len(expressions)} expressions")
    queries, known = dashboard_queries(run), known_metrics(read(run, "docs/reference/metrics.md"))
    known["synod-replica"]["synod_service_gauge"] = {"name"}  # Only the replicas of a service on the library have it.
    # The node exporter reads these from the files that commands write.
    of_files = ["backup_success_timestamp_seconds", "keyring_check_timestamp_seconds", "keyring_check_problems"]
    of_files += ["witness_timestamp_seconds", "witness_refuted", "drill_timestamp_seconds", "drill_failed"]
    known["node"] = {"up": set()} | {f"synod_{name}": {"file"} for name in of_files}
    wrong = [complaint for query in (*expressions, *queries) for complaint in unknown_names(query, known)]
    wrong += [f"{alert} has no test" for alert in alerts if f"- alertname: {alert}\n" not in tests]
    for file, anchor in re.findall(r"runbook: (\S+)#(\S+)", rules):
        if anchor not in (title.lower().replace(" ", "-") for title in re.findall(r"(?m)^#+ (.*)", read(run, file))):
            wrong.append(f"{file} has no heading {anchor}")
    if wrong:
        raise Bad("; ".join(wrong))
    return f"{len(alerts)} rules and {len(queries)} queries name what exists"


def prometheus(run: Run) -> str:
    """The rules pass their tests, and the settings and the dashboard's queries are valid."""
    need("promtool", "Debian has it in the package prometheus")
    tool("promtool", "check", "config", "prometheus.yml", cwd=run.root / "deploy/monitoring")
    tool("promtool", "test", "rules", "alerts.test.yml", cwd=run.root / "deploy/monitoring")
    rules = [{"record": f"query_{number}", "expr": query} for number, query in enumerate(dashboard_queries(run))]
    with Folder(run) as folder:
        path = pathlib.Path(folder.path, "dashboard.yml")
        path.write_text(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}), encoding="utf-8")
        tool("promtool", "check", "rules", path)
    return "the rules pass their tests, and the dashboard's queries parse"


def systemd(run: Run) -> str:
    """The units are valid, and confine their processes."""
    need("systemd-analyze", "it comes with systemd")
    with Folder(run) as folder:
        for unit in (f"{job}.service" for job in (*KINDS, "synod-backup", "synod-drill")):
            # The tool wants the program to exist, and does not run it.
            text = read(run, f"deploy/{unit}").replace("/usr/local/bin/synod-server", "/bin/true")
            path = pathlib.Path(folder.path, unit)
            path.write_text(text, encoding="utf-8")
            # A misspelt setting is only a warning.
            if unit in (said := tool("systemd-analyze", "verify", "--man=no", path)):
                raise Bad(said)
            tool("systemd-analyze", "security", "--offline=yes", f"--threshold={EXPOSURE_MAX}", path)
    return f"all units are valid, with an exposure of at most {EXPOSURE_MAX / 10} of 10"


def timer(run: Run) -> str:
    """The timer of the backups elapses on every day of a year, also where the clocks are put forward at night."""
    need("systemd-analyze", "it comes with systemd")
    (calendar,) = re.findall(r"(?m)^OnCalendar=(.*)", read(run, "deploy/synod-backup.timer"))
    year = ("--base-time=2027-01-01 00:00", "--iterations=365")
    for zone in TIME_ZONES:
        if not pathlib.Path("/usr/share/zoneinfo", zone).exists():
            raise CannotTry(f"the time zone {zone} is missing; Debian has it in the package tzdata")
        said = tool("systemd-analyze", "calendar", *year, calendar, env=os.environ | {"TZ": zone})
        days = set(re.findall(r"(?m)^ *(?:Next elapse|Iter\S* #\d+): \w+ (2027-\S+)", said))
        if len(days) != 365:
            raise Bad(f"in {zone} the timer elapses on {len(days)} days of 2027")
    return f"the timer skips no night in {len(TIME_ZONES)} time zones"


def restarts(run: Run) -> str:
    """The script of the replica's container ends only if a restart can help, and passes SIGTERM on."""
    found = re.search(r"(?m)^ +- \|\n((?: {14}.*\n)+)", read(run, "deploy/kubernetes/replica.yaml"))
    if not found:
        raise Bad("deploy/kubernetes/replica.yaml has no script for the container")
    script = found[1]
    serves = "trap 'kill $!; echo ended in order; exit 0' TERM; sleep 60 & echo serves; wait"
    with Folder(run) as folder:
        stand_in = pathlib.Path(folder.path, "synod-server")
        stand_in.write_text('#!/bin/sh\neval "$BEHAVIOUR"\n', encoding="utf-8")
        stand_in.chmod(0o700)

        def start(name: str, behaviour: str) -> subprocess.Popen[bytes]:
            environment = {"PATH": f"{folder.path}{os.pathsep}{os.environ['PATH']}", "BEHAVIOUR": behaviour}
            return folder.spawn(name, ["sh", "-c", script], env=environment)

        def stop_when(name: str, words: str) -> int:
            wait_for(lambda: words in folder.said(name), 10, f"the container `{name}` did not say `{words}`")
            folder.run_for(0.1)
            folder.processes[name].terminate()
            code = folder.processes[name].wait(TOOL_MAX)
            folder.kill([name])
            return code

        for code in (0, 64, 78):
            start(f"exit-{code}", f"exit {code}")
            stop_when(f"exit-{code}", "is not restarted")
        start("serving", serves)
        if stop_when("serving", "serves") != 0 or "ended in order" not in folder.said("serving"):
            raise Bad("the container did not pass SIGTERM on to its replica")
        if start("failing", "exit 74").wait(TOOL_MAX) != 74:
            raise Bad("the container did not end with the exit code of its replica")
    return "the replica's container waits after 0, 64 and 78, ends after 74, and passes SIGTERM on"


def kubernetes(run: Run) -> str:
    """An API server takes the manifests, and admits their pods under the Pod Security Standard `restricted`."""
    build_kubernetes(run)
    with Manual(run, "etcd/kubernetes.md") as plane:
        plane.environment["KUBECACHEDIR"] = f"{plane.path}/kubectl"
        plane.follow("Start the store")
        plane.follow("Start the control plane")
        plane.shell("kubectl create namespace synod")
        plane.shell("kubectl label namespace synod pod-security.kubernetes.io/{enforce,warn}=restricted")
        shutil.copytree(run.root / "deploy/kubernetes", f"{plane.path}/manifests")
        kubectl = "kubectl --namespace synod"
        plane.shell(f"{kubectl} apply --validate=strict --warnings-as-errors --filename manifests")
        plane.shell(f"{kubectl} wait statefulset/synod-replica --for=jsonpath={{.status.replicas}}=1 --timeout=1m")
        plane.shell(f"{kubectl} wait deployment/application --for=jsonpath={{.status.replicas}}=2 --timeout=1m")
    return f"{tool('kube-apiserver', '--version')} takes the manifests and admits their pods"


def trial(run: Run) -> str:
    """The manual leads from synod-server through the ceremony to Kubernetes and the page of the status."""
    build_kubernetes(run)
    run.program("synod-server", packages=("synod", "synod-server"))
    with Manual(run, "operating/first-cluster.md", "etcd/kubernetes.md") as reader:
        reader.environment["KUBECACHEDIR"] = f"{reader.path}/kubectl"
        for heading in ("Hold the ceremony", "Start the cluster", "Open the page", "Start the control plane"):
            reader.follow(heading)
        reader.follow("Run Kubernetes")
        address = re.search(r"http://([\d.:]+)/", reader.said("page"))
        if not address or "<html" not in (page(address[1], "/") or ""):
            raise Bad(f"the status serves no page: {reader.said('page')}")
        reader.kill(["dave"])
        reader.shell("kubectl create namespace later")
    return "Kubernetes runs on the cluster of four operators, also without one replica, and the page is served"


def completion(run: Run) -> str:
    """Each shell that is installed can read its script."""
    need("bash", "Debian has it in the package bash")
    program, shells = lean_program(run), [shell for shell in ("bash", "zsh", "fish") if shutil.which(shell)]
    for shell in sorted({"zsh", "fish"} - set(shells)):
        leave_out(f"the completion for {shell}", f"{shell} is not installed (Debian: {shell})")
    with Folder(run) as folder:
        for shell in shells:
            path = pathlib.Path(folder.path, shell)
            path.write_text(tool(program, "completion", shell), encoding="utf-8")
            tool(shell, "-n", path)
    return f"the scripts parse in {', '.join(shells)}"


def man(run: Run) -> str:
    """The man pages have no errors."""
    need("mandoc", "Debian has it in the package mandoc")
    with Folder(run) as folder:
        tool(lean_program(run), "man", "--dir", folder.path)
        pages = sorted(pathlib.Path(folder.path).iterdir())
        tool("mandoc", "-T", "lint", "-W", "error", *pages)
    return f"mandoc finds no error in {len(pages)} pages"


def deploy(run: Run, only: str | None = None) -> None:
    """Give the files in deploy/, the completion scripts and the man pages to the tools that will read them.

    The parts are names, prometheus, systemd, timer, restarts, kubernetes, trial, completion and man. A part whose tool
    is not in PATH is skipped, unless --only asks for it."""
    every = (names, prometheus, systemd, timer, restarts, kubernetes, trial, completion, man)
    parts = {part.__name__: part for part in every}
    run.report["parts"] = rows = []
    for name in chosen(parts, only):
        say(f"{name}: {parts[name].__doc__}")
        try:
            outcome = parts[name](run)
        except CannotTry as error:
            if only:
                raise
            leave_out(f"the part {name}", error)
            outcome = f"SKIPPED: {error}"
        except (Bad, subprocess.TimeoutExpired) as error:
            run.failures.append(f"{name}: {error}")
            outcome = "FAILED"
        rows.append({"part": name, "outcome": outcome})
