"""Log records round-trip, and damaged records are rejected."""

import msgspec
from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.encoding.payloads import REPLACES, contents
from memoradb.storage.log.record import (
    HEADER_BYTES,
    Record,
    RecordKind,
    decode,
    encode,
    encode_replaced,
    padded,
    payload_digest,
    replacing,
    size_at,
)

FIELDS = (
    *("kind", "index", "payload", "transaction", "durable", "term", "group", "previous"),
    *("time_us", "sequence", "committed", "digest", "is_replaced"),
)
numbers = st.integers(0, 2**64 - 1)
records = st.builds(
    Record,
    kind=st.sampled_from(RecordKind),
    index=numbers,
    payload=st.binary(max_size=200).filter(lambda data: not data.startswith(REPLACES)),  # no writer begins so
    transaction=numbers,
    durable=numbers,
    term=numbers,
    group=st.integers(0, 2**16 - 1),
    previous=st.integers(0, 2**32 - 1),
    time_us=numbers,
    sequence=numbers,
    committed=numbers,
).map(lambda record: msgspec.structs.replace(record, digest=payload_digest(record.payload)))


def encoded(record: Record, seed: int) -> tuple[bytes, int]:
    """Return a record's encoding and checksum."""
    r = record
    positions = r.sequence, r.index, r.term, r.time_us, r.transaction, r.durable, r.committed, r.previous
    parts, crc = encode(seed, r.payload, r.digest, r.kind, r.group, *positions)
    return b"".join(parts), crc


@given(records, st.integers(0, 2**32 - 1), st.binary(max_size=40))
def test_a_record_is_read_as_it_was_written(record: Record, seed: int, before: bytes) -> None:
    raw, crc = encoded(record, seed)
    assert len(raw) == record.size == padded(HEADER_BYTES + len(record.payload)) and len(raw) % 8 == 0
    found = decode(memoryview(before + raw), len(before), seed, verify=True)
    assert found is not None and found.size == record.size
    assert [getattr(found, f) for f in FIELDS] == [getattr(record, f) for f in FIELDS] and found.crc == crc


@given(records, st.data())
def test_any_changed_bit_of_header_or_payload_is_noticed(record: Record, data: st.DataObject) -> None:
    raw = bytearray(encoded(record, 7)[0])
    bit = data.draw(st.integers(0, 8 * (HEADER_BYTES + len(record.payload)) - 1))
    raw[bit // 8] ^= 1 << bit % 8
    assert decode(memoryview(raw), 0, 7) is None


@given(records, st.data())
def test_a_truncated_record_is_none(record: Record, data: st.DataObject) -> None:
    raw, _ = encoded(record, 7)
    kept = data.draw(st.integers(0, len(raw) - 1))
    assert decode(memoryview(raw[:kept]), 0, 7) is None


@given(records)
def test_a_record_of_another_segment_is_none(record: Record) -> None:
    raw, _ = encoded(record, 1)
    assert decode(memoryview(raw), 0, 2) is None


@given(records.filter(lambda record: record.payload))
def test_a_payload_can_be_replaced_and_the_header_still_holds(record: Record) -> None:
    original, crc = encoded(record, 7)
    raw = encode_replaced(memoryview(original), replacing(record, b"other"), 7)
    found = decode(memoryview(raw), 0, 7, verify=True)
    assert found is not None and (found.crc, found.digest, contents(found.payload)) == (crc, record.digest, b"other")
    assert found.size == len(raw) == size_at(memoryview(raw), 0) and payload_digest(found.payload) == record.digest
    for at in range(HEADER_BYTES + 8 + len(found.payload)):
        assert decode(memoryview(raw[:at] + bytes((raw[at] ^ 2,)) + raw[at + 1 :]), 0, 7) is None


@given(records)
def test_a_payload_with_the_right_checksum_and_another_digest_is_noticed_where_digests_are_verified(
    record: Record,
) -> None:
    forged = msgspec.structs.replace(record, digest=bytes(16))
    raw, _ = encoded(forged, 7)
    assert decode(memoryview(raw), 0, 7) is not None and decode(memoryview(raw), 0, 7, verify=True) is None


@given(st.binary(max_size=300))
def test_noise_is_no_record(noise: bytes) -> None:
    assert decode(memoryview(noise), 0, 0) is None
