"""A prepared commit has the effect of a plain one."""

import pytest

import memoradb
from memoradb.core.columnar.columns import ListColumn, TypedColumn
from memoradb.memql.options import Options
from memoradb.storage.overlay import Overlay
from memoradb.storage.properties import dictionary
from memoradb.storage.properties.forms import codes_of
from memoradb.storage.store.prepared import prepared
from memoradb.storage.transactions import commit_pipeline

VALUES = "{i: i, s: CASE WHEN i % 7 > 0 THEN toString(i) END, c: 'c', m: CASE WHEN i < 2500 THEN i ELSE 'x' END}"


@pytest.mark.parametrize("pattern", [f"(e:A {VALUES})", f"(:A)-[e:R {VALUES}]->(:B)"])
def test_prepared_chunks_are_fewer_and_store_the_same(monkeypatch, pattern):
    saved, found = [], []

    def counting(store, plain):
        ready = prepared(store, plain)
        saved.append(len(plain.new_nodes + plain.new_relationships) - len(ready.new_nodes + ready.new_relationships))
        return ready

    for prepare in (counting, lambda _, plain: plain):
        monkeypatch.setattr(commit_pipeline, "prepared", prepare)
        with memoradb.open(None) as db:
            db.execute("CREATE INDEX FOR (a:A) ON (a.s)")
            db.execute("CREATE FULLTEXT INDEX words FOR (a:A) ON EACH [a.s]")
            for stop in (2_000, 3_000):
                db.execute(f"UNWIND range(0, {stop}) AS i CREATE {pattern}", options=Options(batch_rows=100))
            reads = (
                "MATCH (a) OPTIONAL MATCH (a)-[r]->(b) RETURN id(a), labels(a), a{.*}, id(r), r{.*}, id(b)",
                "MATCH (a:A {s: '15'}) RETURN id(a)",
                "CALL db.index.fulltext.queryNodes('words', '15') YIELD node, score RETURN id(node), score",
            )
            found.append([db.execute(text).rows for text in reads])
    assert found[0] == found[1] and min(saved) > 10


@pytest.mark.parametrize("checkpoints", [False, True])
def test_a_string_that_is_added_after_the_look_up_keeps_its_code(monkeypatch, checkpoints):
    monkeypatch.setattr(dictionary, "PART", 2)
    monkeypatch.setattr(dictionary, "PACKED_MIN", 2)
    strings = dictionary.StringDictionary(["a", "b", "c"])
    strings.installed(list(strings.dump("s", 3)), 3)
    column = strings.look_up(["e", "b", None, "d", "c", "e"])
    assert column.missing == ["e", None, "d", "e"] and strings.intern("d") == 3
    if checkpoints:
        strings.installed(list(strings.dump("s", 4)), 4)
    assert codes_of(column, strings).tolist() == [4, 1, -1, 3, 2, 4]


def test_numbers_are_not_looked_up_in_the_dictionary_of_their_column():
    with memoradb.open(None) as db:
        db.execute("CREATE ({k: 'text'})")
        view = Overlay(db.storage.snapshot())
        view.create_nodes(50, [], {"k": ListColumn(list(range(50)))})
        (chunk,) = prepared(db.storage.store, view.changeset()).new_nodes
        assert isinstance(chunk.properties["k"], TypedColumn)
