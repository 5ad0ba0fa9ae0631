"""The plans that the last release saved still load, and its unfinished imports go on at their row or are refused."""

import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest

import memoradb
from memoradb.bulk.files import text_blocks
from memoradb.bulk.readers.arrow import tables
from memoradb.core.errors import ConfigurationError
from tests.bulk.graph_content import content
from tests.bulk.saved_tables import DATABASE, save, write_plan
from tests.released.running import LAST_RELEASE, release_environment

PEOPLE = [{"id": i, "name": f"P{i}", "city_id": i % 5, "boss_id": i // 2} for i in range(60)]
CITIES = [{"id": i, "name": f"C{i}"} for i in range(5)]
NODES = 'nodes = [{label = "City", @cities, key = "id"}, {label = "Person", @people, key = "id"}]\n'
LIVES = '{type = "IN", from = "Person", column = "city_id", to = "City"}'
REPORTS = '{type = "UNDER", from = "Person", column = "boss_id", to = "Person"}'
INTERRUPTED = """
import memoradb
from memoradb.bulk import blocks, graph_import, tables
blocks.BLOCK_BYTES, tables.PART_ROWS, tables.RELATIONSHIP_PART_ROWS = 300, 17, 17
commit = graph_import.GraphImport._commit
for stop in range(1, 100, 2):
    commits = iter(range(stop))
    def failing(*arguments):
        if next(commits, None) is None:
            raise OSError
        commit(*arguments)
    graph_import.GraphImport._commit = failing
    with memoradb.open(f"store{stop}", durability="relaxed") as db:
        try:
            db.import_plan("plan.toml")
            break
        except OSError:
            print(f"store{stop}")
"""


@pytest.fixture(autouse=True)
def _in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def released(*arguments):
    line = [sys.executable, *arguments]
    return subprocess.run(line, env=release_environment(LAST_RELEASE), check=True, text=True, stdout=-1).stdout


def graph_of_plan():
    with memoradb.open(None) as db:
        db.import_plan("plan.toml")
        return content(db)


@pytest.mark.parametrize("form", ["csv", "jsonl", "parquet"])
def test_a_saved_plan_gives_the_graph_that_the_release_made(form):
    files = save(form, "people", PEOPLE), save(form, "cities", CITIES)
    released("-m", "memoradb", "import", *files, "--data", "old", "--guess-links", "--save-plan", "plan.toml")
    released("-m", "memoradb", "import", "plan.toml", "--data", "old")
    assert "city_id" in Path("plan.toml").read_text()
    with memoradb.open("old") as db:
        assert graph_of_plan() == content(db)


@pytest.mark.parametrize("form", ["csv", "jsonl", "parquet", "database"])
@pytest.mark.parametrize("links", [LIVES, f"{LIVES}, {REPORTS}"], ids=["one link", "two links"])
def test_an_unfinished_import_is_resumed_or_refused(monkeypatch, form, links):
    monkeypatch.setattr(text_blocks, "BLOCK_BYTES", 300)
    monkeypatch.setattr(tables, "PART_ROWS", 17)
    monkeypatch.setattr(tables, "RELATIONSHIP_PART_ROWS", 17)
    write_plan(form, f"{NODES}foreign_keys = [{links}]", people=PEOPLE, cities=CITIES)
    expected, stores = graph_of_plan(), released("-c", INTERRUPTED).split()
    assert stores
    for store in stores:
        with memoradb.open(store, durability="relaxed") as db:
            before = content(db)
            if REPORTS in links and form != "database":  # one reading of the table now serves both links
                with pytest.raises(ConfigurationError, match="earlier release"):
                    db.import_plan("plan.toml", resume=True)
                assert content(db) == before
                db.import_plan("plan.toml", update=True)
                assert db.import_plan("plan.toml").nodes == 0 and content(db) == expected
            else:
                db.import_plan("plan.toml", resume=True)
                assert content(db) == expected


@pytest.mark.parametrize("form", ["csv", "parquet", "database"])
def test_what_the_release_has_imported_is_not_doubled_and_a_first_update_adopts_it(form):
    plan = f"{NODES}foreign_keys = [{LIVES}]"
    write_plan(form, plan, people=PEOPLE, cities=CITIES)
    released("-m", "memoradb", "import", "plan.toml", "--data", "old")
    with memoradb.open("old") as db:
        with suppress(ConfigurationError):  # nothing tells whether a database has changed since
            assert db.import_plan("plan.toml").nodes == 0
        assert content(db) == graph_of_plan()
        Path(DATABASE).unlink(missing_ok=True)
        write_plan(form, plan, people=[*PEOPLE[1:], PEOPLE[0] | {"id": 99}], cities=CITIES)
        with pytest.raises(ConfigurationError, match="update=True"):
            db.import_plan("plan.toml")
        assert db.import_plan("plan.toml", update=True) == memoradb.Imported(1, 1, update=memoradb.Updated())
        db.execute("MATCH (p:Person {id: 0}) DETACH DELETE p")
        assert content(db) == graph_of_plan()
