"""Read JSON as an import source: nodes and relationships in APOC's format, or plain objects as nodes.

    {"type":"node","id":"0","labels":["Person"],"properties":{"name":"Ana"}}
    {"type":"relationship","id":"0","label":"KNOWS","properties":{"since":2020},"start":{"id":"0"},"end":{"id":"1"}}

Records may come in any order, so the files are read twice: for nodes, then for relationships. ``typed_json`` decodes
the values. APOC exports dates as plain strings, and they are imported as strings.

In APOC's export of a query, a record is a result row. Its nodes and relationships, at any depth, are imported once.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from itertools import islice
from typing import Any, Final

from memoradb.core.columns import Column, lift
from memoradb.core.errors import MemoraDBError
from memoradb.core.values import Value

from . import blocks
from .assembly import with_ids
from .bad_rows import BadRow
from .blocks import size_of
from .charsets import detect_encoding
from .columns import check_name
from .file_groups import label_of
from .flattening import flat_object
from .foreign import check_record
from .guessing import Guess
from .identity import file_identity
from .ids import Keys
from .json_files import Records, head_of, read_records, whole_value
from .json_shapes import node_link_records
from .rows import Choice, NodeRows, RelationshipRows, choice_of
from .typed_json import from_json, loads

CELLS_MAX: Final = 20_000_000
"""Maximum rows times distinct keys per part. Objects with few keys in common are split into smaller parts."""

_SCALARS: Final = frozenset((bool, int, float, str))
_NESTED: Final = frozenset((dict, list))
_KINDS: Final = ("node", "relationship")
_NO_ELEMENT: Final = 'neither "type": "node" nor "relationship" (plain objects need a label: --label)'
_ELEMENT: Final = re.compile(rb'"type"\s*:\s*"(?:node|relationship)"|"rels"\s*:')
_NODE_LINK: Final = re.compile(rb'"(?:nodes|links|edges)"\s*:\s*\[')
_EPOCH_MS: Final = range(10**11, 4 * 10**12)
"""The years 1973 to 2096 as pandas writes them."""
_NOTES_MAX: Final = 100
"""Maximum notes per import; every record could otherwise add some."""

_Record = tuple[int, bytes, Any]
"""A line number, the text of a record, and an object parsed from it or ``_Bad``."""


class _Bad(Exception):
    """A line is not a valid node or relationship."""


class JsonLines:
    """The import ``Source`` for JSON lines."""

    def __init__(
        self,
        paths: Sequence[str],
        labels: tuple[str, ...] = (),
        id_property: str | None = None,
        encoding: str | None = None,
    ) -> None:
        """Prepare to read the files.

        Args:
            paths: the files, which share one id space.
            labels: if not empty, every object is a node with these labels. Plain objects default to their file's name.
            id_property: the property in which to store node ids.
            encoding: the character encoding, or None to detect it.
        """
        for label in labels:
            check_name(label, "A label")
        self.files = paths
        self._labels = labels
        self._id_property = id_property
        self._encoding = encoding
        self.notes: list[str] = []
        self._plain: dict[str, tuple[str, ...]] = {}
        """The labels for each file of plain objects."""
        self._converted: dict[str, Records] = {}
        """The files of nodes and links, as APOC's records."""
        for number, path in enumerate(paths):
            self._examine(path, f"{number}:" if len(paths) > 1 else "")
        self.bytes = sum(size_of(path) * (1 if path in self._plain else 2) for path in paths)

    def _examine(self, path: str, id_prefix: str) -> None:
        """Find out whether a file holds APOC's records, nodes and links, or plain objects."""
        note = partial(self._note, path)
        encoding = self._encoding or detect_encoding(path, note)
        head, labels = head_of(path, encoding), self._labels or (label_of(path),)
        tree = whole_value(path, encoding) if head.lstrip().startswith(b"{") and _NODE_LINK.search(head) else None
        if records := node_link_records(tree, labels, id_prefix, note):
            texts = [json.dumps(record).encode() for record in records]
            self._converted[path] = Records(path, texts, [1] * len(texts), size_of(path))
        elif self._labels or ((b"{" in head or b"[" in head) and not _ELEMENT.search(head)):
            self._plain[path] = labels
        else:
            return
        if not self._labels:
            note(f"the nodes have the label `{labels[0]}` (--label sets this)")

    def identity(self) -> list[object]:
        files = [file_identity(path) for path in self.files]
        return [
            "jsonl",
            blocks.BLOCK_BYTES,
            files,
            list(self._labels),
            self._id_property or "",
            *filter(None, [self._encoding]),
        ]

    def nodes(self) -> Iterator[NodeRows]:
        results = _ResultRows("node")
        for path in self.files:
            note = partial(self._note, path)
            for number, part in enumerate(self._parts(path)):
                first = None if number else next((tree for _, _, tree in _objects(part)), None)
                if type(first) is dict and (remark := check_record(path, first, bool(self._labels))):
                    note(remark)
                if type(first) is dict and path in self._plain and (names := _untyped(first)):
                    note(
                        f"JSON has no dates or money, so {names} stay as written; convert them with date(), "
                        "datetime({epochMillis: ...}) or toFloat(), or import the table as CSV"
                    )
                records = _objects(part) if path in self._plain else results.elements(path, _objects(part), note)
                yield from self._nodes(path, records, part.bytes)
        for path, records in results.endpoints().items():
            yield from self._nodes(path, records, 0)

    def relationships(self) -> Iterator[RelationshipRows]:
        results = _ResultRows("relationship")
        for path in self.files:
            for part in () if path in self._plain else self._parts(path):
                records = results.elements(path, _objects(part, _mentions_relationship), partial(self._note, path))
                yield from self._relationships(path, records, part.bytes)

    def _parts(self, path: str) -> Iterator[Records]:
        if path in self._converted:
            return iter([self._converted[path]])
        note = partial(self._note, path)
        return read_records(path, self._encoding or detect_encoding(path, note), path not in self._plain, note)

    def _note(self, path: str, text: str) -> None:
        if len(self.notes) < _NOTES_MAX and (note := f"{path}: {text}") not in self.notes:
            self.notes.append(note)

    def _nodes(self, path: str, records: Iterable[_Record], size: int) -> Iterator[NodeRows]:
        lines: list[tuple[int, bytes]] = []
        rows: list[tuple[Any, tuple[str, ...], dict[str, Value]]] = []
        bad: list[BadRow] = []
        note, plain = partial(self._note, path), self._plain.get(path)
        for line, raw, tree in records:
            try:
                if isinstance(tree, _Bad):
                    raise tree
                if plain:
                    flat = tree if _NESTED.isdisjoint(map(type, tree.values())) else flat_object(tree, note)
                    rows.append((None, plain, _properties(flat)))
                else:
                    rows.append((_id(tree.get("id")), _names(tree.get("labels") or ()), _properties(_map(tree))))
                lines.append((line, raw))
            except (_Bad, MemoraDBError, RecursionError) as error:
                bad.append(BadRow(path, line, _reason(error), _text(raw)))
        for first, stop, columns in _runs([row[2] for row in rows], 0, len(rows)):
            part = rows[first:stop]
            labels = Choice([plain]) if plain else choice_of([row[1] for row in part])
            keys = None if plain else Keys.of_texts([row[0] for row in part])
            describe = partial(_bad_row, path, lines[first:stop])
            last = stop == len(rows)
            found = NodeRows(len(part), labels, columns, "", keys, describe, size * last, bad * (not first))
            keep = self._id_property is not None and keys is not None
            yield with_ids(found, self._id_property or "", False) if keep else found

    def _relationships(self, path: str, records: Iterable[_Record], size: int) -> Iterator[RelationshipRows]:
        lines: list[tuple[int, bytes]] = []
        rows: list[tuple[str, str | None, str | None, dict[str, Value]]] = []
        bad: list[BadRow] = []
        for line, raw, tree in records:
            if isinstance(tree, _Bad):
                continue  # already reported by the node pass
            try:
                start, end = (_end(tree.get(which)) for which in ("start", "end"))
                (type,) = _names([tree.get("label") or ""])
                rows.append((type, start, end, _properties(_map(tree))))
                lines.append((line, raw))
            except (_Bad, MemoraDBError) as error:
                bad.append(BadRow(path, line, _reason(error), _text(raw)))
        for first, stop, columns in _runs([row[3] for row in rows], 0, len(rows)):
            part = rows[first:stop]
            types = choice_of([(row[0],) for row in part])
            starts, ends = (Keys.of_texts([row[i] for row in part]) for i in (1, 2))  # pyright: ignore[reportArgumentType]
            share = size * (stop == len(rows))
            describe = partial(_bad_row, path, lines[first:stop])
            yield RelationshipRows(
                len(part), types, columns, ("", starts), ("", ends), describe, share, bad * (not first)
            )


