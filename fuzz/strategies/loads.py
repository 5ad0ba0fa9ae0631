"""Generate loads: for each of ``$rows``, a subquery merges a few nodes, connects them and sets their properties.

Every load must run in batches, unless it is *hostile*: then some rows change a key, spell one in two ways, or fail.
"""

from __future__ import annotations

from typing import Any, Final

from .drawing import Draw
from .queries import Query

_WRAPPERS: Final = (
    "UNWIND $rows AS row CALL (row) {{ {} }}",
    "FOREACH (row IN $rows | {})",
    "UNWIND $rows AS row CALL (row) {{ {} }} IN TRANSACTIONS",
    "UNWIND $rows AS row CALL (row) {{ {} RETURN a }} RETURN count(a)",
    "UNWIND $rows AS row CALL {{ WITH row {} }} IN TRANSACTIONS OF 6 ROWS",
)
_NESTINGS: Final = (
    "{}",
    "FOREACH (friend IN row.friends | {})",
    "FOREACH (friend IN CASE WHEN row.x > 1 THEN [row.c] ELSE [] END | {})",
    "FOREACH (step IN range(1, row.x) | FOREACH (friend IN row.friends | {}))",
    "CALL (row, a) {{ UNWIND row.friends AS friend {} }}",
)
_LABELS: Final = ("A", "A", "B")
_ITEMS: Final = (
    "{e}.name = {source}.name",
    "{e}.name = {source}.name, {e}.n = row.x",
    "{e} += {source}",
    "{e} = {source}",
    "{e} += {{n: row.x}}",
    "{e}.n = (coalesce({e}.n, 0) * 3 + row.x) % 1000",
    "{e}.name = coalesce({e}.name, {source}.name)",
    "{e}.n = {e}.m, {e}.m = {e}.n",
    "{e}.m = a.n",
    "a.n = row.x, {e}.n = 7",
    "{e}[row.field] = row.x",
    "{e}.k = {source}.k",
)
_LABEL_ITEMS: Final = ("a:Seen", "a:$(row.field)")
_HOSTILE_ITEMS: Final = (
    "a:$(row.b.label)",
    "{e}.k = row.x",
    "{e}.n = 6 / row.x",
    "{e} += a",
    "{e}.k = {e}.k + row.x / 3",
    "a:B",
)
_HOSTILE_VALUES: Final = (1.0, None, 2, "1", ["A", "B"], {"k": 1})


def generate_load_base(draw: Draw) -> tuple[str, list[str]]:
    """Generate a graph, in which some nodes have both labels of a load, and the statements that create its schema."""
    nodes = [f"(n{k}:{draw.choice(('A', 'B', 'A:B'))} {{k: {k}, n: {k}}})" for k in range(draw.integer(1, 4))]
    forms = ("CREATE INDEX FOR (n:{}) ON (n.k)", "CREATE CONSTRAINT FOR (n:{}) REQUIRE n.k IS UNIQUE")
    schema = [draw.choice(forms).format(label) for label in draw.some(("A", "B"), 2)]
    return f"CREATE {', '.join(nodes)}, (n0)-[:R]->(n0)", schema


def generate_load(draw: Draw, is_hostile: bool) -> Query:
    """Generate a load with so few keys that they repeat and form self-loops."""
    items = _ITEMS + _HOSTILE_ITEMS if is_hostile else _ITEMS
    labels = ("$({source}.label)",) if draw.chance(15) else _LABELS
    if is_hostile:
        labels += (draw.choice(("A", "A:B", "$({source}.label)")),)
    if is_hostile or labels == _LABELS:  # a MERGE of computed labels depends on every label
        items += _LABEL_ITEMS
    wrapper = draw.choice(_WRAPPERS)
    if is_hostile and wrapper.endswith("ROWS"):
        wrapper += draw.choice(("", " ON ERROR CONTINUE"))
    clauses = [
        _node(draw, "a", "row.a", labels, items),
        _node(draw, "b", "row.b", labels, items),
        _link(draw, "b", items),
    ]
    if draw.chance(50):
        nesting = draw.choice(_NESTINGS[:-1] if wrapper.startswith("FOREACH") else _NESTINGS)
        third = _node(draw, "c", "friend" if "friend" in nesting else "row.c", labels, items)
        clauses.insert(draw.integer(1, 3), nesting.format(f"{third} {_link(draw, 'c', items)}"))
    keys = draw.choice((3, 8, 30))
    rows = [_row(draw, keys) for _ in range(draw.choice((6, 12, 24)))]
    body = " ".join(clauses)
    # At most one cause of errors: of several, a body without conflicts may report any, as a plain statement does.
    if is_hostile and "/ row.x" not in body and draw.chance(70):
        draw.choice(rows)[draw.choice("abc")][draw.choice(("id", "k", "name", "label"))] = draw.choice(_HOSTILE_VALUES)
    return Query(wrapper.format(body), {"rows": rows}, writes=True)


def _node(draw: Draw, variable: str, source: str, labels: tuple[str, ...], items: tuple[str, ...]) -> str:
    if labels == _LABELS and draw.chance(10):
        return f"CREATE ({variable}:C) SET {draw.choice(items).format(e=variable, source=source)}"
    label = draw.choice(labels).format(source=source)
    return f"MERGE ({variable}:{label} {{k: {source}.id}}){_updates(draw, variable, source, items)}"


def _link(draw: Draw, end: str, items: tuple[str, ...]) -> str:
    if draw.chance(20):
        return f"CREATE (a)-[:T {{n: row.x}}]->({end})"
    arrow = draw.choice(("-[{}:R]->", "<-[{}:R]-", "-[{}:S {{x: row.x}}]->")).format(f"r{end}")
    kept = tuple(item for item in items if "{e} =" not in item or ":R" in arrow)  # a replacement would remove `x`
    return f"MERGE (a){arrow}({end}){_updates(draw, f'r{end}', 'row.c', kept)}"


def _updates(draw: Draw, variable: str, source: str, items: tuple[str, ...]) -> str:
    keywords = draw.some(("ON CREATE SET", "ON MATCH SET", "SET"), 2)
    return "".join(f" {keyword} {draw.choice(items).format(e=variable, source=source)}" for keyword in keywords)


def _row(draw: Draw, keys: int) -> dict[str, Any]:
    row: dict[str, Any] = {name: _entity(draw, keys) for name in "abc"}
    friends = [_entity(draw, keys) for _ in range(draw.integer(0, 2))]
    return row | {"x": draw.integer(0, 3), "field": draw.choice("nm"), "friends": friends}


def _entity(draw: Draw, keys: int) -> dict[str, Any]:
    key = draw.integer(0, keys - 1)
    entity = {"id": key, "k": key, "name": None if draw.chance(15) else f"name {draw.integer(0, 99)}"}
    entity["label"] = draw.choice(_LABELS)
    return entity | {name: draw.choice((1, 2, 1.0)) for name in draw.some("nm", 1)}
