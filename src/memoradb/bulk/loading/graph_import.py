"""Import a whole graph from a source: commit part by part, skip bad rows, and resume after an interruption.

Progress is stored in a graph *note* (``GraphStore.notes``) by the same transaction as each part, so the two agree after
any crash. The note is named by a hash of the files and options, and records the node ids assigned to each part. A
resumed import re-reads the node files to rebuild its id mapping without creating the nodes again. A finished import
leaves a small note, so resuming it does nothing.

Under a memory limit, a part may take several transactions (see ``fitting``). The note then says how many of its rows
are loaded, so another limit can continue from there.
"""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from functools import reduce
from itertools import chain, islice
from typing import Any, Final

import numpy as np

from memoradb.core import sections
from memoradb.core.array_sets import is_in
from memoradb.core.codec import digest
from memoradb.core.columns import IntArray
from memoradb.core.errors import ArgumentError, ConfigurationError, ConstraintError, EntityNotFound, MemoraDBError
from memoradb.core.serde import encode
from memoradb.storage.engine import Engine
from memoradb.storage.transactions.transaction import Transaction
from memoradb.storage.view import Element

from ..files.addresses import canonical, is_database
from ..files.identity import file_identity
from ..files.urls import is_url
from ..files.versioned.table_files import TableFile
from ..files.workbooks import split_workbook
from ..hints import Use, counted_rows, no_effect
from ..mapping.missing_ends import why_blank
from ..mapping.plan import Entry, ForeignKey
from ..mapping.rows import Counted, NodeRows, RelationshipRows, Source, without
from ..values.bad_row import BadRow
from ..values.choices import Choice
from ..values.ids import ANY_SPACE, IdMap, Keys, NestedKeys, combined, shown, zeros_differ
from .bad_rows import BadRows
from .loader import Groups, Loader, Part
from .storable import storable
from .unindexed import UnindexedValues

NOTE: Final = "import:"
"""Prefix of the names of import notes."""
FILE_NOTE: Final = "imported:"
"""Prefix of the notes that mark a file's content as imported."""
UNFINISHED_NOTE: Final = "importing:"
"""Prefix of the notes that list the hashed paths of an unfinished import's files."""
_SEVERAL: Final = -2
"""Stands in place of a node id for a value that several nodes have."""
_OTHER_FILES: Final = "The files are not those that the interrupted import read."

Report = Callable[[str, float], None] | None
"""A progress callback that takes the current phase and the fraction complete."""


@dataclass(frozen=True, slots=True)
class Imported:
    """The counts of a finished import. ``resumed`` is the number of parts loaded by an earlier attempt."""

    nodes: int
    relationships: int
    bad_rows: int = 0
    resumed: int = 0
    notes: tuple[str, ...] = field(default=(), compare=False)
    """What was detected, guessed or ignored, and which files had been imported before."""
    reasons: tuple[str, ...] = field(default=(), compare=False)
    """Why rows were left out: the file, line and reason of the first row of each kind."""


@dataclass(slots=True)
class _Done:
    """The progress of an import, as stored in its note."""

    parts: list[list[list[int]]] = field(default_factory=list)
    """For each node part in order, the (first id, count) runs of the node ids it was assigned."""
    relationship_parts: int = 0
    nodes: int = 0
    relationships: int = 0
    bad: int = 0
    bad_size: int = 0
    finished: bool = False
    loaded_rows: int = 0
    pending_rows: int = 0
    """If the last part that is counted above is incomplete, its rows that are loaded and those that are not."""
    checksum: str = ""
    """The hash of the rows of these parts, if they come from a database."""
    alternates_entries: bool = False
    """Whether the parts of some entries alternate. Up to 0.9.0, they never did."""

    def note(self) -> list[Any]:
        """Encode the progress as the value of a graph note."""
        parts = [] if self.finished else [list(part) for part in self.parts]
        return [
            parts,
            self.relationship_parts,
            self.nodes,
            self.relationships,
            self.bad,
            self.bad_size,
            self.finished,
            self.loaded_rows,
            self.pending_rows,
            self.checksum,
            self.alternates_entries,
        ]

    def at(self, row: int, count: int) -> _Done:
        """Return the progress with its boundary before one of the ``count`` rows of the last part, or after all."""
        return replace(self, loaded_rows=row, pending_rows=count - row)

    @staticmethod
    def of(note: Any) -> _Done:
        """Decode the value returned by ``note``."""
        return _Done(*note)


