"""Links that follow a growing graph equal those derived from nothing."""

import random

import numpy as np
import pytest

import memoradb
from memoradb.memory.schema import SCHEMA, TEXT_INDEX
from memoradb.storage.text.links import Neighbourhood, linked

NODE = "CREATE (:Memory {n: $n, content: $content, space: $space})"
LINK = "MATCH (a:Memory {n: $a}), (b:Memory {n: $b}) CREATE (a)-[:NEXT]->(b)"


def test_chains_that_grow_fork_and_join():
    chance = random.Random(1)
    with memoradb.open(None) as db:
        db.execute(SCHEMA[TEXT_INDEX])
        db.execute("UNWIND range(1, 15000) AS i CREATE ()")  # the rows are sparse among the nodes at first
        for n in range(400):
            content = chance.choice(["tea"] * 6 + [None, "Green tea is good. " * 100])
            db.execute(NODE, {"n": n, "content": content, "space": chance.choice([None] * 9 + ["other"])})
            for _ in range(chance.choice((0, 1, 1, 1, 2))):
                db.execute(LINK, {"a": n - chance.choice((0, 1, 1, 1, 1, 2)), "b": n - (chance.random() < 0.1)})
            if n % 5 == 0:
                db.storage.snapshot().text_reader(TEXT_INDEX).links()
                db.execute("CREATE ()-[:UNRELATED]->()")
            if chance.random() < 0.6:
                view = db.storage.snapshot()
                reader = view.text_reader(TEXT_INDEX)
                grown, fresh = reader.links(), linked(reader.version, view.text_graph(), "NEXT", None)
                assert (grown.before.tolist(), grown.after.tolist()) == (fresh.before.tolist(), fresh.after.tolist())
                last = reader.version.last_rows(view.nodes_top)
                assert (grown.last.take(np.arange(view.nodes_top), mode="clip") == last).all()


@pytest.fixture
def chain():
    """Memories 0 to 2 in a chain, of which the last has no text, and a lone memory 3."""
    with memoradb.open(None) as db:
        db.execute(SCHEMA[TEXT_INDEX])
        db.execute(
            "CREATE (:Memory {n: 0, content: 'tea'})-[:NEXT]->(:Memory {n: 1, content: 'tea'})"
            "-[:NEXT]->(:Memory {n: 2}), (:Memory {n: 3, content: 'tea'})"
        )
        yield db


def links_of(db, known=None):
    view = db.storage.snapshot()
    return linked(view.text_reader(TEXT_INDEX).version, view.text_graph(), "NEXT", known)


@pytest.mark.parametrize(
    "change",
    [
        "MATCH (n {n: 2}) SET n.content = 'tea'",
        "MATCH (n {n: 1}) REMOVE n.content",
        "MATCH ({n: 0})-[r]->() DELETE r",
        "MATCH (a {n: 3}), (b {n: 0}) CREATE (a)-[:NEXT]->(b)",
        "MATCH (a {n: 3}) CREATE (a)-[:NEXT]->(:Memory {content: 'tea'})",
    ],
)
def test_links_follow_each_kind_of_change(chain, change):
    known = links_of(chain)
    chain.execute(change)
    updated, fresh = links_of(chain, known), links_of(chain)
    live = np.flatnonzero(chain.storage.snapshot().text_reader(TEXT_INDEX).version.alive())
    assert updated.before[live].tolist() == fresh.before[live].tolist()
    assert updated.after[live].tolist() == fresh.after[live].tolist()


def test_a_relationship_that_came_and_went_links_nothing(chain):
    known = links_of(chain)
    chain.execute("MATCH (a {n: 3}) CREATE (a)-[:NEXT]->(:Memory {content: 'tea'})")
    chain.execute("MATCH ({n: 3})-[r]->() DELETE r")
    assert links_of(chain, known).after.tolist() == links_of(chain).after.tolist()


def test_a_relationship_of_another_type_copies_no_links(chain):
    known = links_of(chain)
    chain.execute("CREATE ()-[:UNRELATED]->()")
    assert links_of(chain, known).after is known.after


def test_rare_rows_need_no_array_over_all_nodes_until_they_are_common(chain):
    chain.execute("UNWIND range(1, 900) AS i CREATE ()")
    known = links_of(chain)
    assert known.last.nbytes < 900
    chain.execute("CREATE (:Memory {content: 'tea'})")
    assert links_of(chain, known).last.tolist() == links_of(chain).last.tolist()


def test_a_row_without_links_is_alone(chain):
    near = Neighbourhood(links_of(chain), [0.5], [0.5])
    assert [near.are_alone(np.array([row])) for row in range(3)] == [False, False, True]
