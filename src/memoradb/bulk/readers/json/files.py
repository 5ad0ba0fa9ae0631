"""Split a JSON file into records: lines, array elements, or the elements that a single object wraps."""

from __future__ import annotations

import json
import re
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

from memoradb.core import limits
from memoradb.core.errors import ArgumentError, LimitError

from ...files import text_blocks
from ...files.text_blocks import read_blocks
from ...values.columns import named
from ...values.typed_json import loads
from .scanner import TWO_LINES, JsonScanner
from .shapes import WRAPPERS, Member, only_table, table_rows

_GRAPH: Final = frozenset(("nodes", "rels", "relationships"))
_SEVERAL_OBJECTS: Final = re.compile(r"\n\}\s*\{")


@dataclass(frozen=True, slots=True)
class Records:
    """The unparsed records of one part, as UTF-8, and the line on which each begins."""

    file: str
    texts: Sequence[bytes]
    lines: Sequence[int]
    bytes: int


def read_records(path: str, encoding: str, is_graph: bool, note: Callable[[str], None]) -> Iterator[Records]:
    """Yield a file's records in parts. ``is_graph`` says that they are APOC's rather than plain objects.

    Raises:
        ArgumentError: the file is unreadable, or damaged so that the next record cannot be found.
        LimitError: a record exceeds ``IMPORT_RECORD_BYTES_MAX``.
    """
    is_lines, unwraps = _layout(path, encoding)
    if is_lines:
        for block in read_blocks(path, encoding=encoding):
            texts = block.data.split(b"\n")
            lines = range(block.line, block.line + len(texts))
            yield Records(path, texts, lines, block.bytes)
    else:
        yield from _Document(path, encoding, is_graph, note).parts(unwraps)


def members_of(path: str, encoding: str) -> dict[str, Member]:
    """If a file is one object, return what each of its members holds."""
    if _layout(path, encoding) != (False, True):
        return {}
    try:
        return {name: kind for name, kind, _ in _Document(path, encoding, False, _ignore).members()}
    except ValueError, RecursionError:  # reading the records reports any damage
        return {}


def read_tables(path: str, encoding: str) -> dict[str, list[Records]]:
    """Return the records of each table in an object. They stay in memory, since each table is read several times."""
    tables: dict[str, list[Records]] = {}
    try:
        for name, kind, records in _Document(path, encoding, False, _ignore).members():
            if kind is Member.TABLE:
                parts = (Records(path, texts, lines, sum(map(len, texts))) for texts, lines in _batches(records))
                tables.setdefault(name, []).extend(parts)
    except (ValueError, RecursionError) as error:
        raise ArgumentError(f"{path} is not one JSON object: {error}.") from None
    return tables


def _ignore(note: str) -> None:
    """Drop a note."""


def _layout(path: str, encoding: str) -> tuple[bool, bool]:
    """Return whether a file has a record on each line, and whether it seems to have at most one outer object."""
    head = next((block.data for block in read_blocks(path, len, encoding)), b"").decode(errors="replace").strip()
    return _is_lines(head), not _SEVERAL_OBJECTS.search(head)


def _batches(records: Iterator[tuple[int, str]]) -> Iterator[tuple[list[bytes], list[int]]]:
    """Yield the texts and lines of records in batches of about ``BLOCK_BYTES``. The last may be empty."""
    texts: list[bytes] = []
    lines: list[int] = []
    size = 0
    for line, text in records:
        texts.append(text.encode("latin-1"))
        lines.append(line)
        size += len(text)
        if size >= text_blocks.BLOCK_BYTES:
            yield texts, lines
            texts, lines, size = [], [], 0
    yield texts, lines


def head_of(path: str, encoding: str) -> bytes:
    """Return the beginning of a file."""
    return next((block.data for block in read_blocks(path, len, encoding, size=1 << 20)), b"")


def whole_value(path: str, encoding: str) -> Any:
    """Parse a file as one value. Return None if it is none, or is larger than a record may be."""
    data = bytearray()
    for block in read_blocks(path, len, encoding):
        data += block.data
        if len(data) > limits.IMPORT_RECORD_BYTES_MAX:
            return None
    try:
        return loads(bytes(data), allow_nan=True)
    except ValueError, RecursionError:
        return None


def _is_lines(head: str) -> bool:
    if not head.startswith(("[", "{")) or TWO_LINES.search(head):
        return True
    try:
        return type(loads(head[: head.index("\n")], allow_nan=True)) is dict
    except ValueError:
        return False


