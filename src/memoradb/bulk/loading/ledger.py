"""The record of a source: what its imports have made, and how far an unfinished one has come.

It is JSON in one of the graph's notes, and is committed together with each change, so the two agree after any crash.
Each commit checks that nobody else has replaced it, which keeps two imports of one source apart.

It has runs of ids and names of properties, and a client reaches it through the procedures ``bulk.*``. A data frame that
makes an update is named by its label, or by its type and the labels of its endpoints.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cached_property

import msgspec
from msgspec import Struct, field

from memoradb.core.encoding.codec import digest
from memoradb.core.limits import ORIGIN_TEXT_MAX
from memoradb.core.origin import Origin
from memoradb.core.values import Value
from memoradb.storage.history.edits import IMPORT_TOOL
from memoradb.storage.source_notes import SOURCE_NOTE

from ..values.recorded_types import RecordedType
from .graph import Graph, Writer
from .ownership import Ownership


class Progress(Struct, frozen=True, omit_defaults=True):
    """The parts of a source that are loaded."""

    node_parts: tuple[tuple[tuple[int, int], ...], ...] = ()
    """For each part of nodes, the first id and the length of each run of its nodes, in the order of their creation."""
    relationship_parts: int = 0
    loaded_rows: int = 0
    pending_rows: int = 0
    """If the last of these parts is incomplete, its rows that are loaded and those that are not."""
    checksum: str = ""
    """The hash of the rows of these parts, if they come from a database."""

    @property
    def parts(self) -> int:
        return len(self.node_parts) + self.relationship_parts


class Attempt(Struct, frozen=True, omit_defaults=True):
    """An import that has not finished."""

    fingerprint: str
    """That of the source, or empty if the attempt cannot be continued."""
    made: Ownership = field(default_factory=Ownership)
    progress: Progress = field(default_factory=Progress)
    since: int | None = None
    """A state up to which nobody else has changed what it made; see ``edits_since``."""


class Record(Struct, frozen=True, omit_defaults=True):
    """What is known of a source."""

    name: str
    owned: Ownership = field(default_factory=Ownership)
    fingerprint: str = ""
    checksum: str = ""
    """These identify the data and the plan that were loaded last; see ``Version``."""
    marks: tuple[str, ...] = ()
    types: Mapping[str, RecordedType] = {}
    since: int | None = None
    """The state from which the last import made its last commit."""
    attempt: Attempt | None = None
    is_updating: bool = False
    """Whether an update has committed only a part of its difference."""
    is_partial: bool = False
    """Whether an earlier release has made further elements, which nothing records."""

    @property
    def made(self) -> Ownership:
        """What is owned, and what an unfinished import has added."""
        return self.owned.merged(self.attempt.made) if self.attempt else self.owned


class Ledger:
    """The record of one source, during one import."""

    def __init__(self, graph: Graph, name: str) -> None:
        name = name.encode(errors="backslashreplace").decode()[:ORIGIN_TEXT_MAX]  # a path may have any bytes
        self.graph = graph
        self.origin = Origin(tool=IMPORT_TOOL, reason=name)
        self.notes = graph.notes()
        """The graph's notes before the import."""
        self._note = SOURCE_NOTE + digest(name.encode()).hex()
        self._stored = self.notes.get(self._note)
        self.record = Record(name) if self._stored is None else _decoded(self._stored)
        self.outdated: list[str] = []
        """The notes of an earlier release that the next commit deletes."""

    @cached_property
    def others(self) -> list[Record]:
        """The records of the other sources."""
        names = (name for name in self.notes if name.startswith(SOURCE_NOTE) and name != self._note)
        return [_decoded(self.notes[name]) for name in names]

    def commit(self, writer: Writer, record: Record) -> None:
        """Commit a transaction together with the record that holds after it. An empty one is deleted."""
        stored = None if record == Record(record.name) else msgspec.json.encode(record).decode()
        writer.swap_note(self._note, self._stored, stored)
        for name in self.outdated:
            writer.swap_note(name, self.notes[name], None)
        writer.commit()
        self._stored, self.record, self.outdated = stored, record, []

    def save(self, record: Record) -> None:
        """Commit only a record, if it has changed."""
        if record != self.record:
            with self.graph.begin(self.origin) as writer:
                self.commit(writer, record)


def _decoded(note: Value) -> Record:
    return msgspec.json.decode(str(note), type=Record)
