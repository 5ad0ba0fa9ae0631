"""The recorder tracks every read method, except for those listed here."""

import inspect

import pytest

from memoradb.storage.engine import Engine
from memoradb.storage.overlay.recorder import Recorder
from memoradb.storage.store.search_indexes import TextSearches, VectorSearches
from memoradb.storage.view import GraphView, GraphWriter

UNCHANGING = {
    "relationship_type",
    "coded_types",
    "endpoints",
    "relationship_at",
    "ids",
    "id_of",
    "element_id",
    "spaces",
}
"""Methods that read immutable data."""

FOR_PLANS = {
    "statistics",
    "generation",
    "schema_version",
    "index_state",
    "index_size",
    "index_value_after",
    "nodes_top",
    "degree_max",
    "neighbour_set_work",
}
"""Members that affect only plans, not results."""

COVERED = {"loop_candidates"}
"""Methods that only narrow down nodes whose relationships the caller reads anyway."""


def members(protocol: type) -> set[str]:
    return {name for name, _ in inspect.getmembers(protocol) if not name.startswith("_")}


def test_every_way_to_read_takes_a_note() -> None:
    reading = members(GraphView) - UNCHANGING - FOR_PLANS - COVERED
    methods = {**vars(TextSearches), **vars(VectorSearches), **vars(Recorder)}
    assert reading <= methods.keys(), "a new way to read: see storage/overlay/read_set.py"
    for name in reading:
        source = inspect.getsource(methods[name])
        # Statistics and searches read through the recorder, so their reads are tracked indirectly.
        assert any(
            part in source
            for part in ("self._reads", "self._index_scan", "Statistics(self)", "self.text_", "self.vector_searches")
        ), name


def test_every_way_to_write_is_passed_on() -> None:
    recorder = Engine.open(None).begin().view
    assert isinstance(recorder, Recorder)
    for name in members(GraphWriter):
        assert hasattr(recorder, name), name


MAY_COME_TO_NOTHING = {"delete_nodes", "create_index", "drop_index", "replace_properties"}


@pytest.mark.parametrize("name", sorted(members(GraphWriter) - members(GraphView) - MAY_COME_TO_NOTHING - {"counters"}))
def test_writing_takes_no_note_of_what_it_reads_for_itself(name: str) -> None:
    transaction = Engine.open(None).begin()
    assert getattr(transaction.view, name) == getattr(transaction.overlay, name)
