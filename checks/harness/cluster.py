"""A development cluster of real processes on this machine, in a temporary folder.

Signals go only to processes that were started here. None outlives us: a replica ends when its standard input closes,
even if we are killed; only one that is paused just then stays, as it notices nothing.
"""

import contextlib
import glob
import http.client
import json
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Collection, Iterable, Sequence
from typing import Any

MIB = 1 << 20
PORTS = range(20_000, 27_200)  # Below those of the archived clusters, and those of outgoing connections.
BLOCK, RESERVATIONS_MAX = 16, 32  # Ports are reserved in blocks, and the oldest reservations are given up.
RESERVED: list[contextlib.ExitStack] = []
START_MAX = 60  # Seconds until replicas must be connected to each other, or have ended in good order.
LONG_MAX = 3600  # Seconds to write or to change a large store.
MEMORY_MIN = 16  # The smallest budget of memory, in MiB. A state moves to the disk when it has half of that.
PAGE_MAX = 2  # Seconds for an admin page.
MISSED = "missed targets"  # Their key in a report.


class Bad(Exception):
    """Something is not as it should be, and the check cannot go on."""


class CannotTry(Exception):
    """What the check needs is not there."""


def say(line):
    """How it goes is on standard error; standard output has the report and nothing else."""
    print(line, file=sys.stderr, flush=True)


def leave_out(what: str, why: object) -> None:
    """Says that this machine cannot do a part of a check. With SYNOD_STRICT, which CI sets, the check ends instead."""
    if os.environ.get("SYNOD_STRICT"):
        raise CannotTry(f"SYNOD_STRICT forbids leaving out {what}: {why}")
    say(f"leaving out {what}: {why}")


def chosen(parts: Collection[str], only: str | None) -> list[str]:
    """The part of a check that `--only` names, or else all its parts."""
    if only and only not in parts:
        raise CannotTry(f"there is no part `{only}`; there are {', '.join(parts)}")
    return [only] if only else list(parts)


def miss_target(report: dict[str, Any], complaint: str) -> None:
    """Notes a figure that is worse than its target. That fails a check, but `performance` publishes the figure."""
    say(f"a target is missed: {complaint}")
    report.setdefault(MISSED, []).append(complaint)


def wait_for(condition, seconds, complaint, every=0.01):
    """Waits until the condition holds, and returns what it returned."""
    until = time.monotonic() + seconds
    while True:
        if result := condition():
            return result
        if time.monotonic() > until:
            raise Bad(f"{complaint} for {seconds} s")
        time.sleep(every)


def free_ports(count: int) -> int:
    """The first of so many free ports in a row, which are reserved as in crates/library/folders/src/ports.rs."""
    for _ in range(1000):
        first = random.SystemRandom().choice(PORTS[:-count:BLOCK])
        ports = range(first, first + count)
        with contextlib.ExitStack() as reservation, contextlib.suppress(OSError):  # A port is reserved or taken.
            for port in ports[::BLOCK]:
                reservation.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind(("127.0.0.1", port))
            for port in ports:
                socket.create_server(("127.0.0.1", port)).close()
            RESERVED.append(reservation.pop_all())
            if len(RESERVED) > RESERVATIONS_MAX:
                RESERVED.pop(0).close()
            return first
    raise CannotTry(f"there are no {count} free ports in a row")


def page(address, path):
    """A page of whoever listens at `host:port`; None if it does not come in time."""
    connection = http.client.HTTPConnection(address, timeout=PAGE_MAX)
    try:
        connection.request("GET", path)
        return connection.getresponse().read().decode()
    except OSError, http.client.HTTPException:
        return None
    finally:
        connection.close()


def output(command, given=None):
    """Standard output of a command that has to succeed. It reads the given text, if there is one."""
    source = {"stdin": subprocess.DEVNULL} if given is None else {"input": given.encode()}
    ended = subprocess.run(list(map(str, command)), capture_output=True, check=False, **source)
    if ended.returncode != 0:
        said = ended.stderr.decode(errors="replace").strip()
        raise Bad(f"`{' '.join(map(str, command))}` ended with {ended.returncode}: {said}")
    return ended.stdout.decode()


def fingerprint(synod: pathlib.Path, client: str) -> str:
    """What owners and readers know the client in this folder by."""
    return str(output([synod, "keyring", "show", "--fingerprint", "--dir", client])).strip()


