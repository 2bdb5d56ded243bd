"""A cluster with a retention: the theft of the key of Kubernetes' gateway, and what the history costs."""

import json
import pathlib
import re
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable

from harness.cluster import CannotTry, limit_memory, say, wait_for
from harness.manual import Run, commands
from harness.operated import FOUNDERS, PATIENCE, POLL, Report, Site, flowed, require
from harness.traffic import Gateway, need_etcdctl
from programs.etcd_suites import need
from programs.kubernetes import CONTROLLERS, PROGRAMS, READY_MAX, ControlPlane

PARTS = ("theft", "rate", "size")
PAGE, HEADING = "docs/operating/history.md", "A key is stolen"
MIB = 1 << 20
QUOTA_MIB = 32
IDLE_SECONDS = 60  # For how long the history of an idle control plane is measured.
LONG_MAX = 1200  # Seconds for filling a million keys, or for undoing their deletion.
VALUE = "v" * 100


def objects(plane: ControlPlane) -> set[str]:
    """The uid of every object that the API server has, except for those that controllers replace by themselves."""
    kinds = set(plane.shell("kubectl api-resources --verbs=watch -o name").split())
    kinds -= {"events", "events.events.k8s.io", "leases.coordination.k8s.io"}
    listed = json.loads(plane.shell(f"kubectl get {','.join(kinds)} --all-namespaces -o json"))
    return {f"{item['kind']} {item['metadata']['name']} {item['metadata']['uid']}" for item in listed["items"]}


def audit(site: Site, *words: object) -> Report:
    """What `synod audit` tells an operator."""
    report: Report = json.loads(site.synod("alice", "audit", *words, "--json"))
    return report


def account(site: Site, name: str) -> Report:
    """What is charged to a client."""
    return next(client for client in audit(site, "status")["clients"] if client["name"] == name)


def steal(site: Site) -> None:
    """With a copy of the gateway's key, deletes everything, compacts, and writes until the store refuses."""
    shutil.copytree(site.root / site.client, site.root / "stolen")
    thief = Gateway(site, "thief", "stolen")
    deleted = json.loads(thief.etcdctl("del", "", "--from-key", "-w", "json").stdout)
    say(f"the thief has deleted {deleted['deleted']} keys")
    require(thief.etcdctl("compact", str(deleted["header"]["revision"])).returncode == 0, "the thief cannot compact")
    puts = (thief.etcdctl("put", f"/registry/junk/{number}", "x" * 120_000) for number in range(10 * QUOTA_MIB))
    require(any("database space exceeded" in put.stderr for put in puts), "the thief's budget has no end")
    site.kill([thief.name])


def recover(site: Site) -> None:
    """Runs the commands of the manual, with the revision and the digest that they show, and registers a new client."""
    text, revision, digest = (site.run.root / PAGE).read_text(encoding="utf-8"), "", ""
    for line in commands(text.replace("\n   ", "\n"), HEADING):
        line = line.replace("4099", revision)
        if line.startswith("synod apply"):
            digest = digest or mark_as_stolen(site, revision)
            line += f" --expect {digest}"
        ended = site.execute(["bash", "-c", line.replace("synod", str(site.program), 1)])
        require(ended.returncode == 0, f"`{line}` has failed: {flowed(ended)}")
        say(f"$ {line}\n{ended.stdout}")
        if deletion := re.search(r"(?m)^ *(\d+)  .*  gateway  delete$", ended.stdout):
            revision = str(int(deletion[1]) - 1)
    site.synod("gateway-2", "client", "init", "--name", "gateway-2", "--descriptor", "cluster.signed/descriptor.toml")
    site.client = "other"  # The stolen key is revoked, and cannot ask for the status any more.
    site.decide("client", "add", "gateway-2/gateway-2.card", "--write", "")


def mark_as_stolen(site: Site, revision: str) -> str:
    """Edits the cluster's file as the manual shows, and returns the digest of its plan."""
    entry = "[clients.gateway]\n"
    file = site.synod("alice", "export").replace(entry, f"{entry}stolen_after = {revision}\n")
    (site.root / "cluster.toml").write_text(file, encoding="utf-8")
    plan = site.execute(site.command("alice", "plan", "cluster.toml", "--json"))
    return str(json.loads(plan.stdout)["digest"])


