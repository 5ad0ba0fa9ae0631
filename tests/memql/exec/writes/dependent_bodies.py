"""Generates subqueries that write, whose rows depend on each other, with the graphs and rows for them.

No body depends on an order that the language leaves open, such as that of a node's relationships.
"""

KEYS = 24
GRAPH = (
    f"UNWIND range(0, {KEYS - 1}) AS i CREATE (:A {{k: i, j: i % 2, v: i % 5, space: 'ours'}})",
    "UNWIND range(0, 5) AS i CREATE (:B {k: i, v: 0, space: ['ours', 'ours', 'theirs'][i % 3]})",
    "MATCH (a:A), (b:B) WHERE b.k = a.k % 8 CREATE (a)-[:R {w: a.v}]->(b)",
    f"MATCH (a:A), (b:A) WHERE b.k = (a.k * 7 + 3) % {KEYS} AND a.v < 3 CREATE (a)-[:S {{w: 1}}]->(b)",
)
SCHEMAS = (
    ("CREATE INDEX FOR (n:A) ON (n.k)",),
    ("CREATE INDEX FOR (n:A) ON (n.k)", "CREATE INDEX FOR (n:B) ON (n.k)", "CREATE INDEX FOR (n:C) ON (n.k)"),
    ("CREATE CONSTRAINT FOR (n:A) REQUIRE n.k IS UNIQUE", "CREATE INDEX FOR (n:A) ON (n.v)"),
    ("CREATE INDEX FOR (n:A) ON (n.k, n.j)", "CREATE CONSTRAINT FOR (n:C) REQUIRE n.k IS UNIQUE"),
    (),
)

MERGES = (
    "MERGE (n:A {k: row.a})",
    "MERGE (n:A {k: row.a, j: row.a % 2})",
    "MERGE (n:A {k: row.a}) ON MATCH SET n.k = row.b",
    "MERGE (n:A {k: row.a}) ON CREATE SET n.k = row.b ON MATCH SET n.v = row.v",
    "MERGE (n:A {k: row.a}) ON CREATE SET n.v = 1 ON MATCH SET n.v = n.v + 1",
    "MERGE (n:$(row.label) {k: row.a})",
    "CREATE (n:C {k: row.a, v: row.v})",
)
"""Clauses that bind ``n``, and that FOREACH can hold."""
SEARCHES = (
    *["MATCH (n:A {k: row.a})"] * 4,
    "OPTIONAL MATCH (n:A {k: row.a})",
    "MATCH (n:A {k: row.a, j: row.a % 2})",
    "MATCH (n:A:D {k: row.a})",
    "MATCH (n:A) WHERE n.k IN [row.a, row.b]",
    "MATCH (n:A) WHERE row.a <= n.k < row.a + 2",
    "MATCH (n:A {k: row.a}) WHERE n.v < row.v",
    "MATCH (n:C {k: row.a})",
    "MATCH (n:$(row.label) {k: row.a})",
    f"MATCH (n) WHERE id(n) = row.a % {KEYS}",
    "MATCH (:A {k: row.a})-[:S]->(n)",
    "MATCH (:A {k: row.a})-[:S]-(n:D)",
    "WITH row, given AS n WHERE n IS NOT NULL",
    "UNWIND [given] AS n WITH n, row WHERE n IS NOT NULL",
    "WITH row WHERE NOT EXISTS { (:A {k: row.a}) } CREATE (n:A {k: row.a, v: row.v})",
    "WITH row WHERE COUNT { (:C {k: row.a}) } < 2 CREATE (n:C {k: row.a, v: 0})",
)
UPDATES = (
    "SET n.v = row.v",
    "SET n.v = coalesce(n.v, 0) * 2 % 7 + row.v",
    "SET n.k = row.b",
    "SET n += {k: row.b, v: row.v}",
    "SET n.v = 6 / row.v",
    "REMOVE n.k",
    "SET n:D",
    "REMOVE n:D",
    "REMOVE n:A SET n:C",
    "SET n:$(row.label)",
    "SET n.links = COUNT { (n)--() }",
    "SET n.marked = EXISTS { (n)-[:S]-(:D) }",
    "SET n.others = COUNT { (:A {k: row.b}) }",
    "SET n.all = COUNT { (:C) }",
    "CREATE (n)-[:S {w: row.v}]->(:C {k: row.b})",
    "MERGE (@:A {k: row.b}) MERGE (n)-[:S]->(@)",
    "MERGE (@:B {k: row.v}) MERGE (n)-[@r:R]->(@) SET @r.w = coalesce(@r.w, 0) + 1",
    "MERGE (n)-[:S]->(:C {k: row.v})",
    "FOREACH (@ IN [row.a, row.b] | MERGE (@m:C {k: @}) SET @m.v = coalesce(@m.v, 0) + 1)",
)
"""Clauses that FOREACH can hold. ``@`` stands for a new variable."""
STEPS = (
    "WITH n, row WHERE n.v <= row.v",
    "WITH n, row WHERE NOT (n)-[:S]->()",
    "WITH n, row MATCH (@:A {k: row.b}) WHERE NOT (n)-[:S]->(@) CREATE (n)-[:S]->(@)",
    "WITH n, row OPTIONAL MATCH (n)-[@:R]->() DELETE @ WITH DISTINCT n, row",
    "WITH n, row MATCH (n)-[@:S]-() SET @.w = row.v WITH DISTINCT n, row",
    "WITH n, row MATCH (n)-[@:S]-() WITH n, row, sum(@.w) AS @s SET n.v = @s",
    "WITH n, row MATCH (n)-[:S]->(@) WITH n, row, max(@.v) AS @s SET n.v = @s + 1",
    "WITH n, row MATCH (@:B) WHERE @.k = row.v SET @.v = row.a WITH DISTINCT n, row",
    "WITH n, row OPTIONAL MATCH (n)-[:S]->(@) WHERE @ <> n DETACH DELETE @ WITH DISTINCT n, row",
    "WITH n, row CALL (n, row) { MATCH (@:A {k: row.b}) SET @.v = row.v }",
    "WITH n, row CALL apoc.create.addLabels(n, [row.label]) YIELD node AS @ WITH n, row",
)
ENDS = (
    "",
    "",
    "WITH n RETURN max(n.v) AS seen",
    "WITH n RETURN n.k AS seen ORDER BY seen",
    "DETACH DELETE n",
    "WITH collect(n) AS all DETACH DELETE all RETURN size(all) AS seen",
    "WITH n WHERE NOT (n)--() DELETE n",
)