def encrypt(synod: pathlib.Path, prefix: str, clients: Sequence[str]) -> None:
    """Makes the first client the owner of a prefix, and the others its readers. The replicas may still be starting."""
    owner, *readers = clients
    patience = f"--timeout={START_MAX}s"
    # A running gateway that trusts the owner only afterwards would refuse the first values for up to a second.
    for reader in readers:
        output([synod, "keyring", "trust", fingerprint(synod, owner), patience, "--dir", reader])
    admitted = [f"--reader={fingerprint(synod, reader)}" for reader in readers]
    output([synod, "keyring", "add", prefix, *admitted, "--without-shares", patience, "--dir", owner])


class Folder:
    """A temporary folder and the processes that write there. On leaving, they are killed, and it is removed if nothing
    was bad in this run."""

    def __init__(self, run):
        self.run = run
        # As the system calls it, which is how it stands in a trace.
        self.path = os.path.realpath(tempfile.mkdtemp(prefix="synod-check-"))
        self.processes = {}
        self.helpers = contextlib.ExitStack()  # What has to end with the processes.

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        # Whoever is impatient does not keep us from cleaning up, which takes a moment.
        handlers = {number: signal.signal(number, signal.SIG_IGN) for number in (signal.SIGINT, signal.SIGTERM)}
        self.kill(list(self.processes))
        self.helpers.close()
        if self.run.failures or (kind is not None and issubclass(kind, Exception)):
            say(f"what is left is in {self.path}")
        else:
            shutil.rmtree(self.path, ignore_errors=True)
        for number, handler in handlers.items():
            signal.signal(number, handler)

    def spawn(self, name, command, **options):
        """Starts a process under a name; what it says goes to a file of this name."""
        with open(f"{self.path}/{name}.log", "ab") as log:
            # In a session of its own: Ctrl-C reaches only us, and it can be killed with its children.
            options = {"stdin": subprocess.PIPE, "stdout": log, "stderr": log, "start_new_session": True, **options}
            self.processes[name] = subprocess.Popen(list(map(str, command)), **options)
        return self.processes[name]

    def kill(self, names):
        """Kills processes at once, each with its children: all get the signal before we wait for any."""
        killed = [self.processes.pop(name) for name in names]
        for process in killed:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
        for process in killed:
            process.wait()

    def wait_for_end(self, name, seconds):
        """Waits until a process has ended in good order."""
        process = self.processes[name]
        wait_for(lambda: process.poll() is not None, seconds, f"{name} did not end")
        if process.returncode != 0:
            self.check([name])
        del self.processes[name]

    def write_all(self, kv: Sequence[object], pairs: Iterable[tuple[str, str]]) -> None:
        """Imports keys with their values. `kv` is the command `synod kv` with its folder."""
        with tempfile.TemporaryFile("w+", dir=self.path) as lines:
            lines.writelines(f"{key}\t{value}\n" for key, value in pairs)
            lines.seek(0)
            self.spawn(
                "fill", [*kv, "--timeout", "5m", "import"], stdin=lines, stdout=subprocess.DEVNULL, cwd=self.path
            )
            self.wait_for_end("fill", LONG_MAX)

    def said(self, name):
        """What a process wrote."""
        with open(f"{self.path}/{name}.log", encoding="utf-8", errors="replace") as log:
            return log.read().strip()

    def run_for(self, seconds):
        """Lets some time pass in which no process may end."""
        until = time.monotonic() + seconds
        while time.monotonic() < until:
            self.check()
            time.sleep(0.01)

    def check(self, names=None):
        """Fails if one of these processes has ended; all by default."""
        for name in names or self.processes:
            code = self.processes[name].poll()
            if code is not None:
                raise Bad(f"{name} ended with {code}; it said: {self.said(name)[-2000:]}")


