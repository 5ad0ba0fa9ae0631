"""The present state and the differences from it tell all that a replay of the log does, in little memory."""

import gc
from collections import defaultdict

import pytest
from pyroaring import BitMap64

import memoradb
from memoradb.fuzz import thresholds
from memoradb.memory.erasing import versions
from memoradb.memory.erasing.past import Past
from memoradb.memory.erasing.versions import KINDS, Link
from memoradb.memory.schema import BOOKKEEPING
from memoradb.storage.view import Element
from tests.campaigns import seeds
from tests.memory.erasing.histories import WORDS, with_history
from tests.memql.work import peak_bytes


def replayed(db):
    """Return all values and relationships that the log has for each node of the memory layer."""
    values, links = {}, defaultdict(list)

    def put(ids, key, column):
        for id, value in zip(ids, column.values(), strict=True):
            if id in values and key not in BOOKKEEPING and (value is not None or key in values[id]):
                values[id].setdefault(key, []).append(value)

    for commit in db.storage.history.changes(0):
        changes = commit.changeset
        for new in changes.new_nodes:
            ids = range(new.first_id, new.first_id + new.count)
            values |= {id: {} for id in ids if KINDS.keys() & new.labels}
            for key, column in new.properties.items():
                put(ids, key, column)
        for change in changes.properties:
            if change.element is Element.NODE:
                put(change.ids.tolist(), change.key, change.values)
        for new in changes.new_relationships:
            for source, target in zip(new.sources.tolist(), new.targets.tolist(), strict=True):
                links[source].append(Link(new.type, True, target))
                links[target].append(Link(new.type, False, source))
    return values, links


def compare(past, values, links):
    ids = past.ids()
    assert ids == BitMap64(values) - past._versions.erased
    for node in past.nodes(ids):
        assert node.values == values[node.id]
        assert node.links == [link for link in links[node.id] if link.end in ids]
    for word in WORDS:
        expected = [node.id for node in past.nodes(ids) if any(word in text for text in node.texts())]
        assert list(past.search(ids, lambda text, word=word: word in text)) == expected
    for key in ("note", "project", "status"):
        assert list(past.having(ids, key)) == [id for id in ids if key in values[id]]
        latest = {id: value for piece in past.latest(ids, key) for id, value in zip(*piece, strict=True)}
        assert latest == {id: values[id].get(key, [None])[-1] for id in ids}


@seeds(quick=1, long=3, soak=300)
def test_in_tiny_pieces_an_erasure_sees_what_a_replay_of_the_log_has(seeds, monkeypatch):
    read = Past.read
    for seed in seeds:
        with with_history(None, seed) as db, thresholds.tiny(thresholds.under("memory.erasing")):
            pasts = []
            with monkeypatch.context() as patch:
                patch.setattr(Past, "read", lambda call, pasts=pasts: pasts.append(read(call)) or pasts[-1])
                db.memory.erase(text="wombat", dry_run=True)
            compare(pasts[0], *replayed(db))


@pytest.mark.parametrize("by", ["ids", "text"])
def test_a_preview_needs_little_more_memory_in_a_store_of_eight_times_the_size(by, monkeypatch):
    monkeypatch.setattr(versions, "PIECE_ROWS", 100)
    create = """UNWIND range(1, 200) AS n CREATE (m:Memory {id: randomUUID(), key: randomUUID(), status: 'active',
    content: randomUUID() + $text})-[:IN_SESSION]->(:Session {id: randomUUID(), last: ''}) SET m.path = randomUUID()"""
    peaks = []
    with memoradb.open() as db:
        id = db.memory.store("The key is under the quokka").id
        selection = {by: id if by == "ids" else "quokka", "dry_run": True}
        for commits in (1, 7):
            for _ in range(commits):
                db.execute(create, {"text": " and so on" * 40})
            db.execute("CALL db.awaitIndexes()")
            assert db.memory.erase(**selection).total == 1
            gc.collect()
            peaks.append(peak_bytes(lambda: db.memory.erase(**selection)))
    assert peaks[1] < 3 * peaks[0], peaks
