"""Stream GraphML files as an import source, as Neo4j, TinkerPop, NetworkX, igraph, yEd and Gephi write them.

    <key id="name" for="node" attr.name="name" attr.type="string"/>
    <node id="n0" labels=":Person"><data key="labels">:Person</data><data key="name">Ana</data></node>
    <edge id="e0" source="n0" target="n1" label="KNOWS"><data key="label">KNOWS</data></edge>

Labels come from the data key ``labels`` or ``labelV``, or else the ``labels`` attribute. Types come from the key
``label`` or ``labelE``, or else the ``label`` attribute, and default to ``RELATED``.

``graphml_types`` parses the values. A key's default applies to elements without a value. Of the markup inside a value,
only the text of a yEd label is kept. Undirected edges point from source to target, nested graphs are flattened, and
hyperedges are bad rows.

Files that declare XML entities are rejected, so nothing is ever expanded. Each file is read twice, first for nodes.

The ids of unlabelled nodes are stored as ``id`` (or ``_id``), unless they are ``n0``, ``n1`` and so on.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final
from xml.parsers import expat

from memoradb.core import limits
from memoradb.core.columnar.columns import lift
from memoradb.core.errors import ArgumentError, LimitError, MemoraDBError
from memoradb.core.values import Value

from ..files.charsets import find_encoding
from ..files.foreign import refuse_ending
from ..files.identity import file_identity
from ..files.text_blocks import peek, read_blocks, size_of
from ..hints import Use, Word, no_effect
from ..mapping.rows import NodeRows, RelationshipRows, with_ids
from ..values.bad_row import BadRow
from ..values.choices import choice_of
from ..values.ids import Keys
from ..values.options import NO_OPTIONS, ValueOptions
from ..values.text_values import Parser
from ..values.typed_json import loads
from .graphml_types import key_parser

PART_ELEMENTS = 50_000
"""Nodes or relationships per transaction."""
RELATED: Final = "RELATED"
"""The default relationship type, as in APOC."""

_DECLARED: Final = re.compile(r"""<\?xml[^>]*\sencoding\s*=\s*["']([\w.-]+)""")
_DECLARATION_BYTES: Final = 1_024
_CHUNK_BYTES: Final = 1 << 20
_LABEL_KEYS: Final = frozenset(("labels", "labelV"))
_TYPE_KEYS: Final = frozenset(("label", "labelE"))
_YED_LABELS: Final = frozenset(("NodeLabel", "EdgeLabel", "Label.Text"))
_GENERATED_ID: Final = re.compile(r"n\d+(?:::n\d+)*|")


@dataclass(frozen=True, slots=True)
class _Key:
    name: str
    element: str
    parse: Parser
    default: Value = None


@dataclass(slots=True)
class _Element:
    """A node or edge being parsed."""

    kind: str
    line: int
    attributes: dict[str, str]
    properties: dict[str, Value] = field(default_factory=dict)
    names: str | None = None
    """The labels or type, if given in a ``<data>`` element."""
    labels: tuple[str, ...] = ()
    description: str = ""
    captions: list[str] = field(default_factory=list)
    """The texts that yEd shows on the element."""
    error: str | None = None
    characters: int = 0


