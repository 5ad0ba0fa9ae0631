"""What is hidden from a restricted caller, and which keys it knows, carries over from one state to the next."""

from unittest import mock

import pytest
from pyroaring import BitMap

import memoradb
from memoradb.core.spaces import ALL, Spaces
from memoradb.storage.properties.column import PropertyColumn
from memoradb.storage.store.hidden import hidden_in
from memoradb.storage.view import Element
from tests.storage.work import calls_to

OWN = Spaces.of("own")
MODEL = Spaces(hides_withheld=True)


@pytest.fixture
def db():
    with memoradb.open() as db:
        db.execute("CREATE ({space: 'other', secret: 1})-[:T]->(:A {space: 'own', known: 1}), ({space: 'own'})")
        yield db


def keys(db):
    return db.storage.snapshot(OWN).keys_of(Element.NODE)


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ("CREATE ({space: 'own'})", ["known", "space"]),
        ("MATCH (a:A) REMOVE a.known", ["space"]),
        ("MATCH (a:A) DETACH DELETE a", ["space"]),
        ("MATCH (a:A) SET a.secret = 2", ["known", "secret", "space"]),
    ],
)
def test_a_key_is_known_while_a_visible_element_has_it(db, change, expected):
    assert keys(db) == ["known", "space"]
    db.execute(change)
    assert keys(db) == expected
    assert "unused" not in db.storage.snapshot(OWN).property_keys()


def test_a_key_whose_user_is_unchanged_is_not_searched_again(db):
    keys(db)
    db.execute("CREATE ({space: 'own'})")
    names = db.storage.snapshot(OWN).property_keys()
    assert calls_to(PropertyColumn.gather, lambda: "known" in names) == 0


def test_the_search_of_an_older_state_does_not_hide_a_key_from_a_newer_one(db):
    before = db.storage.snapshot(OWN)
    db.execute("MATCH (a:A) SET a.secret = 2")
    assert "secret" not in before.property_keys()
    assert "secret" in keys(db)


def a_lineage():
    """Return a lineage that denies node 2, and values with the key ``secret``."""
    denial = mock.Mock(nodes=BitMap([2]), is_empty=False, denies=lambda properties, _: "secret" in properties)
    return mock.Mock(denied=mock.Mock(return_value=denial))


def test_values_from_the_history_are_denied_only_to_a_model(db):
    db.storage.store.lineage = a_lineage
    view = db.storage.snapshot()
    assert [view.guarded(MODEL).denies({key: 1}, ALL) for key in ("secret", "known")] == [True, False]
    assert not view.guarded(OWN).denies({"secret": 1}, ALL)


def test_without_a_lineage_a_model_lacks_just_the_withheld_nodes(db):
    db.execute("CREATE ({withheld: true})")
    assert list(hidden_in(db.storage.snapshot(), MODEL, None, None).nodes) == [3]


def test_a_denial_is_not_extended_backwards(db):
    lineage, before = a_lineage(), db.storage.snapshot()
    db.execute("CREATE ()")
    hidden_in(before, MODEL, lineage, hidden_in(db.storage.snapshot(), MODEL, lineage, None))
    lineage.denied.assert_called_with(before, BitMap(), None, None)


def test_states_with_the_same_hidden_relationships_share_their_counts(db):
    counts = db.storage.snapshot(OWN).hidden.counts
    db.execute("CREATE ({space: 'own'})")
    assert db.storage.snapshot(OWN).hidden.counts is counts
