"""The recommended cluster in ordinary use: busy for an hour, and with a budget that is too small."""

import itertools
import json
import pathlib
import re
import time
from typing import NamedTuple

from harness.cluster import (
    MEMORY_MIN,
    MIB,
    START_MAX,
    CannotTry,
    busy,
    chosen,
    free_ports,
    output,
    page,
    say,
    usage,
    wait_for,
)
from harness.json_client import watch_after_expiry
from harness.load import Load, read_all
from harness.machines import CLIENT, EVERY_REPLICA, Deployment
from harness.manual import REPLICAS, Run
from harness.operated import Report, require
from programs.etcd_suites import build_kubernetes, need
from programs.kubernetes import (
    CONTROLLERS,
    ControlPlane,
    Fault,
    freeze_the_primary,
    judge,
    kill_all_replicas,
    kill_the_gateway,
    kill_the_primary,
    stop_witnesses,
)
from programs.kubernetes_nodes import Nodes

PARTS = ("budget", "busy")
RETENTION = 300  # Seconds.
CALM = 150  # Seconds between two faults.
SAMPLE_INTERVAL = 10  # Seconds.
# The API server compacts every five minutes up to the revision that it saw five minutes earlier.
SETTLING_MINUTES = 12
GROWTH_MAX = 1.2  # Of the highest figure, from the first half of the settled time to the second half.
ACKNOWLEDGED_MIN = 0.8  # The others fall into the faults.
WEEK = 7 * 24 * 3600
PUTS_PER_SECOND = 8  # They fill the smallest budget in about two minutes.
EARLY_ALERTS = ("SynodBudgetFillingUp", "SynodBudgetNearlyFull")
LATE_ALERTS = ("SynodBudgetFull", "SynodGatewayWritesRefused")


class Sample(NamedTuple):
    """The bytes that the largest replica and the gateway took at one time."""

    replica_memory: int
    replica_files: int
    state: int
    gateway_memory: int


class BusyPlane(ControlPlane):
    """The control plane of the manual, on replicas with the smallest memory and a retention of minutes."""

    creation_interval, creations = 1.0, 5

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        limit = f"""for it in cluster/replica-*; do echo 'memory = "{MEMORY_MIN}MiB"' >> $it/replica.toml; done"""
        self.text = re.sub(
            r"(?m)^synod genesis dev .*", rf"\g<0> --clients 2 --retention {RETENTION}s\n{limit}", self.text
        )
        self.samples: list[Sample] = []

    def command(self, words: str, *arguments: object) -> list[object]:
        """A command of synod for the client that Kubernetes does not use."""
        return [self.run.program("synod"), *words.split(), "--dir", f"{self.path}/cluster/client-2", *arguments]

    def status(self) -> Report:
        """What an operator sees."""
        report: Report = json.loads(self.shell("synod status --json --dir cluster/alice || true") or "{}")
        return report

    def is_whole(self) -> bool:
        """Whether all replicas take part, and nothing asks for an operator."""
        expected = {"taking_part": REPLICAS, "writes": "ordered", "diverged": [], "alarms": [], "fallen_behind": False}
        return expected.items() <= self.status().items()

    def metric(self, name: str) -> int:
        """A metric of the last replica; 0 if the replica does not answer."""
        metrics = page(f"127.0.0.1:{self.base_port + 2 * REPLICAS - 1}", "/metrics") or ""
        return max(map(int, re.findall(rf"(?m)^{name} (\d+)", metrics)), default=0)

    def sample(self) -> None:
        """Notes what the processes take now."""
        folders = self.shell("du -s --block-size=1 cluster/replica-*/data 2> /dev/null || true").splitlines()
        memory = max(usage(self.processes[name])[1] for name in self.replicas())
        files = max(int(line.split()[0]) for line in folders)
        state = self.metric("synod_state_bytes")
        self.samples.append(Sample(memory, files, state, usage(self.processes["gateway"])[1]))

    def stay_calm(self, seconds: float) -> None:
        """Takes samples for so long."""
        until = time.monotonic() + seconds
        while time.monotonic() < until:
            self.run_for(SAMPLE_INTERVAL)
            self.sample()


