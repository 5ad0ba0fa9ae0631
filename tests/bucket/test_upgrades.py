"""A server upgrades the old memories of a database that it takes from an object store."""

from tests.backup.sites import Store
from tests.bucket.served import client


def test_the_next_owner_upgrades_a_database(tmp_path, monkeypatch):
    store = Store()
    with monkeypatch.context() as patch, client(store, tmp_path / "first") as ada:
        patch.setattr("memoradb.memory.schema.record_if_new", lambda call: None)  # as in earlier releases
        id = ada.memory.store("I've got the dentist on March 20", at="2024-03-15").id
        ada.execute("MATCH (m:Memory) SET m.refers_to = ['2023-03-20']")
    with client(store, tmp_path / "second") as ada:
        assert ada.memory.get(id).refers_to == ["2024-03-20"]
