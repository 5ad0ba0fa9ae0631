"""A test that leaves a thread or a process running fails, and no other does."""

import os
import re

import pytest

from tests.harness.projects import FILES, make_project, run_pytest

SHARED = """\
import subprocess, sys, threading
import pytest
from tests.harness import leaks

leaks.PATIENCE_SECONDS = leaks.SHORT_WAIT_SECONDS = 0.0
processes = []

class Server:
    def __init__(self, name):
        self.name, self.closed, self.threads = name, threading.Event(), []
        self.grow()

    def grow(self):
        self.threads.append(threading.Thread(target=self.closed.wait, name=self.name, daemon=True))
        self.threads[-1].start()

    def close(self):
        self.closed.set()
        for thread in self.threads:
            thread.join()

@pytest.fixture
def start():
    return Server

@pytest.fixture
def spawn():
    # It ends with this process, which has the other end of its input.
    return lambda: processes.append(subprocess.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE))

def serve():
    server = Server("shared")
    yield server
    server.close()

of_module = pytest.fixture(serve, scope="module", name="of_module", params=[1, 2])
of_session = pytest.fixture(serve, scope="session", name="of_session")

@pytest.fixture(scope="module")
def never_closed():
    return Server("of a fixture")
"""
TESTS = {
    "a_sound": """\
def test_session(of_session):
    of_session.grow()

def test_module(of_module):
    of_module.grow()

def test_own(start):
    start("own").close()

def test_failure_is_reported_once(start):
    start("of a failure")
    assert False
""",
    "b_thread": "def test_leak(start, tmp_path):\n    start('of a test')\n\ndef test_next():\n    pass\n",
    "c_process": "def test_leak(spawn):\n    spawn()\n\ndef test_next():\n    pass\n",
    "d_beside": "def test_leak(of_module, start):\n    start('beside')\n\ndef test_last():\n    pass\n",
    "e_fixture": "def test_first(never_closed):\n    pass\n\ndef test_last():\n    pass\n",
    "f_ending": """\
import gc, weakref

def test_garbage_that_ends_its_thread(start):
    gc.disable()
    owner = lambda: owner
    weakref.finalize(owner, start("dropped").close)
""",
}


def run_project(root, monkeypatch, tests):
    files = {f"tests/test_{name}.py": text for name, text in tests.items()}
    files |= {"pyproject.toml": FILES["pyproject.toml"], "conftest.py": SHARED}
    return run_pytest(make_project(root, monkeypatch, files), "-rE").stdout


@pytest.mark.gate
@pytest.mark.skipif(os.name == "nt", reason="processes are not checked on Windows")
def test_each_leak_fails_once_and_names_its_test(tmp_path, monkeypatch):
    output = run_project(tmp_path, monkeypatch, TESTS)
    assert re.findall(r"^ERROR tests/test_(\S+)", output, re.MULTILINE) == [
        "b_thread.py::test_leak",
        "c_process.py::test_leak",
        "d_beside.py::test_leak[2]",
        "d_beside.py::test_last",
        "e_fixture.py::test_last",
    ], output
    assert "the thread of a test, from tests/test_b_thread.py::test_leak\n" in output
    assert "input()), from tests/test_c_process.py::test_leak\n" in output
    assert "the thread beside, from tests/test_d_beside.py::test_leak[1]\n" in output
    assert "the thread of a fixture, from the fixture never_closed\n" in output


def test_a_thread_that_is_about_to_end_is_waited_for(tmp_path, monkeypatch):
    patient = "from tests.harness import leaks\nimport threading\n\nleaks.SHORT_WAIT_SECONDS = 100\n\n"
    test = "def test_timer():\n    threading.Timer(0.2, int).start()\n"
    assert "1 passed in" in run_project(tmp_path, monkeypatch, {"timer": patient + test})
