"""Load a single table as a source: a file, which is recorded and loaded once, or any table that updates the graph."""

from __future__ import annotations

from collections.abc import Callable, Sequence

import numpy as np
from msgspec.structs import replace

from memoradb.core.columnar.columns import IntArray
from memoradb.core.errors import ConfigurationError, QueryWarning, TypeMismatch
from memoradb.core.warning import warn_caller

from ..mapping.rows import NodeRows, RelationshipRows
from ..values.bad_row import BadRow
from ..values.choices import Choice
from ..values.columns import Columns
from ..values.ids import IdMap, Keys, shown
from .appending import extended
from .following import Following
from .graph import Graph, Writer
from .ledger import Attempt, Ledger
from .loader import Made
from .ownership import Kind
from .storable import storable
from .table_target import Target
from .updating.difference import real_ids
from .updating.update import Update
from .versions import Loaded, Version
from .whole import all_or_nothing, attempt_to_continue, finished, is_loaded


def load_source[T](
    graph: Graph, following: Following, files: Sequence[str], identity: list[object], load: Callable[[Target], T]
) -> T | None:
    """Call ``load`` with the target for a source, unless the graph has it already. ``identity`` is its plan."""
    ledger = Ledger(graph, following.name)
    version = Version(identity, files, [Loaded(files, [str(identity[0])])] if files else [])
    if following.update:
        return load(_Updating(ledger, following, version))
    attempt = attempt_to_continue(ledger, version, may_continue=False, has_old_order=False)
    if not following.append and files and is_loaded(ledger, version, str):
        warn_caller(f"{following.name} is imported already, so nothing was added.", QueryWarning)
        return None
    with all_or_nothing(ledger):
        return load(_Recording(ledger, attempt, version))


class _Recording(Target):
    """Records what it adds. An interrupted load is taken back by the next one, which starts over."""

    def __init__(self, ledger: Ledger, attempt: Attempt, version: Version) -> None:
        super().__init__(ledger.graph, ledger.origin)
        self._ledger, self._attempt, self._version = ledger, attempt, version

    def _commit(self, writer: Writer, made: list[tuple[Kind, Made]]) -> None:
        attempt = extended(self._attempt, writer, made)
        self._ledger.commit(writer, replace(self._ledger.record, attempt=attempt))
        self._attempt = attempt

    def _commit_nodes(self, key: str | None, writer: Writer, made: list[Made]) -> None:
        self._commit(writer, [(Kind(True, one.names, ":".join(one.names), (key,) if key else ()), one) for one in made])

    def _commit_relationships(self, writer: Writer, made: list[Made]) -> None:
        self._commit(writer, [(Kind(False, one.names), one) for one in made])

    def finish(self) -> None:
        self._version.check_unchanged()
        self._ledger.save(finished(self._ledger, self._version, "", {}))
        super().finish()


class _Updating(Target):
    """Passes the parts to an ``Update``."""

    def __init__(self, ledger: Ledger, following: Following, version: Version) -> None:
        super().__init__(ledger.graph)
        self._ledger, self._version = ledger, version
        self._update = Update(ledger, following, ledger.graph.fitting())
        self._keys = IdMap()

    def create_nodes(self, labels: Sequence[str], key: str | None, columns: Columns, rows: range) -> IntArray:
        if key is None:
            raise ConfigurationError("An update finds nodes by their key.", hint="Name its column with `key`.")
        keys = Keys.of_column(columns[key])
        if len(again := self._keys.repeated(keys)):
            first = int(again[0])
            raise ConfigurationError(f"Row {rows[first]}: an earlier row has the key {shown(keys.key(first))} too.")
        self._keys.add(keys, np.zeros(len(rows), np.int64))
        part = NodeRows(
            len(rows), Choice([tuple(labels)]), dict(columns), ":".join(labels), keys, _describing(rows.start)
        )
        part.id_properties = (key,)
        return self._update.nodes(_checked(part))

    def create_relationships(
        self, type: str, from_ids: IntArray, to_ids: IntArray, properties: Columns, first_row: int
    ) -> None:
        starts, ends = ("", Keys(from_ids)), ("", Keys(to_ids))
        part = RelationshipRows(
            len(from_ids), Choice([(type,)]), dict(properties), starts, ends, _describing(first_row)
        )
        self._update.relationships(_checked(part), from_ids, to_ids)

    def finish(self) -> None:
        self._version.check_unchanged()
        self._update.finish()
        counts = self._update.counts(is_dry_run=False)
        with all_or_nothing(self._ledger, takes_back=False):
            self._update.commit(self._version, "", {})
        if counts.stale_vectors:
            warn_caller(f"A text has changed in nodes whose vectors stay ({counts.stale_vectors:,}).", QueryWarning)

    def final_ids(self, ids: IntArray) -> IntArray:
        return real_ids(ids, self._update.difference.created)


def _describing(first_row: int) -> Callable[[int, str], BadRow]:
    return lambda row, reason: BadRow("", first_row + row, reason, "")


def _checked[R: (NodeRows, RelationshipRows)](rows: R) -> R:
    if bad := (rows := storable(rows)).bad:
        raise TypeMismatch(f"Row {bad[0].line}: {bad[0].reason}.")
    return rows
