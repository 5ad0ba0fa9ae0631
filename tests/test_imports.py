"""Opening a database and running a simple query imports only what they need."""

import gc
import sys

import pytest

import memoradb
from memoradb.cli.contents import MEMORY_EVERYDAY
from memoradb.core.ram.garbage import tenured
from tests.end_to_end.checkout import run
from tests.end_to_end.processes import environment

pytestmark = pytest.mark.gate

PROGRAM = """
import gc, sys, memoradb
with memoradb.open("graph") as db:
    db.execute("MATCH (p:Person {id: 1})-[:KNOWS]->(q) RETURN count(q), min(q.age)")
assert gc.isenabled()
print(*sys.modules)
memoradb.core.lazy_modules.import_lazy_modules()
print(*memoradb.core.lazy_modules._NAMES)
"""
UNNEEDED = ("cluster", "consensus", "server", "memory.operations", "memql.explain", "storage.text", "storage.vector")


def test_a_simple_query_imports_no_other_features(tmp_path):
    with memoradb.open(tmp_path / "graph") as db:
        db.execute("CREATE INDEX FOR (p:Person) ON (p.id)")
        db.execute("UNWIND range(1, 999) AS i CREATE (:Person {id: i})-[:KNOWS]->(:Person {age: i})")
    printed = run(sys.executable, "-c", PROGRAM, cwd=tmp_path, env=environment()).stdout
    loaded, lazy = (set(line.split()) for line in printed.splitlines())
    assert not loaded & {*lazy, *(f"memoradb.{name}" for name in UNNEEDED), "asyncio", "scipy", "pyarrow"}


def test_importing_leaves_frozen_objects_frozen(monkeypatch):
    monkeypatch.setattr("memoradb.core.tuning._is_allowed", True)
    gc.freeze()
    with tenured():
        pass
    assert gc.get_freeze_count()


def test_the_package_that_joiners_and_holders_both_import_loads_none_of_its_modules(tmp_path):
    # Otherwise two threads that start with different modules of it can deadlock, which Python ends with a KeyError.
    program = "import sys, memoradb.server.client; print(*sys.modules)"
    loaded = run(sys.executable, "-c", program, cwd=tmp_path, env=environment()).stdout.split()
    assert not [name for name in loaded if name.startswith("memoradb.server.client.")]


COMMANDS = """
import sys
from memoradb.cli.main import commands
for words in sys.argv[1:]:
    commands(["memory", *words.split()], standalone_mode=False)
import memoradb.assistants.installed  # which they ask about the default store
print(*sys.modules)
"""
ENGINE = ("numpy", "asyncio", "ssl", "lark", "memoradb.storage", "memoradb.memql.plan", "memoradb.memql.syntax.parser")


def test_the_everyday_commands_beside_a_holder_do_not_import_the_engine(tmp_path):
    with memoradb.open(tmp_path / "store") as db:
        id = db.memory.store("Ada likes tea").id
        asked = ["recall tea", "recall tea --format json", "context tea", "recent", f"get {id}", "store coffee"]
        asked += [f"update {id} water", f"forget {id}", "undo 2"]
        assert {words.split()[0] for words in asked} == set(MEMORY_EVERYDAY)
        given = (f"{words} --data store" for words in asked)
        printed = run(sys.executable, "-c", COMMANDS, *given, cwd=tmp_path, env=environment()).stdout
    assert "Ada likes tea" in printed
    loaded = set(printed.splitlines()[-1].split())
    assert loaded & set(ENGINE) == set()
    operations = {name.rpartition(".")[2] for name in loaded if name.startswith("memoradb.memory.operations.")}
    imported_by_them = {"curate", "listing", "review", "sources", "topics"}
    assert operations - imported_by_them == {"store", "recall", "change", "repeats", "browse", "inspecting"}
