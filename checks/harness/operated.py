"""Clusters that operators make and change with the commands of the manual, on loopback or in network namespaces.

A member's name is also the name of its folder, of its replica's process and of its machine. Files that operators send
to each other lie in one place, but each command gets only the folder of the member who runs it.
"""

import json
import os
import pathlib
import shutil
import subprocess
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from harness.cluster import Bad, CannotTry, Folder, free_ports, output, wait_for
from harness.manual import Run

FOUNDERS = ("alice", "bob", "carol", "dave")
FIRST_CLIENT = "alice/gateway"
PATIENCE = 90  # Seconds for anything that should take a moment.
POLL = 0.2  # Seconds between two looks, if each look starts a process.
SUBNET = "192.0.2"  # Reserved for documentation. The namespaces have no route to anywhere else.
HUB = "hub"  # The namespace of the bridge.

Ended = subprocess.CompletedProcess[str]
Report = dict[str, Any]


def server_program(run: Run) -> pathlib.Path:
    """The full program or the lean one, which have the same commands for operators."""
    if run.folder and not pathlib.Path(run.folder, "synod").exists():
        return run.program("synod-server")
    return run.program("synod")


def flowed(ended: Ended) -> str:
    """All that a command has printed, in one line."""
    return " ".join(f"{ended.stdout} {ended.stderr}".split())


def require(holds: object, complaint: str) -> None:
    """Fails with the complaint unless something holds."""
    if not holds:
        raise Bad(complaint)


