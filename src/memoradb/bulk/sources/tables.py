"""The part of an import ``Source`` that all formats of tables share: it applies a plan, then reads them."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Sequence
from copy import copy
from functools import partial
from itertools import chain, groupby
from typing import Any, Self

import numpy as np

from ..hints import no_effect
from ..mapping.binding import apply, indexed_keys
from ..mapping.header import ARRAY_DELIMITER, Header, Role
from ..mapping.merging import MergedNodes, distinct_links
from ..mapping.plan import TableEntry
from ..mapping.rows import NodeRows, RelationshipRows
from ..planning.edge_lists import endpoint_nodes
from ..planning.links import Links, id_space, unclear_ends
from ..planning.planner import Planning
from ..values.ids import ANY_SPACE, IdMap
from ..values.options import ValueOptions


class LinkedSource(ABC):
    """A set of tables, each of nodes or of relationships."""

    has_graphs = False
    """Whether it also reads files that hold a graph, which no plan describes."""

    def __init__(
        self,
        headers: Sequence[Header],
        links: Links,
        note: Callable[[str], None],
        options: ValueOptions,
        guesses_types: bool = True,
    ) -> None:
        """Complete the headers. ``_parts`` must work by now, since the values decide what the options leave open.

        ``guesses_types`` says whether the nodes of edge lists may store their ids as integers.
        """
        self.key_hints: list[str] = []
        """The notes on default keys that cause bad rows. An import that stops shows them in its error."""
        self.has_guessed = bool(links.undecided)
        """Whether some table was given neither as nodes nor as relationships."""
        self.has_chosen_links = bool(links.plan or links.guesses or links.foreign_keys)
        """Whether a plan or an option asks for links, beyond the tables that hold relationships."""
        self._linking: list[object]
        """What the links add to the identity of the import."""
        if links.plan is None:
            planning = Planning(headers, links, options, self._parts, note)
            self.plan, tables, self.key_hints = planning.plan, planning.tables, planning.key_hints
            self._linking = [*links.identity(), *planning.recognised_types]
        else:
            groups: dict[int, list[Header]] = {}
            for header in headers:
                groups.setdefault(id(header.files), []).append(header)
            self.plan = links.plan
            tables = dict[TableEntry, list[Header]](zip(self.plan.tables, groups.values(), strict=True))
            self._linking = []
        self._headers = apply(self.plan, tables, self._parts)
        if links.plan or links.guesses:
            self._linking.append(self.plan.identity())
        properties = self.plan.value_properties(options.id_property or "id")
        self.keys = indexed_keys(self._headers, properties, options.id_property)
        """The label and property of each key."""
        creating = [header for header in self._headers if any(field.creates_nodes for field in header.all_fields)]
        self._endpoint_nodes = partial(endpoint_nodes, creating, self._parts, properties, guesses_types, note)
        if creating and guesses_types and options.guess_types is False and not options.id_type:
            note("--no-guess-types does not apply to the ids of this edge list; --id-type string stores them as text")
        if options.array_delimiter != ARRAY_DELIMITER and not any(map(_splits_cells, headers)):
            note(no_effect("--array-delimiter", "no header has :LABEL or a list such as `tags:string[]`"))
        for hint in self.key_hints:
            note(hint)

    @property
    def headers(self) -> Sequence[Header]:
        """The completed headers, with one for each foreign key."""
        return self._headers

    def with_headers(self, headers: Sequence[Header]) -> Self:
        """Return a source that reads the same files by other headers."""
        source = copy(self)
        source._headers = list(headers)
        return source

    @abstractmethod
    def _parts(self, header: Header) -> Iterator[Any]:
        """Yield the parts of one file."""

    def checksum(self) -> str:
        """Return a hash of the rows read since ``nodes`` was called, or nothing if ``identity`` covers the rows."""
        return ""

    def nodes(self) -> Iterator[NodeRows]:
        """Yield the node parts."""
        _check_spaces(self._headers, self._node_parts())
        return self._node_parts()

    def _node_parts(self) -> Iterator[NodeRows]:
        headers = [header for header in self._headers if not header.relationships]
        merged: dict[str, MergedNodes] = {}
        for header in headers:
            if not header.mapping.merges:
                yield from self._parts(header)
                continue
            space = id_space(header)
            if space not in merged:
                tables = [other for other in headers if other.mapping.merges and id_space(other) == space]
                merged[space] = MergedNodes(tables, self._parts)
            yield from merged[space].parts(header)
        yield from self._endpoint_nodes()

    def relationships(self) -> Iterator[RelationshipRows]:
        """Yield the relationship parts."""
        headers = [header for header in self._headers if header.relationships]
        for (_, merges), tables in groupby(headers, lambda header: (header.entry, header.mapping.merges)):
            parts = chain.from_iterable(map(self._parts, tables))
            yield from distinct_links(parts) if merges else parts


def _splits_cells(header: Header) -> bool:
    return any(one.array or (one.role is Role.LABEL and "separator" not in one.options) for one in header.fields)


def _check_spaces(headers: Sequence[Header], nodes: Iterable[NodeRows]) -> None:
    """If an end may have any label, read the nodes and raise ``ArgumentError`` if two labels share an id."""
    if not any(one.space == ANY_SPACE for header in headers for one in header.fields):
        return
    spaces: dict[str, IdMap] = {}
    overlapping: list[str] = []
    for rows in nodes:
        if rows.keys is not None:
            for name, ids in spaces.items():
                if name != rows.space and (ids.find(rows.keys) >= 0).any():
                    overlapping += [name, rows.space]
            spaces.setdefault(rows.space, IdMap()).add(rows.keys, np.zeros(rows.count, np.int64))
    if overlapping:
        raise unclear_ends(headers, overlapping)
