"""Where the nodes of a restricted caller land, and which of its writes are refused."""

import pytest

import memoradb
from memoradb.core.errors import MemQLError


@pytest.fixture
def db():
    with memoradb.open() as database:
        database.execute(
            "CREATE (a:Own {space: 'ada'})-[:OUT]->(t:Read {space: 'team'})-[:IN]->(a), (t)-[:LOOP]->(t), (:Default)"
        )
        yield database


@pytest.mark.parametrize("named", [[None], [""], ["bo"], ["bo", None], ["bo", ""], [None, "", "bo"], ["bo", "ada"]])
@pytest.mark.parametrize("is_one_statement", [True, False])
def test_a_new_node_goes_home_unless_it_names_a_space_and_the_default_one_is_no_property(db, named, is_one_statement):
    writer = db.restricted(["ada", "bo", ""])
    if is_one_statement:
        writer.execute("UNWIND $spaces AS space CREATE (:New {space: space})", {"spaces": named})
    else:
        for space in named:
            writer.execute("CREATE (:New {space: $space})", {"space": space})
    placed = db.execute("MATCH (n:New) RETURN n.space AS space ORDER BY id(n)").column("space")
    assert placed == [{None: "ada", "": None}.get(space, space) for space in named]


def test_replacing_all_properties_moves_a_node_only_if_they_name_a_space(db):
    writer = db.restricted(["bo", "ada"], "team")
    assert writer.execute("MATCH (n:Own) SET n = {x: 1} RETURN n.space").value() == "ada"
    assert writer.execute("MATCH (:Own)-[r:OUT]->() SET r = {x: 1} RETURN properties(r)").value() == {"x": 1}
    assert writer.execute("MATCH (n:Own) SET n = {space: 'bo'} RETURN n.space").value() == "bo"


def test_replacing_all_properties_in_a_batch_keeps_the_space_too(db):
    writer = db.restricted(["bo", "ada"], "team")
    text = "MATCH (n:Own) UNWIND $maps AS map SET n = map RETURN DISTINCT n.space"
    assert writer.execute(text, {"maps": [{"x": 1}, {"x": 2}]}).value() == "ada"
    assert writer.execute(text, {"maps": [{"space": "bo"}, {"x": 2}]}).value() == "bo"


@pytest.mark.parametrize(
    ("write", "refusal"),
    [
        ("MATCH (n:Read) SET n.x = 1", "space 'team'"),
        ("MATCH (n:Read) SET n:Marked", "space 'team'"),
        ("MATCH (n:Read) SET n.space = 'ada'", "space 'team'"),
        ("MATCH (n:Read) DETACH DELETE n", "space 'team'"),
        ("MATCH (n:Own) SET n.space = 'team'", "space 'team'"),
        ("MATCH (n:Own) REMOVE n.space", "default space"),
        ("MATCH (n:Default) DELETE n", "default space"),
        ("MATCH (n:Own), (t:Read) SET n.x = 1, t.x = 1", "space 'team'"),
        ("MATCH (n:Own), (t:Read) SET t.x = 1 DETACH DELETE n", "space 'team'"),
        ("MATCH (n:Own), (t:Read) CREATE (t)-[:NEW]->(n)", "space 'team'"),
        ("MATCH ()-[r:IN]->() SET r.x = 1", "space 'team'"),
        ("MATCH ()-[r:IN]->() DELETE r", "space 'team'"),
        ("CREATE ({space: 'ada'}), ({space: 'bo'})", "space 'bo'"),
        ("CREATE (:MemoryPolicy)", "settings"),
        ("MATCH (n:Own) DETACH DELETE n", None),
        ("MATCH ()-[r:OUT]->() DELETE r", None),
        ("MATCH (n:Own) SET n.x = 1 DETACH DELETE n", None),
        ("CREATE (n) WITH n DELETE n", None),
    ],
)
def test_a_node_must_be_writable_before_and_after_and_a_relationship_belongs_to_its_start(db, write, refusal):
    ada, before = db.restricted("ada", ["team", ""]), db.storage.position
    if refusal:
        with pytest.raises(MemQLError, match=refusal):
            ada.execute(write)
        assert db.storage.position == before
    else:
        assert ada.execute(write).summary.counters.contains_updates
