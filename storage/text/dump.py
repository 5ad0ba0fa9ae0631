"""The sections of a full-text index in a checkpoint.

    text/index-2                the head: the dead rows, the groups, and which of the following sections there are
    text/index-2-5              a segment of terms, with its rows' columns
    text/index-2-written-0-3    a segment of the first stream of written words
    nodes/index-rows-2-0        the first chunk of the rows' columns, which is derived; see ``rows``

Until rows are dropped, segments are numbered in their order, and have the row numbers that they were written with.
The head then only counts them. Otherwise it lists their names under other keys, and each segment begins where the one
before it ends. A release up to 0.7.0 finds no analyzer in such a head, and so builds the index again from the texts.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import chain
from typing import Any

import numpy as np
from msgspec import Struct

from ..disk.section import Section, consecutive
from ..merge_policy import ENTRIES
from .segment import Numbers
from .stream import first_rows


class Dump(Struct, frozen=True):
    """The sections of a table."""

    head: Section
    terms: list[Section]
    written: list[list[Section]]
    """The sections of each stream of written words. There is no stream if the checkpoint lacks these words."""
    chunks: list[Section]
    """The first chunks of the rows, if any."""

    @staticmethod
    def of(
        prefix: str,
        arrays: Mapping[str, Numbers],
        origin: str,
        terms: list[Section],
        written: list[list[Section]],
        chunks: list[Section],
    ) -> Dump:
        """Describe segments in a head that has these ``arrays``. ``origin`` identifies the analyzer."""
        names = [[section.name for section in stream] for stream in (terms, *written)]
        metadata: dict[str, Any] = {"words": origin, "segments": len(terms)}
        if written:
            metadata["written"] = list(map(len, written))
        if names != _counted_names(prefix, metadata) or _has_moved(terms) or _has_moved([*chain(*written)]):
            metadata = {"analyzer": origin, "streams": names}
        return Dump(Section(prefix, arrays, metadata), terms, written, chunks)

    @staticmethod
    def among(sections: Mapping[str, Section], prefix: str) -> Dump | None:
        """Find a table among the sections of a checkpoint, or return None if it must be built again."""
        if (head := sections.get(prefix)) is None:
            return None
        names = head.metadata.get("streams")
        if names is None:
            names = _counted_names(prefix, head.metadata)
        elif not all(map(sections.__contains__, chain(*names))):
            return None  # an earlier release has copied the head without the segments
        terms, *written = ([sections[name] for name in stream] for stream in names)
        return Dump(head, terms, written, consecutive(sections, chunks_prefix(prefix)))

    @property
    def origin(self) -> str | None:
        """What identifies the analyzer that made the terms."""
        return self.head.metadata.get("analyzer", self.head.metadata.get("words"))

    def has_wasteful_segment(self) -> bool:
        """Return whether some segment is worth rewriting, without reading the segments."""
        if not self.terms:
            return False
        bounds = first_rows(self.terms)
        dead = np.diff(np.sort(self.head.arrays["dead"]).searchsorted(bounds))
        return any(map(ENTRIES.is_wasteful, np.diff(bounds) - dead, dead))

    def sections(self) -> list[Section]:
        """Return all sections."""
        return [*self.terms, *chain(*self.written), self.head, *self.chunks]


def chunks_prefix(prefix: str) -> str:
    """Return how the names of an index's chunks begin, given the name of its head.

    >>> chunks_prefix("text/index-2")
    'nodes/index-rows-2'
    """
    return f"nodes/index-rows-{prefix.rpartition('-')[2]}"


def _counted_names(prefix: str, metadata: Mapping[str, Any]) -> list[list[str]]:
    """Return the names of the sections of each stream, for a head that only counts them."""
    names = [[f"{prefix}-{number}" for number in range(metadata.get("segments", 0))]]
    for stream, count in enumerate(metadata.get("written", ())):
        names.append([f"{prefix}-written-{stream}-{number}" for number in range(count)])
    return names


def _has_moved(sections: Sequence[Section]) -> bool:
    return [section.metadata["first"] for section in sections] != first_rows(sections)[:-1]