def imported_before(engine: Engine, files: Iterable[str]) -> list[str]:
    """Return the files whose rows an earlier import has added."""
    known = engine.snapshot().notes
    return [file for file in files if any(mark in known for mark in _marks_of(file))]


def interrupted_before(engine: Engine, files: Iterable[str]) -> list[str]:
    """Return the files that an import has read which did not finish."""
    return [file for file in files if _unfinished(engine, {_path_hash(canonical(file) if is_database(file) else file)})]


def _unfinished(engine: Engine, paths: set[str]) -> list[str]:
    """Return the names of the notes of the unfinished imports that read a file with one of these hashed paths."""
    notes: Mapping[str, Any] = engine.snapshot().notes
    return [name for name in notes if name.startswith(UNFINISHED_NOTE) and not paths.isdisjoint(notes[name])]


def _path_hash(path: str) -> str:
    return digest(os.fsencode(path if is_url(path) else os.path.abspath(path))).hex()[:16]


def _marks_of(file: str) -> list[str]:
    """Return the names of the notes that record a file. People edit workbooks, so a sheet is also known by name."""
    identities = [[canonical(file)] if is_database(file) else file_identity(file)[1:]]
    if sheet := split_workbook(file):
        identities.append([os.path.basename(sheet[0]), sheet[1]])
    return [FILE_NOTE + digest(encode(_plain(identity))).hex()[:32] for identity in identities]