def suffer(plane: BusyPlane, fault: Fault) -> dict[str, object]:
    """Lets a fault happen, and waits until the cluster has mended itself. Returns a row of the report."""
    began = time.monotonic()
    fault(plane)
    plane.serves()
    plane.wait(plane.is_whole, f"the cluster needed an operator after this fault: {fault.__doc__}")
    plane.may_end = ()
    row: dict[str, object] = {
        "fault": fault.__doc__,
        "mended after s": round(time.monotonic() - began, 1),
        "view": plane.view(),
    }
    say(f"{row}; {plane.samples[-1]}")
    return row


def judge_growth(run: Run, settled: list[Sample]) -> None:
    """Compares the highest figures of the two halves of the samples."""
    halves, rows = (settled[: len(settled) // 2], settled[len(settled) // 2 :]), []
    for position, name in enumerate(Sample._fields):
        earlier, later = (max(sample[position] for sample in half) for half in halves)
        rows.append({"highest": name.replace("_", " "), "earlier MiB": earlier / MIB, "later MiB": later / MIB})
        if not 0 < later <= GROWTH_MAX * earlier:
            run.failures.append(f"it does not stop growing: {rows[-1]}")
    run.report["growth"] = rows


def weekly_history(plane: BusyPlane) -> None:
    """Reports how much of the default budget the control plane needs, from its growth before anything expires."""

    def audit() -> Report:
        # `synod status` does not order its question, so it may not learn the budgets of a busy cluster.
        report: Report = json.loads(plane.shell("synod audit status --json --dir cluster/alice"))
        return report

    def account(log: Report) -> Report:
        return next(it for it in log["clients"] if it["name"] == "client")

    before, began = account(audit()), time.monotonic()
    plane.stay_calm(CALM)
    log = audit()
    weekly = (account(log)["history_bytes"] - before["history_bytes"]) * WEEK / (time.monotonic() - began)
    require(log["retained_records"] == log["records"], "history has expired before its growth was measured")
    plane.run.report["GiB of history a week"] = round(weekly / (1 << 30), 1)
    budget = before["history_budget"]
    require(weekly < budget, f"the default budget does not carry the control plane: {weekly:.0f} bytes a week")


def stay_busy(run: Run, minutes: int, nodes: int, writes_per_second: int) -> None:
    """A control plane with its nodes and a second client write all the time, and a fault comes every few minutes."""
    with BusyPlane(run) as plane:
        began = time.monotonic()
        plane.set_up()
        kubelets, load = Nodes(plane.api, nodes), Load(plane, writes_per_second, 4096)
        weekly_history(plane)
        # The liar is not restarted after the first fault, so that a leak has the time to show.
        turns = itertools.cycle([kill_the_primary, freeze_the_primary, kill_the_gateway])
        faults = itertools.chain([kill_all_replicas], turns)
        rows, unsettled = run.report.setdefault("faults", []), 0
        while time.monotonic() < began + 60 * minutes:
            rows.append(suffer(plane, next(faults)))
            plane.stay_calm(CALM)
            unsettled = len(plane.samples) if time.monotonic() < began + 60 * SETTLING_MINUTES + CALM else unsettled
        run.report["share of the nodes' writes that were acknowledged"] = share = kubelets.stop()
        require(share >= ACKNOWLEDGED_MIN, f"only {share:.2f} of the nodes' writes were acknowledged")
        book = load.finish()
        right, lost, wrong = book.compare(read_all(plane))
        require(right == len(book.acknowledged) and not wrong, f"writes are lost or wrong: {(lost + wrong)[:3]}")
        run.report["writes of the second client"] = book.count
        stop_witnesses(plane)
        judge(plane)
        require(plane.metric("synod_state_record_bytes"), "the state has not moved to the disk")
        judge_growth(run, plane.samples[unsettled:])
        plane.kill([*CONTROLLERS, "apiserver"])
        watch_after_expiry(plane.address(2379), 2 * RETENTION)


def start_prometheus(site: Deployment) -> str:
    """Starts a Prometheus with the settings and the rules of deploy/monitoring, and returns its URL."""
    folder, address = site.run.root / "deploy/monitoring", f"127.0.0.1:{free_ports(1)}"
    settings = (folder / "prometheus.yml").read_text(encoding="utf-8").replace("15s", "1s")
    admins = ", ".join(f'"127.0.0.1:{site.base_port + REPLICAS + int(machine)}"' for machine in EVERY_REPLICA)
    settings = settings.replace('"127.0.0.1:7601"', admins).replace(":2379", f":{site.gateway_port}")
    file = pathlib.Path(site.path, "prometheus.yml")
    file.write_text(settings.replace("alerts.yml", str(folder / "alerts.yml")), encoding="utf-8")
    options = [f"--config.file={file}", f"--storage.tsdb.path={site.path}/series", f"--web.listen-address={address}"]
    site.spawn("prometheus", ["prometheus", *options])
    wait_for(lambda: "Ready" in (page(address, "/-/ready") or ""), START_MAX, "Prometheus was not ready", every=0.2)
    return f"http://{address}"


def firing(prometheus: str) -> set[str]:
    """The alerts about budgets and refused writes that fire now."""
    shown = output(["promtool", "query", "instant", prometheus, 'ALERTS{alertstate="firing"}'])
    return set(re.findall(r'alertname="(\w+)"', shown)) & {*EARLY_ALERTS, *LATE_ALERTS}


def small_budget(run: Run) -> None:
    """A program writes steadily until its budget is full, and the operators follow the procedure."""
    with Deployment(run) as site:
        site.install()
        site.verify()
        site.decide("client", "budget", "gateway", "--history-budget", "1MiB")
        prometheus, began = start_prometheus(site), time.monotonic()
        put = [f"etcdctl put {key} {value}" for key, value in site.acknowledged.items()][:1]
        seconds: dict[str, int] = {}
        for number in itertools.count(1):
            if (ended := site.shell(CLIENT, put)).returncode != 0:
                break
            site.run_for(began + number / PUTS_PER_SECOND - time.monotonic())
            for alert in firing(prometheus) if number % PUTS_PER_SECOND == 0 else ():
                seconds.setdefault(alert, round(time.monotonic() - began))
        require("database space exceeded" in ended.stderr, f"a put has failed for another reason: {ended.stderr}")
        run.report["seconds until"] = seconds | {"the first refusal": round(time.monotonic() - began)}
        require(seconds.keys() >= set(EARLY_ALERTS), f"before the first refusal, only these alerts fired: {seconds}")
        wait_for(lambda: firing(prometheus) == set(LATE_ALERTS), START_MAX, "the refusal raised no alert", every=1)
        site.follow("A budget is full")
        site.succeed(CLIENT, put)
        site.verify()
        wait_for(lambda: not firing(prometheus), START_MAX, "the alerts did not end", every=1)


def soak(
    run: Run,
    only: str | None = None,
    minutes: int = 60,
    nodes: int = 100,
    writes_per_second: int = 100,
) -> None:
    """Keep a cluster busy for an hour without an operator, and let a budget run out under Prometheus.

    In the part `busy`, Kubernetes' control plane serves simulated nodes, and a second client writes steadily. The
    replicas have the smallest memory and a retention of minutes, one of them lies, and a fault comes every few minutes.
    Memory and files have to stop growing. In the end the store is quiet for longer than its retention, and a watch has
    to begin at its revision. It needs Go, to build Kubernetes.

    In the part `budget`, alerts have to fire before the first write is refused, and the procedure of the manual has to
    end them. It needs prometheus, promtool and etcdctl."""
    parts = chosen(PARTS, only)
    if minutes < 2 * SETTLING_MINUTES:
        raise CannotTry(f"this check needs at least {2 * SETTLING_MINUTES} minutes")
    if "budget" in parts:
        for program in ("prometheus", "promtool", "etcdctl"):
            need(program, "on Debian, the packages prometheus and etcd-client have these programs")
        small_budget(run)
    if "busy" in parts:
        build_kubernetes(run)
        stay_busy(run, minutes, nodes, writes_per_second)
    run.report["machine"] = busy()
