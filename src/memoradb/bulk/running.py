"""Run an import from a source: load it or only count it, report its plan, save that, and index its keys."""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from memoradb.core import sections
from memoradb.core.errors import ConfigurationError
from memoradb.storage.engine import Engine
from memoradb.storage.view import Element, IndexDefinition, IndexKind

from .hints import Use
from .import_options import Run
from .link_check import check_links
from .loading.bad_rows import BadRows
from .loading.engine_target import EngineTarget
from .loading.graph_import import GraphImport, Imported
from .mapping import plan_report
from .mapping.conversion import Converted
from .mapping.rows import Source
from .sources.tables import TableSource
from .values.options import ValueOptions

_INDEX_SECONDS: Final = 3_600.0
"""How long an import waits for its indexes. A longer build goes on in the background."""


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

    @staticmethod
    def of_tables(source: TableSource) -> Input:
        """Return the input that is only tables."""
        return Input(source, source.reader.remaining_options, source, has_graphs=False)


def run_import(engine: Engine, input: Input, run: Run) -> Imported:
    """Load an input, or only count it."""
    source, linked = input.source, input.tables
    if run.save_plan is not None:
        from .mapping.plan_file import check_new  # an import without a plan file does not load the reader of TOML

        check_new(os.fspath(run.save_plan))
        if input.has_graphs:
            raise ConfigurationError("These files hold a graph, so there is no plan to save. Plans are for tables.")
    tolerance = sys.maxsize if run.is_dry else run.bad_tolerance
    converted = Converted(source, input.options)
    job = GraphImport(
        engine,
        converted,
        bad_rows=BadRows(run.bad_rows, tolerance, source.files, linked.key_hints if linked else ()),
        resume=run.resume,
        match=run.match,
        report=run.progress,
        is_dry_run=run.is_dry,
        checksum=linked.reader.checksum if linked else str,
        alternates_entries=linked is not None and linked.alternates_entries,
    )
    if linked is not None and not (run.is_dry or job.is_resumed):
        check_links(engine, linked, converted, run)
    for label, key in () if run.is_dry else input.unique_keys:
        EngineTarget(engine).create_constraint(label, key)
    done = job.run()
    notes = [*run.notes, *done.notes]
    if linked is not None:
        plan = linked.plan
        plan.index |= run.save_plan is not None
        has_remarks = plan.foreign_keys or plan.doubts or plan.unlinked
        is_obvious = len(plan.tables) < 2 and not (linked.has_guessed or has_remarks or run.is_dry)
        if not (is_obvious or done.resumed):  # an earlier attempt has counted some
            notes = [*plan_report.report(plan, job.counts, run.is_dry), *notes]
        if run.save_plan is not None:
            from .mapping.plan_file import save

            save(plan, os.fspath(run.save_plan), plan_report.totals(plan, job.counts))
        elif plan.index and not run.is_dry:
            _create_indexes(engine, linked.stored_keys())
        elif not plan.index and _unindexed(engine, linked.stored_keys()):
            indexing = Use("index", True)
            notes.append(
                f"The keys have no index. To look nodes up quickly, import with {indexing}, or use CREATE INDEX."
            )
    if run.is_dry and done.bad_rows > run.bad_tolerance:
        option = Use("bad_tolerance")
        notes.append(f"warning: the import would stop, since it tolerates {run.bad_tolerance:,} bad rows; see {option}")
    return replace(done, notes=tuple(notes))


def _unindexed(engine: Engine, keys: Sequence[tuple[str, str]]) -> list[tuple[str, str]]:
    indexes = [index for index in engine.snapshot().indexes() if index.element is Element.NODE]
    known = {(*index.labels, *index.keys) for index in indexes if index.kind is IndexKind.RANGE or index.kind.is_unique}
    return [key for key in keys if key not in known]


def _create_indexes(engine: Engine, keys: Sequence[tuple[str, str]]) -> None:
    """Index some keys. These are no constraints, so the same rows can still be imported again."""
    if not (missing := _unindexed(engine, keys)):
        return
    with sections.CRITICAL, engine.begin(exclusive=True) as transaction:
        taken = {index.name for index in transaction.view.indexes()}
        for label, key in missing:
            name = f"key_{label}_{key}"
            while name in taken:
                name += "_"
            taken.add(name)
            transaction.view.create_index(IndexDefinition(name, IndexKind.RANGE, Element.NODE, (label,), (key,)))
        transaction.commit()
    engine.await_indexes(None, _INDEX_SECONDS)