class GraphmlFiles:
    """The import ``Source`` for GraphML. Each file has its own id space."""

    def __init__(self, paths: Sequence[str], options: ValueOptions = NO_OPTIONS, encoding: str | None = None) -> None:
        self.files = paths
        self._options, self._id_property = options, options.id_property
        self._notes: dict[str, None] = {}
        self._encodings = {path: self._encoding_of(path, encoding) for path in paths}
        self.bytes = 2 * sum(map(size_of, paths))

    def _encoding_of(self, path: str, named: str | None) -> str:
        """Return a file's kind of Unicode, or else the encoding that the caller names or the file declares."""
        note = partial(self._note, path)
        if named and self._is_readable(path, named):
            return find_encoding(path, named, note)
        declared = _DECLARED.match(peek(path, _DECLARATION_BYTES))
        # An editor that saves the file in another encoding leaves its declaration as it was.
        if declared is None or declared[1].lower().startswith("utf"):
            return find_encoding(path, None, note)
        return find_encoding(path, declared[1])

    def _note(self, path: str, text: str) -> None:
        self._notes[f"{path}: {text}"] = None

    def _is_readable(self, path: str, encoding: str) -> bool:
        """Return whether a file is XML in an encoding. If not, note it, since XML declares an encoding of its own."""
        parser = expat.ParserCreate("utf-8")
        parser.EntityDeclHandler = _refuse_entity
        try:
            for block in read_blocks(path, len, find_encoding(path, encoding)):
                parser.Parse(block.data)
        except ArgumentError, expat.ExpatError:
            self._note(path, no_effect(Use("encoding"), f"the file is not XML in {encoding}"))
            return False
        return True

    def _parts(self, path: str, kind: str) -> Iterator[tuple[list[_Element], int]]:
        """Yield batches of nodes or edges, each with the number of file bytes consumed."""
        reader, size = _Reader(path, kind, self._notes, self._options), 0
        for block in read_blocks(path, len, self._encodings[path], size=_CHUNK_BYTES):
            reader.feed(block.data)
            size += block.bytes
            while len(reader.found) >= PART_ELEMENTS:
                part, reader.found = reader.found[:PART_ELEMENTS], reader.found[PART_ELEMENTS:]
                yield part, size
                size = 0
        reader.feed(b"")
        yield reader.found, size

    @property
    def notes(self) -> list[str]:
        return list(self._notes)

    def identity(self) -> list[object]:
        files = [file_identity(path) for path in self.files]
        return ["graphml", PART_ELEMENTS, files, self._id_property or "", *set(self._encodings.values())]

    def nodes(self) -> Iterator[NodeRows]:
        for number, path in enumerate(self.files):
            kept_as = self._id_property
            for elements, bytes in self._parts(path, "node"):
                good, bad = _sorted(path, elements)
                rows = NodeRows(
                    len(good),
                    choice_of([e.labels for e in good]),
                    _columns(good),
                    str(number),
                    Keys.of_texts([e.attributes.get("id") for e in good]),
                    _Place(path, good),
                    bytes,
                    bad,
                )
                if self._id_property is None and (kept_as is None or kept_as in rows.columns):
                    kept_as = self._property_for_ids(path, good, rows)
                yield rows if kept_as is None else with_ids(rows, kept_as, False)

    def _property_for_ids(self, path: str, nodes: list[_Element], rows: NodeRows) -> str | None:
        """Return a free property key if the ids are names, as in NetworkX. Labelled nodes have a database's ids."""
        ids = [node.attributes.get("id", "") for node in nodes if not node.labels]
        if all(map(_GENERATED_ID.fullmatch, ids)):
            if ids:
                self._notes[
                    f"{path}: node ids of the form n0 are not stored; {Use('id_property', Word('NAME'))} stores them"
                ] = None
            return None
        name = "id"
        while name in rows.columns:
            name = f"_{name}"
        self._notes[
            f"{path}: node ids are stored as `{name}`; {Use('id_property', Word('NAME'))} chooses another key"
        ] = None
        return name

    def relationships(self) -> Iterator[RelationshipRows]:
        for number, path in enumerate(self.files):
            for elements, bytes in self._parts(path, "edge"):
                good, bad = _sorted(path, elements)
                starts, ends = (Keys.of_texts([e.attributes.get(a) for e in good]) for a in ("source", "target"))
                types = choice_of([(_type(e),) for e in good])
                space = str(number)
                place = _Place(path, good)
                yield RelationshipRows(
                    len(good), types, _columns(good), (space, starts), (space, ends), place, bytes, bad
                )


class _Place:
    def __init__(self, path: str, elements: list[_Element]) -> None:
        self._path = path
        self._elements = elements

    def __call__(self, row: int, reason: str) -> BadRow:
        element = self._elements[row]
        return BadRow(self._path, element.line, reason, _shown(element))


def _shown(element: _Element) -> str:
    attributes = "".join(f" {name}={value!r}" for name, value in element.attributes.items())
    return f"<{element.kind}{attributes}>"


def _sorted(path: str, elements: list[_Element]) -> tuple[list[_Element], list[BadRow]]:
    """Split elements into valid ones and bad rows."""
    bad = [BadRow(path, e.line, e.error, _shown(e)) for e in elements if e.error is not None]
    return [e for e in elements if e.error is None] if bad else elements, bad


