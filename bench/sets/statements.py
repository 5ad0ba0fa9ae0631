"""Five questions about the neighbours of the nodes ``$a``, ``$b`` and ``$c``, in the language of each engine.

The SQL reads only the table of relationships, and relies on there being no parallel ones.
"""

from __future__ import annotations

from typing import Final

from bench.real.statements import Statement

STATEMENTS: Final = (
    Statement(
        "both",
        "MATCH (:Tag {ID: $a})<-[:HAS]-(d)-[:HAS]->(:Tag {ID: $b}) RETURN count(DISTINCT d)",
        "SELECT count(*) FROM HAS x JOIN HAS y USING (src) WHERE x.dst = $a AND y.dst = $b",
        "MATCH (:Tag {ID: $a})<-[:HAS]-(d:Doc)-[:HAS]->(:Tag {ID: $b}) RETURN count(*)",
    ),
    Statement(
        "all three",
        """MATCH (d:Doc)-[:HAS]->(:Tag {ID: $a}), (d)-[:HAS]->(:Tag {ID: $b}), (d)-[:HAS]->(:Tag {ID: $c})
           RETURN count(d)""",
        """SELECT count(*) FROM HAS x JOIN HAS y USING (src) JOIN HAS z USING (src)
           WHERE x.dst = $a AND y.dst = $b AND z.dst = $c""",
    ),
    Statement(
        "one but not the other",
        "MATCH (d:Doc)-[:HAS]->(:Tag {ID: $a}) WHERE NOT (d)-[:HAS]->(:Tag {ID: $b}) RETURN count(d)",
        "SELECT count(*) FROM HAS x WHERE dst = $a AND NOT EXISTS (FROM HAS WHERE src = x.src AND dst = $b)",
    ),
    Statement(
        "any of three",
        "MATCH (d:Doc)-[:HAS]->(t:Tag) WHERE t.ID IN [$a, $b, $c] RETURN count(DISTINCT d)",
        "SELECT count(DISTINCT src) FROM HAS WHERE dst IN ($a, $b, $c)",
        "MATCH (d:Doc)-[:HAS]->(t:Tag) WHERE t.ID IN [$a, $b, $c] RETURN count(DISTINCT d.ID)",
    ),
    Statement(
        "both, by `EXISTS`",
        """MATCH (d:Doc) WHERE EXISTS { MATCH (d)-[:HAS]->(:Tag {ID: $a}) }
           AND EXISTS { MATCH (d)-[:HAS]->(:Tag {ID: $b}) } RETURN count(d)""",
        "SELECT count(*) FROM HAS x WHERE dst = $a AND EXISTS (FROM HAS WHERE src = x.src AND dst = $b)",
    ),
)

LARGEST: Final = {"a": 0, "b": 1, "c": 2}
MIDDLE: Final = {"a": 20, "b": 21, "c": 22}
ONE_SMALL: Final = {"a": 950, "b": 0, "c": 1}
"""Tags of the generated graph: with 85,000 to 194,000 documents; with about 13,000; and the first with about 300."""
