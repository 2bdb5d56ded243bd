"""What an operator sees of each attack of the catalogue: a proof, a sign that points at the liar, or nothing."""

import contextlib
import enum
import http.client
import itertools
import json
import re
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from typing import NamedTuple

from faults.pace import lies
from harness.cluster import START_MAX, Bad, CannotTry, Cluster, busy, page, say
from harness.json_client import encoded
from harness.manual import Run
from harness.operated import Report

MANUAL = "docs/auditing/evidence.md"
HEADING = "Which attacks leave a sign"
WATCH = 60  # Seconds for which a cluster is watched, at most.
AFTER_SIGN = 15  # Seconds in which a proof may still follow the first sign.
LOOK = 4  # Seconds between two looks.
LOOKS_IN_A_ROW = 3  # A correct replica can be behind for a moment, so that counts only if so many looks show it.
LAG_MIN = 16  # Batches.
ROUND = 0.3  # Seconds for one put and one read.

CONTROL, CONTROL_WITH_RESTART = "no attack", "no attack, with a restart"
# These attacks act in a view change. Their liar is the next primary, and the first primary is restarted.
IN_A_VIEW_CHANGE = ("hoard-suspicions", "rewrite-settled", "shade-reports", "two-new-views")
# These act at a backup, where no view change gives the liar away. In all others the liar is the first primary.
AT_A_BACKUP = (
    "ask-for-help",
    "ask-for-views",
    "double-commit",
    "false-checkpoints",
    "false-hints",
    "flood-later-views",
    "frame",
    "last-numbers",
    "late-answers",
    "lying-replies",
    "other-kinds",
    "poison-state",
    "suspect-always",
    "votes-for-all",
)


class Outcome(enum.IntEnum):
    """How much an operator learns about the liar."""

    NOTHING = 0
    SUSPECTED = 1
    PROVED = 2


class Kind(enum.StrEnum):
    """A kind of sign."""

    EVIDENCE = "evidence"
    ACCUSED = "accused"
    LIES_TO_STATUS = "wrong answers to the status"
    LIES_TO_GATEWAY = "wrong answers to the gateway"
    BAD_FRAMES = "refused frames"
    DIVERGES = "diverges"
    REPLACED = "replaced as the primary"
    BEHIND = "lags or takes no part"


# A liar or a slow machine can bring these upon a correct replica. All other kinds say that a replica is faulty.
AMBIGUOUS = (Kind.REPLACED, Kind.BEHIND)


class Sign(NamedTuple):
    """Something that points at one replica."""

    replica: int
    kind: Kind


def promises(manual: str) -> dict[str, Outcome]:
    """The least that each attack has to show, from the table of the manual."""
    section = manual.partition(f"## {HEADING}\n")[2].partition("\n#")[0]
    rows = re.findall(r"(?m)^\| (proved|suspected|nothing)\b[^|]*\|[^|]*\|([^|]*)\|$", section)
    return {name: Outcome[word.upper()] for word, names in rows for name in re.findall(r"`([a-z-]+)`", names)}


def signs_in_status(status: Report, first_view: int) -> Iterator[Sign]:
    """The signs in a report of `synod status --json`. The views before `first_view` were ended on purpose."""
    replicas = status["replicas"]
    yield from (Sign(culprit["replica"], Kind.EVIDENCE) for culprit in status["proved_faulty"])
    yield from (Sign(view % len(replicas), Kind.REPLACED) for view in range(first_view, status["view"]))
    for replica in replicas:
        shown = {
            Kind.ACCUSED: 3 * len(replica["accused_by"]) >= len(replicas),
            Kind.LIES_TO_STATUS: replica["wrong_answers"] > 0,
            Kind.DIVERGES: replica["state"].startswith("diverging"),
            Kind.BEHIND: not replica["takes_part"] or replica["lag"] >= LAG_MIN,
        }
        yield from (Sign(replica["replica"], kind) for kind, is_shown in shown.items() if is_shown)


def signs_in_metrics(metrics: str) -> Iterator[Sign]:
    """The signs in the metrics of a gateway or a replica, as the alert rules select them."""
    kinds = {"synod_gateway_wrong_answers_total": Kind.LIES_TO_GATEWAY, "synod_frames_refused_total": Kind.BAD_FRAMES}
    for name, labels, value in re.findall(r"(?m)^(\w+)\{(.*)\} (\S+)$", metrics):
        replica = re.search(r'(?:replica="|peer="replica-)(\d+)"', labels)
        if name in kinds and replica and float(value) > 0 and 'reason="foreign"' not in labels:
            yield Sign(int(replica[1]), kinds[name])


