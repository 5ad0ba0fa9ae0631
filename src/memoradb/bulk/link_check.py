"""Refuse an import before it writes anything, if its links would exceed the tolerance for bad rows.

Links are loaded last, so such an import would otherwise stop with all of its nodes and half of its relationships. The
check is a dry run of the same loader, which reads only the columns with keys.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence

from memoradb.core.errors import TooManyBadRows
from memoradb.storage.engine import Engine

from .hints import Use
from .import_options import Run
from .loading.bad_rows import BadRows
from .loading.graph_import import GraphImport, Imported
from .mapping.rows import NodeRows, RelationshipRows, Source
from .sources.tables import TableSource


def check_links(engine: Engine, linked: TableSource, whole: Source, run: Run) -> None:
    """Raise ``TooManyBadRows`` if the keys of a source show that it has more bad rows than are tolerated.

    ``whole`` is the source as it would be loaded. It is read only for a refusal, to count and report every bad row.
    """
    if not linked.has_chosen_links or not any(mapping.endpoints for mapping in linked.mappings):
        return
    try:
        _dry_run(engine, linked.keys_only(), BadRows(None, run.bad_tolerance), run).run()
    except TooManyBadRows:
        job = _dry_run(engine, whole, BadRows(run.bad_rows, sys.maxsize, whole.files), run)
        counted = job.run()
        if counted.bad_rows > run.bad_tolerance:
            raise _refusal(counted, run, linked.key_hints or job.misdirected_links()) from None


def _dry_run(engine: Engine, source: Source, bad_rows: BadRows, run: Run) -> GraphImport:
    return GraphImport(engine, _Unidentified(source), bad_rows=bad_rows, match=run.match, is_dry_run=True)


class _Unidentified:
    """A source without its identity, which takes time to compute and only serves to resume."""

    bytes = 0
    files: Sequence[str] = ()
    notes: Sequence[str] = ()

    def __init__(self, source: Source) -> None:
        self._source = source

    def identity(self) -> list[object]:
        return []

    def nodes(self) -> Iterator[NodeRows]:
        return self._source.nodes()

    def relationships(self) -> Iterator[RelationshipRows]:
        return self._source.relationships()


def _refusal(counted: Imported, run: Run, causes: Sequence[str]) -> TooManyBadRows:
    rows = "1 row is" if counted.bad_rows == 1 else f"{counted.bad_rows:,} rows are"
    lines = [f"Nothing was loaded, since {rows} bad and the tolerance is {run.bad_tolerance:,}:", *counted.reasons]
    way = (
        f"To import the rest, add {Use('bad_tolerance', counted.bad_rows)}. "
        "If values that name no node are expected, add `skip_unknown = true` to their link in a saved plan."
    )
    # A wrong key is the better explanation, and a higher tolerance would only hide it.
    return TooManyBadRows("\n  ".join(lines), hint="\n".join(causes) or way)
