"""Tell which source an import reads: one that the store knows by its path or its items, or a new one."""

from __future__ import annotations

import os
from collections import defaultdict
from itertools import batched, islice
from pathlib import Path, PurePath
from typing import Any, Final

from memoradb.core.errors import ArgumentError
from memoradb.memory.attribute import HasMemory
from memoradb.memory.graph.membership import short_id
from memoradb.memory.model.paragraphs import DOCUMENT_KINDS
from memoradb.memory.operations.transfer import finish_source, match_sources, source_parts
from memoradb.memory.transfer.declarations import Adopted, Document, Match, Origin

from .advice import Advice, NeedsChoice, Step
from .capturing import find_erased
from .deleted_notes import file_of, is_entry
from .earlier_reading import Form, Forms
from .formats.documents import Reading, digest
from .formats.written_times import ORDERS
from .pairing import ALIKE_MIN, likeness
from .stored_paragraphs import lost_paragraphs, paragraph_of

OPTIONS: Final = ("space", "project", "encoding", "dates", "me", "branches", "keep_secrets")
"""The options that a source keeps."""
SAMPLE_MAX: Final = 1_000
"""Number of items by which a source is recognised."""

RELATED_MIN: Final = 0.25
"""The likeness below which a file is no revision of a source. Unrelated texts share their commonest words."""

_SCOPES: Final = ("space", "project")
"""Another value of these makes another source, unless the caller names the one to read again."""
_LASTING: Final = ("me", "branches")
"""The options whose effect stays if a later import omits them."""
_REREAD: Final = ("me", "encoding", "keep_secrets")
"""The options that can change an item without changing its key."""
_HELD: Final = "UNWIND $keys AS key MATCH (:Memory {key: key}) RETURN count(DISTINCT key)"
_ANY: Final = "MATCH (:Memory) RETURN 1 LIMIT 1"
_NAMESAKE: Final = "earlier uploads of this name with another text, which stay as sources of their own"
_COPY: Final = "earlier imports of this path into another space or project, whose texts stay until you erase them"