class _ResultRows:
    """Picks the nodes or the relationships from records, which may be the result rows of a query."""

    def __init__(self, kind: str) -> None:
        self._kind = kind
        self._seen: set[str] = set()
        self._endpoints: dict[str, tuple[str, _Record]] = {}

    def elements(self, path: str, records: Iterable[_Record], note: Callable[[str], None]) -> Iterator[_Record]:
        """Yield the elements of this kind, and the bad records."""
        for record in records:
            line, raw, tree = record
            if type(tree) is not dict or (kind := tree.get("type")) == self._kind:
                yield record
            elif kind not in _KINDS:
                if not (found := _nested_elements(tree)):
                    yield (
                        line,
                        raw,
                        _Bad(_NO_ELEMENT),
                    )
                    continue
                note("the records are rows of a query; values other than nodes and relationships are left out")
                for element in found:
                    if element["type"] != self._kind:
                        for end in (element.get("start"), element.get("end")):
                            if type(end) is dict:
                                self._endpoints.setdefault(str(end.get("id")), (path, (line, raw, end)))
                    elif (identity := str(element["id"])) not in self._seen:
                        self._seen.add(identity)
                        yield line, raw, element

    def endpoints(self) -> dict[str, list[_Record]]:
        """Return, by file, the nodes that result rows held only as endpoints of relationships."""
        found: dict[str, list[_Record]] = {}
        for identity, (path, record) in self._endpoints.items():
            if identity not in self._seen:
                found.setdefault(path, []).append(record)
        return found


