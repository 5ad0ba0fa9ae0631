"""Strings that are built and encoded in pieces equal those made in one call."""

from itertools import product

from memoradb.core.columnar.columns import ListColumn
from memoradb.core.concurrency import pieces
from memoradb.core.encoding import serde
from memoradb.core.scalars import allocation


def test_every_order_of_widths_and_every_estimate(monkeypatch):
    monkeypatch.setattr(pieces, "CHARACTERS", 2)
    monkeypatch.setattr(allocation, "HUGE", 1)
    for parts in product(["", "a\0c", "é", "aa€", "\ud83d", "\ude00", "a😀"], repeat=3):
        whole = "".join(parts)
        assert pieces.utf8(whole) == whole.encode("utf-8", "surrogatepass")
        for length in (0, 1, len(whole), 50):
            assert allocation.joined_text(parts, length, *parts) == whole


def test_encoding_in_pieces_gives_the_same_bytes(monkeypatch):
    def encodings():
        lists = (["aé€😀" * 3, None, ""], ["abcde", b"1234567", b""])
        return [(serde.encode(items), serde.encode_column(ListColumn(items))) for items in lists]

    expected = encodings()
    monkeypatch.setattr(serde, "HUGE", 3)
    monkeypatch.setattr("memoradb.core.encoding.serde_values.HUGE", 3)
    assert encodings() == expected


def test_a_huge_list_is_allocated_once():
    half = [1, 2] * 300_000
    made = allocation.joined_list([half, half], "Concatenation")
    assert made == half + half and made.__sizeof__() < 8 * len(made) + 100
