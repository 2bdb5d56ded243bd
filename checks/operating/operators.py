"""The life of a cluster of several operators, as the pages on the ceremony, changes and clients describe it."""

import shutil

from harness.cluster import busy, wait_for
from harness.manual import Run
from harness.operated import PATIENCE, POLL, NetworkSite, Site, flowed, require
from harness.traffic import Gateway, Traffic, need_etcdctl


def replace_a_liar(site: Site, traffic: Traffic) -> None:
    """Dave runs a second process with his replica's keys. The others replace him, and refuse his keys."""
    with traffic.during("a replica runs twice"):
        site.stop("dave")
        shutil.copytree(site.root / "dave/replica", site.root / "twin/replica")
        lie = site.attempt("dave/replica", "start", "--until-stdin-closes", "--attack", "equivocate")
        require(lie.returncode != 0 and "--attack" in lie.stderr, f"a replica did not refuse --attack: {flowed(lie)}")
        site.start("dave")
        site.start("twin")
        complaint = "the status did not say RUNS TWICE"
        wait_for(lambda: "RUNS TWICE" in flowed(site.attempt(site.client, "status")), PATIENCE, complaint, POLL)
    with traffic.during("it is replaced"):
        site.operators.remove("dave")
        site.change("--replace", f"3={site.init('erin')}", "--remove-operator", "dave", newcomers=["erin"])
        site.settle(4)
    site.refused("refuse the key", "dave/client", "kv", "put", "by-dave", "yes")
    site.kill(["dave", "twin"])


def rotate_keys(site: Site, traffic: Traffic) -> None:
    """Rotates the keys of one replica, of the three others at once, and of an operator."""
    for step, names in (("one replica's", ["alice"]), ("three replicas'", ["bob", "carol", "erin"])):
        with traffic.during(f"{step} keys are rotated"):
            keys = [site.root / name / "replica/voting.key" for name in names]
            old, options = {key.read_bytes() for key in keys}, []
            for name in names:
                site.synod(f"{name}/replica", "rotate")
                options += ["--rotate", *site.files(f"{name}/replica/*-next.card")]
            site.change(*options)
            site.settle(4)
            require(old.isdisjoint(key.read_bytes() for key in keys), f"a replica of {names} has kept its old key")
    with traffic.during("an operator's key is rotated"):
        shutil.copytree(site.root / "bob/operator", site.root / "bob/backup")
        site.synod("bob/operator", "rotate")
        site.change("--rotate", "bob/operator/bob-next.card")
        site.settle(4)
        site.synod("bob/client", "status")
        site.synod("bob/operator", "join", "bob/client/descriptor.toml")
        old_key = (site.root / "bob/backup/operator.key").read_bytes()
        kept = [key for key in site.files("bob/operator/**/*.key") if (site.root / key).read_bytes() == old_key]
        require(not kept, f"the operator's old key is still in {kept}")


def raise_the_quota(site: Site, traffic: Traffic) -> None:
    """Two approvals are too few, Bob's old key gives none, and his new key gives the third."""
    with traffic.during("the quota is raised"):
        change = site.propose("--quota", "3GiB")
        site.approve(change, ["alice", "erin"])
        site.refused("missing approvals", site.client, *site.application(change))
        site.refused("no operator", "bob/backup", "change", "approve", change)
        site.approve(change, ["bob"])
        site.apply(change)
        site.settle(4)
        site.wait_for_status(lambda status: status.get("quota", {}).get("bytes") == 3 << 30, "the quota was not raised")


def revoke(site: Site, traffic: Traffic) -> None:
    """A gateway whose key is revoked serves no serializable read either, and the key cannot be registered again."""
    shop = Gateway(site, "shop", site.register("shop", "carol", "--read", "/shop/"))
    with traffic.during("a client is revoked"):
        site.decide("client", "revoke", "shop")
        site.synod(site.client, "kv", "put", "/shop/key", "hidden")
        for consistency in ("l", "s"):
            ended = shop.etcdctl("get", "/shop/key", f"--consistency={consistency}")
            require("permission denied" in ended.stderr, f"a revoked client was not denied: {flowed(ended)}")
        site.refused("make new keys", "alice", "client", "add", "carol/shop/shop.card", "--read", "/shop/")
    site.kill([shop.name])


def grow(site: Site, traffic: Traffic) -> None:
    """Three more operators join in one change. The cluster then does without two of the earlier replicas."""
    newcomers = ["frank", "grace", "heidi"]
    with traffic.during("the cluster grows to seven"):
        site.change(*(word for name in newcomers for word in ("--add", site.init(name))), newcomers=newcomers)
        site.settle(7)
    site.wait_for_status(lambda status: status.get("tolerates") == 2, "seven replicas did not tolerate two faults")
    with traffic.during("two of seven are killed"):
        site.kill(["carol", "erin"])
        site.settle(5)


def operators(run: Run) -> None:
    """Four operators, each in a network namespace, make a cluster and change it while clients of etcd use it.

    A replica runs twice and is replaced by a fifth operator's, keys are rotated, the quota is raised, a client is
    revoked, and the cluster grows to seven. No write may fail or be lost, and a watch must see each write once. It
    reports the longest wait of a write in each step. It needs Linux, iproute2 and etcdctl.
    """
    need_etcdctl()
    with NetworkSite(run) as site:
        site.found()
        with Traffic.registered(site) as traffic:
            for step in (replace_a_liar, rotate_keys, raise_the_quota, revoke, grow):
                step(site, traffic)
                site.check()
        site.expect_no_panic()
    run.report["machine"] = busy()
