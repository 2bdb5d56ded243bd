"""The check of the manual: follows the tutorial, and then the operators' procedures on both kinds of state.

One cluster suffers all failures in turn with its state in memory, and another with its state on disk.
"""

import pathlib
import shutil
import time

from harness.cluster import Bad, CannotTry, leave_out, say
from harness.machines import Deployment, State
from harness.manual import Run
from pages.procedures import FAILURES, Failure, LeftOut, accused
from pages.tutorial import follow_tutorial


def part(failure: Failure) -> str:
    """The name of a failure for --only."""
    return failure.__name__.replace("_", "-")


def follow_procedures(run: Run, state: State, failures: list[Failure], rows: list[dict[str, object]]) -> None:
    """Causes each failure, and verifies the cluster after its procedure."""
    with Deployment(run, state) as site:
        site.install()
        site.verify()
        for failure in failures:
            say(f"{part(failure)}, {state.value}: {' '.join(str(failure.__doc__).split())}")
            began, outcome = time.monotonic(), "passed"
            try:
                site.reach_state()
                failure(site)
                if failure is not accused:
                    site.verify()
            except LeftOut as reason:
                why, heading = reason.args
                leave_out(f"`{heading}`", why)
                outcome = "left out"
                site.not_run = {block for block in site.not_run if block.heading != heading}
            except Bad as error:
                raise Bad(f"{part(failure)}, {state.value}: {error}") from None
            seconds = round(time.monotonic() - began, 1)
            rows.append({"part": part(failure), "state": state.value, "outcome": outcome, "seconds": seconds})
        if len(failures) == len(FAILURES):
            run.failures += [f"nothing runs step {block.step} of `{block.heading}`" for block in sorted(site.not_run)]
        logs = (path.read_text(errors="replace") for path in pathlib.Path(site.path).glob("machine-*/*.log"))
        run.failures += [line for log in logs for line in log.splitlines() if "panicked at" in line]


def manual(run: Run, only: str | None = None) -> None:
    """Run the commands of the tutorial and of the operators' procedures, after causing each failure.

    The pages are docs/tutorial.md, and failures.md, backup.md and upgrades.md in docs/operating. Each procedure runs
    with a state in memory, and with a state on disk. After each the cluster has to be healthy and to hold exactly the
    acknowledged keys. A block of commands that no part runs is an error. Parts that lack etcdctl, jq or the right to
    mount a small disk are left out with a message."""
    parts = ["tutorial", *map(part, FAILURES)]
    if only not in (None, *parts):
        raise CannotTry(f"there is no part `{only}`; there are {', '.join(parts)}")
    if not shutil.which("curl"):
        raise CannotTry("curl is not installed")
    rows = run.report["parts"] = []
    if only in (None, "tutorial"):
        began = time.monotonic()
        follow_tutorial(run)
        seconds = round(time.monotonic() - began, 1)
        rows.append({"part": "tutorial", "state": State.IN_MEMORY.value, "outcome": "passed", "seconds": seconds})
    if only != "tutorial":
        for state in State:
            follow_procedures(run, state, [failure for failure in FAILURES if only in (None, part(failure))], rows)
