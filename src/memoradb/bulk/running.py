"""Run an import from a source: count it, add it or update by it; report its plan, save that, and index its keys."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

from memoradb.core.errors import ConfigurationError, MemQLError
from memoradb.storage.view import Element

from .hints import Use, counted, no_effect
from .import_options import Run
from .loading.appending import Appending, SourceChanged
from .loading.bad_rows import BadRows
from .loading.endpoint_keys import NodeKey
from .loading.graph import Graph
from .loading.graph_import import GraphImport, Imported, Sink
from .loading.ledger import Attempt, Ledger, Record
from .loading.updating.counts import Updated
from .loading.versions import Loaded, Version
from .loading.whole import all_or_nothing, attempt_to_continue, finished, is_loaded, take_back
from .mapping import plan_report
from .mapping.conversion import Converted
from .mapping.rows import Source
from .sources.tables import TableSource
from .values.options import ValueOptions
from .values.recorded_types import RecordedTypes


class Input(NamedTuple):
    """What an import reads."""

    source: Source
    options: ValueOptions
    """The options that remain for ``conversion``."""
    tables: TableSource | None = None
    """The part of the source that a plan describes."""
    has_graphs: bool = True
    """Whether some files hold a graph, which no plan describes."""
    unique_keys: Sequence[tuple[str, str]] = ()
    """The label and property of each key that gets a constraint."""

    @property
    def has_header(self) -> bool:
        """Whether all files name their columns."""
        return not self.has_graphs and self.tables is not None and self.tables.reader.has_header

    @staticmethod
    def of_tables(source: TableSource) -> Input:
        """Return the input that is only tables."""
        return Input(source, source.reader.remaining_options, source, has_graphs=False)


def run_import(graph: Graph, open_input: Callable[[RecordedTypes], Input], run: Run) -> Imported:
    """Open an input with the types that its source has had, and load it or only count it."""
    following = run.following
    ledger = Ledger(graph, following.name) if following.name else None
    types = RecordedTypes(ledger.record.types if ledger and following.update else None, following.retype)
    input = open_input(types)
    if run.save_plan is not None:
        from .mapping.plan_file import check_new  # an import without a plan file does not load the reader of TOML

        check_new(os.fspath(run.save_plan))
        if input.has_graphs:
            raise ConfigurationError("These files hold a graph, so there is no plan to save. Plans are for tables.")
    running = _Running(graph, input, run, types)
    if run.is_dry and not following.update:
        return running.reported(running.job().run(Sink()))
    version = running.version()
    ledger = ledger or Ledger(graph, f"a data frame ({version.fingerprint})")
    done = running.update(ledger, version) if following.update else running.add(ledger, version)
    if done is None:
        return Imported(0, 0, notes=(f"{following.name} is imported already, so nothing was added",))
    return running.reported(done)


class _Running:
    """One call of an import method."""

    def __init__(self, graph: Graph, input: Input, run: Run, types: RecordedTypes) -> None:
        self._graph, self._input, self._run, self._types = graph, input, run, types
        self._tables = tables = input.tables
        self._source = Converted(input.source, input.options, types)
        self._checksum = tables.reader.checksum if tables else str
        self._job: GraphImport | None = None

    def version(self) -> Version:
        source, match = self._source, self._run.match or {}
        opened = self._tables.opened if self._tables else []
        uses = [Loaded([one for one in group.files if isinstance(one, str)], group.names) for group, _ in opened]
        if self._input.has_graphs:
            uses += (Loaded([file]) for file in source.files)
        places = sorted(
            (space, place.split(".", 1) if isinstance(place, str) else place) for space, place in match.items()
        )
        return Version([source.identity(), places], source.files, uses)

    def job(self, is_silent: bool = False) -> GraphImport:
        """Return a new reading of the source. One that ``is_silent`` tolerates and reports no bad rows."""
        run = self._run
        tolerance = sys.maxsize if run.is_dry or is_silent else run.bad_tolerance
        hints = self._tables.key_hints if self._tables else ()
        bad_rows = BadRows(None if is_silent else run.bad_rows, tolerance, self._source.files, hints)
        self._job = GraphImport(self._graph, self._source, bad_rows, run.match, run.progress)
        return self._job

    def _read_checksum(self) -> str:
        self.job(is_silent=True).run(Sink())
        return self._checksum()

    def add(self, ledger: Ledger, version: Version) -> Imported | None:
        """Add the rows, or return None if the graph has them already."""
        following = self._run.following
        self.job()  # a wrong option is the better message
        has_old_order = not (self._tables and self._tables.alternates_entries)
        attempt = attempt_to_continue(ledger, version, self._run.resume is not False, has_old_order)
        if not attempt.progress.parts and following.name and not following.append:
            if is_loaded(ledger, version, self._read_checksum):
                return None
        with all_or_nothing(ledger):
            with suppress(SourceChanged):
                return self._append(ledger, version, attempt)
            take_back(ledger)
            return self._append(ledger, version, Attempt(version.fingerprint))

    def _append(self, ledger: Ledger, version: Version, attempt: Attempt) -> Imported:
        following, job = self._run.following, self.job()
        sink = Appending(ledger, attempt, self._graph.fitting(job.all_key_bytes), self._checksum)
        if following.update:
            from .loading.updating.nodes import require_key

            sink.check = require_key
        elif following.name and not following.append and not ledger.record.is_partial:
            sink.check = sink.refuse_known_keys
        done = job.run(sink)
        sink.check_complete()
        version.check_unchanged()
        self._create_constraints()
        record = finished(ledger, version, self._checksum(), self._types.chosen)
        ledger.save(record if following.name else Record(record.name))
        self._graph.settle()
        if not (parts := attempt.progress.parts):
            return done
        note = f"An unfinished import had loaded {counted(parts, 'part')}, and was continued"
        return replace(done, resumed=parts, notes=(note, *done.notes))

    def _create_constraints(self) -> None:
        for key in self._input.unique_keys:
            self._graph.create_constraint(NodeKey(*key))

    def _has_nothing_to_compare(self, record: Record, version: Version) -> bool:
        """Return whether an update can add its rows as it reads them, so that they need not wait in memory."""
        if self._run.is_dry or record.owned.groups or record.is_updating:
            return False
        if (attempt := record.attempt) is None:
            return not self._graph.node_count()
        goes_on = attempt.fingerprint == version.fingerprint and not attempt.progress.checksum
        return (
            goes_on
            and self._run.resume is not False
            and self._graph.node_count() == len(attempt.made.ids(Element.NODE))
        )

    def update(self, ledger: Ledger, version: Version) -> Imported:
        """Make the graph equal the source."""
        from .loading.updating.update import Update

        run = self._run
        if self._has_nothing_to_compare(ledger.record, version) and (added := self.add(ledger, version)) is not None:
            return replace(added, update=Updated())
        job = self.job()
        update = Update(ledger, run.following, self._graph.fitting(job.all_key_bytes), self._input.has_header)
        done = job.run(update)
        version.check_unchanged()
        tables = self._tables
        update.finish(inferred=None if tables is None or tables.has_given_plan else tables.plan)
        counts = update.counts(run.is_dry)
        if run.is_dry:
            update.notes += (f"warning: {error.message} {error.hint}" for error in update.objections)
        else:
            with all_or_nothing(ledger, takes_back=False):
                update.commit(version, self._checksum(), self._types.chosen)
            self._create_constraints()
        nodes, relationships = update.added(Element.NODE), update.added(Element.RELATIONSHIP)
        return replace(
            done, nodes=nodes, relationships=relationships, notes=(*done.notes, *update.notes), update=counts
        )

    def reported(self, done: Imported) -> Imported:
        """Add the plan to the notes, and save it or index its keys."""
        run, tables = self._run, self._tables
        notes = [*run.notes, *done.notes]
        if tables is not None and self._job is not None:
            plan, counts = tables.plan, self._job.counts
            plan.index |= run.save_plan is not None
            has_remarks = plan.foreign_keys or plan.doubts or plan.unlinked
            if len(plan.tables) > 1 or tables.has_guessed or has_remarks or run.is_dry:
                notes = [*plan_report.report(plan, counts, run.is_dry), *notes]
            if run.save_plan is not None:
                from .mapping.plan_file import save

                save(plan, os.fspath(run.save_plan), plan_report.totals(plan, counts))
            elif unindexed := self._graph.unindexed([NodeKey(*key) for key in tables.stored_keys()]):
                notes += self._index(unindexed, plan.index)
        if run.is_dry and done.bad_rows > run.bad_tolerance:
            option = Use("bad_tolerance")
            notes.append(
                f"warning: the import would stop, since it tolerates {run.bad_tolerance:,} bad rows; see {option}"
            )
        return replace(done, notes=tuple(notes))

    def _index(self, keys: Sequence[NodeKey], is_wanted: bool) -> list[str]:
        """Index some keys if that is wanted, and return the notes. These are no constraints, so ``append`` works."""
        notes: list[str] = []
        if not is_wanted:
            indexing = Use("index", True)
            notes.append(
                f"The keys have no index. To look nodes up quickly, import with {indexing}, or use CREATE INDEX."
            )
        elif not self._run.is_dry:
            try:
                self._graph.create_indexes(keys)
            except MemQLError as error:  # the rows are in, although the caller may not change the schema
                notes.append(no_effect(Use("index", True), error.message))
        return notes
