"""A deployment as docs/operating/README.md describes it, on which the operators' procedures can be followed.

Each machine is a folder, which stands for the root of its file system. A block of commands begins with a comment that
says on which machines it runs. The commands run as the page has them, with these exceptions: paths lead into the
machine's folder, ports are free ones, `sudo -u synod` is dropped, and this module plays `systemctl` and `journalctl`
with the command lines of the units in deploy/. The host's own services and paths are never touched.
"""

import enum
import json
import os
import pathlib
import re
import shutil
import subprocess
import textwrap
from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple

from harness.cluster import (
    MEMORY_MIN,
    START_MAX,
    Bad,
    CannotTry,
    Folder,
    free_ports,
    leave_out,
    limit_memory,
    output,
    page,
    wait_for,
)
from harness.manual import COMMAND_MAX, FOREIGN, REPLICAS, Run, confirmed

PAGES = ("failures.md", "backup.md", "upgrades.md")
CLIENT = "client"  # The machine of the gateway. The machines of replicas are called by their numbers.
TWIN = "twin"  # The machine on which a replica runs for the second time.
OPERATORS = ("alice", "bob")  # The machines of two operators.
EVERY_REPLICA = tuple(map(str, range(REPLICAS)))
CHECKPOINT_INTERVAL = 8  # Small, so that a few writes lead to a checkpoint.
QUOTA_MIB = 1
VALUE_BYTES = 128 << 10  # The size of the values that make a state large.
PATHS = re.compile(r"(?<![\w/])/(var/lib/synod|var/backups/synod|mnt/found)\b")
# What would reach beyond the machine's folder, if a command still had it after the known forms were replaced.
ESCAPES = re.compile(r"""\b(sudo|systemctl|journalctl)\b|(^|[\s=<>])/|\.\.|~|127\.0\.0\.1:\d{1,4}\b""")

Machines = Sequence[str]


class State(enum.Enum):
    """Where the replicas keep their state."""

    IN_MEMORY = "in memory"
    ON_DISK = "on disk"


class Block(NamedTuple):
    """Commands of one step of a procedure."""

    heading: str
    step: int
    where: str
    commands: tuple[str, ...]


def sections(text: str) -> dict[str, str]:
    """The text below each heading of the second level."""
    return dict(re.findall(r"(?ms)^## ([^\n]+)\n(.*?)(?=^## |\Z)", text))


def blocks(heading: str, section: str) -> list[Block]:
    """The blocks of commands in a section, each with the number of the step that it belongs to."""
    found, step = [], 0
    for number, code in re.findall(r"(?ms)^(\d+)\. |^ *```sh\n(.*?)^ *```", section):
        if number:
            step = int(number)
            continue
        where, *commands = textwrap.dedent(code).splitlines()
        if not where.startswith("# On "):
            raise Bad(f"a block below `{heading}` does not say on which machine it runs")
        found.append(Block(heading, step, where.removeprefix("# On "), tuple(commands)))
    return found


def localize(command: str, ports: dict[int, int]) -> str:
    """A command of the manual as it runs in a machine's folder."""
    command = command.replace("sudo -u synod ", "")
    command = re.sub(r"journalctl -u ([\w-]+) -n (\d+) --no-pager", r"tail -n \2 \1.log", command)
    command = re.sub(r"journalctl -u ([\w-]+) --no-pager", r"cat \1.log", command)
    for named, free in ports.items():
        command = command.replace(f"127.0.0.1:{named}/", f"127.0.0.1:{free}/")
        command = command.replace(f"--base-port {named}", f"--base-port {free}")
    # A development cluster stands in for the operators' own, and it may run Paxos.
    command = re.sub(r"\bsnapshot (verify|drill) ", r"\g<0>--allow development,single-replica ", command)
    command = PATHS.sub(r"\1", command)
    if ESCAPES.search(re.sub(r"'[^']*'", "", command)):
        raise Bad(f"`{command}` could reach beyond the folder of its machine")
    return command


def lean_program(run: Run) -> pathlib.Path:
    """The program that operators deploy, or else the full program, which has the same commands."""
    try:
        return run.program("synod-server", packages=("synod", "synod-server"))
    except CannotTry as error:
        leave_out("synod-server, for which synod stands in", error)
        return run.program("synod")


