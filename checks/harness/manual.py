"""Follows a page of the manual: a check runs the page's own commands, so the page cannot say what does not work.

The commands are those in the `sh` blocks below a heading. They run in a temporary folder, with free ports in place of
those that the page names. A command that ends in `2> NAME.log &` starts a process, which a check can kill and start
again by this name.
"""

import json
import os
import pathlib
import random
import re
import shlex
import subprocess
import sys
from collections.abc import Callable
from typing import Any, Protocol

from harness.cluster import START_MAX, Bad, Folder, encrypt, free_ports, page, wait_for

COMMAND_MAX = 180  # Seconds for a command, which may wait until a program is ready.
REPLICAS = 4
PORTS_EACH = 3 * REPLICAS  # Each port of a page gets so many in a row, because a cluster's base port needs them.
# Variables that would send a program to another server than the page's, or change its settings.
FOREIGN = re.compile(r"ETCD|KUBE|PATRONI|PG|(?i:\w+_proxy$)")
PORT = re.compile(r"(?:127\.0\.0\.1:|-port[ =])(\d{4})\b")
COMMAND = re.compile(r"(?ms)^(?:[^\n]*<<EOF\n.*?^EOF|(?:[^\n]*\\\n)*[^\n]+)$")
BACKGROUND = re.compile(r"(?s)(.*?)\s+2> ([\w-]+)\.log &")
# A command that shows what it would sign or vote for, and asks.
ASKS = re.compile(r"(?m)^synod(?:-server)? (?:vote \d|change approve|genesis sign|endorse)")
AT_TERMINAL = "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))"


def confirmed(commands: str) -> str:
    """These lines for Bash, where each command that asks gets a terminal and the answer yes."""
    return ASKS.sub(lambda found: f"echo y | {shlex.join([sys.executable, '-c', AT_TERMINAL])} {found[0]}", commands)


class Run(Protocol):
    """What checks/run gives to a check."""

    root: pathlib.Path
    folder: str | None
    protocol: str
    encrypts: bool  # Whether the clients of each cluster encrypt all values. The first client is the owner.
    random: random.Random
    report: dict[str, Any]
    failures: list[str]
    program: Callable[..., pathlib.Path]


def commands(text: str, heading: str) -> list[str]:
    """The commands below a heading of a page."""
    section = re.search(rf"(?ms)^## {re.escape(heading)}\n(.*?)(?=^## |\Z)", text)
    blocks = re.findall(r"(?ms)^```sh\n(.*?)^```", section[1]) if section else []
    if not blocks:
        raise Bad(f"the page has no commands below the heading `{heading}`")
    return [command for block in blocks for command in COMMAND.findall(block)]


def write_program(run: Run, program: str, version: str, outcome: str) -> None:
    """Tells the manual's table of programs what has passed."""
    path = run.root / "docs/etcd/clients.md"
    row = re.compile(rf"(?m)^(\| \[{re.escape(program)}\]\S+) \|.*$")
    text, count = row.subn(lambda found: f"{found[1]} | {version} | {outcome} |", path.read_text(encoding="utf-8"))
    if count != 1:
        raise Bad(f"{path} has {count} rows for {program}")
    path.write_text(text, encoding="utf-8")


