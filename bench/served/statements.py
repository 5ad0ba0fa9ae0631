"""The graph and the hostile or heavy statements of ``run.py``."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

GRAPH: Final = (
    "CREATE INDEX person_id FOR (n:Person) ON (n.id)",
    "UNWIND range(0, 49999) AS i CREATE (:Person {id: i, age: 18 + i * 7919 % 60, score: i / 7.0, "
    "name: 'person ' + toString(i * 104729 % 50021)})",
    "CALL db.awaitIndexes()",
    "MATCH (a:Person) UNWIND range(1, 10) AS k "
    "MATCH (b:Person {id: (a.id * 7919 + k * k * 104729 + 31 * k) % 50000}) CREATE (a)-[:FOLLOWS {cost: k}]->(b)",
    "MATCH (b:Person) WHERE b.id < 20 MATCH (a:Person) WHERE (a.id * 31 + b.id) % 10 = 0 "
    "CREATE (a)-[:FOLLOWS {cost: 20}]->(b)",
)
"""50,000 persons who each follow ten others, and twenty hubs that are each followed by a tenth of them."""


def rows(thousands: int) -> str:
    """Return clauses that produce that many thousand rows with scattered integers ``x``."""
    return f"UNWIND range(1, {thousands}) AS i UNWIND range(1, 1000) AS j WITH (1000 * i + j) * 7919 % 1000000007 AS x"


def repeated(template: str, separator: str, count: int) -> str:
    """Join ``count`` copies of ``template``, each with its number in place of ``#``."""
    return separator.join(template.replace("#", str(i)) for i in range(count))


ENDLESS: Final = rows(100_000)
_FIVE_HOPS: Final = "MATCH (a:Person)-->() MATCH (a)<--() MATCH (a)<--() MATCH (a)<--() MATCH (a)-->()"
_PAIRS: Final = "MATCH (a:Person), (b:Person) WHERE a.id < 500 AND b.id > 49500"

PARAMETERS: Final[dict[str, Callable[[], Any]]] = {
    "letters": lambda: "a" * 40 + "!",
    "prose": lambda: "Some wörds, and more. " * 1_000_000,
    "integers": lambda: list(range(4_000_000)),
    "floats": lambda: [i / 3 for i in range(200_000)],
    "records": lambda: [{"id": i, "name": f"name {i}", "tags": ["a", "b"]} for i in range(400_000)],
    "wide": lambda: {f"key{i}": i for i in range(500_000)},
}
"""Builds the value of each parameter that a statement may use."""

