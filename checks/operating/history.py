"""The theft of the key of Kubernetes' gateway, and its undo."""

import json
import pathlib
import re
import shutil

from harness.cluster import say, wait_for
from harness.manual import Run, commands
from harness.operated import Site, flowed, require
from harness.traffic import Gateway, need_etcdctl
from programs.etcd_suites import build_kubernetes
from programs.kubernetes import CONTROLLERS, READY_MAX, ControlPlane

PAGE, HEADING = "docs/operating/history.md", "A key is stolen"
QUOTA_MIB = 32
IDLE_SECONDS = 60  # The controllers finish their work meanwhile, so that no object is made after the list.


def objects(plane: ControlPlane) -> set[str]:
    """The uid of every object that the API server has, except for those that controllers replace by themselves."""
    kinds = set(plane.shell("kubectl api-resources --verbs=watch -o name").split())
    kinds -= {"events", "events.events.k8s.io", "leases.coordination.k8s.io"}
    listed = json.loads(plane.shell(f"kubectl get {','.join(kinds)} --all-namespaces -o json"))
    return {f"{item['kind']} {item['metadata']['name']} {item['metadata']['uid']}" for item in listed["items"]}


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


def history(run: Run) -> None:
    """Steal the key of Kubernetes' gateway, empty the store, and have the operators bring every object back.

    It follows docs/operating/history.md, and needs etcdctl, and Go to build Kubernetes."""
    need_etcdctl()
    build_kubernetes(run)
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
        plane.run_for(IDLE_SECONDS)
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
