"""Wraps the generators as Hypothesis strategies."""

from __future__ import annotations

from hypothesis import strategies as st

from .drawing import Draw
from .graphs import GraphSpec, generate_graph
from .queries import Query, generate_query
from .values import VALUES, Kind, generate_value


class _HypothesisDraw(Draw):
    def __init__(self, draw: st.DrawFn) -> None:
        self._draw = draw

    def integer(self, low: int, high: int) -> int:
        return self._draw(st.integers(low, high))


@st.composite
def graphs(draw: st.DrawFn, smallest: int = 1, largest: int = 8) -> GraphSpec:
    """Generate graphs with ``smallest`` to ``largest`` nodes."""
    return generate_graph(_HypothesisDraw(draw), smallest, largest)


@st.composite
def queries(draw: st.DrawFn) -> Query:
    """Generate queries over the labels, types and keys that ``graphs`` uses."""
    return generate_query(_HypothesisDraw(draw))


@st.composite
def values(draw: st.DrawFn) -> object:
    """Generate property values of every type, including lists, and maps."""
    source = _HypothesisDraw(draw)
    kind: Kind = source.choice(tuple(VALUES))
    return generate_value(source, kind)
