"""Inspection of the bytes after a segment's last valid record, to distinguish a torn tail from corruption."""

from __future__ import annotations

from typing import Final

from .record import ALIGNMENT, DURABLE_WORD, SEQUENCE_WORD, decode

_FAR: Final = 1 << 40
"""An upper bound on the number of records in a segment."""

_ZEROS: Final = bytes(1 << 16)


def written_end(data: memoryview, offset: int) -> int:
    """Return the offset after the last non-zero byte at or after ``offset``, or 0 if there is none."""
    end = len(data)
    while end > offset:  # scan backwards in chunks, since a segment may be mostly zeros
        start = max(offset, end - len(_ZEROS))
        piece = bytes(data[start:end])
        if piece != _ZEROS[: len(piece)]:  # comparing is five times faster than searching for a non-zero byte
            return start + len(piece.rstrip(b"\0"))
        end = start
    return 0


def claims_durable(data: memoryview, offset: int, seed: int, missing: int) -> bool:
    """Return whether a valid record after ``offset`` states that sequence number ``missing`` was durable."""
    import numpy as np  # only after a torn write: a cluster's voter otherwise runs without it

    words = np.frombuffer(data, "<u8", len(data) // ALIGNMENT)[-(-offset // ALIGNMENT) :]
    places = max(0, len(words) - DURABLE_WORD)
    sequences = words[SEQUENCE_WORD : SEQUENCE_WORD + places]
    durables = words[DURABLE_WORD : DURABLE_WORD + places]
    # Decode only plausible headers, in which missing <= durable < sequence.
    near = sequences < missing + _FAR
    likely = np.flatnonzero((durables >= missing) & (durables < sequences) & near)
    for word in likely.tolist():
        at = (-(-offset // ALIGNMENT) + word) * ALIGNMENT
        if decode(data, at, seed) is not None:
            return True
    return False