class Cluster(Folder):
    """Replicas, and folders for clients. Nothing runs yet.

    It is the recommended cluster, unless an earlier `program` makes it with the defaults of its release."""

    def __init__(self, run, replicas=4, clients=1, service=None, genesis=(), program=None):
        self.synod, self.size, self.base_port = program or run.program("synod"), replicas, free_ports(3 * replicas)
        super().__init__(run)
        genesis = [self.synod, "genesis", "dev", "--json", "--replicas", replicas, "--clients", clients, *genesis]
        genesis += ["--service", service] if service else []
        genesis += [] if "--protocol" in genesis else ["--protocol", run.protocol]
        made = json.loads(output([*genesis, "--base-port", self.base_port, "--dir", f"{self.path}/cluster"]))
        self.admins = [replica["admin"] for replica in made["replicas"]]
        self.clients, self.operators = made["clients"], made.get("operators", [])
        self.name = made.get("cluster")
        self.has_edition = made.get("edition") is not None
        self.lies = {}  # The replicas that lie once they are started, and how.
        self.programs = {}  # The replicas that run another program than the cluster's.
        self.tracing = {}  # What makes the replicas write traces, if they do.
        with open(f"{self.clients[0]}/descriptor.toml", encoding="utf-8") as descriptor:
            self.checkpoint_interval = int(re.search(r"checkpoint_interval = (\d+)", descriptor.read())[1])
        self.awaits_encryption = run.encrypts  # Only replicas that run can take a declaration.

    def command(self, words, *arguments):
        """A command of synod for the first client of this cluster."""
        return [self.synod, *words.split(), "--dir", self.clients[0], *arguments]

    def start(self, prefix=lambda replica: [], **environment):
        """Starts every replica that does not run, each by a command after this prefix."""
        for replica in range(self.size):
            if f"replica-{replica}" not in self.processes:
                folder = f"{self.path}/cluster/replica-{replica}"
                program = self.programs.get(replica, self.synod)
                command = [*prefix(replica), program, "start", "--dir", folder, "--until-stdin-closes"]
                command += ["--attack", self.lies[replica]] if replica in self.lies else []
                self.spawn(f"replica-{replica}", command, env={**os.environ, **self.tracing, **environment})
        if self.awaits_encryption:
            self.awaits_encryption = False
            encrypt(self.synod, "", self.clients)

    def decide(self, *words: object) -> None:
        """Has two operators run a command that needs their votes."""
        for operator in self.operators[:2]:
            output([self.synod, *words, "--dir", operator])

    def change(self, *options: object) -> None:
        """Has the operators propose, review, approve and apply a change."""
        with tempfile.TemporaryDirectory(dir=self.path) as folder:
            change, first = f"{folder}/change.toml", self.operators[0]
            output([self.synod, "change", "propose", *options, "--out", change, "--dir", first])
            for operator in self.operators:
                approve = [self.synod, "change", "approve", change, "--dir", operator]
                output([*approve, "--digest", json.loads(output([*approve, "--dry-run", "--json"]))["digest"]])
            approvals = glob.glob(f"{folder}/*.approval")
            output([self.synod, "change", "apply", change, *approvals, "--timeout", f"{LONG_MAX}s", "--dir", first])

    def limit_memory(self, mebibytes: int) -> None:
        """Sets the budget of memory of all replicas, from their next start on."""
        for replica in range(self.size):
            limit_memory(f"{self.path}/cluster/replica-{replica}", mebibytes)

    def start_on_disk(self) -> None:
        """Starts the replicas, and writes until every second replica has moved its state to the disk."""
        small = range(1, self.size, 2)
        for replica in small:
            limit_memory(f"{self.path}/cluster/replica-{replica}", MEMORY_MIN)
        self.start_and_connect()
        self.fill(range(MEMORY_MIN * 32), 1 << 15)

        def are_on_disk() -> bool:
            output(self.command("bench", "--keys", 1, "--outstanding", 1, "--warmup", 0, "--duration", 1))
            return all(self.metric(replica, "synod_state_record_bytes") for replica in small)

        wait_for(are_on_disk, START_MAX, "the states did not move to the disk")

    def trace(self) -> None:
        """Has the replicas write traces from their first start on, if the specification covers their protocol."""
        if self.run.protocol not in ("paxos", "guarded-paxos"):
            self.tracing = {"SYNOD_TRACE": f"{self.path}/traces"}

    def validate(self, twin: int | None = None) -> None:
        """Checks the traces of replicas that have ended against the specification. Liars and twins are left out."""
        if not self.tracing:
            return
        say("checking the replicas' traces against the specification")
        faulty = [f"--faulty={replica}" for replica in [*self.lies, twin] if replica is not None]
        command = [self.synod, "sim", "validate", "--json", self.tracing["SYNOD_TRACE"], *faulty]
        ended = subprocess.run(command, capture_output=True, text=True, check=False)
        if not ended.stdout:
            raise Bad(f"the traces could not be checked: {ended.stderr.strip()}")
        epochs = json.loads(ended.stdout)["epochs"]
        self.run.report["steps of the specification"] = sum(sum(epoch["steps"].values()) for epoch in epochs)
        self.run.failures += [refusal for epoch in epochs for refusal in epoch["refusals"]]

    def start_and_connect(self, **options):
        """The same, until each says that it is connected to every other."""
        self.start(**options)
        for replica in range(self.size):
            complaint = f"replica {replica} was not connected to all others"
            wait_for(lambda replica=replica: self.ready(replica).get("missing") == [], START_MAX, complaint)

    def start_gateway(self, *options):
        """Starts a gateway for etcd's clients, and returns its address once it can order a write."""
        address = f"127.0.0.1:{free_ports(1)}"
        self.spawn("gateway", self.command("gateway", "--listen", address, *options))
        self.wait_for_gateway(address)
        return address

    def wait_for_gateway(self, address):
        """Waits until a gateway can order a write."""

        def is_healthy():
            self.check(["gateway"])
            return '"health":"true"' in (page(address, "/health") or "")

        wait_for(is_healthy, START_MAX, "the gateway was not healthy")

    def ready(self, replica):
        """How far a replica says it is; nothing if it does not say."""
        self.check()
        answer = page(self.admins[replica], "/readyz")
        return json.loads(answer) if answer else {}

    def metric(self, replica, name):
        """The sum of a replica's metrics that begin with this name."""
        lines = (page(self.admins[replica], "/metrics") or "").splitlines()
        return sum(float(line.rpartition(" ")[2]) for line in lines if line.startswith(name))

    def fill(self, positions, value_size):
        """Writes new values to these keys of `synod bench`."""
        pairs = ((f"bench-{key:08}", os.urandom(value_size // 2).hex()) for key in positions)
        self.write_all(self.command("kv"), pairs)

    def process(self, replica):
        """The process of a replica; None if it was killed."""
        return self.processes.get(f"replica-{replica}")

    def kill_replicas(self, replicas):
        """Kills these replicas at once."""
        self.kill([f"replica-{replica}" for replica in replicas])

    def pause(self, replica, is_paused):
        """Stops a replica from running, or lets it run on, with a signal that it cannot refuse."""
        self.process(replica).send_signal(signal.SIGSTOP if is_paused else signal.SIGCONT)

    def view(self):
        """The highest view that a replica says it is in."""
        return max(self.ready(replica).get("view", 0) for replica in range(self.size))

    def suspicions(self) -> int:
        """How often replicas have suspected a primary."""
        return sum(self.said(f"replica-{replica}").count("view change: suspecting") for replica in range(self.size))

    def end(self):
        """Has every replica end in good order."""
        names = [f"replica-{replica}" for replica in range(self.size)]
        for name in names:
            self.processes[name].stdin.close()
        for name in names:
            self.wait_for_end(name, START_MAX)

    def panics(self):
        """Lines in the replicas' logs that tell of a panic."""
        logs = {name: self.said(name).splitlines() for name in (f"replica-{replica}" for replica in range(self.size))}
        return [f"{name} logged: {line}" for name, lines in logs.items() for line in lines if "panicked at" in line]


def limit_memory(folder: str | pathlib.Path, mebibytes: int) -> None:
    """Sets the budget of memory of the replica in a folder, from its next start on."""
    with open(f"{folder}/replica.toml", "a", encoding="utf-8") as settings:
        settings.write(f'memory = "{mebibytes}MiB"\n')


def usage(process, thread=None):
    """Seconds that a process, or its thread of this name, has computed, and bytes of memory that it has in use; zeros
    if nobody tells."""
    files = pathlib.Path(f"/proc/{process.pid}").glob("task/*/stat" if thread else "stat")
    try:
        stats = (file.read_text(encoding="ascii", errors="replace") for file in files)
        # The name, in brackets, may hold anything; fields are counted from after it, where the third is.
        fields = next(stat for stat in stats if not thread or f"({thread})" in stat).rpartition(")")[2].split()
    except OSError, StopIteration:
        return 0, 0
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK"), int(fields[21]) * os.sysconf("SC_PAGE_SIZE")


def processor_seconds(folder: Folder) -> float:
    """How long all processes of a folder have computed."""
    return float(sum(usage(process)[0] for process in folder.processes.values()))


def peak_mib(process: subprocess.Popen[bytes]) -> int:
    """The most memory that a process has had; 0 once it has ended."""
    with contextlib.suppress(OSError, IndexError):
        status = pathlib.Path(f"/proc/{process.pid}/status").read_text(encoding="ascii", errors="replace")
        return int(re.findall(r"VmHWM:\s*(\d+) kB", status)[0]) >> 10
    return 0


def busy():
    """How busy the machine is, by which one judges what was slow."""
    return f"load {os.getloadavg()[0]:.2f} on {os.cpu_count()} processors"
