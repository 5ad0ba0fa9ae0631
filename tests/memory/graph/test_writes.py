"""Sessions, entities and concepts that are looked up together are those that single searches find."""

import memoradb
from memoradb.memory.graph import writes

GRAPH = """MATCH (m:Memory)-[r]->(n)
RETURN m.content, type(r), id(n), labels(n), coalesce(n.content, n.name, n.id), n.space ORDER BY id(r)"""


def stored_twice():
    with memoradb.open() as db:
        for turn in range(2):
            numbers = range(5 * turn, 5 * turn + 10)
            db.memory.store_all(
                [
                    {
                        "content": f"Note {number} of turn {turn}",
                        "space": space,
                        "session": f"s{number}",
                        "about": [f"Ada {number}".upper() if turn else f"Ada {number}"],
                        "concepts": [f"tea {number}"],
                    }
                    for space in (None, "work")
                    for number in numbers
                ]
            )
        return db.execute(GRAPH).rows


def test_looking_up_many_names_at_once_gives_the_same_graph(monkeypatch):
    together = stored_twice()
    monkeypatch.setattr(writes, "_TOGETHER_MIN", 1_000)
    assert together == stored_twice()
    assert sum(row[1] == "NEXT" for row in together) == 10
