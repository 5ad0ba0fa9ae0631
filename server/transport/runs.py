"""Split results into runs of values that can each be encoded in a few milliseconds."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, islice
from operator import length_hint
from typing import Any, Final

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import Cancelled, DeadlineExceeded
from memoradb.core.scalars.vectors import Vector
from memoradb.core.values import Node, Path, Relationship
from memoradb.memql.result import StatementResult

from .traffic import Payload

RUN_WEIGHT: Final = 16_384
"""Maximum weight of a run. A number weighs 1, as do ``CHARACTERS`` of a string."""

SHORT_WEIGHT: Final = 256
CHARACTERS: Final = 32
OBJECT_WEIGHT: Final = 8
"""Additional weight of a value that Python code converts, such as a map or a date."""

SAMPLE_ROWS: Final = 8

_NUMBERS: Final = frozenset((type(None), bool, int, float))
_SCALARS: Final = _NUMBERS | {str, bytes}


def _weight(values: Sequence[Any], limit: int) -> int:
    """Return the weight of the values, or stop early with any number above ``limit``."""
    total = 0
    while values and (total := total + len(values)) <= limit:
        kinds = set(map(type, values))
        if kinds <= _NUMBERS:
            break
        inner: list[Iterable[Any]] = []
        for kind in kinds - _NUMBERS:
            same = values if len(kinds) == 1 else [value for value in values if type(value) is kind]
            if kind is str or kind is bytes:
                total += sum(map(len, same)) // CHARACTERS
                continue
            if (total := total + OBJECT_WEIGHT * len(same)) > limit:
                return total
            if issubclass(kind, (list, tuple, Vector)):
                inner += same
            elif issubclass(kind, dict):
                inner += (*same, *map(dict.values, same))
            elif kind is Node or kind is Relationship:
                inner.append([element.properties for element in same])
            elif kind is Path:
                if (total := total + OBJECT_WEIGHT * sum(map(len, same))) > limit:
                    return total
                inner += [path.nodes + path.relationships for path in same]
        values = list(islice(chain.from_iterable(inner), limit)) if inner else ()
    return total


def is_light(value: Any) -> bool:
    """Return whether a value can be encoded in one call."""
    return _weight((value,), RUN_WEIGHT) <= RUN_WEIGHT


def is_short(result: StatementResult) -> bool:
    """Return whether a result is only a few light values. Splitting it would cost more than a point read."""
    if not result.columns:
        return True
    if result.row_count > 1 and result.row_count * len(result.columns) * OBJECT_WEIGHT > SHORT_WEIGHT:
        return False
    values = [*chain(*result.values)]
    if _SCALARS.issuperset(map(type, values)):
        return len(values) + sum(map(length_hint, values)) // CHARACTERS <= SHORT_WEIGHT
    return _weight(values, SHORT_WEIGHT) <= SHORT_WEIGHT


def estimated_bytes(result: StatementResult) -> int:
    """Estimate the memory of a result's values from a few rows of each batch."""
    weight = 0
    for part in chain.from_iterable(result.pieces()):
        sample = (
            part[:: len(part) // SAMPLE_ROWS + 1] if isinstance(part, list) else part.slice(0, SAMPLE_ROWS).values()
        )
        weight += _weight(sample, SAMPLE_ROWS * RUN_WEIGHT) * len(part) // max(1, len(sample))
    return weight * CHARACTERS


def runs(columns: Sequence[Sequence[Any]], rows_max: int = RUN_WEIGHT) -> Iterator[tuple[list[Any], bool]]:
    """Yield slices of equally long columns, and whether each is light. One that is not has a single row."""
    start, count = 0, min(rows_max, 256)
    while columns and start < len(columns[0]):
        run = [values[start : start + count] for values in columns]
        count, left = len(run[0]), RUN_WEIGHT
        for values in run:
            left -= _weight(values, left)
        if left < 0 and count > 1:
            count //= 2
            continue
        yield run, left >= 0
        start += count
        if 2 * left > RUN_WEIGHT:
            count = min(2 * count, rows_max)


def map_runs(entries: dict[str, Any]) -> Iterator[tuple[list[Any], bool]]:
    """Yield the ``runs`` of a map's keys and values."""
    keys, values = iter(entries), iter(entries.values())
    while some := list(islice(keys, RUN_WEIGHT)):
        yield from runs([some, list(islice(values, RUN_WEIGHT))])


def slices(text: str | bytes) -> Iterator[Any]:
    """Yield a long string in light parts."""
    size = RUN_WEIGHT * CHARACTERS
    return (text[start : start + size] for start in range(0, len(text), size))


def encoded(pieces: Iterable[bytes], result: StatementResult) -> Payload:
    """Collect the encoding of a result. A read can be cancelled meanwhile; a write has happened and gets its answer."""
    return checked(pieces, is_owed=result.summary.query_type != "r")


def checked(pieces: Iterable[bytes], *, is_owed: bool) -> Payload:
    """Collect pieces, checking for cancellation between them. What ``is_owed`` may be paused, but is not stopped."""

    def each() -> Iterator[bytes]:
        for piece in pieces:
            try:
                check_cancelled()
            except Cancelled, DeadlineExceeded:
                if not is_owed:
                    raise
            yield piece

    return Payload(each(), is_owed=is_owed)
