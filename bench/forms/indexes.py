"""Conditions that indexes answer, and lookups by id."""

from __future__ import annotations

from functools import cache
from typing import Any

import memoradb

from .pair import Form, Pair

RELATED = (
    """UNWIND range(0, $size - 1) AS i
    CREATE (a:A {c: i % 3, d: i, s: 'a' + i + 'z'})-[:R {k: i, j: -i}]->(b)-[:S {k: i}]->(a)""",
    "CREATE INDEX FOR ()-[r:R]-() ON (r.k)",
    "CREATE INDEX FOR ()-[r:R]-() ON (r.j)",
    "CREATE INDEX FOR ()-[r:S]-() ON (r.k)",
    "CREATE INDEX FOR (a:A) ON (a.c, a.d)",
    "CREATE TEXT INDEX FOR (a:A) ON (a.s)",
)


def where(*conditions: str, pattern: str = "(n:Person)", result: str = "n.name") -> str:
    """Return one query per condition, combined by UNION ALL."""
    return " UNION ALL ".join(f"MATCH {pattern} WHERE {condition} RETURN {result}" for condition in conditions)


def related(*conditions: str, types: str = "R") -> str:
    return where(*conditions, pattern=f"()-[r:{types}]->()", result="r.k")


def given(query: str, expression: str) -> Form:
    """Return a form whose ``$x`` is ``expression`` over 200 people and their relationships, computed once."""

    @cache
    def parameters(database: memoradb.Database) -> dict[str, object]:
        return {
            "x": database.execute(f"MATCH (n:Person)-[r:KNOWS]->() WHERE n.id < 200 RETURN {expression}").rows[0][0]
        }

    return lambda database: database.execute(query, parameters(database)).rows


def by_ids() -> list[Pair]:
    """Compare lookups by id with lookups by an indexed key."""
    found: list[Pair] = []
    for name, pattern, keyed, result in (
        ("n", "(n)", "(n:Person)", "n.name"),
        ("r", "()-[r]->()", "(n:Person)-[r:KNOWS]->()", "r.since"),
    ):
        for function in (f"id({name})", f"elementId({name})"):
            for before, test, item in (("", "= $x", "[7]"), ("", "IN $x", ""), ("UNWIND $x AS x ", "= x", "")):
                form, fastest = (
                    given(f"{before}MATCH {at} WHERE {key} {test} RETURN {result}", f"collect({key}){item}")
                    for at, key in ((pattern, function), (keyed, "n.key"))
                )
                found.append(Pair(f"{before}{function} {test}", form, fastest))
    return found


def used(forms: tuple[str, str], parameters: dict[str, Any]) -> dict[str, Any]:
    """Drop unused parameters, whose conversion would hide the difference between the forms."""
    return {name: value for name, value in parameters.items() if any(f"${name}" in form for form in forms)}


def pairs(people: int) -> list[Pair]:
    ids = list(range(200))
    lists = {"ids": ids, "mixed": [*ids, 1.0, None, "x", [1]], "keys": [f"p{i}" for i in range(200, 400)]}
    each_label = (
        "{0}MATCH (n:Person {{id: {1}}}) RETURN n.name UNION ALL {0}MATCH (n:Company {{id: {1}}}) RETURN n.name"
    )
    unwind, listed = "UNWIND $ids AS x ", where("n.id IN $ids")
    hop = "(n:Person)-[:KNOWS]->(m:Person)"
    hops = "(n:Person)-[:KNOWS]->()-[:KNOWS]->()-[:KNOWS]->(m:Person)"
    lists["pairs"] = [[i, i % 90] for i in ids]
    shared = {
        "UNWIND after an indexed MATCH": (
            f"MATCH (n:Person) {unwind}WITH n, x WHERE n.id = x RETURN n.name",
            unwind + where("n.id = x"),
        ),
        "[a, b] IN pairs": (
            where("[n.id, n.age] IN $pairs"),
            "UNWIND $pairs AS p " + where("n.id = p[0] AND n.age = p[1]"),
        ),
        "OR several hops apart": (
            where("n.id = 1 OR m.id = 2", pattern=hops),
            where("n.id = 1", "m.id = 2", pattern=hops),
        ),
        "(n:A|B {key})": ("MATCH (n:Person|Company {id: 7}) RETURN n.name", each_label.format("", 7)),
        "n:A OR n:B": (where("(n:Person OR n:Company) AND n.id = 7", pattern="(n)"), each_label.format("", 7)),
        "(n:A|B {key}) per row": (
            unwind + where("n.id = x", pattern="(n:Person|Company)"),
            each_label.format(unwind, "x"),
        ),
        "OR of one key": (where("n.id = 1 OR n.id = 2"), where("n.id IN [1, 2]")),
        "OR of ids": (where("id(n) = 1 OR id(n) = 2"), where("id(n) IN [1, 2]")),
        "OR of two keys": (where("n.id = 1 OR n.key = 'p2'"), where("n.id = 1", "n.key = 'p2'")),
        "OR of lists": (where("n.id IN $ids OR n.key IN $keys"), where("n.id IN $ids", "n.key IN $keys")),
        "OR of range and prefix": (
            where("n.id < 9 OR n.key STARTS WITH 'p777'"),
            where("n.id < 9", "n.key STARTS WITH 'p777'"),
        ),
        "OR of both endpoints": (
            where("n.id = 1 OR m.id = 2", pattern=hop),
            where("n.id = 1", "m.id = 2", pattern=hop),
        ),
        "IN a mixed list": (where("n.id IN $mixed"), listed),
        "IN a computed list": (where("n.id IN range(0, 199)"), listed),
        "IN a variable": ("WITH $ids AS ids " + where("n.id IN ids"), listed),
        "any(x IN list)": (where("any(x IN $ids WHERE n.id = x)"), listed),
        "chained range": (where("500 <= n.score < 600"), where("n.score >= 500 AND n.score < 600")),
        "four bounds": (where("0 < n.score < 99999 AND 500 <= n.score < 600"), where("500 <= n.score < 600")),
    }
    of_a = {"pattern": "(n:A)", "result": "n.d"}
    private = {
        "[r:R|S {key}]": (
            related("r.k = 7", types="R|S"),
            f"{related('r.k = 7')} UNION ALL {related('r.k = 7', types='S')}",
        ),
        "OR on a relationship": (related("r.k = 7 OR r.j = -9"), related("r.k = 7", "r.j = -9")),
        "relationship key per row": (unwind + related("r.k = x"), related("r.k IN $ids")),
        "three bounds on a relationship": (related("r.k > 0 AND 500 <= r.k < 600"), related("500 <= r.k < 600")),
        "OR of text and composite IN": (
            where("n.s CONTAINS '777' OR (n.c = 1 AND n.d IN [4, 7])", **of_a),
            where("n.s CONTAINS '777'", "n.c = 1 AND n.d = 4", "n.c = 1 AND n.d = 7", **of_a),
        ),
    }
    return [
        *(Pair(name, *forms, used(forms, lists)) for name, forms in shared.items()),
        *(Pair(name, *forms, {**used(forms, lists), "size": people // 5}, RELATED) for name, forms in private.items()),
        *by_ids(),
    ]
