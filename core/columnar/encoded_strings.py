"""Many strings as spans of one array of UTF-8 bytes, which kernels read without a Python object for each.

Lone surrogates are encoded like other code points, so bytes compare and match exactly as the strings do.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from ..concurrency.pieces import HUGE, utf8
from ..numeric.arrays import offsets_of

Bytes: TypeAlias = NDArray[np.uint8]
Offsets: TypeAlias = NDArray[np.int64]

ENCODED_MIN: Final = 256
"""Number of strings that are decoded one by one in about the fixed time of a kernel on bytes."""

SPLIT_BYTES_MAX: Final = 128
"""Mean length up to which decoding strings together and splitting the result is faster than decoding each."""


def windows(text: Bytes, width: int) -> NDArray[Any]:
    """View the ``width`` bytes from each offset as one item. Index the view: ``take`` would copy all of it."""
    return np.ndarray((len(text) - width + 1,), f"S{width}", text, strides=(1,))


class EncodedStrings:
    """String i is ``text[starts[i]:stops[i]]``.

    >>> EncodedStrings.of(["Ana", "", "José"]).take(np.array([2, 1, 2])).decoded()
    ['José', '', 'José']
    """

    __slots__ = ("starts", "stops", "text")

    def __init__(self, text: Bytes, starts: Offsets, stops: Offsets) -> None:
        self.text, self.starts, self.stops = text, starts, stops

    @staticmethod
    def at(offsets: Offsets, text: Bytes) -> EncodedStrings:
        """Wrap strings that follow each other without gaps."""
        return EncodedStrings(text, offsets[:-1], offsets[1:])

    @staticmethod
    def of(strings: Sequence[str]) -> EncodedStrings:
        """Encode strings."""
        text = np.frombuffer(utf8("\0".join(strings)), np.uint8)
        if len(text) - np.count_nonzero(text) == len(strings) - 1:  # no string has the separator
            separators = np.flatnonzero(text == 0)
            return EncodedStrings(text, np.append(0, separators + 1), np.append(separators, len(text)))
        sizes = [len(s.encode("utf-8", "surrogatepass") if len(s) < HUGE else utf8(s)) for s in strings]
        offsets = offsets_of(np.array(sizes, np.int64) + 1)
        return EncodedStrings(text, offsets[:-1], offsets[1:] - 1)

    @staticmethod
    def joined(parts: Sequence[EncodedStrings]) -> tuple[Offsets, Bytes]:
        """Copy the strings of all parts into new arrays of offsets and bytes, without gaps."""
        offsets = offsets_of(np.concatenate([part.lengths() for part in parts]))
        text, done = np.empty(offsets[-1], np.uint8), 0
        for part in parts:
            part._copy(text, offsets[done : done + len(part)])
            done += len(part)
        return offsets, text

    def __len__(self) -> int:
        return len(self.starts)

    def lengths(self) -> Offsets:
        """Return the length of each string in bytes."""
        return self.stops - self.starts

    def take(self, rows: NDArray[Any] | slice) -> EncodedStrings:
        """Select strings without copying their bytes."""
        return EncodedStrings(self.text, self.starts[rows], self.stops[rows])

    def packed(self) -> tuple[Offsets, Bytes]:
        """Copy the strings into new arrays of offsets and bytes, without gaps."""
        return self.joined([self])

    def decoded(self) -> list[str]:
        """Return the strings as Python objects."""
        if len(self) >= ENCODED_MIN and (offsets := offsets_of(self.lengths() + 1))[-1] <= SPLIT_BYTES_MAX * len(self):
            separated = np.zeros(offsets[-1] - 1, np.uint8)
            self._copy(separated, offsets[:-1])
            strings = str(separated.data, "utf-8", "surrogatepass").split("\0")
            if len(strings) == len(self):  # no string has the separator
                return strings
        text, spans = self.text.data, zip(self.starts.tolist(), self.stops.tolist(), strict=True)
        return [text[start:stop].tobytes().decode("utf-8", "surrogatepass") for start, stop in spans]

    def _copy(self, target: Bytes, places: Offsets) -> None:
        """Write each string to its place in ``target``."""
        if not len(self):
            return
        lengths = self.lengths()
        size = int(lengths.sum())
        if places[-1] + lengths[-1] - places[0] == size and np.array_equal(self.starts[1:], self.stops[:-1]):
            target[places[0] : places[0] + size] = self.text[self.starts[0] : self.stops[-1]]
            return
        # NumPy copies items of one width. Two that overlap cover any string of up to twice that width.
        width, longest = max(1, int(lengths.min())), int(lengths.max())
        while width <= longest:
            rows = np.flatnonzero((lengths >= width) & (lengths <= 2 * width))
            source, copy = windows(self.text, width), windows(target, width)
            starts, targets, rest = self.starts.take(rows), places.take(rows), lengths.take(rows) - width
            copy[targets] = source[starts]
            copy[targets + rest] = source[starts + rest]
            width = 2 * width + 1
