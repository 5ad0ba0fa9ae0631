"""Payloads of full segments can be replaced, and every chain and place still holds."""

import pytest

from memoradb.core.encoding.payloads import contents
from memoradb.core.errors import CorruptionError
from memoradb.storage.log.reader import LogReader
from tests.storage.log.log_disk import FIRST, UUID, a_disk, a_writer, read, same, write
from tests.traces import traces


def hiding(record):
    return b"hidden" * 20 if record.payload == b"secret" else None


def test_a_replaced_payload_leaves_the_chains_and_earlier_places_valid():
    vfs = a_disk()
    writer = a_writer(vfs)
    write(writer, b"one", b"secret")
    middle = writer.place
    write(writer, b"three")
    writer.rewrite(writer.begin_segment().segment, hiding)
    write(writer, b"four")
    reader, found = read(vfs)
    assert list(map(contents, found)) == [b"one", b"hidden" * 20, b"three", b"four"] and not traces(vfs, ["secret"])
    assert same(reader.place, writer.place) and [r.payload for r in writer.entries.read(1, 4, 999)] == found
    assert [r.payload for r in LogReader(vfs, "/log", UUID, start=middle, verify=True).records()] == found[2:]

    follower = a_writer(a_disk())
    write(follower, *found)
    assert follower.place.audit == writer.place.audit


def test_a_damaged_segment_is_not_rewritten():
    vfs = a_disk()
    writer = a_writer(vfs)
    write(writer, b"secret", b"three")
    sealed = writer.begin_segment().segment
    vfs.overwrite(FIRST, damaged := vfs.read(FIRST).replace(b"three", b"thrEe"))
    with pytest.raises(CorruptionError):
        writer.rewrite(sealed, hiding)
    assert vfs.read(FIRST) == damaged
