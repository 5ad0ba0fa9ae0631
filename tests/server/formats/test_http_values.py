"""Results as JSON: what its types cannot hold has a documented form; MessagePack loses nothing."""

import json
from enum import IntEnum
from random import Random
from typing import Any

import pytest
from hypothesis import given

from memoradb.core.counters import Counters
from memoradb.core.scalars.spatial import Point
from memoradb.core.scalars.vectors import Vector
from memoradb.core.temporal.datetimes import Date, DateTime, Duration, LocalDateTime, LocalTime, Time
from memoradb.core.values import Node, Path, Relationship, Value
from memoradb.memql.result import StatementResult, Summary
from memoradb.server.formats.http_values import MSGPACK, json_bytes, json_rows, json_run, json_value
from tests.campaigns import seeds
from tests.server.served import Served
from tests.server.values import storable

NODE = Node(1, ("A",), {"on": Date(0)}, "n:1")
EDGE = Relationship(2, "T", 1, 1, {}, "r:2")


@pytest.mark.parametrize(
    ("value", "shown"),
    [
        (None, None),
        (True, True),
        (2**63 - 1, 2**63 - 1),
        (0.5, 0.5),
        (float("nan"), "NaN"),
        (float("inf"), "Infinity"),
        (float("-inf"), "-Infinity"),
        ("\u00e4", "\u00e4"),
        (b"\x00\xff", "00ff"),
        (Date(0), "1970-01-01"),
        (Duration(14, 3, 5, 0), "P1Y2M3DT5S"),
        (Point(7203, (1.0, 2.0)), "point({x: 1.0, y: 2.0, crs: 'cartesian'})"),
        (Vector((1.0, 0.5)), [1.0, 0.5]),
        ([1, float("nan"), [Date(0)]], [1, "NaN", ["1970-01-01"]]),
        (NODE, {"id": 1, "elementId": "n:1", "labels": ["A"], "properties": {"on": "1970-01-01"}}),
        (EDGE, {"id": 2, "elementId": "r:2", "type": "T", "start": 1, "end": 1, "properties": {}}),
        (Path((NODE,), ()), {"nodes": [json_value(NODE)], "relationships": []}),
    ],
)
def test_each_type_has_its_form(value: Value, shown: Any) -> None:
    assert json.loads(json_bytes(json_value(value))) == shown


@given(storable)
def test_any_value_is_json(value: Value) -> None:
    json.loads(json_bytes(json_value(value)))


PLAIN_SCALARS: list[Any] = [None, True, 7, -(2**63), "", "\u00e4", 0.5, -0.0, 1e308, 1e308]
"""Values that JSON has. Two of the largest overflow in a sum."""
OTHER_SCALARS: list[Any] = [
    *(float("nan"), float("inf"), float("-inf"), "\ud83d", b"\xff", IntEnum("Flag", "ON")(1)),
    *(Date(3), LocalTime(60 * 10**9), Time(0, 3_600), LocalDateTime(1, 0), DateTime(1, 0, 3_600, "Europe/Berlin")),
    *(Duration(14, 3, 5, 0), Point(7203, (1.0, 2.0)), Vector((1.0, 0.1)), [0.1] * 9),
]
SHAPES = ("scalar", "list", "tuple", "map", "node", "relationship", "path")


def random_value(random: Random, scalars: list[Any], shapes: list[str], depth: int) -> Any:
    def items() -> list[Any]:
        return [random_value(random, scalars, shapes, depth - 1) for _ in range(random.randrange(4))]

    def properties() -> dict[str, Any]:
        return dict(zip(random.sample("abc", 3), items(), strict=False))

    def node() -> Node:
        return Node(random.randrange(9), ("A", "B")[: random.randrange(3)], properties(), "n")

    def relationship() -> Relationship:
        return Relationship(random.randrange(9), "T", 1, 2, properties(), "r")

    match random.choice(shapes) if depth else "scalar":
        case "list":
            return items()
        case "tuple":
            return tuple(items())
        case "map":
            return properties()
        case "node":
            return node()
        case "relationship":
            return relationship()
        case "path":
            hops = random.randrange(3)
            return Path(tuple(node() for _ in range(hops + 1)), tuple(relationship() for _ in range(hops)))
        case _:
            return random.choice(scalars)


@seeds(quick=300, soak=30_000)
def test_a_column_is_encoded_as_its_values_are_one_by_one(seeds: range) -> None:
    for seed in seeds:
        random = Random(seed)
        # A column has only a few classes, so that some of its levels are uniform and some need no conversion.
        scalars = random.sample(PLAIN_SCALARS, random.randint(1, 4)) + random.sample(OTHER_SCALARS, seed % 3)
        shapes = random.sample(SHAPES, random.randint(1, 3))
        depth = random.randrange(4)
        column = [random_value(random, scalars, shapes, depth) for _ in range(random.randint(1, 6))]
        before = repr(column)
        expected = json_bytes([[json_value(value)] for value in column])[1:-1]
        assert b"".join(json_run([column], light=True)) == expected, seed
        # The memory's routes drop empty lists from these rows, so a tuple may not stand for a list.
        result = StatementResult(("v",), [column], len(column), Summary("", "r", Counters()))
        assert json_rows(result) == [{"v": json_value(value)} for value in column], seed
        assert repr(column) == before, seed


def test_half_a_surrogate_pair_is_replaced() -> None:
    assert json.loads(json_bytes({"a\ud83d": ["\ud83d!"]})) == {"a\ufffd": ["\ufffd!"]}


def test_columns_of_numbers_that_json_lacks_are_text_too(served: Served) -> None:
    rows = served.query("UNWIND [1.5, 1.0 / 0.0, 0.0 / 0.0] AS x RETURN x").json()["rows"]
    assert rows == [[1.5], ["Infinity"], ["NaN"]]


def test_who_asks_for_messagepack_gets_it(served: Served) -> None:
    answer = served.request("POST", "/query", {"query": "RETURN date('2024-01-01') AS d"}, {"Accept": MSGPACK})
    assert answer.headers["Content-Type"] == MSGPACK
    assert answer.status == 200
