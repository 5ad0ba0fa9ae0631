"""Columns of every encoding, for properties of the kernels."""

import math

import numpy as np
from hypothesis import strategies as st

from memoradb.core.columnar.columns import Column, ConstantColumn, ListColumn, StringColumn, lift
from memoradb.core.columnar.derived_dictionary import DerivedDictionary
from memoradb.core.temporal.datetimes import Date, at_instant
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN, NodeRef, RelationshipRef

integers = st.one_of(
    st.integers(-3, 3),
    st.sampled_from([INTEGER_MAX, INTEGER_MIN, INTEGER_MAX - 1, 1 << 53, (1 << 53) + 1, -(1 << 53) - 1, 1 << 62]),
)
floats = st.one_of(
    st.sampled_from([0.0, -0.0, 1.0, 1.5, math.nan, math.inf, -math.inf, 2.0**53, 2.0**63, 1e308]), st.floats(-3, 3)
)
words = st.sampled_from(["", "a", "ab", "b", "A", "ß", "Ⅳ", "a\nb", "1"])
elements = st.one_of(st.builds(NodeRef, st.integers(0, 2)), st.builds(RelationshipRef, st.integers(0, 2)))
dates = st.builds(Date, st.integers(-1, 1))
moments = st.builds(at_instant, st.integers(-1, 1), st.sampled_from([0, 3600, "Europe/Berlin", "Europe/Stockholm"]))
kinds = [integers, floats, st.booleans(), words, st.builds(NodeRef, st.integers(0, 2)), dates, moments]
mixed = st.one_of(integers, floats, st.booleans(), words, elements, dates, moments, st.lists(integers, max_size=2))


def coded(items: list) -> Column:
    """Return a dictionary-encoded column whose dictionary also has unused strings."""
    distinct = sorted({s for s in items if s is not None} | {"unused", "a"}, reverse=True)
    codes = [-1 if s is None else distinct.index(s) for s in items]
    return StringColumn(np.array(codes, np.int32), DerivedDictionary(distinct))


@st.composite
def columns(draw, length: int) -> Column:
    """Draw a typed, dictionary-encoded, constant or mixed list column."""
    form = draw(st.sampled_from(["typed", "typed", "coded", "constant", "list"]))
    if form == "constant":
        return ConstantColumn(
            draw(st.one_of(st.none(), mixed, st.lists(st.one_of(words, integers), max_size=3))), length
        )
    if form == "list":
        return ListColumn(draw(st.lists(st.one_of(st.none(), mixed), min_size=length, max_size=length)))
    kind = words if form == "coded" else draw(st.sampled_from(kinds))
    null = st.none() if draw(st.booleans()) else kind
    items = draw(st.lists(st.one_of(kind, null), min_size=length, max_size=length))
    return coded(items) if form == "coded" else lift(items)