def outcome(seen: set[Sign], liar: int | None) -> Outcome:
    """What these signs say about the liar."""
    kinds = {sign.kind for sign in seen if sign.replica == liar}
    if Kind.EVIDENCE in kinds:
        return Outcome.PROVED
    return Outcome.SUSPECTED if kinds else Outcome.NOTHING


def complaints(seen: set[Sign], liar: int | None, promised: Outcome) -> Iterator[str]:
    """What is wrong with the signs that a cluster has shown."""
    for replica, kind in sorted(seen):
        if liar is None or (replica != liar and kind not in AMBIGUOUS):
            yield f"the correct replica {replica} shows the sign `{kind}`"
    if (shown := outcome(seen, liar)) < promised:
        yield f"the outcome is `{shown.name.lower()}`, but {MANUAL} promises `{promised.name.lower()}`"


def position(attack: str) -> int | None:
    """The replica at which an attack acts; None for a cluster without an attack."""
    if attack in (CONTROL, CONTROL_WITH_RESTART):
        return None
    if attack in IN_A_VIEW_CHANGE:
        return 1
    return 3 if attack in AT_A_BACKUP else 0


class Trial:
    """A cluster with one attack or none, and what its operator has seen so far."""

    def __init__(self, cluster: Cluster, attack: str, promised: Outcome) -> None:
        self.cluster, self.attack, self.promised = cluster, attack, promised
        self.liar = position(attack)
        self.correct = [replica for replica in range(cluster.size) if replica != self.liar]
        self.ended = threading.Event()
        self.gateway = ""
        self.first_view = 0
        self.puts = 0
        self.status: Report = {}
        self.looks: list[set[Sign]] = []
        self.seen: set[Sign] = set()
        self.first_sign: float | None = None  # In seconds since the watch began.

    def carry_out(self) -> None:
        """Starts the cluster, and watches it under load."""
        self.cluster.lies = {} if self.liar is None else {self.liar: self.attack}
        self.cluster.start_and_connect()
        self.gateway = self.cluster.start_gateway()
        threading.Thread(target=self.load, daemon=True).start()
        try:
            if self.attack in (*IN_A_VIEW_CHANGE, CONTROL_WITH_RESTART):
                self.ended.wait(LOOK)
                self.restart_primary()
            self.watch()
        finally:
            self.ended.set()
        if not self.puts or not self.status:
            raise Bad("no put has succeeded, or the status has never reported")

    def load(self) -> None:
        """Writes and reads a key until the trial ends."""
        key = {"key": encoded("sign")}
        for number in itertools.count():
            until = time.monotonic() + ROUND
            self.puts += self.call("/v3/kv/put", key | {"value": encoded(str(number))})
            self.call("/v3/kv/range", key)
            if self.ended.wait(until - time.monotonic()):
                return

    def call(self, path: str, body: dict[str, str]) -> bool:
        """Calls the gateway, and returns whether the call has succeeded."""
        with contextlib.closing(http.client.HTTPConnection(self.gateway, timeout=WATCH)) as connection:
            try:
                connection.request("POST", path, json.dumps(body))
                return "header" in json.loads(connection.getresponse().read())
            except OSError, ValueError, http.client.HTTPException:
                return False

    def restart_primary(self) -> None:
        """Has the first primary hand over, and starts it again."""
        self.cluster.process(0).terminate()
        self.cluster.wait_for_end("replica-0", START_MAX)
        self.cluster.start_and_connect()
        self.first_view = 1

    def watch(self) -> None:
        """Looks at the cluster until the outcome is clear, or the time is up."""
        begun = time.monotonic()
        while not self.ended.wait(LOOK):
            self.look()
            seconds = time.monotonic() - begun
            shown = outcome(self.seen, self.liar)
            if shown > Outcome.NOTHING and self.first_sign is None:
                self.first_sign = seconds
            has_settled = self.first_sign is not None and seconds >= self.first_sign + AFTER_SIGN
            if shown == Outcome.PROVED or (has_settled and shown >= self.promised) or seconds >= WATCH:
                return

    def look(self) -> None:
        """Reads the status, and the metrics of the gateway and of the correct replicas."""
        self.cluster.check()
        command = self.cluster.command("status", "--json", "--ordered-read", "--timeout", "5s")
        # The exit code only repeats what the report says.
        report = subprocess.run(command, capture_output=True, timeout=WATCH, check=False).stdout
        found: set[Sign] = set()
        if report:
            self.status = json.loads(report)
            found.update(signs_in_status(self.status, self.first_view))
        for address in (self.gateway, *(self.cluster.admins[replica] for replica in self.correct)):
            found.update(signs_in_metrics(page(address, "/metrics") or ""))
        self.looks.append(found)
        self.seen |= {sign for sign in found if sign.kind != Kind.BEHIND}
        if len(self.looks) >= LOOKS_IN_A_ROW:
            self.seen |= set.intersection(*self.looks[-LOOKS_IN_A_ROW:])

    def row(self) -> Report:
        """The result. Its counts tell which occasions the attack has had."""
        seen = sorted(self.seen)
        witness = self.correct[-1]
        return {
            "attack": self.attack,
            "liar": "-" if self.liar is None else self.liar,
            "outcome": outcome(self.seen, self.liar).name.lower(),
            "first sign, s": "-" if self.first_sign is None else round(self.first_sign),
            "puts": self.puts,
            "offers of 0": int(self.cluster.metric(0, 'synod_rules_applied_total{rule="Offer"}')),
            "proposals of 0": int(self.cluster.metric(0, 'synod_rules_applied_total{rule="Propose"}')),
            "checkpoint": int(self.cluster.metric(witness, "synod_checkpoint ")),
            "view": self.status["view"],
            "tolerates": self.status["tolerates"],
            "signs": ", ".join(kind for replica, kind in seen if replica == self.liar),
            "signs at others": ", ".join(f"{replica} {kind}" for replica, kind in seen if replica != self.liar),
        }


