"""``query`` and ``shell`` find the imported graph, and change no store that they had to guess."""

import os
from pathlib import Path

import pytest

from memoradb.core.host.own_store import own_store
from tests.cli.command import memoradb

WIPE = "MATCH (n) DETACH DELETE n"
WRITES = [WIPE, "CREATE INDEX FOR (n:A) ON (n.a)", "CALL memory.store('tea')", f"CALL apoc.cypher.doIt('{WIPE}', {{}})"]


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    for name in ("HOME", "USERPROFILE", "LOCALAPPDATA"):
        monkeypatch.setenv(name, str(tmp_path))
    monkeypatch.delenv("MEMORADB_DATA", raising=False)
    monkeypatch.chdir(tmp_path)


@pytest.fixture(params=["query", "shell"])
def run(request):
    if request.param == "query":
        return lambda text, *options: memoradb("query", text, *options)
    return lambda text, *options: memoradb("shell", *options, stdin=text)


def notes_in(store):
    return int(
        memoradb("query", "--data", store, "--format", "csv", "MATCH (n:Note) RETURN count(n)").stdout.split()[1]
    )


def fill_both():
    Path("Note.csv").write_text("name\nAna\nBo\n")
    memoradb("import", "Note.csv")
    memoradb("query", "--data", own_store(), "CREATE (:Note)")


def test_starting_over_after_an_import_spares_the_own_store(run):
    fill_both()
    assert notes_in("graph.memoradb") == 2
    assert run(WIPE).stderr.startswith("Using ./graph.memoradb.\n")
    assert (notes_in("graph.memoradb"), notes_in(own_store())) == (0, 1)


def test_the_own_store_is_only_read_until_it_is_named(run):
    assert run("CREATE ()").exit_code and not os.listdir()
    assert run("CREATE (:Note {n: 4711})", "--data", own_store()).exit_code == 0
    assert os.name == "nt" or Path(own_store()).parent.stat().st_mode & 0o777 == 0o700
    read = run("MATCH (n:Note) RETURN n.n")
    assert "4711" in read.stdout and own_store() in read.stderr
    for write in WRITES:
        refused = run(write)
        assert refused.exit_code and "needs its database named" in f"{refused.stderr}{refused.exception}"
    assert memoradb("shell", "--keep-going", stdin=f":begin\n{WIPE};\n:commit").exit_code
    assert notes_in(own_store()) == 1


def test_the_variable_names_a_store_unless_an_import_may_be_meant(run, monkeypatch):
    fill_both()
    monkeypatch.setenv("MEMORADB_DATA", own_store())
    refused = run(WIPE)
    assert refused.exit_code and "add --data graph.memoradb" in refused.stderr
    assert (notes_in("graph.memoradb"), notes_in(own_store())) == (2, 1)
    os.rename("graph.memoradb", "other")
    assert not run(WIPE).stderr and notes_in(own_store()) == 0
