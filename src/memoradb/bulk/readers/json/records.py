"""Parse JSON records, and turn their members into columns of properties."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final

from memoradb.core.columnar.columns import Column, lift
from memoradb.core.errors import MemoraDBError
from memoradb.core.text.text_files import not_utf8
from memoradb.core.values import Value

from ...hints import Use
from ...values.bad_row import BadRow
from ...values.typed_json import from_json, loads
from .files import Records

CELLS_MAX: Final = 20_000_000
"""Maximum rows times distinct keys per part. Objects with few keys in common are split into smaller parts."""

_SCALARS: Final = frozenset((bool, int, float, str))

Record = tuple[int, bytes, Any]
"""A line number, the text of a record, and an object parsed from it or ``BadRecord``."""


class BadRecord(Exception):
    """A line is not a valid node or relationship."""


def bad_row(path: str, lines: list[tuple[int, bytes]], row: int, reason: str) -> BadRow:
    """Describe one of the records of a part."""
    line, raw = lines[row]
    return BadRow(path, line, reason, raw.decode("utf-8", "surrogateescape"))


def rejected(path: str, line: int, raw: bytes, error: Exception) -> BadRow:
    """Describe a record that raised an error."""
    return bad_row(path, [(line, raw)], 0, _reason(error))


def parsed(part: Records, wanted: Callable[[bytes], object] = bytes.strip) -> Iterator[Record]:
    """Parse the wanted records."""
    for number, raw in zip(part.lines, part.texts, strict=True):
        if not wanted(raw):
            continue
        try:
            tree = loads(raw, allow_nan=True)
        except UnicodeDecodeError:
            yield number, raw, BadRecord(f"the record is {not_utf8(raw)}; {Use('encoding')} names another encoding")
            continue
        except ValueError as error:
            is_comment = raw.lstrip().startswith((b"#", b"//", b"/*", b"```"))
            yield number, raw, BadRecord(f"not JSON: {'remove this comment or code fence' if is_comment else error}")
            continue
        yield number, raw, tree if type(tree) is dict else BadRecord("not a JSON object")


def _reason(error: Exception) -> str:
    return error.message.removesuffix(".") if isinstance(error, MemoraDBError) else str(error)


def properties_of(tree: dict[str, Any]) -> dict[str, Value]:
    """Decode the members of a flat object that are not null, or raise ``BadRecord``."""
    found: dict[str, Value] = {}
    for key, item in tree.items():
        if item is None:
            continue
        if type(item) not in _SCALARS or type(item) is int:
            try:
                item = from_json(item)
            except MemoraDBError as error:
                raise BadRecord(f"`{key}`: {_reason(error)}") from None
        if item is not None:
            found[key] = item
    return found


def column_runs(
    rows: Sequence[dict[str, Value]], first: int, stop: int
) -> Iterator[tuple[int, int, dict[str, Column]]]:
    """Convert objects to columns, yielding (first, stop, columns) runs that respect ``CELLS_MAX``.

    There is always at least one run, to carry the block's bad rows and progress.
    """
    keys = dict.fromkeys(key for row in rows[first:stop] for key in row)
    count = stop - first
    if count > 1 and count * len(keys) > CELLS_MAX:
        middle = (first + stop) // 2
        yield from column_runs(rows, first, middle)
        yield from column_runs(rows, middle, stop)
        return
    yield first, stop, {key: lift([row.get(key) for row in rows[first:stop]]) for key in keys}
