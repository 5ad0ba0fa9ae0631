"""Links that follow a growing graph equal those derived from nothing."""

import random

import numpy as np

import memoradb
from memoradb.memory.schema import SCHEMA, TEXT_INDEX
from memoradb.storage.text.links import linked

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
