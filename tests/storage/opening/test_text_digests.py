"""Digests tell full-text indexes apart exactly where their contents do, and ``check`` builds each index once."""

from itertools import product

import numpy as np
import pytest

import memoradb
from memoradb.core.columnar.columns import lift
from memoradb.storage.opening.check import check
from memoradb.storage.opening.integrity import inconsistencies
from memoradb.storage.opening.text_digests import text_digests
from memoradb.storage.text.fulltext import FulltextIndex
from memoradb.storage.view import Element, IndexDefinition, IndexKind

DEFINITION = IndexDefinition("t", IndexKind.FULLTEXT, Element.NODE, ("A",), ("x", "y"))
VALUES = [
    None,
    ("red fox", None),
    ("fox red", None),
    ("red foxes", None),
    ("red fox fox", None),
    ("red", "fox"),
    (None, "red fox"),
    ("", ""),
]


def index_with(values, earlier=None) -> FulltextIndex:
    index = FulltextIndex(DEFINITION)
    index.replace(4, None, earlier, 1)
    index.add(np.array([2, 7]), [lift(["fox den", "blue"]), lift(["red", None])], 2)
    index.replace(4, earlier, values, 3)
    return index


def test_digests_differ_where_the_contents_do_whatever_the_history() -> None:
    for one, other in product(VALUES, repeat=2):
        left = index_with(one)
        right = index_with(other, earlier=("an old red text", "blue"))
        expected = None if left.contents() == right.contents() else 4
        assert text_digests(left).first_difference(text_digests(right)) == expected, (one, other)


def fill(db) -> None:
    db.execute("CREATE FULLTEXT INDEX t FOR (a:A) ON EACH [a.x]")
    db.execute("CREATE CONSTRAINT u FOR (a:A) REQUIRE a.x IS UNIQUE")
    db.execute("UNWIND range(0, 99) AS i CREATE (:A {x: 'word ' + toString(i)})")


@pytest.mark.parametrize(("name", "new"), list(product("tu", [None, ["other"]])))
@pytest.mark.usefixtures("without_invariants")
def test_a_wrong_or_missing_entry_is_found(name: str, new) -> None:
    with memoradb.open(None) as db:
        fill(db)
        store = db.storage.store
        assert not list(inconsistencies(store))
        store.indexes[name].replace(99, ["word 99"], new, store.position)
        assert " 99" in list(inconsistencies(store))[-1]


def test_check_analyses_each_text_once(tmp_path, monkeypatch) -> None:
    with memoradb.open(tmp_path / "db") as db:
        fill(db)
        db.checkpoint()
    add = FulltextIndex.add
    added = []

    def counted(index, slots, *arguments):
        added.extend(slots)
        add(index, slots, *arguments)

    monkeypatch.setattr(FulltextIndex, "add", counted)
    assert check(str(tmp_path / "db")).ok
    assert len(added) == 100
