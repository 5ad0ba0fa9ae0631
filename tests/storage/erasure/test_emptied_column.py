"""A purge can leave a column without values, which a writer fills while the checkpoint is written."""

import memoradb
from memoradb.storage.checkpoint import checkpointer
from tests.backends import in_another_thread


def test_a_column_may_get_its_first_string_during_a_checkpoint(tmp_path, monkeypatch):
    installing = checkpointer.installing

    def write_first(*arguments):
        monkeypatch.setattr(checkpointer, "installing", installing)
        in_another_thread(db.execute, "CREATE ({name: 'Bo'})")
        return installing(*arguments)

    with memoradb.open(tmp_path / "store") as db:
        db.execute("CREATE ({name: 'Ada'})")
        monkeypatch.setattr(checkpointer, "installing", write_first)
        db.execute("MATCH (n) CALL db.erase([elementId(n)]) YIELD erasure RETURN erasure")
        db.execute("CALL db.awaitErasures(60)")
    with memoradb.open(tmp_path / "store") as db:
        assert db.execute("MATCH (n) RETURN n.name").value() == "Bo"
