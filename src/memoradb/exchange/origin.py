"""Tell which source an import reads: one that the store knows by its path or its items, or a new one."""

from __future__ import annotations

import os
from itertools import islice
from pathlib import Path, PurePath
from typing import Any, Final

from memoradb.core.errors import ArgumentError
from memoradb.memory.attribute import HasMemory
from memoradb.memory.graph.membership import short_id
from memoradb.memory.operations.transfer import finish_source, match_sources
from memoradb.memory.transfer.declarations import Document, Match, Origin

from .capturing import find_erased
from .earlier_reading import Form, Forms
from .formats.documents import Reading
from .formats.written_times import ORDERS

OPTIONS: Final = ("space", "project", "encoding", "dates", "me", "branches", "keep_secrets")
"""The options that a source keeps."""
SAMPLE_MAX: Final = 1_000
"""Number of items by which a source is recognised."""

_SCOPES: Final = ("space", "project")
"""Another value of these makes another source, unless the caller names the one to read again."""
_LASTING: Final = ("me", "branches")
"""The options whose effect stays if a later import omits them."""
_REREAD: Final = ("me", "encoding", "keep_secrets")
"""The options that can change an item without changing its key."""
_HELD: Final = "UNWIND $keys AS key MATCH (:Memory {key: key}) RETURN count(DISTINCT key)"
_ANY: Final = "MATCH (:Memory) RETURN 1 LIMIT 1"
_COPY: Final = "earlier imports of this path into another space or project, whose texts stay until you erase them"


