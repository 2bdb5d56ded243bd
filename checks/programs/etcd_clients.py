"""Clients of etcd and their tests, against a gateway to a cluster in which one replica lies."""

import re

from harness.cluster import Bad, CannotTry, Cluster, leave_out, say
from programs.etcd_suites import SUITES

LIE = "equivocate"  # What replica 0, the first primary, does.


def etcd_clients(run, only=None, quick=False, write=False):
    """Have clients of etcd use a cluster in which one replica lies, and run their tests.

    What a client needs is installed into the build folder. One whose tools are missing is skipped, unless --only names
    it."""
    suites = [suite for suite in SUITES if only in (None, suite.name) and (suite.is_quick or not quick)]
    if not suites:
        raise CannotTry(f"there is no suite {only}; there are {', '.join(suite.name for suite in SUITES)}")
    run.report["suites"], run.report["skipped"] = [], []
    for suite in suites:
        suite = suite(run)
        try:
            suite.install()
        except CannotTry as error:
            if only:
                raise
            leave_out(f"the suite {suite.name}", error)
            run.report["skipped"].append(f"{suite.name}: {error}")
            continue
        results = try_suite(run, suite)
        failed = [test for test, passed in results.items() if not passed]
        passed, left_out = len(results) - len(failed), sum(len(tests) for _, tests in suite.left_out)
        outcome = f"failed: {'; '.join(failed)}" if failed else "all passed"
        say(f"{suite.name} {suite.version}: {passed} of {len(results)} tests, {outcome}")
        row = {"suite": suite.name, "version": suite.version, "passed": passed, "failed": len(failed)}
        run.report["suites"].append({**row, "left out": left_out})
        if write and not failed:
            write_row(run.root / "docs/etcd/clients.md", suite, passed)
    if not run.report["suites"]:
        raise CannotTry("no client of etcd could be installed")


def try_suite(run, suite):
    """Runs the tests of a suite on a cluster of its own, and returns which of them passed."""
    with Cluster(run, service="etcd", genesis=suite.genesis) as cluster:
        cluster.lies = {0: LIE}
        cluster.start()
        address = cluster.start_gateway(*suite.gateway_options)
        try:
            results = suite.test(cluster, address)
            cluster.check()
        except Bad as error:
            results = {str(error): False}
        if all(results.values()) and (suite.exit_code or not results):
            results[f"{len(results)} tests, which ended with code {suite.exit_code}"] = False
        results.update({line: False for line in cluster.panics()})
        run.failures += [f"{suite.name}: {test}" for test, passed in results.items() if not passed]
        return results


def write_row(page, suite, passed):
    """Tells the manual what has passed."""
    left_out = "; ".join(f"{len(tests)}: {reason}" for reason, tests in suite.left_out)
    row = f"| {suite.title} | {suite.version} | {passed} | {left_out or 'none'} |"
    text, count = re.subn(rf"(?m)^\| {re.escape(suite.title)} \|.*$", lambda _: row, page.read_text(encoding="utf-8"))
    if count != 1:
        raise Bad(f"{page} has {count} rows for {suite.title}")
    page.write_text(text, encoding="utf-8")
