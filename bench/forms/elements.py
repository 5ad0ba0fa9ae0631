"""Functions of nodes and relationships, and ``IN``."""

from __future__ import annotations

from .pair import Pair

LINKS = "MATCH (a)-[r]->(b) WHERE {} RETURN count(r)"
NODES = "MATCH (n) WHERE {} RETURN count(n)"
PEOPLE = "MATCH (n:Person) WHERE {} RETURN count(n)"
KNOWS = "MATCH (a:Person)-[r:KNOWS]->(b) "
SEEN = "MATCH (s:Admin) WITH collect({}) AS seen MATCH (n:Person) WHERE {} RETURN count(n)"

COPIES = (
    "UNWIND range(1, $people / 2) AS i CREATE (:P {i: i})-[:R]->(:Q {i: i, j: i})",
    "MATCH (p:P)-->(q) WHERE p.i % 10 = 0 SET p:A CREATE (q)-[:S]->(p)",
    "MATCH (n) SET n.id = id(n), n.element = elementId(n), n.label = labels(n)[0], n.labels = labels(n), n.keys = []",
    "MATCH (n) SET n.keys = keys(n)",
    "MATCH ()-[r]->() SET r.type = type(r)",
)
"""A graph that stores each function's result as a property, for the forms that no pattern expresses."""


def _conditions() -> list[Pair]:
    names = {"type": "OWNS", "types": ["OWNS", "KNOWS"], "label": "Admin", "labels": ["Admin", "Company"]}
    types = {
        "type(r) = 'OWNS'": "OWNS",
        "type(r) = $type": "OWNS",
        "type(r) IN ['OWNS', 'KNOWS']": "OWNS|KNOWS",
        "type(r) IN $types": "OWNS|KNOWS",
        "type(r) = 'OWNS' OR type(r) = 'KNOWS'": "OWNS|KNOWS",
        "type(r) <> 'WORKS_AT'": "OWNS|KNOWS",
    }
    nodes = {
        "'Admin' IN labels(n)": "n:Admin",
        "$label IN labels(n)": "n:Admin",
        "NOT 'Admin' IN labels(n)": "n:!Admin",
        "any(l IN labels(n) WHERE l IN $labels)": "n:Admin|Company",
        "labels(n)[0] = 'Company'": "n:Company&!Person",
        "'level' IN keys(n)": "n.level IS NOT NULL",
        "properties(n).age > 5": "n.age > 5",
        "n['age'] > 5": "n.age > 5",
    }
    return [
        *(Pair(c, LINKS.format(c), f"MATCH ()-[r:{t}]->() RETURN count(r)", names) for c, t in types.items()),
        *(Pair(c, NODES.format(c), NODES.format(other), names) for c, other in nodes.items()),
    ]


def _either(statement: str, form: str, fastest: str, people: int = 0) -> Pair:
    """Fill ``statement`` with each form. With ``people``, it runs on ``COPIES``."""
    text = statement.replace("?", form)
    name = text.removeprefix(KNOWS).replace("|", "/")
    return Pair(name, text, statement.replace("?", fastest), {"people": people}, COPIES if people else None)


def pairs(people: int) -> list[Pair]:
    unseen = SEEN.format("s.number", "NOT n.number IN seen")
    lower = {"names": [f"name{i}" for i in range(0, people, 100)]}
    return [
        *_conditions(),
        _either(KNOWS + "RETURN ?.name", "startNode(r)", "a"),
        _either(KNOWS + "WHERE ?.id = 7 RETURN b.name", "startNode(r)", "a"),
        _either(KNOWS + "RETURN ?.age, count(*)", "endNode(r)", "b"),
        _either(KNOWS + "WHERE ? RETURN count(*)", "elementId(a) <> elementId(b)", "a <> b"),
        _either(KNOWS + "RETURN ?, count(*)", "id(a)", "a.id"),
        _either("MATCH (n:Person) WHERE ? > 5 RETURN count(*)", "id(n)", "n.number"),
        _either("MATCH (n:Person) RETURN max(?)", "id(n)", "n.number"),
        _either("MATCH (n:Person) RETURN count(DISTINCT ?)", "id(n)", "n"),
        _either("MATCH (n:Person) RETURN count(DISTINCT ?)", "elementId(n)", "n"),
        _either("MATCH (n:Company) RETURN ?", "properties(n)", "n {.id, .key, .name, .number}"),
        _either("MATCH (n) RETURN ?", "elementId(n)", "n.element", people),
        _either("MATCH ()-[r]->() RETURN ?, count(*)", "type(r)", "r.type", people),
        _either("MATCH (n) RETURN ?, count(*)", "labels(n)", "n.labels", people),
        _either("MATCH (n) RETURN ?, count(*)", "labels(n)[0]", "n.label", people),
        _either("MATCH (n) UNWIND ? AS k RETURN k, count(*)", "keys(n)", "n.keys", people),
        Pair("n IN collected nodes", SEEN.format("s", "NOT n IN seen"), unseen),
        Pair("id(n) IN collected ids", SEEN.format("id(s)", "NOT id(n) IN seen"), unseen),
        Pair("elementId(n) IN collected ids", SEEN.format("elementId(s)", "NOT elementId(n) IN seen"), unseen),
        Pair("none(s IN seen WHERE s = n)", SEEN.format("s", "none(s IN seen WHERE s = n)"), unseen),
        Pair("none(... s.k = n.k)", SEEN.format("s", "none(s IN seen WHERE s.number = n.number)"), unseen),
        Pair("IN a comprehension", SEEN.format("s", "NOT n.number IN [s IN seen | s.number]"), unseen),
        Pair(
            "IN COLLECT { }",
            "WITH COLLECT { MATCH (s:Admin) RETURN s.number } AS seen " + PEOPLE.format("NOT n.number IN seen"),
            unseen,
        ),
        Pair("IN collected values", unseen, PEOPLE.format("NOT n.number IN $seen"), {"seen": [*range(0, people, 100)]}),
        Pair(
            "toLower(n.name) IN $names",
            PEOPLE.format("toLower(n.name) IN $names"),
            "MATCH (n:Person) WITH toLower(n.name) AS name WHERE name IN $names RETURN count(*)",
            lower,
        ),
    ]
