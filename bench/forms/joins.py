"""Joins by expressions, and subqueries that are joined by a value without an index."""

from __future__ import annotations

from .pair import Pair

_EACH = "MATCH (p:Person) "
_BOTH = "MATCH (p:Person), (c:Company) "
_SAME = "(c:Company {number: p.number})"
_COUNT = " RETURN count(*)"
_NEXT = _EACH + "WITH p.number + 1 AS next MATCH (c:Company {number: next})" + _COUNT
_UPPER = _EACH + "WITH toUpper(p.name) AS name MATCH (c:Company {name: name})" + _COUNT
_JOINED = _BOTH + "WHERE c.number = p.number" + _COUNT
_COLLECTED = "MATCH (c:Company) WITH collect(c.number) AS xs "
_OPTIONAL = f"{_EACH}OPTIONAL MATCH {_SAME} "
_MISSING = _OPTIONAL + "WITH p, c WHERE c IS NULL"
_COUNTS = _OPTIONAL + "WITH p, count(c) AS n RETURN n, count(*)"
_LISTS = _OPTIONAL + "WITH p, collect(c.id) AS ids RETURN sum(ids[0])"


def pairs(people: int) -> list[Pair]:
    rows = {"rows": [{"number": i * 3} for i in range(people // 10)]}
    setup = (f"UNWIND range(0, {people // 5}) AS i CREATE (:Person {{number: i}}), (:Company {{number: 2 * i}})",)
    return [
        Pair("a.x = b.x + 1", _BOTH + "WHERE c.number = p.number + 1" + _COUNT, _NEXT),
        Pair("expression on the smaller side", _BOTH + "WHERE c.number - 1 = p.number" + _COUNT, _NEXT),
        Pair("toLower on both sides", _BOTH + "WHERE toLower(p.name) = toLower(c.name)" + _COUNT, _UPPER),
        Pair("keys named by WITH", _BOTH + "WITH p.number + 2 AS a, c.number + 1 AS b WHERE a = b" + _COUNT, _NEXT),
        Pair("two keys", _BOTH + "WHERE toUpper(p.name) = c.name AND p.number + 1 = c.number + 1" + _COUNT, _UPPER),
        Pair(
            "join under LIMIT",
            _BOTH + "WHERE c.number = p.number + 1 WITH c LIMIT $all" + _COUNT,
            _NEXT,
            {"all": people},
        ),
        Pair(
            "MATCH, then UNWIND",
            _EACH + "UNWIND $rows AS row WITH p, row WHERE p.number = row.number" + _COUNT,
            "UNWIND $rows AS row MATCH (p:Person {number: row.number})" + _COUNT,
            rows,
        ),
        Pair(
            "OPTIONAL MATCH by an expression",
            _EACH + "OPTIONAL MATCH (c:Company {number: p.number + 1}) RETURN count(c), count(*)",
            _EACH + "WITH p.number + 1 AS next OPTIONAL MATCH (c:Company {number: next}) RETURN count(c), count(*)",
        ),
        Pair(
            "IN a list of the other side",
            _BOTH + "WHERE p.number IN [c.number, c.number + 1]" + _COUNT,
            "MATCH (c:Company) UNWIND [c.number, c.number + 1] AS x MATCH (p:Person {number: x})" + _COUNT,
        ),
        Pair(
            "COUNT by a key with few values",
            _EACH + "RETURN sum(p.id * COUNT { (:Admin {age: p.age}) })",
            "MATCH (a:Admin) WITH a.age AS age, count(*) AS n MATCH (p:Person {age: age}) RETURN sum(p.id * n)",
        ),
        Pair(
            "UNWIND of a collected list",
            f"{_COLLECTED}{_EACH}UNWIND xs AS x WITH p, x WHERE p.number = x{_COUNT}",
            f"{_COLLECTED}UNWIND xs AS x MATCH (p:Person {{number: x}}){_COUNT}",
        ),
        Pair("EXISTS", f"{_EACH}WHERE EXISTS {{ {_SAME} }}{_COUNT}", _JOINED),
        Pair("NOT EXISTS", f"{_EACH}WHERE NOT EXISTS {{ {_SAME} }}{_COUNT}", _MISSING + _COUNT),
        Pair("COUNT = 0", f"{_EACH}WHERE COUNT {{ {_SAME} }} = 0{_COUNT}", _MISSING + _COUNT),
        Pair("COUNT", f"{_EACH}RETURN COUNT {{ {_SAME} }} AS n, count(*)", _COUNTS),
        Pair("CALL", f"{_EACH}CALL (p) {{ MATCH {_SAME} RETURN count(c) AS n }} RETURN n, count(*)", _COUNTS),
        Pair("COLLECT", f"{_EACH}RETURN sum(COLLECT {{ MATCH {_SAME} RETURN c.id }}[0])", _LISTS),
        Pair(
            "pattern comprehension",
            f"{_EACH}RETURN sum([{_SAME}<-[:OWNS]-() | c.id][0])",
            f"{_OPTIONAL}<-[:OWNS]-() WITH p, collect(c.id) AS ids RETURN sum(ids[0])",
        ),
        Pair(
            "NOT EXISTS, then CREATE",
            f"{_EACH}WHERE NOT EXISTS {{ {_SAME} }} CREATE (:Company {{number: p.number}})",
            _MISSING + " CREATE (:Company {number: p.number})",
            setup=setup,
            written="MATCH (c:Company) RETURN count(*), sum(c.number)",
        ),
    ]
