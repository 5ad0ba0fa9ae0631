"""``IN`` against a constant list is a set lookup with the results of the scalar operator."""

import math
import random

import pytest

import memoradb
from memoradb.core import semantics
from memoradb.core.columnar.columns import ConstantColumn, ListColumn, lift
from memoradb.core.values import NodeRef
from memoradb.memql.kernels.membership import in_constant, in_shared

INTEGERS = [0, 1, 2**53, 2**53 + 1, 2**63 - 1, -(2**63), None]
FLOATS = [-0.0, 1.0, 1.5, 2.0**53, 2.0**63, -(2.0**63), math.nan, math.inf, None]
ALL = [*INTEGERS, *FLOATS, True, False, "1", [1], [1.0], [None], [math.nan], [], {"a": 1}, {"a": None}]


def test_the_lookup_agrees_with_the_scalar_operator():
    chance = random.Random(1)
    for _ in range(500):
        items = chance.sample(chance.choice([INTEGERS, FLOATS, ALL]), chance.randint(1, 4))
        for values in (INTEGERS, FLOATS, ALL, ["1", 1, 1.5, math.nan]):
            found = in_constant(lift(values), ConstantColumn(items, len(values)))
            assert found.values() == [semantics.in_list(value, items) for value in values], items


@pytest.mark.parametrize("pool", [[*range(-3, 9)], INTEGERS[:4], [NodeRef(slot * 10**6) for slot in range(9)]])
def test_a_short_list_for_each_group_agrees_with_the_scalar_operator(pool):
    chance = random.Random(2)
    for _ in range(100):
        lists = [pool[:1], *(chance.sample(pool, chance.randint(0, 3)) for _ in range(5))]
        rows = [(pool[0], lists[0]), *((chance.choice([*pool, None]), chance.choice(lists)) for _ in range(30))]
        values, shared = map(list, zip(*rows, strict=True))
        assert in_shared(lift(values), ListColumn(shared)).values() == [semantics.in_list(*row) for row in rows]


@pytest.mark.parametrize("items", ["$l", "$l + ['a', null]", "[x IN $l | x * 1]", "coalesce($l, [])", "{l: $l}.l", "l"])
def test_rows_are_not_compared_with_each_element(monkeypatch, items):
    with memoradb.open() as db:
        db.execute("RETURN 1 + 1")
        monkeypatch.setattr(semantics, "equals", None)
        text = f"UNWIND [$l] AS l UNWIND range(1, 500) AS i WITH * WHERE toFloat(i) IN {items} RETURN count(*)"
        assert db.execute(text, {"l": [i / 2 for i in range(100)]}).rows == [(49,)]
