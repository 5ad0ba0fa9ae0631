"""Describe a plan for people, with one line for each label and relationship."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Final

from ..hints import Use
from ..values.ids import ANY_SPACE
from .plan import ColumnNames, Entry, ForeignKey, Nodes, Plan, Relationships, TableEntry, columns_in, names_in
from .rows import Counted

DOUBTS_MAX: Final = 10
"""The most doubts, and the most unlinked columns, that an import reports, unless it is a dry run."""


def by_entry(plan: Plan, counts: Mapping[Counted, int]) -> dict[Entry, list[tuple[tuple[str, ...], int]]]:
    """Return each entry's labels or types with their counts. An entry can have several if a column gives them."""
    found: dict[Entry, list[tuple[tuple[str, ...], int]]] = {}
    new_nodes: dict[tuple[str, ...], Nodes] = {(entry.label,): entry for entry in plan.nodes if not entry.files}
    for counted, count in counts.items():
        if isinstance(entry := counted.entry or new_nodes.get(counted.names), Entry):
            found.setdefault(entry, []).append((counted.names, count))
    return found


def totals(plan: Plan, counts: Mapping[Counted, int]) -> Counter[Entry]:
    """Return the number of elements of each entry."""
    return Counter({entry: sum(count for _, count in found) for entry, found in by_entry(plan, counts).items()})


def report(plan: Plan, counts: Mapping[Counted, int], is_dry_run: bool) -> Iterator[str]:
    """Yield a line for each label and relationship, and then for the links that were not made."""
    found = by_entry(plan, counts)
    kinds = {(counted.entry, counted.names): counted.is_node for counted in counts}
    width = len(f"{max(counts.values(), default=0):,}")
    for entry in (*plan.nodes, *plan.relationships, *plan.foreign_keys):
        name = entry.label if isinstance(entry, Nodes) else entry.type
        for names, count in found.get(entry) or [(names_in(name), 0)]:
            is_node = kinds.get((entry, names), isinstance(entry, Nodes))
            yield f"{count:>{width},}  {_pattern(entry, names, is_node)}  {_origin(entry, plan.index)}"
    doubts = sorted(plan.doubts, key=lambda doubt: not doubt.is_clear)
    shown = doubts if is_dry_run else doubts[:DOUBTS_MAX]
    for doubt in shown:
        pattern = _pattern(doubt.entry, names_in(doubt.entry.type), is_node=False)
        yield f"{'?':>{width}}  {pattern}  {_origin(doubt.entry, False)}: {doubt.evidence}"
    if len(shown) < len(doubts):
        yield f"{'?':>{width}}  and {len(doubts) - len(shown):,} more, which {Use('dry_run', True)} lists"
    unlinked = plan.unlinked if is_dry_run else plan.unlinked[:DOUBTS_MAX]
    for column in unlinked:
        yield f"{'-':>{width}}  {_column(column.column)} of `{column.table}` is not linked: {column.reason}"
    if len(unlinked) < len(plan.unlinked):
        yield f"{'-':>{width}}  and {len(plan.unlinked) - len(unlinked):,} more, which {Use('dry_run', True)} lists"
    if any(column.entry for column in unlinked):
        yield "A saved plan has a line to complete for each such column of nodes."
    if clear := sum(doubt.is_clear for doubt in doubts):
        guessing = Use("guess_links", True)
        yield f"The links with a ? are not made. An import with {guessing} makes the clear ones ({clear:,})."


def _pattern(entry: Entry, names: tuple[str, ...], is_node: bool) -> str:
    if is_node:
        return _node(":".join(names))
    if isinstance(entry, ForeignKey) and entry.reverse:
        return f"{_node(entry.target)}-[:{':'.join(names)}]->{_node(entry.source)}"
    if isinstance(entry, Relationships | ForeignKey):
        return f"{_node(entry.source)}-[:{':'.join(names)}]->{_node(entry.target)}"
    return f"()-[:{':'.join(names)}]->()"


def _node(label: str | None) -> str:
    return f"(:{label})" if label and label != ANY_SPACE else "()"


def _origin(entry: Entry, is_indexed: bool) -> str:
    """Say where the elements of an entry come from."""
    if isinstance(entry, ForeignKey):
        return f"by {_column(entry.column, entry.target_key)}"
    assert isinstance(entry, TableEntry)
    if not entry.files:
        return "from the values that refer to it"
    first = entry.files[0]
    text = f"from {os.path.basename(first) if isinstance(first, str) else 'a data frame'}"
    if len(entry.files) > 1:
        text += f" and {len(entry.files) - 1:,} more"
    if isinstance(entry, Nodes) and entry.key is not None:
        text += f", key {_column(entry.key)}{' (indexed)' if is_indexed else ''}"
    if isinstance(entry, Relationships) and None not in (entry.source_column, entry.target_column):
        start, end = _column(entry.source_column, entry.source_key), _column(entry.target_column, entry.target_key)
        text += f", by {start} and {end}"
    return text


def _column(names: ColumnNames | None, key: ColumnNames | None = None) -> str:
    text = " + ".join(f"column {name}" if isinstance(name, int) else f"`{name}`" for name in columns_in(names or ()))
    return text if key is None else f"{text} = {_column(key)}"
