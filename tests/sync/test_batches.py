"""A large store's first round, which sends it in batches, and that of a store that joins it."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from unittest.mock import patch

import pytest

from memoradb.fuzz import thresholds
from memoradb.memory.sync import batches, nodes
from memoradb.sync.api import Round
from memoradb.sync.files import Files
from tests.memql.work import peak_bytes
from tests.sync.folders import SECRET, folder, holds, manual, settle, store

__all__ = ["folder", "manual", "store"]  # fixtures

_EDIT = "MATCH (m:Memory {content: 'The kiln is cold'}) SET m.content = 'The kiln is warm'"
_LINKS = """MATCH (a:Memory)-[r]->(b) RETURN a.content, a.status, type(r), coalesce(b.content, b.id, b.key) AS end
ORDER BY a.content, type(r), end"""
_NODES = "MATCH (n) RETURN labels(n), n {.*, synced: n.synced IS NULL} ORDER BY n.id, n.key"


class Killed(BaseException):
    pass


@pytest.fixture
def large(store, monkeypatch):
    monkeypatch.setattr(batches, "BATCH_NODES", 3)
    db = store("a")
    ids = [db.memory.store(f"The kiln fires at {n}00 degrees", session=f"s{n % 2}", about="kiln").id for n in range(8)]
    db.memory.store("The kiln is sold", supersedes=[ids[0]])
    db.memory.update(ids[1], content="The kiln is cold")
    db.execute("MATCH (a:Memory {id: $a}), (b:Memory {id: $b}) CREATE (a)-[:BASED_ON]->(b)", {"a": ids[2], "b": ids[7]})
    db.execute("MATCH (m:Memory {id: $id}) DETACH DELETE m", {"id": ids[3]})
    db.memory.erase(db.memory.store(SECRET).id)
    return db


@pytest.mark.parametrize("interrupted_at", [None, 1, 3])
def test_another_store_gets_all_of_it_and_what_was_written_meanwhile(large, store, folder, interrupted_at):
    written, write = [], Files.write

    def write_and_edit(files, segment):
        written.append(segment)
        if len(written) == interrupted_at:
            raise Killed
        if len(written) == 2:
            with ThreadPoolExecutor() as other_writer:
                other_writer.submit(large.execute, _EDIT).result()
                other_writer.submit(large.memory.store, "The glaze is blue").result()
        return write(files, segment)

    with patch.object(Files, "write", write_and_edit), suppress(Killed):
        large.sync.init(folder)
    if interrupted_at:
        large.sync.run()
    else:
        assert len(written) > 3 and max(len(segment.records) for segment in written) < 8
    other = store()
    other.sync.join(folder)
    assert interrupted_at == 1 or {"The kiln is warm", "The glaze is blue"} <= set(settle(large, other))
    assert settle(large, other) and large.execute(_LINKS).rows == other.execute(_LINKS).rows
    assert large.sync.run() == other.sync.run() == Round() and not holds(folder, "quokka")


def test_a_join_in_tiny_pieces_gives_the_same_store_or_else_nothing(large, store, folder):
    large.sync.init(folder)
    whole, pieced = store(), store()
    whole.sync.join(folder, receive_only=True)
    with thresholds.tiny(thresholds.under("memory.sync")):
        with patch.object(nodes.Nodes, "_link", side_effect=Killed), pytest.raises(Killed):
            pieced.sync.join(folder, receive_only=True)
        assert pieced.execute("MATCH (n) RETURN count(n)").value() == 0
        pieced.sync.run()
    for statement in (_LINKS, _NODES):
        assert pieced.execute(statement).rows == whole.execute(statement).rows
    assert pieced.sync.run() == Round()


def test_a_join_needs_a_few_kilobytes_for_each_memory(store, folder):
    first, peaks = store(), []
    first.sync.init(folder)
    with patch.object(nodes, "PIECE_NODES", 50):
        for numbers in (range(10), range(10, 100), range(100, 500)):  # the first join loads the code
            first.memory.store_all([{"content": f"The kiln fires at {n} degrees"} for n in numbers])
            first.sync.run()
            peaks.append(peak_bytes(partial(store().sync.join, folder, receive_only=True)))
    assert (peaks[2] - peaks[1]) / 400 < 4_000, peaks