class GraphImport:
    """One import job. Call ``run`` only once."""

    def __init__(
        self,
        engine: Engine,
        source: Source,
        *,
        bad_rows: BadRows,
        resume: bool | None = None,
        match: Mapping[str, tuple[str, str] | str] | None = None,
        report: Report = None,
        is_dry_run: bool = False,
        checksum: Callable[[], str] = str,
        alternates_entries: bool = False,
    ) -> None:
        """Prepare an import, and look up the progress of any earlier attempt.

        Args:
            engine: the target database.
            source: the input files.
            bad_rows: collects the rows that cannot be loaded.
            resume: after an interrupted attempt, True continues, False starts over and None raises an error.
            match: for each id space, the (label, property) that identifies existing nodes.
            report: the progress callback.
            is_dry_run: whether to read and count all rows without storing any.
            checksum: returns a hash of the rows read so far, for a source whose identity does not cover them.
            alternates_entries: whether the source yields the parts of some entries in turn.
        """
        self._engine = engine
        self._loader = Loader(engine, self._all_key_bytes)
        self._source = source
        self._checksum = checksum
        self._alternates_entries = alternates_entries
        self._bad = bad_rows
        self._report = report
        self._match = {space: _label_and_key(place) for space, place in (match or {}).items()}
        self._spaces: dict[str, IdMap] = {}
        self._other_keys: dict[str, IdMap] = {}
        self._repeated: dict[str, IdMap] = {}
        """Those of the ``_other_keys`` that several nodes have."""
        self._unread_nodes: Iterator[NodeRows] = iter(())
        self._unmapped_keys = 0
        """The keys of the current node part, until they are in the id maps."""
        self._is_dry_run = is_dry_run
        self.counts = Counter[Counted]()
        """The elements that this attempt has loaded."""
        self._name = NOTE + digest(encode(_plain([source.identity(), sorted(self._match.items())]))).hex()[:32]
        self._done = _Done()
        self._bytes = 0
        self._notes: list[str] = []
        self._skipped = Counter[str]()
        """By type, the rows that name no node where the plan expects that."""
        self._unmatched: dict[Entry, None] = {}
        """The entries of a plan file of which some row names no node."""
        self._unindexed = UnindexedValues(engine.snapshot().indexes())
        # Another version of a Delta or Iceberg table may share no file with this one.
        roots = {file.version.root for file in source.files if isinstance(file, TableFile)}
        self._paths = set(map(_path_hash, (*source.files, *roots)))
        self._begin(False if is_dry_run else resume)

    def _begin(self, resume: bool | None) -> None:
        note = self._engine.snapshot().notes.get(self._name)
        if note is None and resume and _unfinished(self._engine, self._paths):
            raise ConfigurationError(
                "The interrupted import had other options or another plan, or its files have changed.",
                hint=_how_to_start_over(),
            )
        if note is None and resume is None and _unfinished(self._engine, self._paths):
            self._notes.append("warning: an interrupted import had loaded some of these rows; they were added again")
        if note is None or resume is False:
            return
        done = _Done.of(note)
        if resume and not done.finished and done.alternates_entries != self._alternates_entries:
            raise ConfigurationError(
                "The import cannot be resumed, since an earlier release loaded its rows in another order.",
                hint=_how_to_start_over(),
            )
        if resume:
            self._check_unchanged(done)
            self._done = done
        elif not done.finished:
            raise ConfigurationError(
                f"An import of these files was interrupted after {done.nodes:,} nodes and {done.relationships:,} "
                "relationships.",
                hint=f"Continue it with {Use('resume', True)}, "
                f"or start over beside what is there with {Use('resume', False)}.",
            )

    def _check_unchanged(self, done: _Done) -> None:
        """Read the parts that were loaded from a database again, and raise an error unless they have the same rows."""
        if not done.checksum:
            return
        parts = chain(self._source.nodes(), self._source.relationships())
        for part in islice(parts, None if done.finished else len(done.parts) + done.relationship_parts):
            self._tell("nodes" if isinstance(part, NodeRows) else "relationships", 0)  # the caller may cancel
        if self._checksum() != done.checksum:
            raise ConfigurationError(
                "The import cannot be resumed, since the database has changed in the rows that were loaded.",
                hint=_how_to_start_over(),
            )

    @property
    def is_resumed(self) -> bool:
        """Before ``run``, whether an earlier attempt has loaded some rows or all."""
        return self._done != _Done()

    def _commit(self, transaction: Transaction, done: _Done) -> None:
        """Commit some rows together with the progress that they make."""
        done = replace(done, checksum=self._checksum(), alternates_entries=self._alternates_entries)
        transaction.view.put_note(self._name, done.note())
        if self._paths and not (self._done.parts or self._done.relationship_parts):
            transaction.view.put_note(UNFINISHED_NOTE + self._name.removeprefix(NOTE), sorted(self._paths))
        transaction.commit()
        self._done = done

    def _remaining(self, count: int) -> range:
        """Return the rows of the current part that are not loaded yet."""
        done = self._done
        if not done.pending_rows:
            return range(count)
        if done.loaded_rows + done.pending_rows != count:
            raise ArgumentError(_OTHER_FILES)
        return range(done.loaded_rows, count)

    def run(self) -> Imported:
        """Load all nodes, then all relationships.

        Raises:
            TooManyBadRows: the tolerance is exceeded. Earlier parts stay loaded.
            ConstraintError: a row violates a constraint.
            ArgumentError, LimitError: a file is damaged or malformed.
            MemoryLimitExceeded: the keys, or what the graph cannot move to files, leave no room for more rows.
        """
        done = self._done
        resumed = len(done.parts) + done.relationship_parts
        if done.finished:
            note = "This import had already finished, so nothing was added"
            return Imported(done.nodes, done.relationships, done.bad, done.relationship_parts, (note,))
        loaded = () if self._is_dry_run else self._source.files
        marks = list(chain.from_iterable(map(_marks_of, loaded)))  # a file may change while it is read
        repeated = imported_before(self._engine, dict.fromkeys(loaded))
        again = [
            f"{file}: already imported before; its rows were added again (to start over, import into a new directory)"
            for file in repeated
        ]
        self._bad.begin(done.bad, done.bad_size)
        try:
            self._unread_nodes = self._source.nodes()
            for number, rows in enumerate(self._unread_nodes):
                self._unmapped_keys = _key_count(rows)
                self._nodes(rows, number)
                self._unmapped_keys = 0
                self._hold_keys()
                self._tell("nodes", rows.bytes)
            skipped = done.relationship_parts - (1 if self._done.pending_rows else 0)
            for number, part in enumerate(self._source.relationships()):
                if number >= skipped:
                    self._relationships(part)
                self._tell("relationships", part.bytes)
            if not self._is_dry_run:
                self._finish(marks)
        finally:
            self._loader.fitting.hold_keys(0)
            self._bad.close()
        done = self._done
        self._engine.settle()
        if not resumed:  # the parts that an earlier attempt loaded may have used them
            for space in sorted(self._match.keys() - self._spaces.keys()):
                self._notes.append(no_effect(Use("match"), f"no relationship refers to the id space `{space}`"))
        for type, count in self._skipped.items():
            self._notes.append(f"`{type}`: `skip_unknown` left out {counted_rows(count)} without a known node")
        if not resumed:
            self._notes += (f"warning: {text}" for text in self.misdirected_links())
        notes = tuple(dict.fromkeys((*self._source.notes, *self._notes, *self._unindexed.notes(), *again)))
        return Imported(done.nodes, done.relationships, done.bad, resumed, notes, self._bad.reasons())

    def misdirected_links(self) -> list[str]:
        """Describe the entries of a plan file that have rows, but none that names its nodes."""
        linked = {counted.entry for counted in self.counts}
        return [
            f"{entry.at}: no row made a link; check the columns, their order, and whether the link needs `to_key`"
            for entry in self._unmatched
            if entry not in linked
        ]

    def _finish(self, marks: list[str]) -> None:
        done = self._done
        done.finished = True
        done.checksum = self._checksum()
        with sections.CRITICAL, self._engine.begin(exclusive=True) as transaction:
            transaction.view.put_note(self._name, done.note())
            for name in _unfinished(self._engine, self._paths):
                transaction.view.put_note(name, None)
            if done.nodes or done.relationships:
                for mark in marks:
                    transaction.view.put_note(mark, True)
            transaction.commit()

    def _count(self, rows: NodeRows | RelationshipRows, choice: Choice) -> None:
        for names, at in choice.groups(rows.count):
            self.counts[Counted(rows.entry, isinstance(rows, NodeRows), names)] += rows.count if at is None else len(at)

    def _tell(self, what: str, bytes: int) -> None:
        self._bytes += bytes
        if self._report is not None:
            self._report(what, min(1.0, self._bytes / self._source.bytes) if self._source.bytes else 1.0)

    # --- nodes

    def _id_maps(self) -> list[IdMap]:
        return [*self._spaces.values(), *self._other_keys.values(), *self._repeated.values()]

    def _hold_keys(self) -> None:
        """Count the id maps towards the memory limit."""
        if not self._is_dry_run:
            self._loader.fitting.hold_keys(sum(ids.memory_bytes for ids in self._id_maps()))

    def _all_key_bytes(self) -> int:
        """Estimate the final size of the id maps. This consumes the remaining node parts, so the import must end."""
        size = sum(ids.memory_bytes for ids in self._id_maps())
        if not (mapped := sum(map(len, self._id_maps()))):
            return size
        unmapped = self._unmapped_keys + sum(map(_key_count, self._unread_nodes))
        return size + size * unmapped // mapped

    def _nodes(self, rows: NodeRows, number: int) -> None:
        """Load what earlier attempts have left of a node part, and map all its external ids to node ids."""
        rows = storable(rows)
        space = self._space(rows.space) if rows.keys is not None else None
        if space is not None and rows.keys is not None:
            named, keys = f" in `{rows.space}`" if rows.space else "", rows.keys
            again = space.repeated(keys).tolist()
            rows = without(rows, {i: f"the id {_shown(keys, i)} is there already{named}" for i in again})
        groups = list(rows.labels.groups(rows.count))
        done = self._done
        is_new = number >= len(done.parts)
        is_incomplete = number == len(done.parts) - 1 and done.pending_rows > 0 and not done.relationship_parts
        if is_new:
            self._take_bad(rows.bad)
        if is_new or is_incomplete:
            self._create_nodes(rows, groups)
            self._unindexed.see(rows)
            self._count(rows, rows.labels)
        if self._is_dry_run:
            ids = np.zeros(rows.count, np.int64)
        else:
            runs = [np.arange(first, first + count) for first, count in self._done.parts[number]]
            ids = np.concatenate(runs or [np.zeros(0, np.int64)])
        if len(ids) != rows.count:
            raise ArgumentError(_OTHER_FILES)

        def in_order_of_ids(keys: Keys) -> Keys:
            order = [np.arange(rows.count) if at is None else at for _, at in groups]
            return keys if len(order) < 2 else keys.take(np.concatenate(order))

        if space is not None and rows.keys is not None:
            space.add(in_order_of_ids(rows.keys), ids)
        for name, properties in rows.other_keys.items():
            if all(key in rows.columns for key in properties):
                parts = [Keys.of_column(rows.columns[key]) for key in properties]
                self._add_other_keys(name, in_order_of_ids(combined(parts)), ids)

    def _add_other_keys(self, space: str, keys: Keys, ids: IntArray) -> None:
        """Map the values of a column that is not the key. A row that lacks one or repeats one is still a node."""
        if isinstance(keys, NestedKeys):  # each item of a list names the node
            ids = ids.take(keys.rows_of_members())
            keys = keys.members
        known, present = self._other_keys.setdefault(space, IdMap()), np.flatnonzero(~keys.blanks())
        if len(repeated := known.repeated(keys.take(present))):
            self._repeated.setdefault(space, IdMap()).add(keys.take(present[repeated]), ids.take(present[repeated]))
            present = np.delete(present, repeated)
        known.add(keys.take(present), ids.take(present))

    def _create_nodes(self, rows: NodeRows, groups: Groups) -> None:
        if self._is_dry_run:
            self._done.nodes += rows.count
            return

        def commit(transaction: Transaction, piece: range, node_ids: list[IntArray]) -> None:
            done = self._done
            earlier = done.parts[:-1] if piece.start else done.parts
            runs = [list(run) for run in done.parts[-1]] if piece.start else []
            for ids in node_ids:
                if runs and sum(runs[-1]) == ids[0]:
                    runs[-1][1] += len(ids)  # the ids are contiguous, so most parts have a single run
                else:
                    runs.append([int(ids[0]), len(ids)])
            done = replace(done, parts=[*earlier, runs], nodes=done.nodes + len(piece))
            self._commit(transaction, done.at(piece.stop, rows.count))

        part = Part(rows.count, groups, rows.columns)
        self._loader.create_nodes(part, self._remaining(rows.count), _PartJournal(rows, commit))

    # --- relationships

    def _relationships(self, rows: RelationshipRows) -> None:
        rows = storable(rows)
        sources, targets = (self._ends(space, keys) for space, keys in (rows.starts, rows.ends))
        self._hold_keys()  # ``match`` may have added some
        if isinstance(rows.entry, Entry) and rows.entry.at and ((sources < 0) | (targets < 0)).any():
            self._unmatched[rows.entry] = None
        skips_start, skips_end = rows.skips_unknown
        if skips_start or skips_end:
            is_skipped = ((sources == -1) & skips_start) | ((targets == -1) & skips_end)
            for names, at in rows.types.take(np.flatnonzero(is_skipped)).groups(int(is_skipped.sum())):
                self._skipped[":".join(names)] += int(is_skipped.sum()) if at is None else len(at)
            known = np.flatnonzero(~is_skipped)
            rows = rows.take(known)
            sources = sources.take(known)
            targets = targets.take(known)
        wrong = (sources < 0) | (targets < 0)
        untyped = [code for code, option in enumerate(rows.types.options) if not option or not option[0]]
        typeless = np.zeros(rows.count, np.bool_)
        if untyped and rows.count:
            codes = np.zeros(rows.count, np.int64) if rows.types.codes is None else rows.types.codes
            typeless = is_in(codes, untyped)
        if wrong.any() or typeless.any():
            left_out = np.flatnonzero(wrong | typeless).tolist()
            good = np.flatnonzero(~(wrong | typeless))
            rows = without(rows, {row: self._why(rows, row, sources, targets) for row in left_out})
            sources, targets = sources.take(good), targets.take(good)
            if isinstance(rows.entry, ForeignKey):
                self._notes.append(
                    "A row whose foreign key names no node keeps its own node, and lacks only that link."
                )
        if not self._done.pending_rows:  # otherwise an earlier attempt has reported them
            self._take_bad(rows.bad)
        self._count(rows, rows.types)
        if self._is_dry_run:
            self._done.relationships += rows.count
            return
        self._create_relationships(rows, sources, targets)
        self._unindexed.see(rows)

    def _create_relationships(self, rows: RelationshipRows, sources: IntArray, targets: IntArray) -> None:
        def commit(transaction: Transaction, piece: range, node_ids: list[IntArray]) -> None:
            done = replace(self._done, relationships=self._done.relationships + len(piece))
            if not piece.start:
                done.relationship_parts += 1
            self._commit(transaction, done.at(piece.stop, rows.count))

        part = Part(rows.count, list(rows.types.groups(rows.count)), rows.columns)
        journal = _PartJournal(rows, commit)
        self._loader.create_relationships(part, sources, targets, self._remaining(rows.count), journal)

    def _ends(self, space: str, keys: Keys) -> IntArray:
        """Return the node id for each key, or else -1 or ``_SEVERAL``."""
        spaces, repeated = self._maps(space), self._repeated.get(space)

        def find(keys: Keys) -> IntArray:
            found = reduce(np.maximum, (ids.find(keys) for ids in spaces))
            return found if repeated is None else np.where(repeated.find(keys) >= 0, _SEVERAL, found)

        found = find(keys)
        if len(missing := np.flatnonzero(found == -1)):
            found[missing] = find(keys.take(missing).respelled())
            if (found[missing] >= 0).any():
                self._notes.append("Ids such as 7.0 and 7 are read as the same node")
        return found

    def _why(self, rows: RelationshipRows, row: int, sources: IntArray, targets: IntArray) -> str:
        sides = (rows.starts, sources, "start"), (rows.ends, targets, "end")
        for (_, keys), found, what in sides:
            if found[row] < 0 and keys.take(np.array([row])).blanks()[0]:
                return why_blank(rows.entry, what)
        for (space, keys), found, what in sides:
            if found[row] == _SEVERAL:
                return f"several nodes have {_shown(keys, row)} in `{space}`, so it does not say which is the {what}"
            if found[row] < 0 and (key := keys.key(row)) is not None:
                where = f" in `{space}`" if space not in ("", ANY_SPACE) else ""
                alike = [one for ids in self._maps(space) if (one := ids.lookalike(key)) is not None]
                cause = f": {zeros_differ(key, alike[0])}" if alike else ""
                return f"there is no node {_shown(keys, row)}{where} for the {what}{cause}"
        return "the type is missing"

    # --- id spaces and bad rows

    def _maps(self, space: str) -> list[IdMap]:
        if space in self._other_keys:
            return [self._other_keys[space]]
        return [IdMap(), *self._spaces.values()] if space == ANY_SPACE else [self._space(space)]

    def _space(self, name: str) -> IdMap:
        """Return the id map of a space, seeding it on first use with the existing nodes selected by ``match``."""
        found = self._spaces.get(name)
        if found is None:
            found = self._spaces[name] = IdMap()
            if name in self._match:
                label, key = self._match[name]
                view = self._engine.snapshot()
                slots = np.asarray(view.nodes_with_label(label).to_array(), np.int64)
                values = view.property(Element.NODE, slots, key)
                nulls = values.nulls()
                if nulls is not None:
                    there = np.flatnonzero(~nulls)
                    slots, values = slots.take(there), values.take(there)
                ids = view.ids(Element.NODE, slots)
                own = np.zeros(len(ids), np.bool_)
                for first, count in chain.from_iterable(self._done.parts):
                    own |= (ids >= first) & (ids < first + count)  # re-added when the files are read
                others = np.flatnonzero(~own)
                keys, ids = Keys.of_column(values.take(others)), ids.take(others)
                again = found.repeated(keys)
                if len(again):
                    raise ArgumentError(
                        f"Several nodes (:{label} {{{key}}}) have the value {_shown(keys, int(again[0]))}, "
                        "so it does not say which one is meant.",
                        hint="Match by a key that is unique.",
                    )
                found.add(keys, ids)
        return found

    def _take_bad(self, bad: list[BadRow]) -> None:
        self._bad.take(sorted(bad, key=lambda row: row.line))
        self._done.bad, self._done.bad_size = self._bad.count, self._bad.size