class _Document:
    """Streams the records of JSON that is not one record per line."""

    def __init__(self, path: str, encoding: str, is_graph: bool, note: Callable[[str], None]) -> None:
        self._path, self._is_graph, self._note = path, is_graph, note
        self._encoding = encoding
        self._bytes = 0
        self._scanner = JsonScanner(self._pieces(encoding))

    def _pieces(self, encoding: str) -> Iterator[str]:
        for block in read_blocks(self._path, len, encoding):
            self._check_size(self._scanner.unread)
            self._bytes += block.bytes
            # Latin-1 maps bytes to characters one to one, so each record's UTF-8 is validated when it is parsed.
            yield block.data.decode("latin-1")

    def _check_size(self, size: int) -> None:
        if size > (most := limits.IMPORT_RECORD_BYTES_MAX):
            message = f"{self._path}:{self._scanner.line}: a record has more than {most:,} bytes."
            raise LimitError(message, limit="IMPORT_RECORD_BYTES_MAX", value=most)

    def parts(self, unwraps: bool) -> Iterator[Records]:
        """Yield the records in parts of about ``BLOCK_BYTES``."""
        for texts, lines in _batches(self._records(unwraps)):
            size, self._bytes = self._bytes, 0
            yield Records(self._path, texts, lines, size)

    def members(self) -> Iterator[tuple[str, Member, Iterator[tuple[int, str]]]]:
        """Yield each member's name and kind, and a table's records. Raise ``ValueError`` unless all is one object."""
        scanner = self._scanner
        if scanner.peek() != "{":
            raise ValueError("it does not begin with {")
        for _ in scanner.elements("}"):
            name = str(loads(scanner.source().encode("latin-1")))
            scanner.expect(":")
            if scanner.at_array_of_objects():
                yield name, Member.TABLE, (records := self._elements())
                deque(records, 0)  # skip what the caller has not read
            elif (value := scanner.value()) == "FeatureCollection":
                yield name, Member.GEOJSON_TYPE, iter(())
            else:
                yield name, Member.LIST if value and type(value) is list else Member.VALUE, iter(())
        if scanner.peek():
            raise ValueError("more follows it")

    def _records(self, unwraps: bool) -> Iterator[tuple[int, str]]:
        scanner = self._scanner
        try:
            while first := scanner.peek():
                if first == "[":
                    yield from self._elements() if self._is_graph or scanner.at_array_of_objects() else self._lists()
                elif first == "{" and unwraps:
                    yield from self._unwrapped()
                else:
                    yield scanner.line, scanner.source()
        except (ValueError, RecursionError) as error:
            raise ArgumentError(f"{self._path}:{scanner.line}: not JSON: {error}.") from None

    def _elements(self) -> Iterator[tuple[int, str]]:
        """Yield the elements of an array, or the values of an object."""
        scanner = self._scanner
        is_array = scanner.peek() == "["
        for _ in scanner.elements("]" if is_array else "}"):
            if not is_array:
                scanner.value()
                scanner.expect(":")
                scanner.peek()
            yield scanner.line, scanner.source()

    def _lists(self) -> Iterator[tuple[int, str]]:
        """Yield the elements of an array, with lists turned into objects, as for pandas' orient ``values``."""
        for line, text in self._elements():
            if text.startswith("["):
                self._note("the rows are lists without names, so their values are stored as `column_1` and so on")
                values = JsonScanner(iter([text]))
                values.peek()
                members = (f'"column_{i}":{values.source()}' for i, _ in enumerate(values.elements("]"), 1))
                text = f"{{{','.join(members)}}}"
            yield line, text

    @cached_property
    def _only_table(self) -> str | None:
        return only_table(members_of(self._path, self._encoding))

    def _unwrapped(self) -> Iterator[tuple[int, str]]:
        """Yield the records that an object wraps, or the object itself if it wraps none."""
        scanner = self._scanner
        line, size = scanner.line, 0
        wrapped: list[str] = []
        others: dict[str, str] = {}
        for number, _ in enumerate(scanner.elements("}")):
            key = scanner.source()
            name = str(loads(key.encode("latin-1")))
            scanner.expect(":")
            if self._is_graph:
                holds_records = name in _GRAPH and scanner.peek() in ("[", "{")
            elif wrapped or not scanner.at_array_of_objects():
                holds_records = False
            else:
                holds_records = not number or name in WRAPPERS or name == self._only_table
            if holds_records:
                wrapped.append(name)
                self._note(f"records are read from `{name}`")
                yield from self._elements()
            else:
                others[name] = f"{key}:{scanner.source()}"
                self._check_size(size := size + len(others[name]))
        if not wrapped:
            text = f"{{{','.join(others.values())}}}"
            is_table = not (self._is_graph or scanner.peek())
            rows = table_rows(loads(text.encode("latin-1"), allow_nan=True), self._note) if is_table else None
            yield from ((line, record) for record in ([text] if rows is None else map(json.dumps, rows)))
        elif "nodes" in wrapped and others.keys() & {"links", "edges"}:
            raise ArgumentError(
                f"{self._path} has nodes and links, but cannot be read as a graph.",
                hint="Both must be arrays of objects, in at most 64 MiB of JSON without trailing commas.",
            )
        elif others:
            self._note(f"left out beside the records: {named(others)}")
