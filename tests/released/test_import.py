"""`memoradb import` while a process of the last release has the directory open, and so does the work."""

import inspect
import re
import sqlite3
from contextlib import closing

import pyarrow
import pyarrow.feather
import pyarrow.parquet
import pytest

from memoradb import open as open_database
from memoradb.core.errors import ArgumentError
from memoradb.database import Database
from memoradb.sharing.older_imports import ADDED_OPTIONS
from tests.bulk.versioned.written import Delta
from tests.cli.command import memoradb
from tests.released.running import LAST_RELEASE, release_process


def test_each_format_is_imported(tmp_path):
    (tmp_path / "t.csv").write_text("id\n1\n")
    (tmp_path / "t.json").write_text('[{"id": 1}]')
    (tmp_path / "t.graphml").write_text('<graphml><graph><node id="n0"/></graph></graphml>')
    pyarrow.parquet.write_table(pyarrow.table({"id": [1]}), tmp_path / "t.parquet")
    pyarrow.feather.write_feather(pyarrow.table({"id": [1]}), tmp_path / "t.arrow")
    files = sorted(tmp_path.iterdir())
    with release_process(LAST_RELEASE, tmp_path) as evaluate:
        for file in files:
            assert memoradb("import", "--data", tmp_path / "old", file).exit_code == 0
        assert evaluate("len(db.execute('MATCH (n) RETURN n'))") == len(files)


def test_the_release_knows_every_option_that_it_may_be_sent(tmp_path):
    with release_process(LAST_RELEASE, tmp_path) as evaluate:
        for method in (name for name in dir(Database) if name.startswith(("import_", "export_"))):
            if method == "import_relationships":  # it sends the holder only statements; see the last test
                continue
            released = evaluate(f"list(__import__('inspect').signature(type(db).{method}).parameters)")
            added = inspect.signature(getattr(Database, method)).parameters.keys() - released
            refused = ADDED_OPTIONS.get(method, set())
            assert added == refused, f"An older holder fails on new options of {method}. Refuse them before sending."


def test_sources_that_the_release_would_misread_are_not_sent(tmp_path, monkeypatch):
    pytest.importorskip("deltalake")
    monkeypatch.chdir(tmp_path)
    with closing(sqlite3.connect("shop.db")) as shop:
        shop.executescript("CREATE TABLE t (id integer PRIMARY KEY); INSERT INTO t VALUES (1)")
    Delta("lake/people").overwrite([1])
    with open_database("planning") as db:
        db.import_tables("shop.db", dry_run=True, save_plan="shop.toml")
        db.import_tables("lake", dry_run=True, save_plan="lake.toml")
    commands = {
        "relational databases": ["shop.db", "shop.toml", "sqlite:///shop.db"],
        "`database`": ["shop.toml shop.db"],
        "Delta and Iceberg": ["lake", "lake/people", "lake.toml", "--nodes Person=lake/people/*.parquet"],
    }
    with release_process(LAST_RELEASE, tmp_path) as evaluate, open_database("old") as db:
        for lacking, spellings in commands.items():
            for arguments in spellings:
                done = memoradb("import", "--data", "old", *arguments.split())
                assert re.search(f"which lacks .*{lacking}", f"{done.output}{done.exception}"), arguments
        for source in ("shop.db", ["shop.db"], "lake"):
            with pytest.raises(ArgumentError, match="which lacks"):
                db.import_tables(source)
        with pytest.raises(ArgumentError, match="which lacks"):
            db.import_tables(nodes={"Person": ["lake/people"]})
        assert evaluate("len(db.execute('MATCH (n) RETURN n'))") == 0


def test_the_release_saves_and_loads_a_plan_for_a_client_of_today(tmp_path):
    (table := tmp_path / "t.csv").write_text("id\n1\n")
    with release_process(LAST_RELEASE, tmp_path), open_database(tmp_path / "old") as db:
        db.import_csv([table], dry_run=True, save_plan=tmp_path / "plan.toml")
        assert db.import_plan(tmp_path / "plan.toml").nodes == 1


def test_a_client_of_the_release_saves_a_plan_through_a_holder_of_today(tmp_path):
    (tmp_path / "t.csv").write_text("id\n1\n")
    with open_database(tmp_path / "old") as db, release_process(LAST_RELEASE, tmp_path) as evaluate:
        evaluate("db.import_csv(['t.csv'], dry_run=True, save_plan='plan.toml').nodes")
        assert db.import_plan(tmp_path / "plan.toml").nodes == 1


def test_relationships_are_loaded_by_their_keys(tmp_path):
    with release_process(LAST_RELEASE, tmp_path) as evaluate:
        evaluate("len(db.execute('CREATE (:P {id: 1}), (:P {id: 2})'))")
        with open_database(tmp_path / "old") as db:
            db.import_relationships("R", {"a": [1], "b": [2]}, source="a", target="b")
        assert evaluate("len(db.execute('MATCH ({id: 1})-[r:R]->({id: 2}) RETURN r'))") == 1
