"""Generates subqueries that read a value in a WITH and write it in a later clause, as running totals do.

A read inside the SET item would make that clause run row by row, and so hide a missing mark. The graphs are large
enough for joins by value and by range. ``u`` is unique and never changes, so no body depends on an open order.
"""

from dataclasses import dataclass

DAYS = 90
GRAPH = (
    f"UNWIND range(0, {DAYS - 1}) AS i CREATE (:Day {{u: i, n: i, total: i % 3, space: 'ours'}})",
    f"UNWIND range(0, {DAYS - 1}, 9) AS i CREATE (:Day {{u: i + 0.5, n: i, total: 50, space: 'theirs'}})",
    f"UNWIND range(0, {DAYS - 1}, 2) AS i CREATE (:Price {{u: -1 - i, n: i, total: 1, space: 'ours'}})",
    "MATCH (d:Day), (p:Day) WHERE p.u = d.u - 1 AND p.space = 'ours' CREATE (d)-[:AFTER {total: 0}]->(p)",
)
SCHEMAS = (
    (),
    (),
    ("CREATE INDEX FOR (d:Day) ON (d.n)",),
    ("CREATE INDEX FOR (d:Day) ON (d.u)", "CREATE INDEX FOR (p:Price) ON (p.n)"),
    ("CREATE CONSTRAINT FOR (d:Day) REQUIRE d.u IS UNIQUE", "CREATE INDEX FOR (d:Day) ON (d.total)"),
)

OWN_NODES = ("MATCH (d:Day {n: row.a})", "MATCH (d:Day {u: row.a})", "MATCH (d:Day) WHERE d.n IN [row.a]")
"""Clauses that bind the node ``d`` that a row writes."""
OTHER_NODES = (
    "MATCH (p:Day {n: row.b})",
    "MATCH (p:Day {u: row.b})",
    "OPTIONAL MATCH (p:Day {n: row.b})",
    "MATCH (p:Day) WHERE p.n = d.n - 1",
    "MATCH (p:Day) WHERE p.n IN [row.b, row.b - 1]",
    "MATCH (p:Day) WHERE p.n = row.b OR p.u = row.a - 2",
    "MATCH (p:Day) WHERE row.b - 2 < p.n <= row.b",
    "MATCH (p:Day {n: row.b}) WHERE p.total < 4",
    "MATCH (p:Day:Done {n: row.b})",
    "MATCH (p:Day) WHERE p.u < d.u WITH row, d, p ORDER BY p.u DESC LIMIT 1",
    "MATCH (p:Day) WHERE p.u > row.b WITH row, d, p ORDER BY p.u LIMIT 2",
    "MATCH (p:Day) WHERE p.u < d.u AND p.total % 2 = 0 WITH row, d, p ORDER BY p.u DESC LIMIT 1",
    "MATCH (q:Price) WHERE q.n <= d.n WITH row, d, max(q.n) AS last MATCH (p:Day {n: last})",
    "MATCH (q:Price {n: row.b - row.b % 2}), (p:Day) WHERE p.n = q.n",
    "MATCH (d)-[:AFTER]->(p)",
    "MATCH (d)-[:AFTER]->(p:Done)",
    "MATCH (:Day {n: row.b})-[p:AFTER]->()",
    "CALL (row) { MATCH (p:Day {n: row.b}) RETURN p }",
    "CALL () { MATCH (q:Day) WHERE q.u % 30 = 0 RETURN q } WITH row, d, q AS p",
    "UNWIND COLLECT { MATCH (q:Day {n: row.b}) RETURN q } AS p",
)
"""Clauses that bind the elements ``p`` that a row reads."""
VALUES = (
    *["p.total"] * 4,
    "p.note",
    "p['total']",
    "p[row.key]",
    "properties(p).total",
    "p {.*}.note",
    "size(keys(p))",
    "CASE WHEN p:Done THEN 1 ELSE 0 END",
    "COUNT { MATCH (o:Day {n: p.n}) WHERE o.total > 1 }",
    "row.v",
)
"""Integers or null."""
WRITES = (
    *["SET d.total = x + 1"] * 4,
    "SET d.note = x + row.v",
    "SET d.other = x + row.number",
    "SET d.other = x, d.total = row.v",
    "SET d[row.key] = x + 1",
    "SET d += {note: x + 1}",
    "SET d += row.changes",
    "SET d.total = x + 12 / row.v",
    "SET d.n = d.n + x % 2",
    "SET d.space = CASE x WHEN 7 THEN 'theirs' ELSE d.space END",
    "REMOVE d.note SET d.other = x",
    "FOREACH (_ IN CASE x % 2 WHEN 0 THEN [1] ELSE [] END | SET d:Done)",
    "FOREACH (step IN [1, 2] | SET d.total = x + step)",
    "FOREACH (_ IN CASE x % 5 WHEN 0 THEN [1] ELSE [] END | REMOVE d:Day)",
    "CREATE (d)-[:SAW {total: x}]->(d) SET d.total = x + 1",
    "MERGE (o:Price {n: row.a}) SET o.total = x + 1",
    "CALL (d, x) { MATCH (d)-[r:AFTER]->() SET r.total = x + 1 }",
)
ENDS = ("", "", "", "RETURN sum(x) AS seen", "RETURN collect(d) AS seen")