STATEMENTS: Final = {
    "regex: nested repeats": "RETURN $letters =~ '(a+)+$'",
    "regex: look-ahead": "RETURN $letters =~ '(?=a)(a|a|aa)+$'",
    "regex: back-reference": r"RETURN $letters =~ '(a*)*(a*)*\\1\\2b'",
    "regex: long subject": "RETURN $prose =~ '.*a.*e.*o.*z'",
    "regex: a pattern for each row": f"{ENDLESS} RETURN count(toString(x) =~ ('[0-9]{{1,50}}' + toString(x)))",
    "regex: huge pattern": f"RETURN 'w' =~ '(?!x)({repeated('w#x+', '|', 50_000)})'",
    "text: long sum": "RETURN " + "1+" * 40_000 + "1",
    "text: negations": "RETURN " + "NOT " * 40_000 + "true",
    "text: list literal": f"RETURN size([{repeated('#', ',', 90_000)}])",
    "text: map literal": f"RETURN size(keys({{{repeated('k#: #', ',', 40_000)}}}))",
    "text: escapes": "RETURN size('" + r"\u00e4\n" * 120_000 + "')",
    "text: unclosed comments": "RETURN 1 " + "/* " * 300_000,
    "planning: conditions": f"MATCH (n:Person) WHERE {repeated('n.p# > #', ' AND ', 5_000)} RETURN n",
    "planning: alternatives": f"MATCH (n:Person) WHERE {repeated('(n.id = # AND n.age > #)', ' OR ', 3_000)} RETURN n",
    "planning: long pattern": f"MATCH {repeated('(n#:Person)', '-->', 200)} RETURN count(*)",
    "planning: unions": repeated("MATCH (n:Person {id: #}) RETURN n.age AS age", " UNION ", 2_000),
    "planning: columns": f"MATCH (n:Person {{id: 1}}) RETURN {repeated('n.age + # AS c#', ',', 10_000)}",
    "planning: subqueries": f"MATCH (n:Person) RETURN {repeated('COUNT { (n)-->({age: #}) } AS c#', ',', 500)}",
    "function: range": "RETURN size(reverse(range(1, 30000000)))",
    "function: split": "RETURN size(split($prose, ''))",
    "function: replace": "RETURN size(toUpper(replace($prose, ' ', '     ')))",
    "function: reduce": "RETURN reduce(s = 0, a IN range(1, 9999) | reduce(t = s, b IN range(1, 9999) | (t + b) % 7))",
    "function: conversion": "RETURN size(toStringList(range(1, 10000000)))",
    "function: dates": f"{ENDLESS} RETURN max(toString(datetime({{epochSeconds: x}}) + duration({{days: x % 9}})))",
    "memory: doubled string": "RETURN size(reduce(s = 'aaaaaaaa', i IN range(1, 60) | s + s))",
    "memory: doubled list": "RETURN size(reduce(s = [1], i IN range(1, 60) | s + s))",
    "memory: doubled tree": "RETURN reduce(s = [1], i IN range(1, 60) | [s, s])",
    "memory: collected maps": f"{ENDLESS} RETURN collect({{x: x, xs: [x]}})[0]",
    "memory: collected repeats": f"{_FIVE_HOPS} RETURN collect(a.age)[0]",
    "sort: numbers": f"{rows(4_000)} RETURN x ORDER BY x % 1000, sin(x) DESC SKIP 3999999",
    "sort: strings": f"{rows(500)} RETURN x ORDER BY toString(x) SKIP 499999",
    "sort: mixed values": f"{rows(200)} RETURN x ORDER BY [x, toString(x), [x], {{x: x}}][x % 4] SKIP 199999",
    "sort: long lists": f"{rows(20)} RETURN x ORDER BY range(1, 200) + x LIMIT 10000",
    "group: many keys": f"{ENDLESS} WITH x, count(*) AS n RETURN max(n)",
    "group: keys change type": f"{ENDLESS}, i RETURN count(DISTINCT CASE WHEN i < 1500 THEN x ELSE 'late' END)",
    "group: distinct lists": f"{ENDLESS} WITH DISTINCT [x, toString(x)] AS k RETURN count(k)",
    "group: percentiles": f"{rows(2_000)} RETURN x % 2, percentileCont(x, 0.5), stDev(x)",
    "join: values": "MATCH (a)-->(b) MATCH (c)-->(d) WHERE b.name = c.name AND a.age + d.age = 50 RETURN count(*)",
    "join: all with all": "MATCH (a:Person), (b:Person) WHERE a.name + b.name CONTAINS '77p' RETURN count(*)",
    "path: cycles": "MATCH (a)--(b)--(c)--(d)--(a) RETURN count(*)",
    "path: trails": "MATCH p = (:Person {id: 7})-[*]-() RETURN max(size([n IN nodes(p) | n.age]))",
    "path: reachable pairs": "MATCH (a:Person)-[*1..8]->(b) WITH DISTINCT a, b RETURN count(*)",
    "path: all shortest": f"{_PAIRS} MATCH p = allShortestPaths((a)-[*]-(b)) RETURN count(p)",
    "procedure: cheapest paths": f"{_PAIRS} CALL db.path.kCheapest(a, b, 1000, 'cost') YIELD path RETURN count(*)",
    "procedure: changes": "CALL db.changes(null) YIELD after RETURN count(after)",
    "parameter: integers": "RETURN size($integers)",
    "parameter: membership": "MATCH (n:Person) WHERE n.score IN $floats RETURN count(n)",
    "parameter: records": "UNWIND $records AS r RETURN count(DISTINCT r)",
    "parameter: wide map": "RETURN size(keys($wide))",
    "result: many rows": f"{rows(500)} RETURN x, x / 3.0",
    "result: elements": "MATCH (a)-[r]->(b) RETURN a, r, b",
    "result: one list": "RETURN range(1, 3000000)",
    "result: paths": "MATCH p = (:Person {id: 77})-[*4]->() RETURN p",
    "result: repeats": f"{_FIVE_HOPS} RETURN a.age",
    "write: create": f"{ENDLESS} CREATE (:Made {{x: x}})-[:TO]->(:Made {{name: toString(x)}})",
    "write: merge": f"{ENDLESS} MERGE (m:Merged {{x: x % 5000}}) ON MATCH SET m.seen = coalesce(m.seen, 0) + 1",
    "write: set maps": "MATCH (a:Person)-->(b) SET a += {other: b.name, sum: a.age + b.age}",
    "write: after a long read": f"{ENDLESS} WITH x WHERE sin(x) > 2 CREATE (:Never)",
    "write: large commit": f"{rows(200)} CREATE (:Kept {{x: x, name: toString(x)}})",
    "write: delete everything": "MATCH (a:Person) DETACH DELETE a",
}
"""In the order in which they run. Those that may succeed in changing the graph come last."""


def parameters_of(text: str) -> dict[str, Any]:
    """Build the parameters that ``text`` uses."""
    return {name: build() for name, build in PARAMETERS.items() if f"${name}" in text}