def theft(run: Run) -> None:
    """Somebody empties the store of a control plane, and the operators bring every object back."""
    need_etcdctl()
    for program in PROGRAMS:
        need(program, "docs/etcd/kubernetes.md says how to install it")
    with Site(run) as site, ControlPlane(run) as plane:

        def serve(folder: str) -> None:
            site.spawn("gateway", site.command(folder, "gateway", "--listen", plane.address(2379)), cwd=site.root)

        site.found("--quota", f"{QUOTA_MIB}MiB")
        site.synod("other", "client", "init", "--name", "other", "--descriptor", f"{site.client}/descriptor.toml")
        site.decide("client", "add", "other/other.card", "--write", "other/")
        serve(site.client)
        pathlib.Path(plane.path, "cluster").symlink_to(site.root / "alice")
        plane.follow("Start the control plane")
        plane.follow("Use it")
        plane.shell("kubectl create secret generic password --from-literal=password=swordfish")
        idle = account(site, "gateway")["history_bytes"], audit(site, "status")["records"]
        plane.run_for(IDLE_SECONDS)
        run.report["MiB of history a day, idle"] = (account(site, "gateway")["history_bytes"] - idle[0]) * 1440 / MIB
        run.report["records a second, idle"] = (audit(site, "status")["records"] - idle[1]) / IDLE_SECONDS
        before = objects(plane)

        steal(site)
        plane.kill(CONTROLLERS)  # They end by themselves when they cannot renew their leadership.
        site.synod("other", "kv", "put", "other/key", "is not refused")
        require(not objects(plane) >= before, "the theft has done no harm")
        recover(site)
        site.kill(["gateway"])
        serve("gateway-2")
        plane.kill(list(plane.processes))
        plane.start("apiserver")
        api = "kubectl get --raw /readyz > /dev/null 2>&1 && echo ready || true"
        wait_for(lambda: plane.shell(api), READY_MAX, "the API server was not ready", every=1)
        after = objects(plane)
        require(after == before, f"objects are missing: {before - after}; objects are new: {after - before}")
        require(not site.synod("gateway-2", "kv", "range", "/registry/junk/", "/registry/junk0"), "junk is left")
        run.report["objects that are back"] = len(after)
        site.expect_no_panic()


def rate(run: Run, seconds: int, rounds: int) -> None:
    """Compares puts with and without a retention, on new clusters in turns."""
    rows = run.report["puts a second"] = []
    for clients, outstanding in ((1, 1), (63, 1), (16, 64)):
        rates: dict[str, list[float]] = {"without": [], "with": []}
        for name in list(rates) * rounds:
            with Site(run) as site:
                site.found("--retention", "7days" if name == "with" else "none")
                load = ["--clients", clients, "--outstanding", outstanding, "--duration", seconds, "--json"]
                rates[name].append(json.loads(site.synod(site.client, "bench", *load))["ops_per_second"])
        medians = {name: statistics.median(measured) for name, measured in rates.items()}
        rows.append({"load": f"{clients} x {outstanding}", **medians, "ratio": medians["with"] / medians["without"]})
        say(str(rows[-1]))


def timed(action: Callable[[], object]) -> float:
    """The seconds that something takes."""
    began = time.monotonic()
    action()
    return time.monotonic() - began


def fill(site: Site, keys: int) -> None:
    """Writes so many keys."""
    with tempfile.TemporaryFile("w+", dir=site.path) as lines:
        lines.writelines(f"key-{key:08}\t{VALUE}\n" for key in range(keys))
        lines.seek(0)
        command = site.command(site.client, "kv", "--timeout", "5m", "import")
        site.spawn("fill", command, stdin=lines, stdout=subprocess.DEVNULL, cwd=site.root)
        site.wait_for_end("fill", LONG_MAX)


def delete_all(site: Site, keys: int) -> int:
    """Deletes those keys as quickly as a gateway allows, and returns the revision before that."""
    gateway = Gateway(site, "thief", site.client)
    revision = int(json.loads(gateway.etcdctl("get", "none", "-w", "json").stdout)["header"]["revision"])
    for prefix in sorted({f"key-{key:08}"[:-4] for key in range(0, keys, 1000)}):
        require(gateway.etcdctl("del", prefix, "--prefix").returncode == 0, f"{prefix} was not deleted")
    site.kill([gateway.name])
    return revision


