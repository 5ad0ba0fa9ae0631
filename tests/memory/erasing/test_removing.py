"""What stays is repaired after an erasure, and nothing of it is lost."""

from itertools import pairwise, product

import pytest

import memoradb
from memoradb.core.temporal.datetimes import at_instant
from memoradb.memory.graph.erased import Identity, by_id, ids_in, named_source
from tests.memory.erasing.graphs import build
from tests.memory.graph.marks import marks_in


@pytest.fixture
def db():
    with memoradb.open() as database:
        yield database


def marks(db):
    return marks_in(dict(db.storage.snapshot().notes))


def links(db):
    statement = "MATCH (a)-[r]->(b) RETURN a.variable, type(r), b.variable, properties(r)"
    return sorted(map(tuple, db.execute(statement).rows))


@pytest.mark.parametrize("erased", ["a", "b", "e", "bc", "bd", "ab", "de", "bcd"])
def test_a_conversation_closes_up_and_its_session_ends_with_what_is_left(db, erased):
    members = ", ".join(f"({name})-[:IN_SESSION]->(s)" for name in "abcde")
    build(db, f"(s:Session {{last: 'e'}}), (a)-[:NEXT]->(b)-[:NEXT]->(c)-[:NEXT]->(d)-[:NEXT]->(e), {members}")
    db.memory.erase(list(erased))
    staying = [name for name in "abcde" if name not in erased]
    assert [(start, end) for start, type, end, _ in links(db) if type == "NEXT"] == list(pairwise(staying))
    assert db.execute("MATCH (s:Session) RETURN s.last").value() == staying[-1]


@pytest.mark.parametrize("nodes_before", [0, 1, 2, 3])
def test_a_renewed_node_keeps_its_other_values_and_each_link_to_what_stays(db, nodes_before):
    """The ids vary, so that those of nodes and of relationships cannot agree by chance."""
    db.execute("UNWIND range(1, $count) AS n CREATE ()", {"count": nodes_before})
    names = (
        "(e:Entity {aliases: ['Quokka', 'Kept'], kind: 'pet'})-[:KNOWS {since: 1}]->(f:Entity {aliases: ['QUOKKA']})"
    )
    build(db, f"(it {{content: 'A quokka'}})-[:ABOUT]->{names}, (x)-[:ABOUT]->(e)-[:SEES]->(it)")
    db.memory.erase(text="quokka")
    assert links(db) == [("e", "KNOWS", "f", {"since": 1}), ("x", "ABOUT", "e", {})]
    entities = db.execute("MATCH (e:Entity) RETURN e.name, e.kind, e.aliases ORDER BY e.name").rows
    assert list(entities) == [("e", "pet", ["Kept"]), ("f", None, None)]


def test_an_erased_name_leaves_the_aliases_of_its_space_only(db):
    others = "(e:Entity {aliases: ['Bob', 'Kept']}), (f:Entity {aliases: ['Bob'], space: 'bo'})"
    build(db, f"(it)-[:ABOUT]->(bob:Entity), (it)-[:ABOUT]->(kept:Concept), {others}")
    db.memory.erase("it")
    assert db.execute("MATCH (e:Entity) RETURN e.aliases AS a ORDER BY e.name").column("a") == [["Kept"], ["Bob"]]


def test_what_it_had_ended_stays_ended_and_what_it_had_made_doubtful_stays_so(db):
    ended = "(x {ended_by: 'it', valid_to: 1, own_valid_to: 2, trust: 2, own_trust: 4})"
    build(db, f"{ended}-[:BASED_ON]->(it {{trust: 2}}), (y {{trust: 1, own_trust: 1}})-[:BASED_ON]->(it)")
    db.memory.erase("it")
    values = "MATCH (m:Memory) RETURN m.ended_by, m.valid_to, m.own_valid_to, m.trust, m.own_trust ORDER BY m.id"
    assert list(db.execute(values).rows) == [(None, 1, None, 2, None), (None, None, None, 1, 1)]


def test_a_document_keeps_the_place_of_an_erased_item_and_goes_with_its_last(db):
    document = "{id: 'd', keys: ['import:a', 'import:b'], left_out: ['import:a import:b', 'other pair']}"
    build(db, f"(a), (b), (d:ImportedDocument {document})")
    kept = "MATCH (d:ImportedDocument) RETURN d.keys, d.left_out"
    db.memory.erase("a")
    assert list(db.execute(kept).rows) == [(["erased", "import:b"], ["other pair"])]
    assert marks(db).has(Identity.of({"content": "Text of a"}, ["d"]))
    db.memory.erase("b")
    assert not db.execute(kept).rows


def test_a_long_chat_goes_on_without_a_message_of_its_second_page(db, monkeypatch):
    for module in ("storing.chats", "erasing.removing"):
        monkeypatch.setattr(f"memoradb.memory.{module}.PAGE", 3)
    chat = [{"role": "user", "content": f"Message {word}"} for word in "abcdefgh"]
    db.memory.add(chat[:7])
    db.memory.erase(text="Message e")
    assert len(db.memory.add(chat).ids) == 1
    assert db.execute("MATCH (m:Memory) RETURN count(m)").value() == 7


def test_the_ids_that_an_export_would_bring_back_are_marked_also_for_their_space(db):
    build(db, "(it)-[:FROM]->(e:Episode), (it)-[:FROM]->(f:Episode {id: 'two words'}), (it)-[:IN_SESSION]->(s:Session)")
    db.memory.erase("it")
    assert sorted(marks(db).positions(ids_in(""))) == ["e", "it"]
    assert by_id("e") in marks(db) and by_id("s") not in marks(db)


@pytest.mark.parametrize("has_session", [False, True])
def test_a_memory_is_marked_in_its_session_or_else_under_the_name_of_its_source(db, has_session):
    session = "-[:IN_SESSION]->(chat:Session)" if has_session else ""
    build(db, f"(s:MemorySource {{name: 'notes'}}), (it {{content: 'Five!', sources: ['s', 'unknown']}}){session}")
    db.memory.erase("it")
    places = ["s", "chat", named_source("notes")]
    marked = [place for place in places if marks(db).has(Identity.of({"content": "Other"}, [place]))]
    assert marked == ["s", "chat" if has_session else named_source("notes")]


@pytest.mark.parametrize(
    ("kind", "forms"),
    [
        ("imported_from: 's'", [("First", "ada", 1)]),
        ("sources: ['s'], revision: 1", [("First", space, at) for space in ("ada", "bo") for at in (1, 2)]),
        (
            "sources: ['s']",
            [(*form, at) for form in (("First", "ada"), ("First", "bo"), ("Second", "bo")) for at in (1, 2)],
        ),
    ],
)
def test_an_imported_memory_is_marked_under_each_reading_but_not_as_a_person_has_corrected_it(db, kind, forms):
    build(db, f"(it {{content: 'First', space: 'ada', {kind}}})")
    for change in ("m.at = $first", "m.content = 'Second', m.space = 'bo', m.at = $second"):
        db.execute(f"MATCH (m) SET {change}", {"first": at_instant(10**9, 0), "second": at_instant(2 * 10**9, 0)})
    db.memory.erase("it")
    marked = [
        (content, space, at)
        for content, space, at in product(("First", "Second"), ("ada", "bo"), (1, 2))
        if marks(db).has(Identity.of({"content": content, "space": space}, (), at_instant(at * 10**9, 0)))
    ]
    assert marked == forms