class Site(Folder):
    """The folders and processes of all members, on the loopback interface."""

    def __init__(self, run: Run) -> None:
        self.program = server_program(run)
        super().__init__(run)
        self.root = pathlib.Path(self.path)
        self.operators: list[str] = []
        self.client = "alice/client"  # The folder that proposes and applies changes, and asks for the status.
        self.digest = ""  # The name of the cluster, if `hold_ceremony` has made it.
        self.epoch = 0
        self.proposals = 0

    def enter(self, machine: str) -> list[str]:
        """What goes before a command so that it runs on a machine."""
        return []

    def address(self, machine: str) -> str:
        """A new address for a machine's replica. The port after it is free for the admin pages."""
        return f"127.0.0.1:{free_ports(2)}"

    def command(self, folder: str, *words: object, program: pathlib.Path | None = None) -> list[str]:
        """A command of synod for a folder, on the machine to which the folder belongs."""
        return [*self.enter(folder.partition("/")[0]), *map(str, (program or self.program, *words, "--dir", folder))]

    def execute(self, command: Sequence[str], seconds: float = PATIENCE + 30) -> Ended:
        """Runs a command, and keeps what it has printed in the file `commands.log`."""
        options: dict[str, Any] = {
            "cwd": self.root,
            "stdin": subprocess.DEVNULL,
            "timeout": seconds,
            "errors": "replace",
        }
        try:
            ended = subprocess.run(command, capture_output=True, check=False, **options)
        except subprocess.TimeoutExpired:
            raise Bad(f"`{' '.join(command)}` did not end in {seconds} s") from None
        if "--json" not in command:
            with (self.root / "commands.log").open("a", encoding="utf-8") as log:
                log.write(f"$ {' '.join(command)}\n{ended.stdout}{ended.stderr}[{ended.returncode}]\n")
        return ended

    def attempt(self, folder: str, *words: object, program: pathlib.Path | None = None) -> Ended:
        """Runs a command of synod that may fail."""
        return self.execute(self.command(folder, *words, program=program))

    def synod(self, folder: str, *words: object, program: pathlib.Path | None = None) -> str:
        """Standard output of a command of synod that has to succeed."""
        ended = self.attempt(folder, *words, program=program)
        require(ended.returncode == 0, f"`{' '.join(ended.args)}` ended with {ended.returncode}: {ended.stderr}")
        return ended.stdout

    def reviewed(self, folder: str, *words: object) -> list[object]:
        """Reviews what a command would sign or vote for, and returns its words with the digest that agrees to that."""
        if "--digest" not in self.synod(folder, *words, "--help"):
            return list(words)  # Releases up to 2.0.0 do not ask.
        return [*words, "--digest", json.loads(self.synod(folder, *words, "--dry-run", "--json"))["digest"]]

    def refused(self, hint: str, folder: str, *words: object) -> None:
        """Runs a command of synod that has to fail with a message that contains the hint."""
        ended = self.attempt(folder, *words)
        is_refused = ended.returncode in (1, 64, 78) and hint in flowed(ended)
        require(is_refused, f"`{' '.join(ended.args)}` ended with {ended.returncode}, not `{hint}`: {ended.stderr}")

    def files(self, pattern: str) -> list[str]:
        """The files that a shell would find for a pattern."""
        return sorted(str(path.relative_to(self.root)) for path in self.root.glob(pattern))

    def init(self, name: str) -> str:
        """Makes the keys of an operator and its replica, and returns its card."""
        self.synod(name, "init", "--name", name, "--address", self.address(name))
        return f"{name}/{name}.card"

    def found(self, *terms: object) -> None:
        """Makes and starts a cluster of four operators, with the arguments of `hold_ceremony`.

        The first client is called `gateway` and has every right to data. It becomes `self.client`.
        """
        cards = [self.init(name) for name in FOUNDERS]
        self.synod(FIRST_CLIENT, "client", "init", "--name", "gateway", "--write", "", "--users", "--snapshots")
        cards.append(f"{FIRST_CLIENT}/gateway.card")
        self.hold_ceremony(*cards, *terms)
        self.synod(FIRST_CLIENT, "join", "draft.toml", *self.files("*.signature"), "--name", self.digest)
        self.client = FIRST_CLIENT
        self.settle(len(FOUNDERS))

    def hold_ceremony(self, *terms: object) -> None:
        """Holds the ceremony of the four founders, and starts their replicas.

        `terms` has all cards and the options of the draft.
        """
        terms += () if "--protocol" in terms else ("--protocol", self.run.protocol)
        draft = [str(self.program), "genesis", "draft", *map(str, terms), "--out", "draft.toml"]
        drafted = self.execute([*self.enter(FOUNDERS[0]), *draft])
        require(drafted.returncode == 0, f"the cards made no draft: {drafted.stderr}")
        digests = set()
        for name in FOUNDERS:
            review = self.synod(name, *self.reviewed(name, "genesis", "sign", "draft.toml"))
            digests.add(review.partition("Digest")[2].splitlines()[1].replace(" ", ""))
        require(len(digests) == 1, f"the operators saw different digests: {digests}")
        self.digest = digests.pop()
        for name in FOUNDERS:
            self.synod(name, "join", "draft.toml", *self.files("*.signature"))
            self.start(name)
        self.operators = list(FOUNDERS)

    def naming(self, option: str) -> list[str]:
        """The option that names the cluster to a newcomer. Clusters without our ceremony are local, and need none."""
        return [option, self.digest] if self.digest else []

    def decide(self, *words: object) -> None:
        """Runs a command for as many operators as have to vote for it, or else for the administrator."""
        governance = self.status().get("governance", {})
        for folder in self.operators[: governance["votes_needed"]] if governance.get("joint") else [self.client]:
            self.synod(folder, *words)

    def start(self, name: str, folder: str | None = None, program: pathlib.Path | None = None) -> None:
        """Starts a member's replica, or the replica in another folder."""
        command = self.command(folder or f"{name}/replica", "start", "--until-stdin-closes", program=program)
        self.spawn(name, command, cwd=self.root)

    def stop(self, name: str) -> None:
        """Has a process end in good order."""
        self.processes[name].terminate()
        self.wait_for_end(name, PATIENCE)

    def restart(self) -> None:
        """Kills the founders' replicas at once, and waits until all take part again."""
        self.kill(FOUNDERS)
        for name in FOUNDERS:
            self.start(name)
        self.settle(len(FOUNDERS))

    def fill(self, keys: int, value_size: int) -> None:
        """Writes random values to so many keys, from `key-00000000` on."""
        pairs = ((f"key-{key:08}", os.urandom(value_size // 2).hex()) for key in range(keys))
        self.write_all(self.command(self.client, "kv"), pairs)

    def status(self, folder: str | None = None) -> Report:
        """The status of the cluster; empty if the command has none."""
        return json.loads(self.attempt(folder or self.client, "status", "--json").stdout or "{}")

    def wait_for_status(self, holds: Callable[[Report], object], complaint: str, seconds: float = PATIENCE) -> None:
        """Waits until the status is as it should be. The complaint shows how it was last."""
        try:
            wait_for(lambda: holds(self.status()), seconds, complaint, POLL)
        except Bad as error:
            last = self.attempt(self.client, "status", "--wide")
            raise Bad(f"{error}:\n{last.stdout}{last.stderr}") from None

    def settle(self, replicas: int, seconds: float = PATIENCE) -> None:
        """Waits until so many replicas take part in the epoch of the latest change, and none has diverged."""
        expected = {"epoch": self.epoch, "taking_part": replicas, "writes": "ordered", "diverged": []}
        complaint = f"{replicas} replicas did not take part in epoch {self.epoch}"
        self.wait_for_status(lambda status: expected.items() <= status.items(), complaint, seconds)

    def propose(self, *options: object) -> str:
        """Proposes a change, and returns its file, which has a folder of its own for the approvals."""
        self.proposals += 1
        (self.root / f"change-{self.proposals}").mkdir()
        change = f"change-{self.proposals}/change.toml"
        self.synod(self.administrator(), "change", "propose", *options, "--out", change)
        return change

    def administrator(self) -> str:
        """The folder that proposes and applies changes. Only an administrator can list the clients that stay."""
        return FOUNDERS[0] if self.client == FIRST_CLIENT else self.client

    def approve(self, change: str, operators: Iterable[str] | None = None) -> None:
        """Has these operators approve a change; all by default."""
        for name in operators or self.operators:
            self.synod(name, *self.reviewed(name, "change", "approve", change))

    def application(self, change: str, seconds: int = PATIENCE) -> list[str]:
        """The words that apply a change with the approvals that it has."""
        approvals = self.files(change.replace("change.toml", "*.approval"))
        return ["change", "apply", change, *approvals, "--timeout", f"{seconds}s"]

    def apply(self, change: str, seconds: int = PATIENCE) -> None:
        """Applies a change, which has to begin the next epoch."""
        ended = self.execute(self.command(self.administrator(), *self.application(change, seconds)), seconds + 30)
        require(ended.returncode == 0, f"applying {change} ended with {ended.returncode}: {flowed(ended)}")
        self.epoch += 1

    def change(self, *options: object, newcomers: Sequence[str] = (), seconds: int = PATIENCE) -> None:
        """Proposes a change, has newcomers join and start, and approves and applies the change."""
        change = self.propose(*options)
        for name in newcomers:
            self.synod(name, "join", change, *self.naming("--name"))
            self.start(name)
        self.approve(change)
        self.apply(change, seconds)
        self.operators += newcomers

    def register(self, name: str, machine: str, *rights: str) -> str:
        """Makes a client on a machine, has it registered, and returns its folder."""
        folder = f"{machine}/{name}"
        cluster = ["--descriptor", f"{self.client}/descriptor.toml", *self.naming("--cluster")]
        self.synod(folder, "client", "init", "--name", name, *cluster)
        self.decide("client", "add", f"{folder}/{name}.card", *rights)
        return folder

    def expect_retirement(self, name: str, folder: str | None = None) -> None:
        """A replica that was removed ends by itself with code 0, and has deleted its keys. The check goes on if not."""
        try:
            self.wait_for_end(name, PATIENCE)
            keys = self.files(f"{folder or f'{name}/replica'}/**/*.key")
            require(not keys, f"it has kept {keys}")
        except Bad as error:
            self.run.failures.append(f"the removed replica {name} did not retire: {error}")
            self.kill([name] if name in self.processes else [])

    def expect_no_panic(self) -> None:
        """Fails if a process has logged a panic."""
        for log in self.root.glob("*.log"):
            require("panicked at" not in self.said(log.stem), f"{log.stem} has panicked")


class NetworkSite(Site):
    """Gives each machine a network namespace on a common bridge.

    The namespaces belong to a user namespace, so they need no privileges. They have no names, and each lasts as long as
    its processes do, so nothing is left behind and the host's network is never touched.
    """

    def __init__(self, run: Run) -> None:
        if missing := [tool for tool in ("unshare", "nsenter", "ip") if not shutil.which(tool)]:
            raise CannotTry(f"network namespaces need Linux with {', '.join(missing)}")
        probe = "ip link add name hub type bridge && ip link add name near type veth peer name far"
        try:
            output(["unshare", "--map-root-user", "--net", "sh", "-c", probe])
        except Bad as error:
            raise CannotTry(f"this user cannot make network namespaces here: {error}") from None
        super().__init__(run)
        self.holders: dict[str, int] = {}  # The process that keeps each namespace alive.

    def hold(self, machine: str, unshare: Sequence[str]) -> None:
        """Makes a namespace."""
        command = [*unshare, "--net", "sh", "-c", "ip link set lo up && echo made && exec cat"]
        holder = self.spawn(f"namespace-{machine}", command, stdout=subprocess.PIPE)
        require(holder.stdout.readline(), f"no namespace was made for {machine}: {self.said(f'namespace-{machine}')}")
        self.holders[machine] = holder.pid

    def ip(self, machine: str, *commands: str) -> None:
        """Configures the network of a machine."""
        for command in commands:
            output([*self.enter(machine), "ip", *command.split()])

    def connect(self, machine: str) -> None:
        """Makes a machine, and the bridge if this is the first machine."""
        if not self.holders:
            self.hold(HUB, ["unshare", "--map-root-user"])
            self.ip(HUB, "link add name hub up type bridge")
        number = len(self.holders)
        self.hold(machine, [*self.enter(HUB), "unshare"])
        cable = f"link add name port{number} up master hub type veth peer name eth0 netns {self.holders[machine]}"
        self.ip(HUB, cable)
        self.ip(machine, f"address add {SUBNET}.{number}/24 dev eth0", "link set eth0 up")

    def enter(self, machine: str) -> list[str]:
        if machine not in self.holders:
            self.connect(machine)
        return ["nsenter", f"--target={self.holders[machine]}", "--user", "--preserve-credentials", "--net"]

    def address(self, machine: str) -> str:
        self.enter(machine)
        return f"{SUBNET}.{list(self.holders).index(machine)}"


class PrivateSite(NetworkSite):
    """Has all members on one loopback interface that nobody else uses, for clusters whose ports are fixed."""

    def enter(self, machine: str) -> list[str]:
        return super().enter(HUB if machine == HUB else "all")

    def address(self, machine: str) -> str:
        return Site.address(self, machine)
