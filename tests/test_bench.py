"""``python -m bench`` starts every benchmark that the Makefile names, and only those write ``bench/results``."""

import json
import re
import sys
from pathlib import Path

import pytest

import memoradb
from bench import report, saved
from bench.__main__ import programs
from bench.operations.cases import CASES, WITH_MODEL
from bench.report import Row
from memoradb.memory.memory import OPERATIONS
from tests.end_to_end.checkout import run
from tests.end_to_end.processes import environment

ROOT = Path(__file__).parents[1]


def test_the_makefile_names_only_programs_that_exist():
    makefile = (ROOT / "Makefile").read_text("utf-8")
    named = re.findall(r"python -m bench((?: [a-z]+)+)", makefile)
    named += re.findall(r"(?m)^(?:options|before|after)\.(\w+)", makefile)
    assert named and {tuple(words.split()) for words in named} <= set(programs())


DESCRIBE_ALL = """
import contextlib, io, json, traceback
from bench.__main__ import main, programs

printed = {}
for words in programs():
    with contextlib.redirect_stdout(io.StringIO()) as output:
        try:
            main([*words, "--help"])
            failure = None
        except SystemExit as ended:
            failure = ended.code
        except Exception:
            failure = traceback.format_exc()
    printed[" ".join(words)] = output.getvalue(), failure
print(json.dumps(printed))
"""


@pytest.fixture(scope="module")
def helps():
    """Ask all programs in one process, since each would spend its time on importing the same modules."""
    return json.loads(run(sys.executable, "-c", DESCRIBE_ALL, cwd=ROOT, env=environment()).stdout)


@pytest.mark.skipif(sys.platform != "linux", reason="several benchmarks need Linux")
@pytest.mark.parametrize("name", sorted(map(" ".join, programs())))
def test_a_program_loads_and_describes_itself(name, helps):
    text, failure = helps[name]
    assert not failure and text.strip()


WITHOUT_EXTRAS = """
import pathlib, sys
sys.modules.update(dict.fromkeys(("deltalake", "pyiceberg", "sqlalchemy", "sqlglot")))  # importing them now fails
from bench.engine.adapters.memoradb import Adapter
Adapter(pathlib.Path())
"""


def test_the_engine_benchmark_needs_no_extra_that_the_peers_environment_lacks():
    run(sys.executable, "-c", WITHOUT_EXTRAS, cwd=ROOT, env=environment())


@pytest.mark.parametrize("path", sorted(saved.RESULTS.glob("*.json")), ids=lambda path: path.stem)
def test_results_are_as_their_command_wrote_them(path):
    body = saved.load(path)
    rows = body["rows"]
    assert [row for row in rows if not saved.is_intact(row)] == []
    assert saved.is_intact(body)
    assert all(row["taken"] and row["commit"] and row["machine"] for row in rows)


@pytest.fixture
def publish(tmp_path, monkeypatch):
    """Publish figures as if at a commit, and return the file's contents."""
    monkeypatch.setattr(report, "RESULTS", tmp_path)

    def publish(commit, figures, extra=None, partial=False):
        monkeypatch.setattr(saved, "commit", lambda: commit)
        rows = [Row(name, figure, 1, "target") for name, figure in figures]
        report.publish("trial", "A trial", rows, extra, partial=partial)
        return saved.load(tmp_path / "trial.json")

    return publish


def test_a_partial_run_replaces_only_its_rows_and_a_full_run_all(publish):
    first = publish("first", [("a", 1), ("b", 2), ("a", 3), ("c", 4)], {"faults": {1: 2, 10: 3}})
    second = publish("second", [("d", 5), ("a", 6), ("a", 7)], partial=True)
    assert [(row["name"], row["measured"], row["commit"]) for row in second["rows"]] == [
        ("a", 6, "second"),
        ("b", 2, "first"),
        ("a", 7, "second"),
        ("c", 4, "first"),
        ("d", 5, "second"),
    ]
    assert (second["rows"][1], second["faults"]) == (first["rows"][1], first["faults"])
    assert saved.is_intact(second)
    assert [row["name"] for row in publish("third", [("b", 8)])["rows"]] == ["b"]


@pytest.mark.parametrize(("old", "new"), [("2.5", "1.5"), ("first", "other"), ("A trial", "A success")])
def test_an_edit_by_hand_is_noticed_and_not_sealed_by_a_partial_run(publish, tmp_path, old, new):
    publish("first", [("a", 2.5)])
    path = tmp_path / "trial.json"
    path.write_text(path.read_text().replace(old, new))
    assert not saved.is_intact(saved.load(path))
    with pytest.raises(SystemExit, match="edited by hand"):
        publish("second", [("b", 1)], partial=True)


def test_every_operation_of_the_memory_is_timed():
    assert sorted((*CASES, *WITH_MODEL)) == sorted(OPERATIONS.modules)


def test_the_wide_patterns_ask_the_same_in_memql_and_in_sql(tmp_path) -> None:
    duckdb = pytest.importorskip("duckdb")
    from bench.patterns import shop
    from bench.public.files import import_files, save

    tables = shop.tables(0.002)
    save(tables, tmp_path / "files")
    with memoradb.open(None) as database, duckdb.connect(config={"threads": 1}) as peer:
        import_files(database, tmp_path / "files")
        for name, *_, rows in (*tables.nodes.items(), *tables.edges):
            peer.from_arrow(rows).create(name)
        for name, pattern in list(shop.patterns().items())[::13]:
            found = sorted(map(tuple, database.execute(pattern.cypher).rows))
            assert found == sorted(peer.execute(pattern.sql).fetchall()), name
