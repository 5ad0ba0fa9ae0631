"""Statements that grow with ``n``, one for each way in which a statement can be long."""

from collections.abc import Callable


def _many(before: str, part: str, separator: str, after: str = "") -> Callable[[int], str]:
    """Return a generator that repeats ``part``, with ``#`` replaced by its number and ``@`` by the next."""
    return lambda n: (
        before + separator.join(part.replace("#", str(i)).replace("@", str(i + 1)) for i in range(n)) + after
    )


_WHERE = "MATCH (x:X) WHERE "

WIDE = {
    "sum": _many("RETURN ", "#", "+"),
    "nots": _many("RETURN ", "NOT", " ", " true"),
    "list": _many("RETURN [", "#", ",", "] AS l"),
    "map": _many("MATCH (x:X) RETURN {", "k#: x.k#", ",", "} AS m"),
    "case": _many("MATCH (x:X) RETURN CASE x.i ", "WHEN # THEN @", " ", " END AS c"),
    "unequal": _many(_WHERE, "x.i <> #", " AND ", " RETURN count(x)"),
    "ranges": _many(_WHERE, "x.i > #", " AND ", " RETURN x"),
    "keys": _many(_WHERE, "x.k# = #", " AND ", " RETURN x"),
    "or": _many(_WHERE, "x.i = #", " OR ", " RETURN x"),
    "in": _many(_WHERE + "x.i IN [", "#", ",", "] RETURN x"),
    "joined": _many("MATCH (x:X)-[:R]->(y)-[:R]->(z) WHERE ", "x.i <> z.i + # AND y.i <> #", " AND ", " RETURN x"),
    "exists": _many(_WHERE, "(x)-->({i: #})", " AND ", " RETURN x"),
    "items": _many("MATCH (x:X) RETURN ", "x.i + # AS a#", ",", " ORDER BY a0 LIMIT 1"),
    "aggregates": _many("MATCH (x:X) RETURN ", "x.i + # AS k#, sum(x.i + #) + 1 AS a#", ","),
    "order": lambda n: (
        _many("MATCH (x:X) RETURN DISTINCT ", "x.i + #", ",")(n) + _many(" ORDER BY ", "x.i + #", ",")(n)
    ),
    "variables": _many("WITH ", "# AS a#", ",", " WITH * MATCH (x:X) RETURN *"),
    "unions": _many("", "RETURN # AS a", " UNION "),
    "create": _many("CREATE ", "(a#:X {i: #})", ","),
    "creates": _many("CREATE (a0) ", "CREATE (a#)-[:R]->(a@:X {i: #})", " "),
    "set": _many("MATCH (x:X) SET ", "x.k# = x.i", ","),
    "labels": _many("MATCH (x:", "L#", ":", ") RETURN x"),
    "types": _many("MATCH (x)-[:", "T#", "|", "]->() RETURN x"),
    "parts": _many("MATCH ", "(a#:X {i: #})", ",", " RETURN 1"),
    "equal": _many(_WHERE, "x.i = #", " AND ", " RETURN x"),
    "label tests": _many(_WHERE, "x:L#", " AND ", " RETURN x"),
    "not null": _many(_WHERE, "x.k# IS NOT NULL", " AND ", " RETURN x"),
    "value join": _many("MATCH (x:X), (y:X) WHERE ", "x.k# = y.k#", " AND ", " RETURN x"),
    "folded": _many("MATCH (x:X)-[:R]->(y) RETURN x.i, ", "sum(y.k#)", ","),
    "grouped": _many("MATCH (x:X) RETURN x, count(*), ", "x.k#", ","),
    "merge": _many("MERGE (x:X {", "k#: #", ",", "})"),
    "scopes": lambda n: _many("WITH ", "# AS a#", ",")(n) + _many(" RETURN ", "[y IN [a#] | y]", ",")(n),
    "counts": _many("MATCH (x:X) RETURN ", "COUNT { RETURN # AS a }", ","),
    "comments": _many("RETURN ", "/* # */ // @\n", " ", "1"),
    "loads": _many("", "LOAD CSV", " "),
    "typed": _many("RETURN 1 ", "IS :: A | B", " "),
}

DEEP = {
    "withs": _many("MATCH (x:X) WITH x.i AS a0 ", "WITH a# + a# AS a@ WHERE a@ > 0", " ", " RETURN 1"),
    "matches": _many("", "MATCH (a#:X {i: #})", " ", " RETURN 1"),
    "optionals": _many("MATCH (a0:X) ", "OPTIONAL MATCH (a#)-->(a@)", " ", " RETURN 1"),
    "merges": _many("", "MERGE (a#:X {i: #})", " "),
    "path": _many("MATCH (x:X)", "-[:R]->(a#)", "", " RETURN x"),
    "subqueries": lambda n: _many("MATCH (a0) ", "WHERE EXISTS { MATCH (a#)-->(a@)", " ")(n) + "}" * n + " RETURN 1",
    "collects": lambda n: _many("RETURN ", "COLLECT { UNWIND [1] AS u# RETURN ", "")(n) + "1" + " AS c }" * n,
    "comprehensions": lambda n: _many("MATCH (a0) RETURN ", "size([(a#)-->(a@) | ", "")(n) + "1" + "])" * n,
    "foreach": lambda n: _many("", "FOREACH (a# IN [1] | ", "")(n) + "CREATE ()" + ")" * n,
    "writing calls": lambda n: "MATCH (x) " + "CALL (x) { SET x.i = x.i + 1 WITH x " * n + "SET x.j = 1" + " }" * n,
    "lookups": lambda n: _many("RETURN ", "COUNT { MATCH (a#:X)-->() WHERE a#.i = 1 / ", "")(n) + "1" + " }" * n,
    "calls": lambda n: "CALL { " * n + "MATCH (x:X) RETURN x" + " } RETURN x" * n,
    "cases": lambda n: "MATCH (x:X) RETURN " + "CASE " * n + "x.i" + " WHEN 1 THEN 2 WHEN 2 THEN 1 END" * n,
    "chains": lambda n: "MATCH (x:X) RETURN " + "(false <= " * n + "x.b" + " <= true)" * n,
}
