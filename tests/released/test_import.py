"""`memoradb import` while a process of an earlier release has the directory open, and so does the work."""

import inspect

import pyarrow
import pyarrow.feather
import pyarrow.parquet
import pytest

from memoradb import open as open_database
from memoradb.database import Database
from memoradb.sharing.bulk import VALUE_OPTIONS
from tests.cli.command import memoradb
from tests.released.running import release_process

pytestmark = pytest.mark.slow

BEFORE_VECTOR_OPTION = "5c8d172"


def test_each_format_is_imported_and_a_new_option_names_the_old_process(tmp_path):
    (tmp_path / "t.csv").write_text("id\n1\n")
    (tmp_path / "t.json").write_text('[{"id": 1}]')
    (tmp_path / "t.graphml").write_text('<graphml><graph><node id="n0"/></graph></graphml>')
    pyarrow.parquet.write_table(pyarrow.table({"id": [1]}), tmp_path / "t.parquet")
    pyarrow.feather.write_feather(pyarrow.table({"id": [1]}), tmp_path / "t.arrow")
    files = sorted(tmp_path.iterdir())
    with release_process(BEFORE_VECTOR_OPTION, tmp_path) as evaluate:
        for file in files:
            assert memoradb("import", "--data", tmp_path / "old", file).exit_code == 0
        refused = memoradb("import", "--data", tmp_path / "old", files[0], "--vector", "id")
        assert "It is MemoraDB 0.5.0, which lacks the option `vectors`" in f"{refused.output}{refused.exception}"
        assert evaluate("len(db.execute('MATCH (n) RETURN n'))") == len(files)


def test_the_listed_options_are_those_that_the_release_lacks(tmp_path):
    with release_process(BEFORE_VECTOR_OPTION, tmp_path) as evaluate:
        for method in (name for name in dir(Database) if name.startswith(("import_", "export_"))):
            if method == "import_relationships":  # it sends the holder only statements; see the next test
                continue
            released = evaluate(f"list(__import__('inspect').signature(type(db).{method}).parameters)")
            added = inspect.signature(getattr(Database, method)).parameters.keys() - released
            assert added == VALUE_OPTIONS.get(method, set()), method


def test_relationships_are_loaded_by_their_keys(tmp_path):
    with release_process(BEFORE_VECTOR_OPTION, tmp_path) as evaluate:
        evaluate("len(db.execute('CREATE (:P {id: 1}), (:P {id: 2})'))")
        with open_database(tmp_path / "old") as db:
            db.import_relationships("R", {"a": [1], "b": [2]}, source="a", target="b")
        assert evaluate("len(db.execute('MATCH ({id: 1})-[r:R]->({id: 2}) RETURN r'))") == 1
