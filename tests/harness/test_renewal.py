"""The table of costs is renewed for the files that have passed, with the time that their tests really cause."""

import os
import subprocess
import sys

import pytest

from tests.harness.costs import CHEAP_SECONDS_MAX, read_table
from tests.harness.projects import FILES, make_project, run_pytest, write
from tests.harness.tree import ROOT

SPIN = f"import time\nwhile time.process_time() < {3 * CHEAP_SECONDS_MAX}: pass\nprint(flush=True)"
COSTLY = f"""\
import subprocess, sys, pytest

@pytest.fixture(scope="module")
def built():
    subprocess.run([sys.executable, "-c", {SPIN!r}])

@pytest.fixture(scope="module")
def servers():
    started = []
    yield started
    for server in started:
        server.communicate(b"\\n")

def test_first_user(built):
    pass

def test_second_user(built):
    pass

def test_leaving_a_process_running(servers):
    pipes = dict(stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    servers.append(subprocess.Popen([sys.executable, "-c", {SPIN!r} + "; input()"], **pipes))
    servers[0].stdout.readline()

@pytest.mark.gate
def test_gate():
    pass

def test_skipped():
    pytest.skip("not here")

def test_last():
    pass
"""


def renew(root):
    """Do what `make costs` does, and return the output and status of its second step."""
    run_pytest(root, "--resume", "--unmeasured", "tests", "--continue-on-collection-errors")
    done = run_pytest(root, "--collect-only", "--renew-costs", "--unmeasured", "tests")
    return done.stdout, done.returncode


def test_tests_are_charged_for_their_processes_and_share_their_fixtures(tmp_path, monkeypatch):
    root = make_project(tmp_path, monkeypatch, FILES | {"tests/test_costly.py": COSTLY})
    assert renew(root)[1] == 0
    costs = read_table(root)["tests/test_costly.py"]
    assert costs.slow.keys() == {"test_first_user", "test_second_user", "test_leaving_a_process_running"}
    assert costs.gates.keys() == {"test_gate"}


def test_a_file_is_renewed_only_when_all_its_tests_have_passed(tmp_path, monkeypatch):
    root = make_project(tmp_path, monkeypatch)
    far, limits = "tests/far/test_far.py", "tests/sums/test_limits.py"
    assert renew(root)[1] == 0
    before = read_table(root)
    assert before.keys() == {far, limits}

    write(root / far, FILES[far].replace("== 4", "== 5"))
    write(root / "tests/test_broken.py", "import missing\n")
    (root / limits).rename(root / "tests/sums/test_moved.py")
    output, status = renew(root)
    assert status == 1 and f"have passed: {far}" in output and "have passed: tests/test_broken.py" in output
    after = read_table(root)
    assert after.keys() == {far, "tests/sums/test_moved.py"} and after[far] == before[far]


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux lets a process adopt orphans")
def test_the_time_of_a_detached_process_reaches_the_command():
    # The subshell ends at once, and the loop when its orphan has been waited for.
    script = 'pid=$("$0" -c "$1" & echo $!); while kill -0 $pid 2>/dev/null; do sleep 0.05; done; exit 3'
    before = sum(os.times()[2:4])
    command = [sys.executable, "-m", "tests.harness.reaping", "sh", "-c", script, sys.executable, SPIN]
    assert subprocess.call(command, cwd=ROOT) == 3
    assert sum(os.times()[2:4]) - before > 2 * CHEAP_SECONDS_MAX
