"""Wraps the generators as Hypothesis strategies."""

from __future__ import annotations

from hypothesis import strategies as st

from .drawing import Draw
from .graphs import GraphSpec, generate_graph
from .queries import MIX, Generator
from .values import VALUES, Kind, generate_value


class _HypothesisDraw(Draw):
    def __init__(self, draw: st.DrawFn) -> None:
        self._draw = draw
        self.decisions: list[int] = []

    def integer(self, low: int, high: int) -> int:
        value = self._draw(st.integers(low, high))
        self.decisions.append(value - low)
        return value


@st.composite
def graphs(draw: st.DrawFn, smallest: int = 1, largest: int = 8) -> GraphSpec:
    """Generate graphs with ``smallest`` to ``largest`` nodes."""
    return generate_graph(_HypothesisDraw(draw), smallest, largest)


@st.composite
def queries(draw: st.DrawFn) -> tuple[Generator, list[int]]:
    """Generate a query for ``graphs``. Return its generator and decisions, from which it is rebuilt and shrunk."""
    generate = _HypothesisDraw(draw).choice(MIX)
    source = _HypothesisDraw(draw)
    generate(source)
    return generate, source.decisions


@st.composite
def values(draw: st.DrawFn) -> object:
    """Generate property values of every type, including lists, and maps."""
    source = _HypothesisDraw(draw)
    kind: Kind = source.choice(tuple(VALUES))
    return generate_value(source, kind)
