"""`memoradb import` while a process of the last release has the directory open, and so does the work."""

import inspect

import pyarrow
import pyarrow.feather
import pyarrow.parquet
import pytest

from memoradb import open as open_database
from memoradb.core.errors import ArgumentError
from memoradb.database import Database
from memoradb.sharing.bulk import PLAN_OPTIONS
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
            if method == "import_relationships":  # it sends the holder only statements; see the next test
                continue
            if method == "import_plan":  # the holder says that it does not know it
                continue
            released = evaluate(f"list(__import__('inspect').signature(type(db).{method}).parameters)")
            added = inspect.signature(getattr(Database, method)).parameters.keys() - released - PLAN_OPTIONS
            assert not added, f"An older holder fails on these options of {method}. Refuse them before they are sent."


def test_a_plan_is_refused_with_the_advice_to_upgrade(tmp_path):
    (table := tmp_path / "t.csv").write_text("id\n1\n")
    with open_database(None) as db:
        db.import_csv([table], save_plan=tmp_path / "plan.toml")
    with release_process(LAST_RELEASE, tmp_path), open_database(tmp_path / "old") as db:
        for option in PLAN_OPTIONS:
            with pytest.raises(ArgumentError, match="does not know `import_csv with a plan`"):
                db.import_csv([table], **{option: tmp_path / "new.toml" if option == "save_plan" else True})
        with pytest.raises(ArgumentError, match="does not know `import_plan`"):
            db.import_plan(tmp_path / "plan.toml")
        assert db.import_csv([table], dry_run=False).nodes == 1


def test_relationships_are_loaded_by_their_keys(tmp_path):
    with release_process(LAST_RELEASE, tmp_path) as evaluate:
        evaluate("len(db.execute('CREATE (:P {id: 1}), (:P {id: 2})'))")
        with open_database(tmp_path / "old") as db:
            db.import_relationships("R", {"a": [1], "b": [2]}, source="a", target="b")
        assert evaluate("len(db.execute('MATCH ({id: 1})-[r:R]->({id: 2}) RETURN r'))") == 1