def _labels(element: _Element) -> tuple[str, ...]:
    text = element.names if element.names is not None else element.attributes.get("labels", "")
    if text.startswith("["):  # a JSON array, used when labels contain colons
        labels = loads(text)
        if type(labels) is not list or not all(type(label) is str for label in labels):
            raise ValueError("not a JSON array of strings")
        return tuple(labels)
    return tuple(dict.fromkeys(part for part in text.split(":") if part))


def _type(element: _Element) -> str:
    return element.names or element.attributes.get("label") or RELATED


def _columns(elements: list[_Element]) -> dict[str, Any]:
    keys = dict.fromkeys(key for element in elements for key in element.properties)
    return {key: lift([element.properties.get(key) for element in elements]) for key in keys}


def _refuse_entity(name: str, *_: object) -> None:
    raise ArgumentError(f"The file declares the entity `{name}`.")


class _Reader:
    """An incremental parser that collects either nodes or edges."""

    def __init__(self, path: str, kind: str, notes: dict[str, None], options: ValueOptions) -> None:
        """Prepare to parse UTF-8, whatever the declaration says."""
        self._notes = notes
        self._options = options
        self._path = path
        self._kind = kind
        self.found: list[_Element] = []
        self._keys: dict[str, _Key] = {}
        self._open: list[_Element] = []
        """Stack of open nodes and edges. They nest, because a node may contain a graph."""
        self._tags: list[str] = []
        """Stack of the open XML elements, without the markup inside a value."""
        self._data: str | None = None
        """The key whose text is being read."""
        self._key: dict[str, str] | None = None
        """The attributes of the <key> that is open."""
        self._default: str | None = None
        self._text: list[str] | None = None
        self._markup: list[str] = []
        """Stack of the open elements inside a value."""
        self._has_markup = False
        self._root = False
        parser = expat.ParserCreate("utf-8", namespace_separator=" ")
        parser.buffer_text = True
        parser.StartElementHandler = self._start
        parser.EndElementHandler = self._end
        parser.CharacterDataHandler = self._characters
        parser.EntityDeclHandler = self._entity
        self._parser = parser

    def feed(self, chunk: bytes) -> None:
        """Parse the next chunk. An empty chunk marks the end of the file."""
        try:
            self._parser.Parse(chunk, not chunk)
        except expat.ExpatError as error:
            reason = expat.errors.messages[error.code]
            raise ArgumentError(
                f"{self._path}:{error.lineno}: not XML (column {error.offset + 1}): {reason}.",
                hint=f"If the file is not UTF-8, pass {Use('encoding')}, or name the encoding in its XML declaration."
                if "token" in reason
                else None,
            ) from None

    def _note(self, text: str) -> None:
        self._notes[f"{self._path}: {text}"] = None

    def _here(self) -> str:
        return f"{self._path}:{self._parser.CurrentLineNumber}"

    def _entity(self, name: str, *_: object) -> None:
        raise ArgumentError(
            f"{self._here()}: the file declares the entity `{name}`.",
            hint="Entities are never expanded; a graph needs none.",
        )

    def _start(self, tag: str, attributes: dict[str, str]) -> None:
        name = tag.rpartition(" ")[2]
        if not self._root:
            if name != "graphml":
                refuse_ending(self._path, f".{name}")
                raise ArgumentError(f"{self._here()}: not GraphML, for it begins with <{name}>.")
            self._root = True
        if self._text is not None:
            self._markup.append(name)
            self._has_markup = True
            if name in _YED_LABELS:
                self._text = []
            elif name == "Label":
                self._caption(attributes.get("Text", ""))
            return
        self._tags.append(name)
        match name:
            case "key":
                self._key, self._default = attributes, None
            case "default" if self._key is not None:
                self._text = []
            case "node" | "edge" | "hyperedge":
                element = _Element(name, self._parser.CurrentLineNumber, attributes)
                if name == "hyperedge":
                    element.error = "there are no relationships between more than two nodes"
                self._open.append(element)
            case "data" if self._open:
                self._data, self._text = attributes.get("key", ""), []
            case "data":
                self._text = []
                self._note("the data of the graph itself is left out")
            case "desc" if self._tags[-2] in ("node", "edge"):
                self._text = []
            case "desc":
                self._note("the <desc> of a graph, key or port is left out")
            case "graph" if attributes.get("edgedefault") == "undirected":
                self._note("undirected edges point from source to target; match them as (a)--(b)")
            case _:
                pass

    def _characters(self, text: str) -> None:
        if self._text is not None:
            self._text.append(text)
            if self._open:
                self._open[-1].characters += len(text)
                if self._open[-1].characters > limits.IMPORT_RECORD_BYTES_MAX:
                    raise LimitError(
                        f"{self._here()}: an element has more than {limits.IMPORT_RECORD_BYTES_MAX:,} characters of "
                        "data.",
                        limit="IMPORT_RECORD_BYTES_MAX",
                        value=limits.IMPORT_RECORD_BYTES_MAX,
                    )

    def _caption(self, text: str) -> None:
        if self._open and (text := text.strip()):
            self._open[-1].captions.append(text)

    def _end(self, tag: str) -> None:
        if self._markup:
            if self._markup.pop() in _YED_LABELS:
                self._caption("".join(self._text or ()))
            return
        self._tags.pop()
        if self._has_markup:
            self._note("markup inside values, such as shapes and positions, is left out")
            self._has_markup, self._data, self._text = False, None, None
            return
        match tag.rpartition(" ")[2]:
            case "key" if self._key is not None:
                self._declare(self._key, self._default)
                self._key = None
            case "default" if self._key is not None:
                self._default, self._text = "".join(self._text or ()), None
            case "data":
                if self._data is not None:
                    self._give(self._open[-1], self._data, "".join(self._text or ()))
                self._data = self._text = None
            case "desc" if self._text is not None:
                self._open[-1].description = "".join(self._text).strip()
                self._text = None
            case "node" | "edge" | "hyperedge" as name:
                element = self._open.pop()
                if ("edge" if name == "hyperedge" else name) == self._kind:
                    self._finish(element)
            case _:
                pass

    def _declare(self, attributes: dict[str, str], default: str | None) -> None:
        identity = attributes.get("id", "")
        name = attributes.get("attr.name") or identity
        element = attributes.get("for", "all")
        if identity in self._keys and element not in ("all", self._kind):
            return  # Gephi and APOC reuse an id for a key of nodes and a key of edges
        parse = key_parser(attributes)
        if parse is None:
            if "attr.memql" in attributes:
                raise ArgumentError(
                    f"{self._here()}: the key `{name}` has an unknown type `{attributes['attr.memql']}`."
                )
            type = attributes.get("attr.list") or attributes.get("attr.type")
            self._note(f"the key `{name}` has the unknown type `{type}` and is read as text")
            parse = str
        value: Value = None
        if default is not None:
            try:
                value = parse(default)
            except (MemoraDBError, ValueError) as error:
                raise ArgumentError(f"{self._here()}: the default of the key `{name}`: {_reason(error)}.") from None
        self._keys[identity] = _Key(name, element, parse, value)

    def _give(self, element: _Element, identity: str, text: str) -> None:
        if element.kind != self._kind or element.error is not None:
            return
        if identity in (_LABEL_KEYS if element.kind == "node" else _TYPE_KEYS):
            element.names = text
            return
        key = self._keys.get(identity)
        if key is None:
            element.error = f"there is no <key> `{identity}`"
            return
        if key.element in ("graph", "port"):
            self._note(f"`{key.name}` belongs to a {key.element} and is left out")
            return
        if (text := self._options.cleaned(text)) is None:
            return
        try:
            value = key.parse(text)
        except (MemoraDBError, ValueError) as error:
            element.error = f"`{key.name}`: {_reason(error)}"
            return
        if value is not None:
            element.properties[key.name] = value

    def _finish(self, element: _Element) -> None:
        caption, *others = list(dict.fromkeys(element.captions)) or [""]
        for name, value in (("label", caption), ("other_labels", others), ("desc", element.description)):
            if value and element.properties.setdefault(name, value) != value:
                element.properties[f"_{name}"] = value
        for identity, key in self._keys.items():
            if key.default is not None and key.element in ("all", element.kind):
                if identity in (_LABEL_KEYS if element.kind == "node" else _TYPE_KEYS):
                    element.names = str(key.default) if element.names is None else element.names
                else:
                    element.properties.setdefault(key.name, key.default)
        if element.kind == "node" and element.error is None:
            try:
                element.labels = _labels(element)
            except (MemoraDBError, ValueError) as error:
                element.error = f"`labels`: {_reason(error)}"
        self.found.append(element)


def _reason(error: Exception) -> str:
    return (error.message if isinstance(error, MemoraDBError) else str(error)).removesuffix(".")
