"""The parts of `checks/run manual` in which the operators replace keys: after a lie, and after a theft.

The commands come from docs/operating/failures.md. This module fills in names and addresses, and carries files between
the machines.
"""

import pathlib
import re
import shutil

from harness.cluster import MEMORY_MIN, limit_memory
from harness.machines import CLIENT, OPERATORS, TWIN, Deployment, Machines, State
from harness.operated import flowed, require

OWNERS = ("alice", "bob", "carol", "dave")  # The machine of each replica's operator.
THIEF = "thief"  # The stolen machine.
REINSTALL = "Reinstall a replica"


class Replacement:
    """A procedure that replaces one replica by a change. The new replica listens on `port`."""

    def __init__(self, site: Deployment, heading: str, replica: str, port: int) -> None:
        self.site, self.heading, self.replica = site, heading, replica
        self.owner = OWNERS[int(replica)]
        self.others = [name for name in OWNERS if name != self.owner]
        self.words = {
            "alice.example:7600": f"127.0.0.1:{port} --admin 127.0.0.1:{site.admin_port(replica)}",
            "alice": self.owner,
            "--replace 0=": f"--replace {replica}=",
        }
        # A deployment begins with the machines of two operators, and a change needs three.
        for name in OWNERS:
            if not site.root(name).exists():
                site.root(name).mkdir()
                pathlib.Path(site.path, "cluster", name).rename(site.root(name) / "operator")

    def follow(self, step: int) -> str:
        """Runs the commands of a step, and returns what they have printed."""
        places: dict[str, Machines] = {
            "the affected replica's machine": [self.replica],
            "an operator's machine": [self.owner],
            "another operator's machine": self.others[:1],
            "two operators' machines": [self.owner, self.others[0]],
            "each approving operator's machine": self.others,
        }
        (block,) = (block for block in self.site.blocks if (block.heading, block.step) == (self.heading, step))
        self.site.not_run.discard(block)
        script = "\n".join(block.commands)
        for example, actual in self.words.items():
            script = script.replace(example, actual)
        return self.site.run_block(block._replace(commands=tuple(script.splitlines())), places[block.where])

    def propose(self, step: int, proposer: str) -> None:
        """Runs the step that proposes the change, notes the name of the cluster, and sends the change to everybody."""
        (self.words["DIGEST"],) = re.findall(r"\b[0-9a-f]{64}\b", self.follow(step))
        for name in set(OWNERS) - {proposer}:
            shutil.copy(self.site.root(proposer) / "change.toml", self.site.root(name))

    def repeat_settings(self) -> None:
        """Gives the new replica the settings of the old one."""
        if self.site.state is State.ON_DISK:
            limit_memory(self.site.replica(self.replica), MEMORY_MIN)

    def apply(self, step: int, proposer: str) -> None:
        """Collects the approvals, runs the step that applies the change, and deletes what is no longer needed."""
        approvals = [self.site.root(name) / f"{name}.approval" for name in self.others]
        collected = [path.rename(self.site.root(proposer) / path.name) for path in approvals]
        self.follow(step)
        for path in (*collected, *(self.site.root(name) / "change.toml" for name in OWNERS)):
            path.unlink()
        shutil.rmtree(self.site.home(self.replica) / "replica.old")


def operate(site: Deployment, machine: str, arguments: str) -> str:
    """Standard output of a command with an operator's folder, which has to succeed."""
    return site.succeed(machine, [f"synod-server {arguments} --dir operator"])


def expect_refusal(site: Deployment, machine: str, arguments: str, *, reason: str) -> None:
    """Runs a command that has to fail for this reason."""
    ended = site.shell(machine, [f"synod-server {arguments}"])
    is_refused = ended.returncode != 0 and reason in flowed(ended)
    require(is_refused, f"`{arguments}` did not fail with `{reason}` on machine {machine}: {flowed(ended)}")


def reinstall(site: Deployment, replica: str, port: int) -> None:
    """Has the operator of a replica replace it by a replica with new keys."""
    change = Replacement(site, REINSTALL, replica, port)
    new, epoch = site.home(replica) / "new", site.report()["epoch"]
    change.follow(1)
    change.follow(3)
    change.repeat_settings()
    shutil.copy(new / f"{change.owner}-replica.card", site.root(change.owner))
    change.propose(4, change.owner)
    shutil.copy(site.root(change.owner) / "change.toml", new)
    change.follow(5)
    change.follow(6)
    change.apply(7, change.owner)
    shutil.rmtree(new)
    site.wait_until_healthy()
    require(site.report()["epoch"] == epoch + 1, "the reinstallation has not begun a new epoch")


