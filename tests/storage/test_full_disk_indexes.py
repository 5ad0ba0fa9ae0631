"""The manual's steps free a full disk, whichever kind of index has helped to fill it."""

from contextlib import suppress

import pytest

from bench.turnover.workloads import KINDS, create
from memoradb.core.errors import DiskFull
from memoradb.memql.session import QueryEngine
from memoradb.storage.checkpoint.manifest import newest_manifests
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.opening.integrity import inconsistencies
from tests import campaigns
from tests.storage.workload import PATH

DISK_BYTES = 64 << 20
BATCH = 250

FILLED = {
    "text": KINDS["text"]._replace(value=lambda id: KINDS["full-text"].value(id % 500)),
    "full-text": KINDS["full-text"]._replace(value=lambda id: KINDS["full-text"].value(id % 500) * 2),
    "vector": KINDS["vector"]._replace(value=lambda id: KINDS["vector"].value(id, 768)),
}
"""The kinds whose own values fill the disk. The others are small beside the further value that their items get."""


class OnDisk:
    """A database on a simulated disk, without background work."""

    def __init__(self, vfs, history="all"):
        self.storage = Engine.open(PATH, vfs=vfs, history=history, background=False)
        self._queries = QueryEngine(self.storage)

    def execute(self, statement, parameters=None):
        return self._queries.execute(statement, parameters or {})


def add_batch(db, kind, first):
    if kind in FILLED:
        unique = FILLED[kind]._replace(expression="row.value" if kind == "vector" else "row.value + ' ' + row.id")
        create(db, unique, range(first, first + BATCH))
        db.storage.maintenance.settle()
    else:
        padded = KINDS[kind]._replace(expression=f"{KINDS[kind].expression}, body: row.id + '{'x' * 2_000}'")
        create(db, padded, range(first, first + BATCH))


@campaigns.SAMPLED
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("deleted_tenths", campaigns.sample([6, 4, 9], every=3))
def test_the_steps_of_the_manual_free_a_full_disk(kind, deleted_tenths):
    vfs, count = MemoryVfs(), 0
    vfs.faults.capacity_bytes = DISK_BYTES
    db = OnDisk(vfs)
    db.execute(KINDS[kind].index)
    with suppress(DiskFull):
        while True:
            add_batch(db, kind, count)
            count += BATCH
    db.storage.checkpoint()  # admission has kept the room for it, and for its index
    assert any("index-" in file.path for file in next(newest_manifests(vfs, PATH)).files)
    full = vfs.used_bytes()

    db.execute("MATCH (n:Item) WHERE n.id % 10 < $tenths DELETE n", {"tenths": deleted_tenths})
    with suppress(DiskFull):
        db.storage.close()
    db = OnDisk(vfs, "1MB")
    db.storage.checkpoint()
    db.storage.checkpoint()

    assert vfs.used_bytes() < full * min(0.9, 2.5 * (1 - deleted_tenths / 10))
    add_batch(db, kind, count)
    assert list(inconsistencies(db.storage.store)) == []


def test_a_commit_is_refused_if_only_its_index_would_not_fit():
    db = OnDisk(vfs := MemoryVfs())
    db.execute(KINDS["full-text"].index)
    vfs.faults.capacity_bytes = vfs.used_bytes() * 8 // 7 + 1_000_000
    db.storage.space.look()
    with pytest.raises(DiskFull):
        create(db, KINDS["full-text"], range(200))
    db.execute("DROP INDEX words")
    create(db, KINDS["full-text"], range(200))


def test_an_index_that_does_not_fit_is_left_out_of_the_checkpoint_and_built_again():
    db = OnDisk(vfs := MemoryVfs())
    create(db, KINDS["full-text"], range(200))
    db.storage.checkpoint()
    db.execute(KINDS["full-text"].index)
    vfs.faults.capacity_bytes = vfs.used_bytes() * 8 // 7 + 50_000
    db.storage.checkpoint()
    assert not any(file.path.startswith("text/") for file in next(newest_manifests(vfs, PATH)).files)
    search = "CALL db.index.fulltext.queryNodes('words', '5') YIELD node RETURN node.id"
    assert list(OnDisk(vfs.crash()).execute(search).rows()) == [(5,)]
