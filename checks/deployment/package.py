"""The life of the Debian package under the dpkg and the systemd of a virtual machine, with the manual's commands.

The guest has Alice's replica and a gateway. They begin with the files of the tarball, installed by hand.
"""

import pathlib
import shutil

from deployment.guest import SLOW_TERMS, Guest, guest_root, steps
from deployment.systemd import GATEWAY, REPLICA, RUNNING, SystemdSite
from harness.cluster import busy, leave_out, output, say
from harness.manual import Run
from harness.operated import flowed, require
from releasing.build import packaged

UNITS = f"{REPLICA} {GATEWAY}"
PROCESSES = f"systemctl show --property=MainPID --value {UNITS}"
PROGRAMS = f"for process in $({PROCESSES}); do readlink /proc/$process/exe; done"
# The user, and the owners, modes and contents of the operator's files.
POSSESSIONS = "id synod; tar --create --sort=name --mtime=@0 /var/lib/synod /etc/synod | cksum"
DOCUMENTS = (
    "man/man1/synod-server.1.gz",
    "man/man1/synod-server-start.1.gz",
    "bash-completion/completions/synod-server",
    "zsh/vendor-completions/_synod-server",
    "fish/vendor_completions.d/synod-server.fish",
    "doc/synod-server/examples/alerts.yml",
)


def lint(site: SystemdSite, file: pathlib.Path) -> None:
    """Fails the check if lintian has an error or a warning. The check goes on."""
    if not shutil.which("lintian"):
        leave_out("lintian", "it is not installed")
        return
    ended = site.execute(["lintian", "--allow-root", "--fail-on=error,warning", str(file)], 1200)
    if ended.returncode != 0:
        site.run.failures.append(f"lintian objects: {flowed(ended)}")


def successor(file: pathlib.Path) -> pathlib.Path:
    """Makes a package with the same files and a higher version."""
    root = file.with_name("successor")
    output(["dpkg-deb", "--raw-extract", file, root])
    output(["sed", "-i", "s/^Version: .*/&+1/", root / "DEBIAN/control"])
    output(["dpkg-deb", "-Znone", "--build", root])
    return root.with_suffix(".deb")


def adoption(site: SystemdSite) -> None:
    """The package warns of an installation by hand and does not disturb it, until the operator switches over."""
    guest, processes = site.guest, site.guest.shell(PROCESSES)
    said = guest.shell("dpkg --install successor.deb 2>&1; dpkg --purge synod-server")
    require("/usr/local/bin/synod-server was installed by hand" in said, f"the package did not warn: {said}")
    guest.expect(f"systemctl is-enabled {UNITS}", "enabled enabled")
    site.install()
    require(guest.shell(PROCESSES) == processes, "the package has stopped a process that was installed by hand")
    commands = steps(site.run, "deploying.md", "Switch to the package")
    guest.shell(commands[2] + commands[3] + commands[3].replace(REPLICA, GATEWAY))
    backup = guest.shell("systemctl show --property=ExecStart --value synod-backup.service")
    require(" /usr/bin/synod-server " in backup, f"the backup does not run the package's program: {backup}")
    guest.expect(PROGRAMS, "/usr/bin/synod-server " * 2)
    guest.shell("\n".join(f"test -s /usr/share/{document}" for document in DOCUMENTS))
    require(not (changed := guest.shell("dpkg --verify synod-server")), f"dpkg finds other checksums: {changed}")
    site.expect_service()


def upgrade(site: SystemdSite) -> None:
    """An upgrade restarts nothing and says so. The operator's restart takes the new program into use."""
    guest, processes = site.guest, site.guest.shell(PROCESSES)
    said = guest.shell("apt install ./successor.deb")
    require(f"systemctl restart {REPLICA}" in said, f"the upgrade did not ask for a restart: {said}")
    require(guest.shell(PROCESSES) == processes, "the upgrade has stopped or restarted a process")
    guest.expect(PROGRAMS, "/usr/bin/synod-server (deleted) " * 2)
    site.expect_service()
    guest.shell("".join(steps(site.run, "upgrades.md", "Upgrade one replica at a time").values()))
    guest.expect(PROGRAMS, "/usr/bin/synod-server " * 2)
    site.expect_service()


def removal(site: SystemdSite) -> None:
    """Removing the package stops both processes, and purging it disables them. The operator's files stay."""
    guest = site.guest
    guest.write("/etc/synod/gateway.env", "OPTIONS=")
    guest.shell("apt remove --yes synod-server")
    require(guest.attempt("pgrep --euid synod").returncode == 1, "a process has outlived its package")
    possessions = guest.shell(POSSESSIONS)
    guest.shell("apt purge --yes synod-server")
    require(guest.shell(POSSESSIONS) == possessions, "the purge has changed the user, its keys, data or settings")
    left = guest.shell("find /etc/systemd /usr/bin /usr/lib/systemd /usr/share -name '*synod*'")
    require(not left, f"the purge has left {left}")


def reinstallation(site: SystemdSite) -> None:
    """A new installation starts nothing. The replica then starts from its old data, and completes a quorum."""
    site.install()
    for unit in (REPLICA, GATEWAY):
        site.expect(unit, "ActiveState=inactive UnitFileState=disabled")
    # A replica that has lost its log refuses to start.
    site.guest.shell(f"systemctl start {UNITS}")
    site.expect_service()
    site.expect(REPLICA, f"{RUNNING} NRestarts=0")


def package(run: Run) -> None:
    """Install, upgrade, remove and purge the Debian package in a Debian in qemu, whose replica has to keep its data.

    deploy/release packages the program, and lintian examines the package. A replica and a gateway begin with the
    tarball, and switch to the package. The newer package differs only in its version. The check needs root,
    debootstrap, qemu, ssh and the tools of deploy/release.
    """
    root = guest_root(run)
    with SystemdSite(run) as site:
        release = packaged(site)
        run.report["package"] = release.package.name
        files = (release.package, release.tarball, successor(release.package))
        site.boot(Guest(site, root, {file.name: file for file in files}))
        try:
            site.guest.shell(steps(run, "deploying.md", "Install without the package")[0])
            site.found(*SLOW_TERMS)
            site.start_gateway()
            site.write()
            for step in (adoption, upgrade, removal, reinstallation):
                say(f"{step.__name__}: {step.__doc__}")
                step(site)
            site.expect_writes()
        finally:
            site.guest.save_journal()
        site.expect_no_panic()
        lint(site, release.package)
    run.report["machine"] = busy()
