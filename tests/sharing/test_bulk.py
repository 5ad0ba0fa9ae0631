"""The commands that move whole graphs, while the directory is open elsewhere."""

import os
import subprocess
import sys
import threading
from pathlib import Path

import pytest

import memoradb as package
from memoradb.bulk.files import text_blocks
from memoradb.core.errors import ArgumentError, ConfigurationError, ForeignDirectory, OutcomeUnknown
from memoradb.sample import python_library
from memoradb.server.wire.calls import Calling
from memoradb.sharing import bulk
from tests.cli.command import memoradb
from tests.server.served import serve


@pytest.fixture
def held(tmp_path):
    with package.open(tmp_path / "db") as database:
        database.execute("CREATE (:P {k: 'a'})-[:R]->(:P {k: 'b'})")
        yield database


@pytest.mark.parametrize("form", ["csv", "parquet", "arrow", "jsonl", "graphml"])
def test_the_holder_exports_and_imports(held, tmp_path, form):
    for command in ("export", "import"):
        found = memoradb(command, "--data", held.path, "--format", form, tmp_path / "out")
        assert "ported 2 nodes and 1 relationship" in found.output and "100 %" in found.output
    assert held.execute("MATCH (a)-->(b) RETURN a.k, b.k").rows == [("a", "b")] * 2


def test_paths_are_relative_to_the_command(held, tmp_path):
    (tmp_path / "r.csv").write_text(":START_ID(P),:END_ID(P)\nb,a\nb,x\n")
    options = ["--data", "db", "--relationships", "S=r.csv", "--match", "P=P.k", "--bad-rows", "bad.csv"]
    options += ["--bad-tolerance", "1"]
    environment = {**os.environ, "PYTHONPATH": str(Path(package.__file__).parents[1])}
    subprocess.run([sys.executable, "-m", "memoradb", "import", *options], cwd=tmp_path, env=environment, check=True)
    assert held.execute("MATCH (a)-[:S]->() RETURN a.k").rows == [("b",)]
    assert (tmp_path / "bad.csv").exists()


def test_errors_keep_their_class(held, tmp_path):
    assert isinstance(memoradb("export", "--data", held.path, tmp_path / "db/a.jsonl").exception, ForeignDirectory)
    with pytest.raises(ArgumentError, match="does not know"):
        bulk.run(held.path, "close", {}, print)


@pytest.mark.parametrize("error", [KeyboardInterrupt, OutcomeUnknown])
def test_the_work_stops_when_either_side_leaves(held, monkeypatch, error):
    stopped = threading.Event()

    def endless(database, progress):
        try:
            while not stopped.wait(0.01):
                progress("reading", 0.0)
        finally:
            stopped.set()

    def leave(*_):
        if error is KeyboardInterrupt:
            raise error
        held.close()

    monkeypatch.setattr(python_library, "load", endless)
    with pytest.raises(error):
        bulk.run(held.path, "sample", {}, leave)
    assert stopped.wait(30)


def test_an_import_goes_on_when_its_holder_ends(held, tmp_path, monkeypatch):
    monkeypatch.setattr(text_blocks, "BLOCK_BYTES", 20)
    (tmp_path / "t.csv").write_text("town\n" + "Lund\n" * 200)
    bulk.run(held.path, "import_csv", {"nodes": {"T": tmp_path / "t.csv"}}, lambda *_: held.close())
    with package.open(held.path) as db:
        assert db.execute("MATCH (t:T) RETURN count(*)").value() == 200


def test_a_client_of_a_server_may_not_call(tmp_path):
    call = Calling("bulk", {"operation": "export_jsonl", "path": str(tmp_path / "a.jsonl")}, print)
    with serve() as served, served.socket() as connection:
        connection.sendall(call.request)
        with pytest.raises(ConfigurationError, match="may not use the files"):  # noqa: PT012
            while piece := connection.recv(1 << 16):
                call.receive(piece)
    assert not list(tmp_path.iterdir())


def test_the_holder_writes_hints_for_the_interface_of_the_caller(held, tmp_path):
    (tmp_path / "t.csv").write_text("a:int\nx\ny\n")
    program = "import memoradb; memoradb.open('db').import_csv(nodes='t.csv', bad_tolerance=1)"
    environment = {**os.environ, "PYTHONPATH": str(Path(package.__file__).parents[1])}
    said = subprocess.run([sys.executable, "-c", program], cwd=tmp_path, env=environment, capture_output=True).stderr
    assert b"bad_tolerance=2" in said and b"--bad" not in said
    refused = memoradb("import", "--data", held.path, tmp_path / "t.csv", "--bad-tolerance", "1")
    assert "--bad-tolerance" in str(refused.exception)