def _how_to_start_over() -> str:
    return f"Import into a new directory, or start over beside what is there with {Use('resume', False)}."


def _label_and_key(place: tuple[str, str] | str) -> tuple[str, str]:
    match place.split(".", 1) if isinstance(place, str) else place:
        case [str(label), str(key)] if label and key:
            return label, key
        case _:
            raise ConfigurationError(f'A match is "LABEL.PROPERTY" or (label, property), not {place!r}.')


def _key_count(rows: NodeRows) -> int:
    spaces = len(rows.other_keys) + (0 if rows.keys is None else 1)
    return rows.count * spaces


class _PartJournal:
    """The ``Journal`` of one part."""

    def __init__(
        self, rows: NodeRows | RelationshipRows, commit: Callable[[Transaction, range, list[IntArray]], None]
    ) -> None:
        self._rows = rows
        self._commit = commit

    def commit(self, transaction: Transaction, piece: range, node_ids: list[IntArray]) -> None:
        self._commit(transaction, piece, node_ids)

    @contextmanager
    def explaining(self, piece: range) -> Generator[None]:
        """Add the part's file and first line to a ``ConstraintError``."""
        try:
            yield
        except ConstraintError as error:
            if self._rows.count:
                first = self._rows.describe(0, "")
                loaded = f"Only {piece.start:,} rows of this part were" if piece.start else "Nothing of this part was"
                error.hint = (
                    f"It is in the part that begins at {first.file}:{first.line}. {loaded} loaded; the "
                    "parts before it are, and the import can be resumed."
                )
            raise

    def missing_node(self, row: int, id: int) -> MemoraDBError:
        return EntityNotFound("A node of this import was deleted meanwhile.", detail="NodeNotFound")


def _shown(keys: Keys, row: int) -> str:
    return shown(keys.key(row))


def _plain(tree: Any) -> Any:
    """Convert nested tuples to lists, so that they can be encoded."""
    return [_plain(item) for item in tree] if isinstance(tree, (list, tuple)) else tree
