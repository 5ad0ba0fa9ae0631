"""Run an import from a source: load it or only count it, report its plan, save that, and index its keys."""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from memoradb.core import sections
from memoradb.core.errors import ConfigurationError
from memoradb.storage.engine import Engine
from memoradb.storage.view import Element, IndexDefinition, IndexKind

from .loading.bad_rows import BadRows
from .loading.graph_import import GraphImport, Imported, Report
from .loading.link_check import check_links
from .mapping import plan_report
from .mapping.conversion import Converted
from .mapping.plan import Nodes, Plan, names_in
from .mapping.rows import Source
from .planning.links import Links
from .sources.tables import LinkedSource
from .values.options import ValueOptions

_INDEX_SECONDS: Final = 3_600.0
"""How long an import waits for its indexes. A longer build goes on in the background."""


@dataclass(frozen=True, kw_only=True)
class Run:
    """The arguments of ``Database.import_csv`` that concern the run, and not the graph."""

    bad_rows: str | os.PathLike[str] | None
    bad_tolerance: int
    resume: bool | None
    progress: Report
    dry_run: bool = False
    save_plan: str | os.PathLike[str] | None = None
    match: Mapping[str, tuple[str, str] | str] | None = None
    notes: list[str] = field(default_factory=list)
    """What was found before the source was made."""

    @property
    def is_dry(self) -> bool:
        """Whether nothing is loaded."""
        return self.dry_run or self.save_plan is not None


def run_import(engine: Engine, source: Source, options: ValueOptions, run: Run, has_plan: bool = True) -> Imported:
    """Load a source. Without ``has_plan``, its files say what the graph is."""
    linked = source if isinstance(source, LinkedSource) and has_plan else None
    if run.save_plan is not None:
        from .mapping.plan_file import check_new  # an import without a plan file does not load the reader of TOML

        check_new(os.fspath(run.save_plan))
        if linked is None or linked.has_graphs:
            raise ConfigurationError("These files hold a graph, so there is no plan to save. Plans are for tables.")
    tolerance = sys.maxsize if run.is_dry else run.bad_tolerance
    converted = Converted(source, options)
    job = GraphImport(
        engine,
        converted,
        bad_rows=BadRows(run.bad_rows, tolerance, source.files, linked.key_hints if linked else ()),
        resume=run.resume,
        match=run.match,
        report=run.progress,
        is_dry_run=run.is_dry,
        checksum=linked.checksum if linked else str,
    )
    if linked is not None and not (run.is_dry or job.is_resumed):
        check_links(engine, linked, converted, run)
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
            _create_indexes(engine, linked.keys)
        elif not plan.index and _unindexed(engine, linked.keys):
            notes.append("The keys have no index. To look nodes up quickly, import with --index, or use CREATE INDEX.")
    if run.is_dry and done.bad_rows > run.bad_tolerance:
        notes.append(
            f"warning: the import would stop, since it tolerates {run.bad_tolerance:,} bad rows; see --bad-tolerance"
        )
    return replace(done, notes=tuple(notes))


def source_of(plan: Plan) -> tuple[Source, ValueOptions]:
    """Return the source that a plan describes, and the options that remain for ``conversion``."""
    from .readers.arrow.reader import TableGroup, TableSource
    from .readers.csv.options import CsvOptions
    from .readers.csv.reader import CsvGroup, CsvSource
    from .sources.json import JsonLines

    options, links = plan.settings.options(), Links(plan=plan)
    nodes = [entry for entry in plan.tables if isinstance(entry, Nodes)]
    sides = [[(names_in(entry.label), entry) for entry in nodes], [(names_in(e.type), e) for e in plan.relationships]]
    if isinstance(options, CsvOptions):
        options.check()
        csv = [
            [CsvGroup(entry.files, names, bool(side), options, entry.header) for names, entry in entries]
            for side, entries in enumerate(sides)
        ]
        return CsvSource(csv[0], csv[1], links), options.after_parsing()
    if plan.settings.format == "jsonl":
        json = [[(names, entry.files) for names, entry in entries] for entries in sides]
        return JsonLines([], (), options, plan.settings.encoding, json[0], json[1], links), options
    tables = [
        [TableGroup(entry.files, names, bool(side), options) for names, entry in entries]
        for side, entries in enumerate(sides)
    ]
    return TableSource(tables[0], tables[1], links, options), options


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