class Manual(Folder):
    """A folder in which a page is followed. The page keeps its cluster in `cluster`, from the base port 7700 on."""

    def __init__(self, run: Run, *names: str) -> None:
        programs = run.program("synod").parent
        text = "".join((run.root / "docs" / name).read_text(encoding="utf-8") for name in names)
        named = sorted(set(PORT.findall(text)))
        first = free_ports(PORTS_EACH * len(named))
        super().__init__(run)
        self.ports = {int(port): first + PORTS_EACH * index for index, port in enumerate(named)}
        self.text = re.sub(rf"\b({'|'.join(named)})\b", lambda found: str(self.ports[int(found[0])]), text)
        self.text = self.text.replace("genesis dev ", f"genesis dev --protocol {run.protocol} ")
        self.size, self.base_port = REPLICAS, self.ports[7700]
        self.environment = {name: value for name, value in os.environ.items() if not FOREIGN.match(name)}
        self.environment["PATH"] = f"{programs}{os.pathsep}{os.environ['PATH']}"
        self.lines: dict[str, str] = {}  # The command of each process, by its name.
        self.awaits_encryption = run.encrypts  # Only replicas that run can take a declaration.

    def follow(self, heading: str) -> None:
        """Runs the commands below a heading. Each has to succeed."""
        for command in commands(self.text, heading):
            if background := BACKGROUND.fullmatch(command):
                self.lines[background[2]] = background[1]
                self.start(background[2])
            elif command.startswith("export "):
                variables = self.shell(f"{command} && env -0").split("\0")
                self.environment = dict(variable.split("=", 1) for variable in variables if variable)
            else:
                self.shell(command)
            if self.awaits_encryption and self.lines.keys() >= set(self.replicas()):
                self.awaits_encryption = False
                clients = sorted(map(str, pathlib.Path(self.path).glob("cluster/client*")))
                encrypt(self.run.program("synod"), "", clients)

    def shell(self, command: str) -> str:
        """Standard output of a command that has to succeed, while no process may end."""
        with open(f"{self.path}/commands.log", "a", encoding="utf-8") as log:
            print(f"$ {command}", file=log)
        with open(f"{self.path}/output", "w+", encoding="utf-8") as output:
            options = {"cwd": self.path, "env": self.environment, "stdin": subprocess.DEVNULL, "stdout": output}
            process = self.spawn("commands", ["bash", "-o", "pipefail", "-c", command], **options)

            def has_ended() -> bool:
                for name in self.processes.keys() - {"commands"}:
                    self.check([name])
                return process.poll() is not None

            wait_for(has_ended, COMMAND_MAX, f"`{command}` did not end")
            self.wait_for_end("commands", 0)
            output.seek(0)
            return output.read()

    def start(self, name: str, **options: Any) -> None:
        """Starts a process as the page does."""
        self.spawn(name, ["bash", "-c", f"exec {self.lines[name]}"], cwd=self.path, env=self.environment, **options)

    def address(self, port: int) -> str:
        """Where that listens which has this port on the page."""
        return f"127.0.0.1:{self.ports[port]}"

    def is_healthy(self, port: int) -> bool:
        """Whether the gateway with this port on the page can order a write."""
        return '"health":"true"' in (page(self.address(port), "/health") or "")

    def liar(self) -> str:
        """The replica that the page has lie."""
        liars = [name for name, line in self.lines.items() if "--attack " in line]
        if len(liars) != 1:
            raise Bad(f"the page has {len(liars)} replicas lie")
        return liars[0]

    def replicas(self) -> list[str]:
        """The names of all replicas."""
        return [f"replica-{replica}" for replica in range(self.size)]

    def view(self) -> int:
        """The highest view that an honest replica says it is in."""
        honest = [replica for replica, name in enumerate(self.replicas()) if name != self.liar()]
        admins = [f"127.0.0.1:{self.base_port + self.size + replica}" for replica in honest]
        pages = wait_for(lambda: list(filter(None, (page(at, "/readyz") for at in admins))), START_MAX, "no view")
        return max(json.loads(text).get("view", 0) for text in pages)

    def leading_replica(self) -> str:
        """The primary of the replicas, or the next replica if the primary is the liar."""
        view = self.view()
        return next(name for turn in (view, view + 1) if (name := self.replicas()[turn % self.size]) != self.liar())

    def panics(self) -> list[str]:
        """Lines in the logs of replicas and gateways that tell of a panic."""
        logs = {name: self.said(name).splitlines() for name, line in self.lines.items() if line.startswith("synod ")}
        return [f"{name} logged: {line}" for name, lines in logs.items() for line in lines if "panicked at" in line]
