"""Recognise edge lists, which are relationships without a table of nodes.

The rows stay nodes if the table has its own id column, if the two columns hold dates or times, or if they share no
value. The edge lists of one import share their nodes, whose ids are stored as integers if all are whole numbers.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from .endpoint_names import Pair, names_edges
from .endpoint_values import candidates, holds_measures, holds_numbers, own_id, share_values
from .references import Table

_UNNAMED_COLUMNS_MAX: Final = 4
"""Columns of a table whose first two are examined although no name suggests edges."""


@dataclass(frozen=True, slots=True)
class Verdict:
    """The likeliest endpoints of a table, and the reason to leave its rows as nodes, if there is one."""

    pair: Pair
    doubt: str | None


def judge(table: Table) -> Verdict | None:
    """Judge whether a table is an edge list. Return None if nothing suggests it."""
    pairs = candidates(table)
    if not names_edges(table.label):
        pairs = [pair for pair in pairs if pair.is_explicit or _is_plausible(table, pair)]
    if not pairs:
        return None
    pair = next((pair for pair in pairs if not holds_measures(table, pair)), pairs[0])
    return Verdict(pair, _doubt(table, pair))


def _is_plausible(table: Table, pair: Pair) -> bool:
    if not pair.is_named and (len(table.names) > _UNNAMED_COLUMNS_MAX or table.has_named_key):
        return False
    return share_values(table, pair) and not holds_measures(table, pair)


def _doubt(table: Table, pair: Pair) -> str | None:
    both = " and ".join(f"`{table.names[place]}`" for place in pair.places)
    if holds_measures(table, pair):
        return f"{both} seem to hold dates, times or measurements"
    if name := own_id(table, pair):
        return f"`{name}` identifies them"
    if not pair.allows_numbers and holds_numbers(table, pair):
        return f"the numbers in {both} need not be ids"
    if not (pair.is_explicit or names_edges(table.label) or (pair.is_named and table.key in pair.places)):
        return f"{both} are not named like endpoints"
    if not share_values(table, pair):
        return f"{both} share no value"
    return None