class Deployment(Folder):
    """Four machines with a replica each, one with a client's folder and a gateway, and two of operators."""

    def __init__(self, run: Run, state: State = State.IN_MEMORY) -> None:
        self.synod, lean, self.state = run.program("synod"), lean_program(run), state
        texts = ((run.root / "docs/operating" / name).read_text(encoding="utf-8") for name in PAGES)
        self.sections = {heading: section for text in texts for heading, section in sections(text).items()}
        self.blocks = [block for heading, text in self.sections.items() for block in blocks(heading, text)]
        self.not_run = set(self.blocks)
        self.base_port = free_ports(2 * REPLICAS + 3)
        self.gateway_port, self.twin_port = self.base_port + 2 * REPLICAS, self.base_port + 2 * REPLICAS + 1
        super().__init__(run)
        programs = pathlib.Path(self.path, "bin")
        programs.mkdir()
        (programs / "synod-server").symlink_to(lean)
        self.environment = {name: value for name, value in os.environ.items() if not FOREIGN.match(name)}
        self.environment["PATH"] = f"{programs}{os.pathsep}{os.environ['PATH']}"
        self.environment["ETCDCTL_ENDPOINTS"] = f"127.0.0.1:{self.gateway_port}"
        self.acknowledged: dict[str, str] = {}
        self.writes = 0

    def install(self) -> None:
        """Makes the cluster, gives each machine its folder, and starts everything."""
        made = f"{self.path}/cluster"
        options = ["--quota", f"{QUOTA_MIB}MiB", "--checkpoint-interval", CHECKPOINT_INTERVAL]
        options += ["--window", 4 * CHECKPOINT_INTERVAL, "--base-port", self.base_port, "--dir", made]
        output([self.synod, "genesis", "dev", "--protocol", self.run.protocol, *options])
        for machine in (*EVERY_REPLICA, *OPERATORS, CLIENT, TWIN):
            self.home(machine).mkdir(parents=True)
        for machine in EVERY_REPLICA:
            shutil.move(f"{made}/replica-{machine}", self.replica(machine))
            if self.state is State.ON_DISK:
                limit_memory(self.replica(machine), MEMORY_MIN)
        for machine in OPERATORS:
            shutil.move(f"{made}/{machine}", self.root(machine) / "operator")
        self.start(EVERY_REPLICA)
        client = self.home(CLIENT) / "client"
        keys = ["--name", "gateway", "--descriptor", f"{made}/client/descriptor.toml", "--dir", client]
        output([self.synod, "client", "init", *keys])
        self.decide("client", "add", client / "gateway.card", "--write", "", "--snapshots", "--timeout", "60s")
        backup = self.home(CLIENT) / "backup"
        keys = ["--name", "backup", "--descriptor", client / "descriptor.toml", "--dir", backup]
        output([self.synod, "client", "init", *keys])
        self.decide("client", "add", backup / "backup.card", "--snapshots", "--timeout", "60s")
        self.start([CLIENT])
        if self.state is State.ON_DISK:
            shutil.move(f"{made}/client", self.home(CLIENT) / "other")
            self.outgrow_memory()

    def outgrow_memory(self) -> None:
        """Has another client overwrite a key and delete it. The retention keeps the values, so the state is too large
        for memory, while the keys, the quota and the gateway's budgets are as in a small state."""
        kv = "synod-server kv --dir /var/lib/synod/other --timeout 60s"
        count = (MEMORY_MIN << 20) // 2 // VALUE_BYTES + 1
        lines = "".join(f"large\t{os.urandom(VALUE_BYTES // 2).hex()}\n" for _ in range(count))
        self.succeed(CLIENT, [f"{kv} import", f"{kv} del large"], lines)

    def decide(self, *words: object, voters: Machines = OPERATORS) -> None:
        """Has these operators run a command."""
        for machine in voters:
            output([self.synod, *words, "--dir", self.root(machine) / "operator"])

    def root(self, machine: str) -> pathlib.Path:
        """The folder that stands for a machine."""
        return pathlib.Path(self.path, f"machine-{machine}")

    def home(self, machine: str) -> pathlib.Path:
        """Where synod's folders are on a machine."""
        return self.root(machine) / "var/lib/synod"

    def replica(self, machine: str) -> pathlib.Path:
        """The replica's folder on a machine."""
        return self.home(machine) / "replica"

    def admin_port(self, machine: str) -> int:
        """Where the replica on a machine serves its admin pages."""
        return self.base_port + REPLICAS + int(machine)

    @staticmethod
    def unit(machine: str) -> str:
        """The one unit that a machine has."""
        return "synod-gateway" if machine == CLIENT else "synod-replica"

    def name(self, machine: str) -> str:
        """The name of a machine's process, which puts its log into the machine's folder."""
        return f"machine-{machine}/{self.unit(machine)}"

    def start(self, machines: Machines, lie: str | None = None) -> None:
        """Starts the unit of each machine unless it runs, as `systemctl start` does."""
        for machine in machines:
            process = self.processes.get(self.name(machine))
            if process and process.poll() is None:
                continue
            unit = (self.run.root / "deploy" / f"{self.unit(machine)}.service").read_text(encoding="utf-8")
            if not (found := re.search(r"(?m)^ExecStart=/usr/local/bin/(.*)$", unit)):
                raise Bad(f"deploy/{self.unit(machine)}.service starts no program of /usr/local/bin")
            line = found[1].replace("$OPTIONS", "")
            command, environment = localize(line, {}).split(), dict(self.environment)
            if machine == CLIENT:
                environment["ETCD_LISTEN_CLIENT_URLS"] = f"http://127.0.0.1:{self.gateway_port}"
            else:
                command.append("--until-stdin-closes")
            if lie:
                command = [str(self.synod), *command[1:], "--attack", lie]
            self.spawn(self.name(machine), command, cwd=self.root(machine), env=environment)

    def stop(self, machines: Machines) -> None:
        """Stops the unit of each machine if it runs, as `systemctl stop` does."""
        names = [name for name in map(self.name, machines) if name in self.processes]
        for name in names:
            self.processes[name].terminate()
        for name in names:
            self.wait_for_end(name, START_MAX)

    def crash(self, machines: Machines) -> None:
        """Kills the process of each machine."""
        self.kill([self.name(machine) for machine in machines])

    def refusal(self, machine: str) -> int:
        """Starts a unit that must end by itself, and returns its exit code."""
        self.start([machine])
        process = self.processes[self.name(machine)]
        wait_for(lambda: process.poll() is not None, START_MAX, f"{self.name(machine)} did not refuse to start")
        return self.processes.pop(self.name(machine)).returncode

    def shell(self, machine: str, commands: Iterable[str], stdin: str = "") -> subprocess.CompletedProcess[str]:
        """Runs commands of the manual on a machine, until one fails."""
        ports = {2379: self.gateway_port, 7900: self.twin_port}
        if machine in EVERY_REPLICA:
            ports[7601] = self.admin_port(machine)
        script = confirmed("\n".join(localize(command, ports) for command in commands))
        options: dict[str, Any] = {
            "cwd": self.root(machine),
            "env": self.environment,
            "input": stdin,
            "timeout": COMMAND_MAX,
        }
        try:
            bash = ["bash", "-e", "-o", "pipefail", "-c", script]
            return subprocess.run(bash, capture_output=True, text=True, check=False, **options)
        except subprocess.TimeoutExpired:
            raise Bad(f"`{script}` did not end") from None

    def succeed(self, machine: str, commands: Sequence[str], stdin: str = "") -> str:
        """Standard output of commands that have to succeed."""
        ended = self.shell(machine, commands, stdin)
        if ended.returncode != 0:
            raise Bad(f"`{'; '.join(commands)}` ended with {ended.returncode} on machine {machine}: {ended.stderr}")
        return ended.stdout

    def follow(self, heading: str, affected: Machines = (), steps: Iterable[int] | None = None) -> str:
        """Runs the commands of a procedure, or of some of its steps, and returns what they have printed."""
        places = {
            "the affected replica's machine": affected[:1],
            "each affected replica's machine": affected,
            "another replica's machine": [machine for machine in EVERY_REPLICA if machine not in affected][:1],
            "every replica's machine": EVERY_REPLICA,
            "the machine of the second process": [TWIN],
            "an operator's machine": OPERATORS[:1],
            "another operator's machine": OPERATORS[1:],
            "two operators' machines": OPERATORS,
            "a client's machine": [CLIENT],
            "every client's machine": [CLIENT],
        }
        chosen = [block for block in self.blocks if block.heading == heading and (not steps or block.step in steps)]
        if not chosen or not all(places.get(block.where) for block in chosen):
            raise Bad(f"`{heading}` has no commands in the steps {steps}, or names an unknown machine")
        self.not_run -= set(chosen)
        return "".join(self.run_block(block, places[block.where]) for block in chosen)

    def run_block(self, block: Block, machines: Machines) -> str:
        """Runs a block on these machines. The commands between two calls of `systemctl` share a shell."""
        printed = ""
        for part in filter(str.strip, re.split(r"(?m)^(systemctl .*)$", "\n".join(block.commands))):
            call = re.fullmatch(r"systemctl (start|stop|restart) (\S+)", part)
            if not call:
                printed += "".join(self.succeed(machine, part.strip().splitlines()) for machine in machines)
                continue
            if any(self.unit(machine) != call[2] for machine in machines):
                raise Bad(f"`{block.heading}`: there is no unit {call[2]} on {block.where}")
            if call[1] != "start":
                self.stop(machines)
            if call[1] != "stop":
                self.start(machines)
        return printed

    def status(self) -> str:
        """What the page's command for checking the cluster prints."""
        self.check()
        (block,) = (block for block in self.blocks if block.heading == "Check the cluster")
        self.not_run.discard(block)
        ended = self.shell(CLIENT, block.commands)
        return ended.stdout + ended.stderr

    def wait_until(self, source: Callable[[], str], holds: Callable[[str], bool], complaint: str) -> None:
        """Waits until a text is as it should be. The complaint shows how it was last."""
        seen = [""]

        def is_so() -> bool:
            seen[0] = source()
            return holds(seen[0])

        try:
            wait_for(is_so, START_MAX, complaint)
        except Bad as error:
            raise Bad(f"{error}; last seen:\n{seen[0][-2000:]}") from None

    def expect(self, heading: str, words: str, source: Callable[[], str] | None = None) -> None:
        """Waits for words that a procedure quotes, in the status or in another text."""
        if f"`{words}`" not in " ".join(self.sections[heading].split()):
            raise Bad(f"`{heading}` does not quote `{words}`")
        self.wait_until(source or self.status, lambda text: words in text, f"`{heading}`: `{words}` did not appear")

    def log(self, machine: str) -> Callable[[], str]:
        """A source of what a machine's process logs from now on."""
        before = len(self.said(self.name(machine)))
        return lambda: self.said(self.name(machine))[before:]

    def health(self) -> str:
        """The gateway's page about its health."""
        self.check()
        return page(f"127.0.0.1:{self.gateway_port}", "/health") or ""

    def kv(self, arguments: str, stdin: str = "") -> str:
        """Standard output of a command for the store, which has to succeed."""
        return self.succeed(CLIENT, [f"synod-server kv --dir /var/lib/synod/client --timeout 60s {arguments}"], stdin)

    def report(self) -> dict:
        """The status as JSON."""
        return json.loads(self.shell(CLIENT, ["synod-server status --dir /var/lib/synod/client --json"]).stdout)

    def primary(self) -> str:
        """The machine of the primary."""
        return str(self.report()["view"] % REPLICAS)

    def write(self, count: int = 1) -> None:
        """Writes new keys, each in a batch of its own, and remembers them."""
        for _ in range(count):
            self.writes += 1
            key, value = f"key-{self.writes}", f"value-{self.writes}"
            self.kv(f"--all put {key} {value}")
            self.acknowledged[key] = value

    def states(self) -> set[State]:
        """Where the replicas say that they keep their states."""
        pages = (page(f"127.0.0.1:{self.admin_port(machine)}", "/metrics") or "" for machine in EVERY_REPLICA)
        has_records = (re.search(r"(?m)^synod_state_record_bytes [1-9]", text) for text in pages)
        return {State.ON_DISK if found else State.IN_MEMORY for found in has_records}

    def reach_state(self) -> None:
        """Writes until every replica keeps its state where it should. A state moves to the disk at checkpoints."""

        def is_reached() -> bool:
            if self.states() == {self.state}:
                return True
            self.write()
            return False

        wait_for(is_reached, START_MAX, f"not every state was {self.state.value}")

    def wait_until_healthy(self) -> None:
        """Waits until the status begins as the page shows it for a healthy cluster, without a warning."""
        if not (shown := re.search(r"(?s)```text\n(.*?)```", self.sections["Check the cluster"])):
            raise Bad("the section `Check the cluster` shows no status")
        healthy = shown[1] + "\n"
        self.wait_until(self.status, lambda text: text.startswith(healthy), "the cluster was not healthy")

    def verify(self) -> None:
        """The cluster becomes healthy, takes a write, has exactly the acknowledged keys, and its gateway serves."""
        self.wait_until_healthy()
        self.write()
        stored = {entry["key"]: entry["value"] for entry in map(json.loads, self.kv("range '' --jsonl").splitlines())}
        if stored != self.acknowledged:
            raise Bad(f"these keys are lost, wrong or unexpected: {sorted(stored.items() ^ self.acknowledged.items())}")
        self.wait_until(self.health, lambda text: '"health":"true"' in text, "the gateway was not healthy")
