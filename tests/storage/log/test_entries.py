"""Entries are found by index across segments, truncations, restarts and compression."""

import random

import pytest

from memoradb.core.errors import CorruptionError
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.log import entries
from memoradb.storage.log.groups import GroupState
from memoradb.storage.log.reader import LogReader
from memoradb.storage.log.record import RecordKind
from memoradb.storage.log.writer import LogWriter

UUID = "00000000-0000-0000-0000-000000000001"


def a_log(vfs):
    vfs.make_directory("/d/log")
    reader = LogReader(vfs, "/d/log", UUID)
    list(reader.stream())
    return LogWriter(vfs, "/d/log", UUID, reader, pause=lambda _: None, commits_durable=False)


@pytest.mark.parametrize("seed", range(10))
def test_reads_agree_with_a_model(seed, monkeypatch):
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 2_048)
    chance, log, model = random.Random(seed), a_log(MemoryVfs()), {}
    for term in range(1, 300):
        group, step = log.group(), chance.randrange(40)
        index = chance.randint(group.committed, group.index)
        if step < 3:
            log.cut(index)
            model = {i: entry for i, entry in model.items() if i <= index}
        elif step < 6:
            log.commit(index)
        elif step < 8:
            log.append(b"vote", RecordKind.HARD_STATE)
            log.append(b"other", group=1)
        elif step == 8:
            log.tend()
        elif step == 9 and seed % 2:
            log.restart(GroupState(0, index + 1))
            model = {}
        else:
            payload = chance.randbytes(chance.randrange(200))
            model[log.append(payload, term=term)] = term, payload
        if model:
            first, last = sorted(chance.choices(list(model), k=2))
            found = [(record.term, record.payload) for record in log.entries.read(first, last, 1 << 20)]
            assert found == [model[i] for i in range(first, last + 1)]
        with pytest.raises(CorruptionError):
            log.entries.term(group.index + 1)


def test_only_the_wanted_records_are_decoded(monkeypatch):
    log, decode, calls = a_log(MemoryVfs()), entries.decode, []
    for term in range(1, 2_000):
        log.append(b"12345", term=term)
    monkeypatch.setattr(entries, "decode", lambda *given: calls.append(1) or decode(*given))
    assert log.entries.term(1_900) == 1_900
    assert [record.index for record in log.entries.read(1_500, 1_999, 12)] == [1_500, 1_501, 1_502]
    assert len(calls) == 4


def test_damage_never_brings_back_a_truncated_entry():
    log = a_log(vfs := MemoryVfs())
    log.append(b"old", term=1)
    start = log.place.offset_bytes
    log.cut(0)
    log.append(b"new", term=2)
    vfs.open("/d/log/wal-00000001.log").write_at(start + 5, bytes([RecordKind.EMPTY]))
    with pytest.raises(CorruptionError):
        log.entries.term(1)