def some_rows(chance):
    """Draw rows whose keys repeat now and then, or often. Few rows make a division fail."""
    keys = chance.choice([4, KEYS + 6, KEYS + 6, 3 * KEYS])
    return [
        {
            "number": number,
            "a": chance.choice([int, int, int, float])(chance.randrange(keys)),
            "b": chance.randrange(3 * KEYS),
            "v": 0 if chance.random() < 0.03 else chance.randint(1, 5),
            "label": chance.choice("AACD"),
        }
        for number in range(chance.choice([3, 9, 14, 40]))
    ]


def _numbered(clauses):
    return " ".join(clause.replace("@", f"x{number}") for number, clause in enumerate(clauses))


def some_statement(chance, may_commit=True):
    """Draw a statement that runs a body for each of ``$rows``."""
    if chance.random() < 0.15:
        body = _numbered([chance.choice(MERGES), *chance.sample(UPDATES, chance.randint(1, 2))])
        return f"FOREACH (row IN $rows | {body})"
    clauses = [chance.choice(chance.choice([MERGES, SEARCHES, SEARCHES]))]
    clauses += chance.choices(STEPS, k=chance.randrange(2))
    clauses += chance.choices(UPDATES + STEPS[2:], k=chance.randrange(2))
    end = chance.choice(ENDS)
    body = _numbered([*clauses, chance.choice(UPDATES), end])
    text = "UNWIND $rows AS row "
    if "given" in body:
        text += f"OPTIONAL MATCH (given) WHERE id(given) = row.b % {KEYS} WITH row, given ORDER BY row.number "
    text += f"CALL (*) {{ {body} }}"
    shown = "row.number, seen" if "seen" in end else "row.number"
    if may_commit and chance.random() < 0.3:
        on_error = chance.choice(["CONTINUE", "BREAK"])
        text += f" IN TRANSACTIONS OF {chance.choice([9, 20])} ROWS ON ERROR {on_error} REPORT STATUS AS status"
        shown += ", status.committed"
    return f"{text} RETURN {shown}"