def wrong_answers(site: Deployment) -> None:
    """A replica lies to clients, and its operator reinstalls it at the same address."""
    heading, liar, log = "A replica gives wrong answers", "2", site.log(CLIENT)

    def own_status() -> str:
        (block,) = (block for block in site.blocks if (block.heading, block.step) == (heading, 1))
        site.not_run.discard(block)
        ended = site.shell(OPERATORS[0], block.commands)
        require(ended.returncode != 0 or "WRONG ANSWERS" not in ended.stdout, "the status of a liar has ended with 0")
        return ended.stdout

    def named_by_gateway() -> str:
        site.health()  # The gateway asks the replicas for this page.
        return " ".join(re.findall(r'replica="(\d+)"\} [1-9]', site.follow(heading, steps=[2])))

    site.stop([liar])
    site.start([liar], lie="lying-replies")
    for words in ("WRONG ANSWERS", "LIES"):
        site.expect(heading, words, own_status)
    site.wait_until(named_by_gateway, lambda named: named == liar, "the gateway did not name the liar alone")
    site.expect(heading, "has given a wrong answer", log)
    site.wait_until(site.status, lambda text: text.startswith("tolerates 0"), "the liar did not count as a fault")
    reinstall(site, liar, site.base_port + int(liar))
    site.wait_until(named_by_gateway, lambda named: not named, "the gateway still named a replica")
    require("WRONG ANSWERS" not in own_status(), "the status still names a replica")


def steal(site: Deployment) -> None:
    """The thief takes Alice's machine with a backup job's keys, and uses every key on it."""
    keys = "synod-server client init --name archive --descriptor operator/client/descriptor.toml --dir archive"
    site.succeed("alice", [keys])
    site.decide("client", "add", site.root("alice") / "archive/archive.card", "--snapshots")
    site.root("alice").rename(site.root(THIEF))
    site.root("alice").mkdir()
    site.succeed(THIEF, ["synod-server client list --dir archive"])
    operate(site, THIEF, "client suspend gateway")
    operate(site, THIEF, "alarm raise nospace")
    operate(site, THIEF, "change propose --quota 2MiB --out early.toml")
    operate(site, THIEF, "change approve early.toml")


def start_stolen_replica(site: Deployment) -> None:
    """The thief runs Alice's old replica on a machine of its own."""
    shutil.copytree(site.home("0") / "replica.old", site.replica(TWIN))
    addresses = f'listen = "127.0.0.1:{site.twin_port}"\nadmin = "127.0.0.1:{site.twin_port + 1}"\n'
    (site.replica(TWIN) / "replica.toml").write_text(f"position = 0\n{addresses}", encoding="utf-8")
    site.start([TWIN])


def expect_thief_shut_out(site: Deployment) -> None:
    """No stolen key works any more, and nothing that the thief has begun can be completed."""
    require("Proposal" not in operate(site, "bob", "vote"), "the thief's proposal still waits")
    for arguments in ("alarm raise nospace --dir operator", "client list --dir archive"):
        expect_refusal(site, THIEF, arguments, reason="revoked")
    shutil.copy(site.root(THIEF) / "early.toml", site.root("bob"))
    operate(site, "alice", "change propose --quota 2MiB --out late.toml")
    expect_refusal(site, "bob", "change apply early.toml --dir operator", reason="epoch")
    shutil.copy(site.root("alice") / "late.toml", site.root(THIEF))
    expect_refusal(site, THIEF, "change approve late.toml --dir operator", reason="no operator")
    operate(site, "alice", "change approve late.toml")
    (site.root("alice") / "alice.approval").unlink()


def operator_stolen(site: Deployment) -> None:
    """A thief has all keys of an operator, who has no copy of them. One change replaces them all."""
    heading = "An operator's machine is stolen"
    change = Replacement(site, heading, "0", site.base_port)
    steal(site)
    require("Proposal" in change.follow(1), "the other operators do not see the thief's proposal")
    site.follow(REINSTALL, ["0"], steps=[1])
    start_stolen_replica(site)
    change.follow(3)
    shutil.copy(site.root("alice") / "operator/alice.card", site.root("bob"))
    change.propose(4, "bob")
    change.follow(5)
    (site.root("alice") / "operator/replica").rename(site.replica("0"))
    change.repeat_settings()
    site.start(["0"])
    site.expect(heading, "alice has NOT SIGNED", lambda: change.follow(6))
    change.apply(7, "bob")
    site.crash([TWIN])
    expect_thief_shut_out(site)
    # The replicas refuse both proposals unless the suspension has outlasted the change. Each needs Alice's new vote.
    change.follow(8)