class SourceOfImport:
    """The source of one import."""

    def __init__(self, db: HasMemory, reading: Reading, path: Path, shown: Path) -> None:
        """``shown`` is the path that the person gave, of which ``path`` may be a decrypted copy."""
        self._db, self._reading = db, reading
        self._root = reading.uploaded_as or str(path.resolve())
        self._name = _name_of(shown.resolve())
        self._path = None if reading.uploaded_as else _valid(str(shown.resolve()))
        self._is_folder = path.is_dir()
        self._options = {name: getattr(reading, name) for name in OPTIONS if getattr(reading, name)}
        if reading.me:
            self._options["me"] = sorted(reading.me)
        self._origin: Origin | None = None
        self._was_known = False
        self._is_moving = False
        """Whether the store has the items under the keys of an earlier reading."""
        self._parts: dict[str, Any] = {}
        """The time of the revision of each stored document that can change."""
        self._keys: set[str] = set()
        self._earlier = self._earlier_forms(path, db.memory.run(match_sources, {"items": []}))

    @property
    def id(self) -> str | None:
        """The source's id, once something was stored."""
        return self._origin["id"] if self._origin else None

    def _is_named(self, match: Match) -> bool:
        """Return whether the caller means a source, by its id or by its path."""
        if self._reading.again:
            return match.id == self._reading.again
        return bool(self._path) and match.path == self._path and self._has_same_scope(match)

    def _has_same_scope(self, match: Match) -> bool:
        return all((match.options or {}).get(name) == self._options.get(name) for name in _SCOPES)

    def _earlier_forms(self, path: Path, known: list[Match]) -> dict[str, Form]:
        """Return what the store has of these items under other keys, because it read them with other options."""
        recorded: list[dict[str, Any]] = []
        for match in known:
            if self._is_named(match) and match.options is not None:
                recorded.append({name: match.options.get(name) for name in (*_SCOPES, "encoding", "dates")})
        rivals = list(recorded)
        if self._reading.again and not recorded:  # of another machine or release
            spaces = {source.space for source in self._db.memory.sources() if source.id == self._reading.again}
            rivals += ({"space": space, "project": None} for space in spaces)
        if not recorded and self._reading.encoding:
            rivals.append({"encoding": None})
        if self._reading.dates:  # an upload, another machine or an earlier release may have used any order
            rivals += ({"dates": order} for order in ORDERS)
        rivals = [rival for rival in rivals if any(self._options.get(name) != rival[name] for name in rival)]
        if not rivals or not self._db.execute(_ANY).rows:
            return {}
        present = self._forms(path, {})
        gone: dict[str, Form] = {}
        for rival in rivals:
            earlier = present.replacing(self._forms(path, rival))
            keys = [form.key for form in islice(earlier.values(), SAMPLE_MAX)]
            ((held,),) = self._db.execute(_HELD, {"keys": keys}).rows
            # Under guessed options a few keys meet by chance, as a greeting on 2 March and one on 3 February do.
            if held and (2 * held >= len(keys) or rival in recorded):
                self._is_moving = True
                return earlier
            if not held:
                gone = gone or earlier
        return gone if find_erased(self._db, []).has_erased else {}  # the marks may be those of that reading

    def _forms(self, path: Path, options: dict[str, Any]) -> Forms:
        reading = Reading(**self._options | options)
        if options:  # up to 0.9.0, a file that was not Unicode was stored as Windows-1252 unless an encoding was named
            reading.encoding = reading.encoding or "cp1252"
        reading.uploaded_as, reading.has_folder = self._reading.uploaded_as, self._reading.has_folder
        return Forms(path, reading)

    def place(self, document: Document) -> None:
        """Give a document of the file that is being read its place in the source, and its items' earlier forms."""
        items: list[Any] = document["items"]
        if document["id"] and document.get("path"):  # its id is that of a path on this machine
            inside = PurePath(self._reading.origin.removeprefix(self._root)).parts
            document["part"] = short_id(inside or self._name)
        elif document["id"]:
            document["part"] = short_id(document["id"])
        if keys := [item["key"] for item in items if item["key"] in self._earlier]:
            document.setdefault("earlier", {}).update({key: self._earlier[key]._asdict() for key in keys})

    def inputs(self, documents: list[Any]) -> dict[str, Any]:
        """Return the input ``source`` of an operation. The first documents decide which source this is."""
        if self._origin is None and any(document["items"] for document in documents):
            self._origin = self._recognise(documents)
        return {"source": self._origin} if self._origin else {}

    def _recognise(self, documents: list[Any]) -> Origin:
        sample: list[Any] = []
        outline: list[Any] = []
        for document in documents:
            for item in document["items"][: SAMPLE_MAX - len(sample)]:
                earlier = self._earlier.get(item["key"]) if self._is_moving else None
                key, space = (earlier.key, earlier.space) if earlier else (item["key"], item.get("space"))
                sample.append([key, space, document.get("part")])
                outline.append((document.get("part") or item.get("session") or self._name, len(item["content"])))
        matches: list[Match] = self._db.memory.run(match_sources, {"items": sample})
        same = [match for match in matches if self._is_same(match, sample)]
        for match in matches:
            if self._path and match.path == self._path and match not in same and not self._has_same_scope(match):
                self._reading.report.warnings.add(_COPY, match.id)
        name, path = self._name, self._path
        before: dict[str, Any] = {}
        if same:  # all machines choose the least id
            first, *others = sorted(same, key=lambda match: match.id)
            id, removals = first.id, first.removals
            before = next((match.options for match in same if match.options), {})
            self._was_known = True
            if aliases := [match.id for match in others]:
                # Join them first, or a note would take its own memories under another id for those of another note.
                self._db.memory.run(finish_source, {"id": id, "aliases": aliases, "parts": {}, "keys": []})
            if first.path and self._is_elsewhere(first) and not self._reading.again:  # a copy of it
                name, path = _name_of(Path(first.path)), first.path
        else:
            # Two machines give one source the same id, which tells nothing of words that may be erased later.
            id, removals = short_id(outline, *map(self._options.get, _SCOPES)), 0
            while any(match.id == id for match in matches):
                id = short_id(id)
        return Origin(
            id=id,
            name=name,
            path=path,
            options={name: before[name] for name in _LASTING if name in before} | self._options,
            has_new_options=bool(same) and any(self._corrects(name, before) for name in _REREAD),
            removals=removals,
            with_erased=self._reading.erased,
        )

    def _corrects(self, option: str, before: dict[str, Any]) -> bool:
        return option in self._options and self._options[option] != before.get(option)

    def _is_same(self, match: Match, sample: list[Any]) -> bool:
        if self._is_named(match):  # another chat may have been saved over the first
            can_change = self._is_folder or any(part for _, _, part in sample)
            return bool(self._reading.again or can_change or match.shared or not match.size)
        if self._is_elsewhere(match):  # both exist, so unless they are equal they have gone separate ways
            return match.shared == len(sample) >= min(match.size, SAMPLE_MAX)
        return match.shared > 0 and 2 * match.shared >= min(match.size, len(sample))

    def _is_elsewhere(self, match: Match) -> bool:
        """Return whether a source is still at another path. An upload never looks at this machine's files."""
        return bool(self._path and match.path and match.path != self._path and os.path.exists(match.path))

    def stored(self, documents: list[Any], has_memories: bool) -> None:
        """Note that the store has accepted some documents."""
        if has_memories and self._origin and self._origin["id"] not in self._reading.report.sources:
            self._reading.report.sources.append(self._origin["id"])
        for document in documents if self._was_known else ():
            if part := document.get("part"):
                self._parts[part] = document["revised"]
                self._keys.update(item["key"] for item in document["items"])

    def finish(self) -> None:
        """End what the documents have lost since they were read at another path, or on another machine."""
        if self._origin and self._parts and not self._reading.report.failed:  # what was not read is not lost
            given = {"id": self._origin["id"], "aliases": [], "parts": self._parts, "keys": sorted(self._keys)}
            self._reading.report.memories["ended"] += self._db.memory.run(finish_source, given).ended


def read_again(db: HasMemory, reading: Reading, path: Path | None) -> Path:
    """Complete a reading with the options of the source that it names in ``again``, and return the path to read."""
    from memoradb.memory.transfer.sources import choose  # loads the engine, which a client does not need otherwise

    source = choose(db.memory.sources(), reading.again or "")
    reading.again = source.id
    options = source.options if source.at else {"space": source.space}
    for name in options.keys() & OPTIONS:
        if not getattr(reading, name):
            setattr(reading, name, options[name])
    if path is not None:
        return path
    if source.path is None or not os.path.exists(source.path):
        problem = f"is no longer at {source.path}" if source.path else "has no known path on this machine"
        raise ArgumentError(f"`{source.name}` {problem}.", hint="Give its path too.")
    return Path(source.path)


def _name_of(path: Path) -> str:
    return _valid(f"commits of {path.parent.name}" if path.name == ".git" else path.name)


def _valid(name: str) -> str:
    """Return a file's name as text that a store accepts, whatever its bytes."""
    return name.encode(errors="replace").decode()