def conclude(run: Run, trial: Trial, future: Future[None]) -> None:
    """Adds a trial that has ended to the report."""
    wrong = list(complaints(trial.seen, trial.liar, trial.promised))
    try:
        future.result()
    except (Bad, subprocess.TimeoutExpired) as error:
        wrong.append(str(error))
    else:
        wrong += trial.cluster.panics()
        row = trial.row()
        say(str(row))
        run.report["attacks"].append(row)
    run.failures += [f"{trial.attack}: {complaint}" for complaint in wrong]


def signs(run: Run, clusters: int = 4, only: str | None = None) -> None:
    """Record what an operator sees of each attack within a minute: proved, suspected, or nothing.

    Each attack meets a new cluster with a gateway that puts and reads three times a second. The operator reads
    `status --ordered-read`, and the metrics of the gateway and of the correct replicas. The check fails if a correct
    replica is shown as faulty, if a cluster without an attack shows any sign, or if an attack shows less than
    docs/auditing/evidence.md promises. --only takes several attacks, separated by commas."""
    if run.protocol != "speculative-pbft":
        raise CannotTry("the manual promises signs only for speculative-pbft")
    if clusters < 1:
        raise CannotTry("--clusters must be at least 1")
    promised = promises((run.root / MANUAL).read_text(encoding="utf-8"))
    attacks = lies(run, only)
    waiting = [CONTROL, *attacks]
    if set(attacks) & set(IN_A_VIEW_CHANGE):
        waiting.insert(1, CONTROL_WITH_RESTART)
    running: dict[Future[None], tuple[Trial, contextlib.ExitStack]] = {}
    run.report["attacks"] = []
    # Only the main thread can remove a cluster, and it does so only when no other thread starts processes there.
    with contextlib.ExitStack() as folders, ThreadPoolExecutor(clusters) as threads, contextlib.ExitStack() as endings:
        while waiting or running:
            while waiting and len(running) < clusters:
                attack = waiting.pop(0)
                folder = folders.enter_context(contextlib.ExitStack())
                trial = Trial(folder.enter_context(Cluster(run)), attack, promised.get(attack, Outcome.NOTHING))
                endings.callback(trial.ended.set)
                running[threads.submit(trial.carry_out)] = (trial, folder)
            for future in wait(running, return_when=FIRST_COMPLETED).done:
                trial, folder = running.pop(future)
                conclude(run, trial, future)
                folder.close()
    run.report["attacks"].sort(key=lambda row: (row["outcome"], row["attack"]))
    run.report["machine"] = busy()
    if unlisted := sorted(set(attacks) - promised.keys()):
        run.failures.append(f"{MANUAL} does not list {', '.join(unlisted)}")
