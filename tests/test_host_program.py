"""A program that imports MemoraDB keeps its interpreter as it set it up."""

import re
import sys
from pathlib import Path

import pytest
from freezegun import freeze_time

import memoradb
from tests.end_to_end.checkout import run
from tests.end_to_end.processes import SOURCE, environment

JOINER = """
import memoradb
with memoradb.open("store") as db:
    db.execute("UNWIND range(1, 200000) AS i RETURN count(toString(i) + 'x')")
    db.execute("CREATE (:Joined)")
    db.memory.store("Bo lives in Oslo.")
"""

HOST = """
import faulthandler, gc, signal, subprocess, sys

# Calls are recorded, because a setting that is changed and put back would not show afterwards.
calls, handled = [], []
gc.set_threshold(900, 11, 12)
gc.callbacks.append(lambda *_: None)
sys.setswitchinterval(0.004)
signal.signal(signal.SIGTERM, lambda *_: handled.append(1))
faulthandler.register(signal.SIGTERM, open("dumps", "w"), all_threads=False, chain=True)
for owner, name in [(gc, name) for name in ("disable", "enable", "freeze", "unfreeze", "set_threshold")] + [
    (sys, "setswitchinterval")
]:
    setattr(owner, name, lambda *_, name=name: calls.append(name))

def settings():
    collector = gc.isenabled(), gc.get_threshold(), gc.get_freeze_count(), list(gc.callbacks)
    return collector, sys.getswitchinterval(), [signal.getsignal(number) for number in signal.valid_signals()]

def check(step, before=settings(), steps=[]):
    steps.append(step)
    signal.raise_signal(signal.SIGTERM)
    assert not calls and settings() == before, (step, calls)
    assert len(handled) == open("dumps").read().count("most recent call first") == len(steps), step

import memoradb
with memoradb.open("store") as db:
    check("open")
    db.execute("CREATE (:Person {name: 'Ada'})")
    check("write")
    db.import_nodes("City", {"number": list(range(20_000))}, key="number")
    check("import")
    assert len(db.execute("MATCH (c:City) RETURN c.number").rows) == 20_000
    check("read")
    db.memory.store("Ada lives in Lima.")
    assert db.memory.recall("Where does Ada live?")
    check("remember")
    subprocess.run([sys.executable, "-c", sys.argv[1]], check=True)
    assert db.execute("MATCH (j:Joined) RETURN count(j)").rows == [(1,)]
    check("serve a joiner")
check("close")
"""

COMMAND = """
import sys
from memoradb.__main__ import main
from memoradb.core.tuning import is_tuning_allowed
try:
    main()
finally:
    print(is_tuning_allowed())
"""


@pytest.mark.skipif(sys.platform == "win32", reason="needs faulthandler.register")
def test_a_program_keeps_its_collector_switch_interval_and_signal_handlers(tmp_path):
    run(sys.executable, "-c", HOST, JOINER, cwd=tmp_path, env=environment())


def test_a_command_may_tune_the_interpreter(tmp_path):
    assert run(sys.executable, "-c", COMMAND, "version", cwd=tmp_path, env=environment()).stdout.endswith("True\n")


def test_no_module_calls_into_cpython_through_ctypes():
    package = SOURCE / "memoradb"
    files = [file for folder in (package, *filter(Path.is_symlink, package.iterdir())) for file in folder.rglob("*.py")]
    assert package / "core" / "concurrency" / "signals.py" in files
    assert not [file for file in files if re.search(rb"pythonapi|py_object|PYFUNCTYPE", file.read_bytes())]


GREENLETS = """
from gevent import monkey
monkey.patch_all()
import gevent, memoradb, subprocess, sys

def increment(tx):
    tx.execute("MATCH (c:Counter) SET c.n = c.n + 1")
    gevent.sleep(0)

def request():
    with memoradb.open("store") as own:
        own.transaction(increment, attempts=50)

with memoradb.open("store") as db:
    db.execute("CREATE (:Counter {n: 0})")
    gevent.joinall([gevent.spawn(request) for _ in range(8)], raise_error=True)
    subprocess.run([sys.executable, "-c", sys.argv[1]], check=True)
    print(db.execute("MATCH (c:Counter), (:Joined) RETURN c.n").value())
"""


def test_a_program_under_gevent_opens_writes_and_is_joined(tmp_path: Path) -> None:
    assert run(sys.executable, "-c", GREENLETS, JOINER, cwd=tmp_path, env=environment()).stdout == "8\n"


def test_a_frozen_time_applies_also_after_the_first_use() -> None:
    with memoradb.open() as db:
        db.execute("RETURN datetime()")
        with freeze_time("2031-05-06"):
            db.memory.store("Ada likes tea.")
            assert db.execute("RETURN date().year").value() == db.memory.recall("tea")[0].at.year == 2031
