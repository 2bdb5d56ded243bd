"""The commands with which checks save, verify and restore the state of a cluster."""

import contextlib
import json
import pathlib
import signal
from collections.abc import Iterator

from harness.cluster import CannotTry, Cluster, Folder, output, wait_for
from harness.manual import Run
from harness.operated import PATIENCE, Report
from harness.releases import allowing_all

CATCH_ATTEMPTS = 5  # A busy machine may let a small backup end between two looks at it.


class Backup:
    """The file of a backup, and the first descriptor of its cluster."""

    def __init__(self, folder: Folder, client: str, name: str = "backup") -> None:
        self.folder, self.synod = folder, str(folder.run.program("synod"))
        self.file = pathlib.Path(folder.path, f"{name}.snapshot")
        self.partial = pathlib.Path(f"{self.file}.partial")
        self.first = pathlib.Path(folder.path, f"{name}.state")
        self.descriptor = pathlib.Path(folder.path, f"{name}-descriptor.toml")
        self.descriptor.write_bytes(pathlib.Path(folder.path, client, "descriptor.toml").read_bytes())
        self.saving = self.command("save", "--json", "--dir", pathlib.Path(folder.path, client))

    def command(self, verb: str, *options: object) -> list[str]:
        """A command of `synod snapshot` for this file."""
        trust = [] if verb == "save" else ["--descriptor", self.descriptor]
        return list(map(str, (self.synod, "snapshot", verb, self.file, *trust, *options)))

    def save(self) -> Report:
        """Saves and verifies a backup, and returns what both commands report."""
        return json.loads(output(self.saving)) | self.verify()

    def verify(self) -> Report:
        """What the file holds. It has to be whole."""
        return json.loads(output(self.command("verify", "--json", *allowing_all(self.synod))))

    def written(self) -> int:
        """The bytes of the unfinished file; 0 if there is none."""
        try:
            return self.partial.stat().st_size
        except FileNotFoundError:
            return 0

    def catch(self, size: int) -> None:
        """Starts a backup as the process `save`, and pauses it when it has fetched so many bytes, but not all."""
        for _ in range(CATCH_ATTEMPTS):
            self.file.unlink(missing_ok=True)
            process = self.folder.spawn("save", self.saving)
            wait_for(lambda it=process: self.written() >= size or it.poll() is not None, PATIENCE, "no backup", 0.001)
            process.send_signal(signal.SIGSTOP)
            if self.written() >= size and process.poll() is None:
                return
            self.resume()
        raise CannotTry(f"{CATCH_ATTEMPTS} backups have ended before they could be paused")

    def resume(self) -> None:
        """Lets the backup that was caught go on. It has to succeed."""
        self.folder.processes["save"].send_signal(signal.SIGCONT)
        self.folder.wait_for_end("save", PATIENCE)

    def restore(self) -> None:
        """Makes the first state of a new cluster."""
        self.first.unlink(missing_ok=True)
        output(self.command("restore", "--out", self.first))

    @contextlib.contextmanager
    def restored(self, *genesis: str) -> Iterator[Cluster]:
        """A development cluster that is restored from the file."""
        self.restore()
        with running(self.folder.run, "--from", str(self.first), *genesis) as cluster:
            yield cluster


@contextlib.contextmanager
def running(run: Run, *genesis: str, lies: dict[int, str] | None = None) -> Iterator[Cluster]:
    """A development cluster with these options, in which no replica may panic."""
    with Cluster(run, genesis=genesis) as cluster:
        cluster.lies = lies or {}
        if lies:
            cluster.start()
        else:
            cluster.start_and_connect()
        yield cluster
        run.failures += cluster.panics()
