"""Values that few rows computed, temporal and list functions, ``rand``, and a branch that many rows share.

Each form should take at most four times as long as its twin, plus 10 ms.
"""

from __future__ import annotations

from .pair import Pair

NOTES = (
    """UNWIND [0, 1] AS k CREATE (t:Topic {k: k, min: 3, kind: 'k' + k}) WITH t UNWIND range(1, $people) AS i
    CREATE (t)<-[:ON]-(:Note {day: i % 10, kind: 'k' + i % 5})""",
)
EVENTS = ("UNWIND range(1, $people) AS i CREATE (:Event {k: i, at: datetime({epochSeconds: 1700000000 + i * 300})})",)
STEPS = (
    "UNWIND range(0, $people / 200 - 1) AS i CREATE (:Step {k: i})",
    """MATCH (a:Step) UNWIND range(1, 4) AS j MATCH (b:Step {k: (a.k * 7 + j * 13) % ($people / 200)})
    CREATE (a)-[:TO]->(b)""",
)
FOLLOWERS = (
    "CREATE INDEX user_id FOR (u:User) ON (u.id)",
    "CREATE INDEX topic_name FOR (t:Topic) ON (t.name)",
    "UNWIND range(0, $people / 50 - 1) AS i CREATE (:User {id: i})",
    "UNWIND range(0, 199) AS i CREATE (:Topic {name: 't' + i})",
    """MATCH (a:User) UNWIND range(1, 40) AS j MATCH (b:User {id: (a.id * 31 + j * 47) % ($people / 50)})
    CREATE (a)-[:FOLLOWS]->(b)""",
    """UNWIND range(1, $people) AS i
    MATCH (u:User {id: i * 7919 % 100003 % ($people / 50)}),
        (t:Topic {name: 't' + CASE WHEN i % 10 < 3 THEN 0 ELSE 1 + i % 199 END})
    CREATE (u)-[:WROTE]->(:Note {day: i % 101})-[:ON]->(t)""",
)


def _repeated_values() -> list[tuple[str, str, str]]:
    notes = "MATCH (t)<-[:ON]-(n) WHERE {} RETURN count(*)"
    later = "MATCH (t:Topic) " + notes.format("n.day > t.min + 1")
    rows = "UNWIND $rows AS x MATCH (t:Topic {k: x.k}) "
    return [
        ("a limit from WITH", "MATCH (t:Topic) WITH t, t.min + 1 AS d " + notes.format("n.day > d"), later),
        (
            "a limit from an aggregate",
            "MATCH (m:Note) WITH avg(m.day) * 1.1 AS d MATCH (t:Topic) " + notes.format("n.day > d"),
            later,
        ),
        ("a limit from a map", rows + notes.format("n.day > x.day"), later),
        (
            "a string from a map",
            rows + notes.format("n.kind = x.kind"),
            "MATCH (t:Topic) " + notes.format("n.kind = t.kind"),
        ),
    ]


def _events() -> list[tuple[str, str, str]]:
    where = "MATCH (n:Event) WHERE {} RETURN count(*)"
    first = "MATCH (n:Event) WITH n ORDER BY {} LIMIT 1 RETURN n.k > 0"
    return [
        (
            "date(n.at) = a day",
            where.format("date(n.at) = date('2023-12-01')"),
            where.format("n.at >= datetime('2023-12-01') AND n.at < datetime('2023-12-02')"),
        ),
        (
            "grouped by date.truncate",
            "MATCH (n:Event) WITH date.truncate('month', n.at) AS d, count(*) AS c RETURN d.year, d.month, c",
            "MATCH (n:Event) RETURN n.at.year, n.at.month, count(*)",
        ),
        (
            "n.at + a duration",
            where.format("n.at + duration('P1D') < datetime('2023-12-02')"),
            where.format("n.at < datetime('2023-12-01')"),
        ),
        ("ORDER BY rand() LIMIT 1", first.format("rand()"), first.format("n.k * 7919 % 100003")),
    ]


def _lists() -> list[tuple[str, str, str]]:
    paths = "MATCH p = (:Step)-[:TO*3]->() WITH [n IN nodes(p) | n.k] AS ks "
    return [
        (
            "rising by subscripts",
            paths + "WHERE all(i IN range(0, size(ks) - 2) WHERE ks[i] < ks[i + 1]) RETURN count(*)",
            paths + "WHERE reduce(s = -1, x IN ks | CASE WHEN s < x THEN x END) IS NOT NULL RETURN count(*)",
        ),
        (
            "reduce from head over tail",
            paths + "RETURN sum(reduce(s = head(ks), x IN tail(ks) | s + x))",
            paths + "RETURN sum(reduce(s = 0, x IN ks | s + x))",
        ),
    ]


def _shared_branch() -> list[tuple[str, str, str]]:
    writers = "UNWIND [3, 4] AS d MATCH (t:Topic {name: 't0'})<-[:ON]-(:Note {day: d})<-[:WROTE]-(u) "
    matched = "OPTIONAL MATCH (u)-[:FOLLOWS]-(v)-[:WROTE]->(:Note {day: d})-[:ON]->(t) "
    collected = "WITH d, collect(DISTINCT u) AS us UNWIND us AS u OPTIONAL MATCH (u)-[:FOLLOWS]-(v) WHERE v IN us "
    count = "RETURN d, count(DISTINCT v)"
    return [("a shared optional branch", writers + matched + count, writers + collected + count)]


def pairs(people: int) -> list[Pair]:
    parameters = {"people": people, "rows": [{"k": k, "day": 4, "kind": f"k{k}"} for k in (0, 1)]}
    by_graph = {NOTES: _repeated_values(), EVENTS: _events(), STEPS: _lists(), FOLLOWERS: _shared_branch()}
    return [Pair(*texts, parameters, setup) for setup, cases in by_graph.items() for texts in cases]