class SourceOfImport:
    """The source of one import."""

    def __init__(self, db: HasMemory, reading: Reading, path: Path, shown: Path) -> None:
        """``shown`` is the path that the person gave, of which ``path`` may be a decrypted copy."""
        self._db, self._reading = db, reading
        self._root = reading.uploaded_as or str(path.resolve())
        self.name = _name_of(shown.resolve())
        self._path = None if reading.uploaded_as else _valid(str(shown.resolve()))
        self._is_folder = path.is_dir()
        self._options = {name: getattr(reading, name) for name in OPTIONS if getattr(reading, name)}
        if reading.me:
            self._options["me"] = sorted(reading.me)
        self._origin: Origin | None = None
        self._was_known = False
        self.is_moving = False
        """Whether the store has the items under the keys of an earlier reading."""
        self.is_replaced = False
        """Whether what is read takes the place of all that the source had, as a folder that has moved does."""
        self._located: set[int] = set()
        """Hashes of the keys and spaces of the items. The first document that has one locates it."""
        self._parts: dict[str, str] = {}
        self._input = path
        self._known: list[Match] = db.memory.run(match_sources, {"items": []})
        self._earlier = self._earlier_forms(path, self._known)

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
                self.is_moving = True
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

    @property
    def known_id(self) -> str | None:
        """The id of the source if the store had it before. Without items, only its name or path tells."""
        if self._origin:
            return self._origin["id"] if self._was_known else None
        return min((match.id for match in self._known if self._is_named(match)), default=None)

    def part_at(self, origin: str) -> str:
        """Return the place in the source of the document that is a file."""
        if origin not in self._parts:
            self._parts[origin] = short_id(PurePath(origin.removeprefix(self._root)).parts or self.name)
        return self._parts[origin]

    def part_of(self, record: Adopted) -> str | None:
        """Return the place in the source of a document that was imported earlier, unless it was somewhere else."""
        path = file_of(record, self._root)
        if not f"{path}/".startswith((f"{self._root}/", os.path.join(self._root, ""))):  # archives use slashes
            return None
        if is_entry(record):
            return short_id(record.id)
        return self.part_at(path) if digest(path, self._reading.space) == record.id else None

    def place(self, document: Document) -> None:
        """Give a document of the file that is being read its place in the source, and its items theirs."""
        items: list[Any] = document["items"]
        if document["id"] and document.get("path"):  # its id is that of a path on this machine
            document["part"] = self.part_at(self._reading.origin)
        elif document["id"]:
            document["part"] = short_id(document["id"])
        document["file"] = _valid(self._reading.file) or None
        locations = document["locations"] = {}
        for item in items:
            location, key = item.pop("location", {}), hash((item["key"], item.get("space")))
            if key not in self._located:
                locations[item["key"]] = location
                self._located.add(key)
        if keys := [item["key"] for item in items if item["key"] in self._earlier]:
            document.setdefault("earlier", {}).update({key: self._earlier[key]._asdict() for key in keys})

    def inputs(self, documents: list[Any]) -> dict[str, Any]:
        """Return the input ``source`` of an operation. The first documents decide which source this is."""
        if self._origin is None and any(document["items"] for document in documents):
            self._origin = self._recognise(documents)
        if self._origin is None:
            return {}
        for document in () if self._is_folder else documents:
            if document.get("file") == _valid(self._input.name):  # it may be a copy under another name
                document["file"] = self._origin["name"]
        return {"source": self._origin}

    def _recognise(self, documents: list[Any]) -> Origin:
        sample: list[Any] = []
        outline: list[Any] = []
        for document in documents:
            for item in document["items"][: SAMPLE_MAX - len(sample)]:
                earlier = self._earlier.get(item["key"]) if self.is_moving else None
                key, space = (earlier.key, earlier.space) if earlier else (item["key"], item.get("space"))
                sample.append([key, space, document.get("part")])
                outline.append((document.get("part") or item.get("session") or self.name, len(item["content"])))
        matches: list[Match] = self._db.memory.run(match_sources, {"items": sample})
        same = [match for match in matches if self._is_same(match, sample)]
        if not same:
            same = self._alike([match for match in matches if self._may_be_renamed(match)], documents, len(sample))
        elif self._reading.again:
            self._check_related(same[0], documents, len(sample))
        for match in matches:
            if self._path and match.path == self._path and match not in same and not self._has_same_scope(match):
                self._reading.report.warnings.add(_COPY, match.id)
        name, path = self.name, self._path
        before: dict[str, Any] = {}
        if same:  # all machines choose the least id
            first, *others = sorted(same, key=lambda match: match.id)
            id, removals = first.id, first.removals
            before = next((match.options for match in same if match.options), {})
            self._was_known = True
            if aliases := [match.id for match in others]:
                # Join them first, or a note would take its own memories under another id for those of another note.
                self._db.memory.run(finish_source, {"id": id, "aliases": aliases, "parts": {}, "keys": []})
            if self._reading.again:
                self.is_replaced = True
            elif first.path and self._is_elsewhere(first):  # a copy of it
                name, path = _name_of(Path(first.path)), first.path
            elif self._path:
                self.is_replaced = first.path is not None
            else:  # an upload may be one file of an archive that was imported before
                name = first.name or name
        else:
            self._mention_namesakes(matches)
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

    def _mention_namesakes(self, matches: list[Match]) -> None:
        """Report the uploads of this name. Only the user knows whether a file that is unlike one replaces it."""
        for match in matches:
            if self._path is None and match.size and match.options is not None and self._may_be_renamed(match):
                self._reading.report.warnings.add(_NAMESAKE, self.name, advice=Advice(Step.REPLACE_SOURCE, (match.id,)))

    def _corrects(self, option: str, before: dict[str, Any]) -> bool:
        return option in self._options and self._options[option] != before.get(option)

    def _is_same(self, match: Match, sample: list[Any]) -> bool:
        if self._is_named(match):  # another chat may have been saved over the first
            can_change = self._is_folder or any(part for _, _, part in sample)
            return bool(self._reading.again or can_change or match.shared or not match.size)
        if self._is_elsewhere(match):  # both exist, so unless they are equal they have gone separate ways
            return match.shared == len(sample) >= min(match.size, SAMPLE_MAX)
        return match.shared > 0 and 2 * match.shared >= min(match.size, len(sample))

    def _may_be_renamed(self, match: Match) -> bool:
        """Return whether a source may be this one in other words: its file is gone, or an upload has its name."""
        if match.options is None:  # another machine has read it, and ``_likenesses`` compares the names of its files
            return True
        if not self._has_same_scope(match):
            return False
        if self._path is None:
            return match.path is None and match.name == self.name
        return match.path is not None and not os.path.exists(match.path)

    def _alike(self, matches: list[Match], documents: list[Any], sampled: int) -> list[Match]:
        """Return the source whose paragraphs are most like those of some documents, if any is alike enough."""
        likenesses = self._likenesses(matches, documents, is_whole=sampled < SAMPLE_MAX)
        best = max(matches, key=lambda match: likenesses[match.id], default=None)
        return [best] if best and likenesses[best.id] >= ALIKE_MIN else []

    def _likenesses(self, matches: list[Match], documents: list[Any], is_whole: bool) -> defaultdict[str, float]:
        notes = [document for document in documents if document.get("part") and document.get("kind") in DOCUMENT_KINDS]
        found = defaultdict[str, float](float)
        if not (matches and notes):
            return found
        now = [paragraph_of(item, "", document) for document in notes for item in document["items"]]
        keys = defaultdict[str, dict[str, str]](dict)
        for part in self._db.memory.run(source_parts, {"ids": [match.id for match in matches]}):
            keys[part.source] |= dict.fromkeys(part.keys, part.part)
        parts = {document["part"] for document in notes}
        for match in matches:
            is_foreign = match.options is None and not self._reading.again
            if is_foreign and parts.isdisjoint(keys[match.id].values()):
                continue
            earlier = lost_paragraphs(self._db, keys[match.id], self._reading.space)
            earlier = [one for one in earlier if not is_foreign or one.project == self._reading.project]
            found[match.id] = likeness(earlier, now, is_whole)
        return found

    def _check_related(self, match: Match, documents: list[Any], sampled: int) -> None:
        """Raise ``NeedsChoice`` if what should replace a source has neither its name nor anything that it has."""
        if match.shared or not match.size or self.name == match.name or self.is_moving:
            return
        if self._likenesses([match], documents, is_whole=False)[match.id] >= RELATED_MIN:
            return
        # A newer export may begin with more new conversations than the sample has.
        forms = self._forms(self._input, {}).values() if sampled >= SAMPLE_MAX else ()
        for some in batched(forms, SAMPLE_MAX, strict=False):
            items = [[form.key, form.space, None] for form in some]
            if any(one.shared and one.id == match.id for one in self._db.memory.run(match_sources, {"items": items})):
                return
        raise NeedsChoice(
            f"`{self.name}` shares nothing with the source `{match.name or match.id}`, so nothing was imported.",
            Advice(Step.IMPORT_AS_NEW),
        )

    def _is_elsewhere(self, match: Match) -> bool:
        """Return whether a source is still at another path. An upload never looks at this machine's files."""
        return bool(self._path and match.path and match.path != self._path and os.path.exists(match.path))

    def stored(self, has_memories: bool) -> None:
        """Note that the store has accepted some items."""
        if has_memories and self._origin and self._origin["id"] not in self._reading.report.sources:
            self._reading.report.sources.append(self._origin["id"])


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