@dataclass(frozen=True)
class Load:
    """A statement that runs ``body`` for each of ``rows``. With an ``on_error``, it commits every ``size`` rows."""

    body: str
    rows: list[dict]
    size: int
    on_error: str | None

    @property
    def shown(self):
        """What the statement returns of a row. Returned nodes are counted, since the judge sees them earlier."""
        if "collect(d)" in self.body:
            return "size(seen)"
        return "seen" if "seen" in self.body else "null"

    @property
    def text(self):
        text = f"UNWIND $rows AS row CALL (row) {{ {self.body} }}"
        if self.on_error is not None:
            text += f" IN TRANSACTIONS OF {self.size} ROWS ON ERROR {self.on_error}"
        return f"{text} RETURN row.number, {self.shown}"


def some_rows(chance):
    """Draw rows that depend on the one before, on a random one or seldom on any. Several may write one node."""
    count = chance.choice([40, 70, DAYS - 1])
    own = chance.choice(
        [
            list(range(1, count + 1)),
            list(range(count, 0, -1)),
            chance.sample(range(DAYS), count),
            chance.choices(range(DAYS), k=count),
            chance.choices(range(12), k=count),
        ]
    )
    other = chance.choice(
        [
            [key - 1 for key in own],
            chance.choices(range(DAYS), k=count),
            [key - 1 if chance.random() < 0.1 else 0 for key in own],
        ]
    )
    return [
        {
            "number": number,
            "a": a,
            "b": b,
            "v": 0 if chance.random() < 0.02 else chance.randint(1, 4),
            "key": chance.choice(["total", "note"]),
            "changes": {chance.choice(["total", "other"]): number},
        }
        for number, (a, b) in enumerate(zip(own, other, strict=True))
    ]


def some_load(chance):
    """Draw a body with its rows."""
    value = chance.choice(VALUES)
    reading = f"{chance.choice(OWN_NODES)} {chance.choice(OTHER_NODES)}"
    if "LIMIT 1" in reading and "d.n IN" not in reading:
        carrying = f"WITH row, d, coalesce({value}, 0) AS x"
    else:
        carrying = f"WITH row, d, coalesce({chance.choice(['max', 'sum'])}({value}), 0) % 1000 AS x"
    body = f"{reading} {carrying} {chance.choice(WRITES)} {chance.choice(ENDS)}"
    rows = some_rows(chance)
    if chance.random() < 0.7:
        return Load(body, rows, len(rows), None)
    return Load(body, rows, chance.choice([20, 45]), chance.choice(["FAIL", "CONTINUE", "BREAK"]))
