"""A process of the last release can take a store over from today's, for as long as the format is held back."""

import json
import os
import signal
import subprocess
import sys
from contextlib import ExitStack, contextmanager

import pytest

import memoradb
from memoradb.backup.repository import Repository
from memoradb.bucket.places import store_at
from memoradb.cluster.local import LocalFleet, wait_for
from memoradb.sharing.older_programs import RECORD, OlderPrograms
from memoradb.storage.opening.directory import FORMAT, HELD_BACK_FORMAT
from tests.ports import free_port
from tests.released.running import LAST_RELEASE, RELEASE_0_7, release_environment

PROGRAM = """
import json, sys, memoradb
for line in sys.stdin:
    try:
        answer = eval(line)
    except memoradb.MemoraDBError as error:
        answer = str(error)
    print(json.dumps(answer, default=str), flush=True)
"""
OPEN = "globals().update(db=memoradb.open('store'))"
TEXTS = "MATCH (m:Memory) RETURN m.content AS text ORDER BY text"


@contextmanager
def program(folder, release=None):
    """Yield a function that evaluates an expression in a process of a release, by default today's."""
    environment = release and release_environment(release)
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen([sys.executable, "-c", PROGRAM], env=environment, cwd=folder, **pipes) as process:

        def evaluate(expression):
            print(expression, file=process.stdin, flush=True)
            return json.loads(process.stdout.readline())

        evaluate.kill = lambda: (process.kill(), process.wait())
        try:
            yield evaluate
        finally:
            process.kill()


def format_of(folder):
    return json.loads((folder / "store/memoradb.json").read_bytes())["format"]


def test_a_joined_program_of_the_last_release_takes_over_with_every_write(tmp_path):
    written = []

    def write(*programs):
        for one in programs:
            written.append(f"Parcel {len(written):02} has arrived")
            assert one(f"db.memory.store({written[-1]!r}).status") == "created"

    with ExitStack() as stack:
        first, old, new = (stack.enter_context(program(tmp_path, one)) for one in (LAST_RELEASE, LAST_RELEASE, None))
        for one in (first, old, new):
            one(OPEN)
        write(first, old, new)
        first.kill()
        write(new)  # the older program is idle, so nothing tells of it yet
        assert new("db.backend.role") != "joined" and format_of(tmp_path) == HELD_BACK_FORMAT
        write(old, new)
        assert "only with 0.8.0 or later" in stack.enter_context(program(tmp_path, RELEASE_0_7))(OPEN)
        new.kill()

        newer = stack.enter_context(program(tmp_path))  # it has only the record of the killed holder
        newer(OPEN)
        write(newer)
        assert not newer("db.storage.has_latest_format()")
        newer.kill()

        write(old)
        assert old("db.backend.role") != "joined" and old(f"db.execute({TEXTS!r}).column('text')") == written
    with memoradb.open(tmp_path / "store") as db:
        assert format_of(tmp_path) == FORMAT and db.execute(TEXTS).column("text") == written


def test_the_format_rises_when_the_older_program_has_ended_and_a_later_one_is_told(tmp_path):
    with program(tmp_path, LAST_RELEASE) as old, program(tmp_path, LAST_RELEASE) as late:
        old(OPEN)
        old("db.close()")
        OlderPrograms(str(tmp_path / "store")).admit(
            {"protocol": "wire", "version": old("memoradb.__version__"), "pid": str(old("__import__('os').getpid()"))}
        )
        with memoradb.open(tmp_path / "store") as db:
            assert not db.storage.has_latest_format()
            old.kill()
            assert db.storage.has_latest_format() and format_of(tmp_path) == FORMAT
            late(OPEN)
            assert late("db.memory.store('Ada likes tea').status") == "created"
        assert f"has format {FORMAT}; this version of MemoraDB reads" in late("db.memory.store('Bo likes coffee')")
    with memoradb.open(tmp_path / "store") as db:
        assert db.execute(TEXTS).column("text") == ["Ada likes tea"]


@pytest.mark.parametrize("record", ["{pid} 1\n", "nonsense", "1 2 3", "-5 0", "\xff", ""])
def test_a_record_of_no_running_process_holds_nothing_back(record, tmp_path):
    (tmp_path / RECORD).write_text(record.format(pid=os.getpid()), "latin-1")
    assert OlderPrograms(str(tmp_path)).are_gone()


@pytest.mark.skipif(not hasattr(signal, "SIGKILL"), reason="a fleet's test servers need process groups")
def test_a_mixed_fleet_keeps_its_format_until_the_last_server_is_upgraded(tmp_path):
    released = {"PYTHONPATH": release_environment(LAST_RELEASE)["PYTHONPATH"]}
    today = {"PYTHONPATH": os.path.dirname(os.path.dirname(memoradb.__file__))}
    written = {}

    def prepare(server):
        server.environment |= released if server.number == 1 else today

    def connect(server, name=None):
        return memoradb.connect(server.wire, database=name, retry_seconds=60)

    def write(server):
        for name, texts in written.items():
            with connect(server, name) as db:
                assert db.execute(TEXTS).column("text") == texts
                texts.append(f"Parcel {len(texts)} has arrived")
                db.memory.store(texts[-1])

    def formats():
        places = (store_at(str(tmp_path / "store/databases" / name)) for name in ("system", *written))
        return {Repository.open(place).storage_format for place in places}

    with LocalFleet(tmp_path, str(tmp_path / "store"), 1, port=free_port, prepare=prepare) as fleet:
        old, new = fleet.servers[0], fleet.add()
        fleet.settle()
        while {fleet.owners()[name] for name in written} != {old, new}:
            with connect(new) as db:
                db.execute("CREATE DATABASE $name", {"name": f"db{len(written)}"})
            written[f"db{len(written)}"] = []
        write(new)
        write(old)
        new.kill()
        write(old)
        assert formats() == {HELD_BACK_FORMAT}

        new.start()
        fleet.settle()
        old.stop()
        write(new)
        assert formats() == {HELD_BACK_FORMAT}, "the older server may only be restarting"

        old.environment |= today
        old.start()
        fleet.settle()
        wait_for(lambda: FORMAT in formats(), "`system` to rise")

        def have_risen():
            for name in written:
                with connect(new, name) as db:
                    id = db.execute("MATCH (m:Memory) RETURN min(m.id)").value()
                    db.memory.move([id], everywhere=True)  # an open database rises when a feature needs it
            return formats() == {FORMAT}

        wait_for(have_risen, "all databases to rise", seconds=30)
        old.stop()
        old.environment |= released
        old.start(wait=False)
        assert old.process.wait(60) and "written by a newer version of MemoraDB" in old.output()
        write(new)