def _untyped(record: dict[str, Any]) -> str:
    """Name the members that look like dates, money or percentages."""
    names: list[str] = []
    for name, value in islice(record.items(), _NOTES_MAX):
        guess = Guess(dates="day-first")
        guess.see([value] if type(value) is str else [])
        if (
            guess.spelling
            or "date" in (guess.type or "")
            or (type(value) is int and value in _EPOCH_MS and not value % 1000)
        ):
            names.append(f"`{name}`")
    return ", ".join(names)


def _nested_elements(row: dict[str, Any]) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = []
    waiting: list[Any] = [row]
    while waiting:
        item = waiting.pop()
        if type(item) is dict and item.get("type") in _KINDS and "id" in item:
            found.append(item)
        elif type(item) in _NESTED:
            waiting.extend(reversed(item.values() if type(item) is dict else item))
    return found


def _bad_row(path: str, lines: list[tuple[int, bytes]], row: int, reason: str) -> BadRow:
    line, raw = lines[row]
    return BadRow(path, line, reason, _text(raw))


def _text(raw: bytes) -> str:
    return raw.decode("utf-8", "surrogateescape")


def _mentions_relationship(raw: bytes) -> bool:
    """Cheaply rule out lines that cannot be relationships. Lines with Unicode escapes must still be parsed."""
    return b"relationship" in raw or b"\\u" in raw


def _objects(part: Records, wanted: Callable[[bytes], object] = bytes.strip) -> Iterator[_Record]:
    """Parse the wanted records."""
    for number, raw in zip(part.lines, part.texts, strict=True):
        if not wanted(raw):
            continue
        try:
            tree = loads(raw)
        except UnicodeDecodeError:
            yield number, raw, _Bad("the record is not UTF-8; --encoding names another encoding")
            continue
        except ValueError as error:
            is_comment = raw.lstrip().startswith((b"#", b"//", b"/*", b"```"))
            yield number, raw, _Bad(f"not JSON: {'remove this comment or code fence' if is_comment else error}")
            continue
        yield number, raw, tree if type(tree) is dict else _Bad("not a JSON object")


def _reason(error: Exception) -> str:
    return error.message.removesuffix(".") if isinstance(error, MemoraDBError) else str(error)


def _id(value: Any) -> str | None:
    if value is None or type(value) in (str, int):
        return None if value is None else str(value)
    raise _Bad(f"an id is a string or an integer, not {value!r}")


def _end(value: Any) -> str | None:
    return _id(value.get("id") if isinstance(value, dict) else value)


def _names(values: Any) -> tuple[str, ...]:
    if isinstance(values, (list, tuple)) and all(type(v) is str for v in values):
        return tuple(values)
    raise _Bad(f"labels are a list of strings, not {values!r}")


def _map(tree: dict[str, Any]) -> dict[str, Any]:
    found = tree.get("properties")
    if found is None:
        return {}
    if type(found) is not dict:
        raise _Bad("`properties` is not an object")
    return found


def _properties(tree: dict[str, Any]) -> dict[str, Value]:
    found: dict[str, Value] = {}
    for key, item in tree.items():
        if item is None:
            continue
        if type(item) not in _SCALARS or type(item) is int:
            try:
                item = from_json(item)
            except MemoraDBError as error:
                raise _Bad(f"`{key}`: {_reason(error)}") from None
        if item is not None:
            found[key] = item
    return found


def _runs(rows: Sequence[dict[str, Value]], first: int, stop: int) -> Iterator[tuple[int, int, dict[str, Column]]]:
    """Convert objects to columns, yielding (first, stop, columns) runs that respect ``CELLS_MAX``.

    There is always at least one run, to carry the block's bad rows and progress.
    """
    keys = dict.fromkeys(key for row in rows[first:stop] for key in row)
    count = stop - first
    if count > 1 and count * len(keys) > CELLS_MAX:
        middle = (first + stop) // 2
        yield from _runs(rows, first, middle)
        yield from _runs(rows, middle, stop)
        return
    yield first, stop, {key: lift([row.get(key) for row in rows[first:stop]]) for key in keys}
