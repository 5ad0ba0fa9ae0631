"""Add the rows of a source part by part, and record each commit, so that the import can be continued or taken back.

A continued import reads its source again from the start. It skips the parts that are loaded, and takes the ids of
their nodes from the record.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import contextmanager
from dataclasses import dataclass

import numpy as np
from msgspec.structs import replace

from memoradb.core.columnar.columns import IntArray
from memoradb.core.errors import ArgumentError, ConstraintError, EntityNotFound, MemoraDBError
from memoradb.storage.view import Element

from ..mapping.rows import NodeRows, RelationshipRows
from ..values.ids import shown
from .fitting import Fitting
from .graph import Writer, joined_ids
from .graph_import import Sink
from .key_index import KeyIndex, keys_in
from .ledger import Attempt, Ledger, Progress
from .loader import Loader, Made, Part
from .ownership import Kind, owners
from .refusals import doubling


class SourceChanged(ArgumentError):
    """The parts that an earlier attempt has loaded are no longer those of the source."""


class Appending(Sink):
    """Creates an element for each row."""

    def __init__(self, ledger: Ledger, attempt: Attempt, fitting: Fitting, checksum: Callable[[], str] = str) -> None:
        """``checksum`` returns a hash of the rows read so far, for a source whose fingerprint does not cover them."""
        self._ledger, self._fitting, self._checksum = ledger, fitting, checksum
        self._loader = Loader(ledger.graph, fitting, ledger.origin)
        self.attempt = attempt
        self.own = attempt.made
        self._earlier = attempt.progress
        self._parts_read = 0
        self._known_keys: dict[tuple[str, tuple[str, ...]], KeyIndex] = {}
        self.check: Callable[[NodeRows], None] = lambda rows: None
        """Refuses a part of nodes before it is loaded."""

    def hold_keys(self, size: int) -> None:
        self._fitting.hold_keys(size and size + sum(index.memory_bytes for index in self._known_keys.values()))

    def refuse_known_keys(self, rows: NodeRows) -> None:
        """Raise an error if the graph had a node with the first label and the key of a row."""
        for labels, at in rows.labels.groups(rows.count):
            key = Kind.of(rows, labels).key
            if labels and key and len(index := self._index(labels[0], key)):
                keys = keys_in(rows.columns, key)
                keys = keys if at is None else keys.take(at)
                if len(known := np.flatnonzero(index.find(keys) != -1)):
                    names, value = " + ".join(f"`{name}`" for name in key), shown(keys.key(int(known[0])))
                    raise doubling(f"The graph has a node `{labels[0]}` whose {names} is {value}")

    def _index(self, label: str, key: tuple[str, ...]) -> KeyIndex:
        if (label, key) not in self._known_keys:
            ids = self._ledger.graph.labelled(label)
            others = ids[owners(self.attempt.made.of(Element.NODE), ids) < 0]
            self._known_keys[label, key] = KeyIndex.of(self._ledger.graph, others, key)
        return self._known_keys[label, key]

    def nodes(self, rows: NodeRows) -> IntArray:
        part = Part(rows.count, list(rows.labels.groups(rows.count)), rows.columns)
        if (pending := self._pending(rows.count)) is not None:
            if self._parts_read <= self.attempt.progress.parts and self._earlier.relationship_parts:
                raise _changed()
            self.check(rows)
            self._loader.create_nodes(part, pending, _PartJournal(self, rows))
        parts = self.attempt.progress.node_parts
        runs = parts[self._parts_read - 1] if self._parts_read <= len(parts) else ()
        ids = joined_ids(np.arange(first, first + count) for first, count in runs)
        if len(ids) != rows.count:
            raise _changed()
        if len(part.groups) > 1:
            ids[joined_ids(at for _, at in part.groups if at is not None)] = ids.copy()
        return ids

    def relationships(self, rows: RelationshipRows, starts: IntArray, ends: IntArray) -> None:
        if (pending := self._pending(rows.count)) is not None:
            part = Part(rows.count, list(rows.types.groups(rows.count)), rows.columns)
            self._loader.create_relationships(part, starts, ends, pending, _PartJournal(self, rows))

    def _pending(self, count: int) -> range | None:
        """Begin the next part. Return the rows that are not loaded yet, or None if an earlier attempt loaded all."""
        earlier = self._earlier
        self._parts_read += 1
        if self._parts_read != earlier.parts:
            return range(count) if self._parts_read > earlier.parts else None
        if self._checksum() != earlier.checksum:
            raise _changed()
        if not earlier.pending_rows:
            return None
        if earlier.loaded_rows + earlier.pending_rows != count:
            raise _changed()
        return range(earlier.loaded_rows, count)

    def check_complete(self) -> None:
        """After the last part, raise ``SourceChanged`` if an earlier attempt has loaded more."""
        if self._parts_read < self._earlier.parts:
            raise _changed()

    def commit(self, writer: Writer, rows: NodeRows | RelationshipRows, piece: range, made: list[Made]) -> None:
        """Commit a piece of a part together with the progress that it makes."""
        progress = self.attempt.progress
        if isinstance(rows, NodeRows):
            progress = _with_nodes(progress, joined_ids(one.ids for one in made), is_new_part=not piece.start)
        elif not piece.start:
            progress = replace(progress, relationship_parts=progress.relationship_parts + 1)
        pending = rows.count - piece.stop
        progress = replace(progress, loaded_rows=piece.stop, pending_rows=pending, checksum=self._checksum())
        attempt = extended(self.attempt, writer, [(Kind.of(rows, one.names), one) for one in made])
        attempt = replace(attempt, progress=progress)
        self._ledger.commit(writer, replace(self._ledger.record, attempt=attempt))
        self.attempt = attempt


def extended(attempt: Attempt, writer: Writer, made: list[tuple[Kind, Made]]) -> Attempt:
    """Return an attempt with the elements that a transaction creates."""
    owned = attempt.made
    for kind, (_, ids, properties) in made:
        owned = owned.adding(kind, ids, properties)
    position = writer.position
    is_undisturbed = attempt.since is None or position == attempt.since + 1
    return replace(attempt, made=owned, since=position if is_undisturbed else attempt.since)


def _with_nodes(progress: Progress, ids: IntArray, is_new_part: bool) -> Progress:
    firsts = np.flatnonzero(np.diff(ids, prepend=-2) != 1)
    runs = tuple(zip(ids.take(firsts).tolist(), np.diff(firsts, append=len(ids)).tolist(), strict=True))
    *earlier, last = (*progress.node_parts, ()) if is_new_part else progress.node_parts
    return replace(progress, node_parts=(*earlier, last + runs))


def _changed() -> SourceChanged:
    return SourceChanged("The source has changed in the rows that an unfinished import has loaded.")


@dataclass(frozen=True)
class _PartJournal:
    """The ``Journal`` of one part."""

    appending: Appending
    rows: NodeRows | RelationshipRows

    def commit(self, writer: Writer, piece: range, made: list[Made]) -> None:
        self.appending.commit(writer, self.rows, piece, made)

    @contextmanager
    def explaining(self, piece: range) -> Generator[None]:
        """Add the part's file and first line to a ``ConstraintError``."""
        try:
            yield
        except ConstraintError as error:
            if self.rows.count:
                first = self.rows.describe(0, "")
                error.hint = f"It is in the part that begins at {first.file}:{first.line}."
            raise

    def missing_node(self, row: int, id: int) -> MemoraDBError:
        return EntityNotFound("A node of this import was deleted meanwhile.", detail="NodeNotFound")
