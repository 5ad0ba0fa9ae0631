"""Encode results as MessagePack in pieces; ``messages`` defines the format.

An empty piece marks a point where the caller may pause or stop.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator, Sequence
from itertools import chain
from operator import length_hint
from typing import Any, Final

from memoradb.core.errors import LimitError
from memoradb.core.values import Node, Path, Relationship, Value
from memoradb.memql.result import StatementResult

from ..options import ServerStatus
from ..transport.runs import CHARACTERS, SHORT_WEIGHT, encoded, is_short, map_runs, runs, slices
from ..transport.traffic import Payload
from .frames import Frame, FrameType, check_length, encode_frame, frame_header
from .messages import Done, Rows, encode_column, encode_columns, encode_value, plain_column, to_frame, to_wire
from .summary import summary_value

ROWS_A_FRAME: Final = 8_192
"""Maximum rows per frame. Large rows are split over more frames."""

_BYTES, _EXTENSION, _TEXT, _LIST, _MAP = b"\xc6", b"\xc9", b"\xdb", b"\xdd", b"\xdf"
"""MessagePack's first bytes for values with a 32-bit length."""


def answer_frames(number: int, result: StatementResult, standing: ServerStatus | None = None) -> Payload:
    """Encode a complete response: the rows, then the summary."""
    done = _done(number, result, standing)
    if is_short(result):
        return Payload((*_halved(number, result.values), done), is_owed=True)
    return encoded(chain(row_frames(number, result.values), (done,)), result)


def plain_answer(number: int, result: StatementResult, standing: ServerStatus | None) -> bytes | None:
    """Encode a response with one call for each frame, if it has only a few values of MessagePack's own types."""
    if not (result.row_count and result.columns):
        return _done(number, result, standing)
    if result.row_count > ROWS_A_FRAME or result.row_count * len(result.columns) > SHORT_WEIGHT:
        return None
    count = len(result.values[0])  # less than ``row_count`` if a stream has sent rows
    if not count:
        return _done(number, result, standing)
    columns = []
    for values in result.values:
        column = plain_column(values)
        if column is None or (column[0] == "v" and sum(map(length_hint, values)) > SHORT_WEIGHT * CHARACTERS):
            return None
        columns.append(column)
    try:
        rows = encode_value(Rows(number, count, columns))
    except UnicodeEncodeError:
        return None
    return encode_frame(Frame(FrameType.ROWS, rows)) + _done(number, result, standing)


def _done(number: int, result: StatementResult, standing: ServerStatus | None) -> bytes:
    return encode_frame(to_frame(Done(number, list(result.columns), summary_value(result), standing)))


def row_frames(number: int, columns: list[list[Value]]) -> Iterator[bytes]:
    """Encode the rows of request ``number``. Raise ``LimitError`` if one row exceeds a frame."""
    for run, light in runs(columns, ROWS_A_FRAME):
        yield from run_frames(number, run, light)


def run_frames(number: int, run: list[list[Value]], is_light: bool) -> Iterator[bytes]:
    """Encode one of the ``runs`` of a result."""
    if is_light:
        for start in range(0, len(run[0]), ROWS_A_FRAME):
            yield from _halved(number, [values[start : start + ROWS_A_FRAME] for values in run])
        return
    pieces = [encode_value(Rows(number, 1, []))[:-1]]  # the last byte is the empty list of columns
    size = len(pieces[0])
    for piece in column_pieces(run):
        check_length(FrameType.ROWS, size := size + len(piece))
        pieces.append(piece)
        yield b""
    yield frame_header(FrameType.ROWS, pieces)
    yield from pieces


def _halved(number: int, run: list[list[Value]]) -> list[bytes]:
    """Encode light rows, halving them until each frame fits: their weight leaves out labels and types."""
    try:
        return [encode_frame(to_frame(Rows(number, len(run[0]), encode_columns(run))))]
    except LimitError:
        if not (half := len(run[0]) // 2):
            raise
    return _halved(number, [values[:half] for values in run]) + _halved(number, [values[half:] for values in run])


def column_pieces(columns: list[list[Value]]) -> Iterator[bytes]:
    """Encode what ``encode_columns`` does."""
    yield _LIST + len(columns).to_bytes(4)
    for values in columns:
        kinds: set[type] = set()
        for part in _parts(values):
            kinds.update(map(type, part))
            yield b""
        if kinds in ({int}, {float}):
            yield b"\x92" + encode_value("i" if int in kinds else "f") + _BYTES + (8 * len(values)).to_bytes(4)
            yield from (encode_column(part)[1] for part in _parts(values))
        else:
            yield b"\x92" + encode_value("v")
            yield from _list(values)


def _parts(values: list[Value]) -> Iterator[list[Value]]:
    return (values[start : start + ROWS_A_FRAME] for start in range(0, len(values), ROWS_A_FRAME))


def _whole(value: Value) -> bytes:
    try:
        return encode_value(to_wire(value))
    except UnicodeEncodeError:
        return encode_value(to_wire(value, any_text=True))


def _elements(values: Sequence[Value]) -> Iterator[bytes]:
    for (run,), light in runs([values]):
        if light:
            yield _whole(tuple(run))[1 if len(run) < 16 else 3 :]  # without the header; a tuple is never packed
        else:
            yield from _heavy(run[0])


def _list(values: Sequence[Value]) -> Iterator[bytes]:
    yield _LIST + len(values).to_bytes(4)
    yield from _elements(values)


def _heavy(value: Any) -> Iterator[bytes]:
    match value:
        case list() | tuple():
            yield from _list(value)
        case dict():
            # A key with a lone surrogate is an extension, which only the form with pairs allows.
            try:
                for (keys, _), _ in map_runs(value):
                    "".join(keys).encode()
                    yield b""
            except UnicodeEncodeError:
                yield from _sized(_EXTENSION, _list([list(pair) for pair in value.items()]), b"\5")
                return
            yield _MAP + len(value).to_bytes(4)
            for run, _ in map_runs(value):
                yield from _elements(list(chain.from_iterable(zip(*run, strict=True))))
        case str():
            try:
                yield from _sized(_TEXT, map(str.encode, slices(value)))
            except UnicodeEncodeError:
                yield _whole(value)
        case bytes():
            yield from (_BYTES + len(value).to_bytes(4), value)
        case Node():
            yield from _sized(_EXTENSION, _list([value.id, value.labels, value.properties, value.element_id]), b"\1")
        case Relationship():
            fields = [value.id, value.type, value.start, value.end, value.properties, value.element_id]
            yield from _sized(_EXTENSION, _list(fields), b"\2")
        case Path():
            yield from _sized(_EXTENSION, _list([value.nodes, value.relationships]), b"\3")
        case _:
            yield _whole(value)


def _sized(first: bytes, pieces: Iterable[bytes], code: bytes = b"") -> Generator[bytes]:
    """Encode a value whose header holds its length in bytes."""
    content = Payload(is_owed=True)
    for piece in pieces:
        content.add(piece)
        yield b""
    header, steps = first + content.size.to_bytes(4) + code, list(content.steps())
    content.close()
    yield header
    yield from steps
