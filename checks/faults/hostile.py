"""Attacks on a real cluster by those who may not harm it: strangers, and a registered client that lies.

The machine is shared by everybody, so only rates that lie next to each other are compared. What is not shown here:
attacks by replicas are the simulator's, and more traffic than loopback carries is nobody's.
"""

import json
import subprocess
import time

from harness.cluster import Bad, CannotTry, Cluster, output, say, usage
from harness.load import Load, settle

# MiB by which the attack `zero-window` may make a replica grow. Unread results wait in the queues of connections and
# among the replies that were sent, and docs/auditing/limits.md allows 128 MiB for each.
UNREAD_MIB = 256
QUICK_SECONDS = 3  # An attack lasts four seconds longer, and has to outlast the five that a handshake may take.


def try_document(cluster, attacker):
    """The client that was made from docs/reference/wire.md alone is served, and what it writes is what others read."""

    def stranger(command, *arguments):
        return output([attacker, command, "--dir", cluster.clients[1], *arguments]).strip()

    stranger("put", "hostile/document", "suffices")
    output(cluster.command("kv put", "hostile/product", "agrees"))
    read = output(cluster.command("kv get", "hostile/document")).strip(), stranger("get", "hostile/product")
    if read != ("suffices", "agrees"):
        raise Bad(f"a client that was made from docs/reference/wire.md and ours read {read}")
    for replica in range(cluster.size):
        stranger("status", replica)


def hostile(
    run, seconds=10, only=None, attempts=3, outstanding=16, writes_per_second=100, processor=10, growth=128, quick=False
):
    """Attack a real cluster from outside in every way there is, and look whether an honest client notices.

    An honest client keeps a few operations outstanding (`synod bench`) before, during and after each attack of
    `checks/hostile`, and must keep the share of its rate that the attack names. Another one writes slowly all the time,
    and what was acknowledged to it is read back in the end. An attack during which the rate was too low, and nothing
    else was wrong, is tried again, because other processes disturb it, too; as another client, because what replicas
    hold against a client outlasts the attempt.

    Comparing rates needs an idle machine. With --quick the attacks are short, and the honest client only has to be
    served at all. Memory, views and the writes are judged as always."""
    if quick:
        seconds, attempts = QUICK_SECONDS, 1
    attacker = run.program("synod-hostile", packages=("synod", "synod-hostile"))
    listed = [line.split("\t") for line in output([attacker, "attacks"]).splitlines()]
    attacks = [attack for attack in listed if only in (None, attack[0])]
    if not attacks:
        raise CannotTry(f"there is no such attack; there are {', '.join(attack[0] for attack in listed)}")

    def measure():
        """What an honest client is given: operations a second, how many ms 99 of 100 take at most; and how many cores
        the replicas take."""
        start, before = time.monotonic(), sum(usage(replica)[0] for replica in replicas)
        load = ["--clients", 1, "--outstanding", outstanding, "--warmup", 1, "--duration", seconds]
        report = json.loads(output(cluster.command("bench", "--json", *load)))
        cluster.check()
        cores = (sum(usage(replica)[0] for replica in replicas) - before) / (time.monotonic() - start)
        return report["ops_per_second"], report["p99_us"] / 1000, cores

    def attack(name, share, why, before):
        """One attempt: a row of the report, what was wrong besides the rate, and what was measured after it."""
        view, suspected, sizes = cluster.view(), cluster.suspicions(), [usage(replica)[1] for replica in replicas]
        command = [attacker, "attack", name, "--dir", next(clients), "--seconds", seconds + 4, "--processor", processor]
        # It ends by itself, so it is none of the cluster's processes.
        process = subprocess.Popen(list(map(str, command)), stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        try:
            time.sleep(0.5)
            during = measure()
            grown = max(usage(replica)[1] - size for replica, size in zip(replicas, sizes)) >> 10
            said, complaint = process.communicate(timeout=30)
            said = json.loads(said or "{}")
        except (subprocess.TimeoutExpired, ValueError) as error:
            said, complaint = {}, error
        finally:
            process.kill()
            process.wait()
        after = before if quick else measure()
        peace = [(one + other) / 2 for one, other in zip(before, after)]
        wrong = list(map(str, said.get("wrong", ["the attacker did not report"])))
        wrong += [f"the attacker failed: {complaint}"] * (process.returncode != 0)
        allowed = max(growth, UNREAD_MIB) if name == "zero-window" else growth
        wrong += [f"a replica grew by {grown} KiB"] * (grown > 1024 * allowed)
        wrong += ["the view changed"] * (cluster.view() > view and cluster.suspicions() > suspected)
        row = {"attack": name, "before/s": peace[0], "during/s": during[0], "ratio": during[0] / max(peace[0], 1)}
        row.update({"least": float(share), "p99 ms before": peace[1], "p99 ms": during[1], "grown KiB": grown})
        row.update({"more replica cores": during[2] - peace[2], "actions": said.get("actions", 0)})
        row["attacker cores"] = said.get("processor_seconds", 0) / said.get("seconds", 1)
        return {**row, "because": why}, wrong, after

    with Cluster(run, clients=2 + attempts * len(attacks)) as cluster:
        clients, rows = iter(cluster.clients[2:]), []
        cluster.start_and_connect()
        replicas = [cluster.process(replica) for replica in range(cluster.size)]
        try_document(cluster, attacker)
        load = Load(cluster, writes_per_second)
        cluster.run_for(3)
        peace = measure()
        for name, share, why in attacks:
            earlier = []
            for attempt in range(1, attempts + 1):
                row, wrong, peace = attack(name, share, why, peace)
                is_slow = not row["during/s"] if quick else row["ratio"] < row["least"]
                say(f"{name}: {row['during/s']:.0f} operations/s of {row['before/s']:.0f}, {wrong}")
                if not is_slow or wrong or attempt == attempts:
                    break
                earlier.append(round(row["ratio"], 2))
            wrong += [f"the honest rate fell to {row['ratio']:.2f}, and {share} is the least"] * is_slow
            rows.append({**row, "earlier ratios": earlier})
            run.failures += [f"{name}: {complaint}" for complaint in wrong]
        run.report["attacks"] = rows
        settle(cluster, load)
