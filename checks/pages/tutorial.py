"""Types the commands of docs/tutorial.md into one shell, and compares what they print with what the page shows."""

import pathlib
import re
import shutil

from harness.cluster import START_MAX, Bad, leave_out, wait_for
from harness.manual import COMMAND_MAX, Manual, Run, confirmed

# A block of commands, and the output that the page shows directly below it.
EXAMPLE = re.compile(r"(?ms)^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```)?")
# A reader repeats these commands while the processes connect, and so does the check.
QUESTIONS = (
    "synod status\n",
    'synod status; echo "exit code $?"\n',
    "etcdctl endpoint health\n",
    "synod kv put color red --answers\n",
)


def examples(text: str) -> list[tuple[str, str]]:
    """Each block of commands with its expected output, from the first section on. What precedes it installs synod."""
    return EXAMPLE.findall(text[text.index("\n## ") :])


def shows(expected: str, printed: str) -> bool:
    """Whether the output begins as the page shows it. `…` stands for any text, and the width of gaps does not count."""
    parts = (re.escape(" ".join(part.split())) for part in expected.split("…"))
    return re.match(".*".join(parts), " ".join(printed.split())) is not None


class Tutorial(Manual):
    """A folder with one Bash process, which keeps its variables and jobs from command to command."""

    def __init__(self, run: Run) -> None:
        super().__init__(run, "tutorial.md")
        self.folder = pathlib.Path(self.path, "reader")
        self.folder.mkdir()
        self.bash = self.spawn("bash", ["bash"], cwd=self.folder, env=self.environment)
        # If the check is killed, the shell's input ends, and the shell takes its jobs with it.
        self.enter("trap 'kill $(jobs -p)' EXIT")

    def enter(self, line: str) -> tuple[int, str]:
        """Runs one line, and returns its exit code and what it has printed."""
        printed, code = pathlib.Path(self.path, "printed"), pathlib.Path(self.path, "code")
        for path in (printed, code):
            path.unlink(missing_ok=True)
        self.bash.stdin.write(f"{{ {line}\n}} < /dev/null > ../printed 2>&1; echo $? > ../code\n".encode())
        self.bash.stdin.flush()

        def exit_code() -> str:
            self.check()
            return code.read_text(encoding="ascii") if code.exists() else ""

        ended = int(wait_for(exit_code, COMMAND_MAX, f"`{line}` did not end"))
        # Bash reports a job that was killed at a moment of its own choice.
        return ended, re.sub(r"(?m)^bash: line \d+: +\d+ Killed.*\n", "", printed.read_text(encoding="utf-8"))

    def try_example(self, block: str, expected: str) -> str | None:
        """Runs a block of commands, and says what differs from the page."""
        everything = ""
        for line in block.splitlines():
            code, printed = self.enter(confirmed(line))
            everything += printed
            if code != 0:
                return f"`{line}` ended with {code}: {printed}"
        return None if shows(expected, everything) else f"`{block.strip()}` printed\n{everything}and not\n{expected}"

    def follow_example(self, block: str, expected: str) -> None:
        """Runs a block of commands, which has to print what the page shows."""
        difference = None

        def is_as_shown() -> bool:
            nonlocal difference
            difference = self.try_example(block, expected)
            return difference is None or block not in QUESTIONS

        try:
            wait_for(is_as_shown, START_MAX, "the output differed")
        except Bad as error:
            raise Bad(f"the tutorial: {error}: {difference}") from None
        if difference:
            raise Bad(f"the tutorial: {difference}")


def follow_tutorial(run: Run) -> None:
    """Follows the tutorial from the first section to the end, where nothing may be left."""
    has_etcdctl = shutil.which("etcdctl") is not None
    if not has_etcdctl:
        leave_out("the tutorial's commands with etcdctl", "etcdctl is not installed (Debian: etcd-client)")
    with Tutorial(run) as tutorial:
        for block, expected in examples(tutorial.text):
            if has_etcdctl or "etcdctl " not in block:
                tutorial.follow_example(block, expected)
        if left := [path.name for path in tutorial.folder.iterdir()]:
            raise Bad(f"the tutorial leaves {left} behind")