def undo(site: Site, revision: int, keys: int, meanwhile: Callable[[], object] = lambda: None) -> float:
    """Undoes the deletion of those keys, and returns the seconds from the last vote on."""
    site.execute(site.command("alice", "undo", "--to", revision), LONG_MAX)
    number = json.loads(site.synod("bob", "vote", "--json"))["proposals"][0]["number"]
    site.spawn("vote", site.command("bob", *site.reviewed("bob", "vote", number)), cwd=site.root)

    def progress() -> Report:
        last = json.loads(site.attempt("alice", "audit", "status", "--json").stdout or "{}").get("undo")
        return last if last and last["to"] == revision else {}

    wait_for(progress, LONG_MAX, "the undo did not begin", POLL)
    began = time.monotonic()
    meanwhile()
    wait_for(lambda: progress().get("finished"), LONG_MAX, "the undo did not end", POLL)
    require(progress()["counts"]["restored"] == keys, f"the undo has ended with {progress()}")
    site.kill(["vote"])
    return time.monotonic() - began


def size(run: Run, keys: int, rounds: int, budget: int) -> None:
    """Measures memory, a question and an undo in a long history. A second undo meets a crash and a change."""
    need_etcdctl()
    with Site(run) as site:

        def suspicions() -> set[str]:
            return {line for name in FOUNDERS for line in site.said(name).splitlines() if "change: suspecting" in line}

        def restart() -> None:
            site.kill(FOUNDERS)
            for name in FOUNDERS:
                site.start(name)

        def interrupt() -> None:
            require(not audit(site, "status")["undo"]["finished"], "the undo has ended too early to be interrupted")
            restart()
            site.apply(change, 5 * PATIENCE)

        site.found("--quota", "64GiB")
        for name in FOUNDERS:
            limit_memory(site.root / name / "replica", budget)
        restart()
        rows = run.report["history"] = []
        for done in range(1, rounds + 1):
            row = {"changes": done * keys, "fill s": timed(lambda: fill(site, keys))}
            row["one key s"] = timed(lambda: site.synod("alice", "audit", "log", "--key", f"key-{keys // 3:08}"))
            status = pathlib.Path(f"/proc/{site.processes['bob'].pid}/status").read_text(encoding="utf-8")
            row["peak MiB"] = int(re.findall(r"VmHWM:\s*(\d+) kB", status)[0]) >> 10
            row["files MiB"] = sum(it.stat().st_size for it in site.root.glob("bob/replica/data/records-0*")) // MIB
            rows.append(row | {"charged MiB": account(site, "gateway")["history_bytes"] // MIB})
            say(str(rows[-1]))
        revision, before = delete_all(site, keys), suspicions()
        run.report["undone after s"] = undo(site, revision, keys)
        run.report["suspicions"] = sorted(suspicions() - before)
        say(str(run.report))
        revision, change = delete_all(site, keys), site.propose("--retention", "8days")
        site.approve(change)
        run.report["undone across a crash and a change after s"] = undo(site, revision, keys, interrupt)
        require(site.synod(site.client, "kv", "get", f"key-{keys - 1:08}").strip() == VALUE, "the last key is not back")
        site.expect_no_panic()


def history(
    run: Run, only: str | None = None, keys: int = 1_000_000, rounds: int = 3, seconds: int = 5, budget: int = 256
) -> None:
    """Steal the key of Kubernetes' gateway and undo the harm, and measure what a retention costs.

    The part `theft` follows docs/operating/history.md, and needs Kubernetes' programs in PATH. The part `rate` compares
    puts with and without a retention. The part `size` writes all keys once in each round, deletes them, and undoes
    that."""
    if only not in (None, *PARTS):
        raise CannotTry(f"there is no part {only}; there are {', '.join(PARTS)}")
    if only in (None, "theft"):
        theft(run)
    if only in (None, "rate"):
        rate(run, seconds, rounds)
    if only in (None, "size"):
        size(run, keys, rounds, budget)
