"""Keep the mapped parts of small tables with nested arrays, which are dear to parse.

An import reads a table up to four times: to merge and to load, in the check of its links and again for good.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any, Final

from .mapper import map_tables, runs_of
from .mappings import Mapping

SIZE_MAX: Final = 1 << 26
"""The bytes of source whose parts are kept, counted once for each mapping. The parts take about twice as much."""


class PartCache:
    """Gives what ``map_tables`` gives. Past its size, a table is simply read again."""

    def __init__(self, mappings: Sequence[Mapping]) -> None:
        self._nested = {mapping.table for mapping in mappings if mapping.array and mapping.table.shares_parsing}
        self._parts: dict[tuple[Mapping, ...], list[tuple[Any, Any]]] = {}
        self._free = SIZE_MAX

    def map_tables[M: Mapping](self, mappings: Sequence[M]) -> Iterator[tuple[M, Any]]:
        """Yield each part of nodes or relationships with its mapping."""
        for run in map(tuple, runs_of(mappings)):
            size = run[0].table.size * len(run)
            if run not in self._parts and run[0].table in self._nested and size <= self._free:
                self._parts[run] = list(map_tables(run))
                self._free -= size
            if run not in self._parts:
                yield from map_tables(run)
                continue
            for mapping, rows in self._parts[run]:
                yield mapping, replace(rows, columns=dict(rows.columns))  # the later steps change their copy
