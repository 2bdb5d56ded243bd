"""Tests the benchmark's way to other hosts, for which network namespaces stand in."""

import json
import pathlib
import subprocess

from benchmarks.table import load_generator
from harness.cluster import Bad, Folder
from harness.manual import Run
from programs.etcd_suites import build_etcd, fetch, need

HOSTS = [f"192.0.2.{number}" for number in range(1, 5)]
# Each host is a namespace that is named after its address. The bridge between them is in a new namespace, too, so no
# packet reaches the machine's own network, and nothing is left to remove.
NETWORK = f"""
mount -t tmpfs none /run
ip link set lo up
ip link add name switch up type bridge
ip address add 192.0.2.254/24 dev switch
for host in {" ".join(HOSTS)}; do
    ip netns add $host
    ip link add name to-$host up master switch type veth peer name cable netns $host
    ip -n $host address add $host/24 dev cable
    ip -n $host link set cable up
    ip -n $host link set lo up
done
exec "$@"
"""
INSIDE = ["unshare", "--map-root-user", "--net", "--mount", "sh", "-ec", NETWORK, "sh"]


def bench_namespaces(run: Run, only: str = "gateway, 4 x 32") -> None:
    """Test `bench-gateway --hosts` on four network namespaces. Needs Go, iproute2 and user namespaces.

    The namespaces share this machine's processors, so the figures say nothing about separate machines."""
    need("unshare", "Debian has it in util-linux")
    fetch(*INSIDE, "true")
    build_etcd(run)  # Nothing can be downloaded inside.
    with Folder(run) as folder:
        for program in (run.program("synod"), load_generator(run)):
            pathlib.Path(folder.path, program.name).symlink_to(program)
        disks = pathlib.Path(folder.path, "disks")
        disks.mkdir()
        command = [*INSIDE, run.root / "checks/run", "bench-gateway", "--json", "--bin", folder.path, "--only", only]
        command += ["--hosts", ",".join(HOSTS), "--shell", f"ip netns exec {{}} env TMPDIR='{disks}' sh -c"]
        command += ["--seconds", 1, "--mebibytes", 16]
        bench = folder.spawn("bench", command, stdout=subprocess.PIPE, stderr=None)
        try:
            said = bench.communicate()[0]
        finally:
            bench.terminate()  # It ends its servers, which it could not if it were killed.
            bench.wait()
        if bench.returncode != 0:
            raise Bad(f"the benchmark ended with {bench.returncode}: {said.decode()}")
        run.report["medians"] = json.loads(said)["medians"]
        run.failures += [f"{left} is left on a host" for left in disks.iterdir()]
