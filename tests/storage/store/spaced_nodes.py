"""Nodes in two spaces, for tests that add relationships."""

import memoradb
from memoradb.core.spaces import Spaces, SpaceSet

NODES = 200
OWN_SPACE = Spaces(read=SpaceSet.of("own"))


def with_nodes(path):
    db = memoradb.open(path, durability="relaxed")
    space = "CASE i % 5 WHEN 0 THEN 'other' ELSE 'own' END"
    db.execute(f"UNWIND range(0, {NODES - 1}) AS i CREATE (:N {{k: i, space: {space}}})")
    return db
