"""Large changes, by the kind of value and of index. Each changes the property ``v`` or the label of all ``A``."""

from __future__ import annotations

from typing import Final

from msgspec import Struct
from msgspec.structs import replace

COUNT: Final = 100_000
"""Values in a graph, unless a case has a smaller share."""

DIMENSIONS: Final = 64


class Spelling(Struct, frozen=True):
    """A piece of a statement in MemQL, in DuckDB's SQL and in FalkorDB's Cypher. None leaves a system out."""

    memql: str
    sql: str | None = None
    cypher: str | None = None


def _same(memql: str, sql: str | None = None) -> Spelling:
    return Spelling(memql, sql, memql)


class Case(Struct, frozen=True):
    """The ``value`` of element number ``i``, the ``change`` of each element ``n``, and an index on the value."""

    value: Spelling
    change: Spelling
    index: Spelling | None = None
    is_relationship: bool = False
    share: float = 1
    others: str = ""
    """Further entries of each element's map of properties."""

    def count(self, scale: float) -> int:
        """Return the number of values."""
        return max(1, round(COUNT * self.share * scale))

    def creation(self, value: str, scale: float) -> str:
        """Return the statement that creates the graph, given the value in the system's own language."""
        properties = f"{{{self.others}v: {value}}}"
        pattern = f"()-[:A {properties}]->()" if self.is_relationship else f"(:A {properties})"
        return f"UNWIND range(1, {self.count(scale)}) AS i CREATE {pattern}"

    def statement(self, change: str) -> str:
        """Return the statement that is timed, given the change in the system's own language."""
        return f"MATCH {'()-[n:A]->()' if self.is_relationship else '(n:A)'} {change}"


_DELETE: Final = _same("DELETE n", "DELETE FROM a")
_UNLABEL: Final = _same("REMOVE n:A")
_RANGE: Final = _same("CREATE INDEX FOR (n:A) ON (n.v)", "CREATE INDEX by_v ON a (v)")
_UNIQUE: Final = Spelling("CREATE CONSTRAINT FOR (n:A) REQUIRE n.v IS UNIQUE", "CREATE UNIQUE INDEX by_v ON a (v)")
_COMPOSITE: Final = _same("CREATE INDEX FOR (n:A) ON (n.v, n.w)")
_TEXT: Final = Spelling("CREATE TEXT INDEX FOR (n:A) ON (n.v)")
_FULLTEXT: Final = Spelling(
    "CREATE FULLTEXT INDEX FOR (n:A) ON EACH [n.v]", cypher="CREATE FULLTEXT INDEX FOR (n:A) ON (n.v)"
)
_POINT: Final = Spelling("CREATE POINT INDEX FOR (n:A) ON (n.v)", cypher="CREATE INDEX FOR (n:A) ON (n.v)")
_VECTOR: Final = Spelling(
    f"CREATE VECTOR INDEX FOR (n:A) ON (n.v) OPTIONS {{indexConfig: {{`vector.dimensions`: {DIMENSIONS}}}}}"
)

_INTEGERS: Final = Case(_same("i", "i"), _same("SET n.v = n.v + 1", "UPDATE a SET v = v + 1"))
_APPEND: Final = _same("SET n.v = n.v + ' x'", "UPDATE a SET v = v || ' x'")
_STRINGS: Final = Case(_same("'name ' + toString(i)", "'name ' || i"), _APPEND)
_TEXTS: Final = Case(
    _same(
        "'topic' + toString(i % 997) + ' was found near place' + toString(i % 101) + ' by ' + toString(i)",
        "'topic' || (i % 997) || ' was found near place' || (i % 101) || ' by ' || i",
    ),
    _APPEND,
)
_POINTS: Final = Case(
    _same("point({latitude: i % 89, longitude: i % 179})"),
    _same("SET n.v = point({latitude: n.v.latitude / 2, longitude: n.v.longitude + 0.5})"),
)
_VECTORS: Final = Case(
    Spelling(f"[d IN range(1, {DIMENSIONS}) | sin(i * d)]"), Spelling("SET n.v = reverse(n.v)"), share=0.2
)

CASES: Final = {
    "integers": _INTEGERS,
    "integers of relationships": replace(_INTEGERS, is_relationship=True),
    "floats": replace(_INTEGERS, value=_same("i / 8.0", "i / 8.0")),
    "dates": Case(
        _same("date('2000-01-01') + duration({days: i % 9000})", "DATE '2000-01-01' + (i % 9000)::INTEGER"),
        _same("SET n.v = n.v + duration({days: 1})", "UPDATE a SET v = v + 1"),
    ),
    "integers, removed": replace(_INTEGERS, change=_same("REMOVE n.v", "UPDATE a SET v = NULL")),
    "integers, deleted": replace(_INTEGERS, change=_DELETE),
    "integers, range index": replace(_INTEGERS, index=_RANGE),
    "integers, range index, deleted": replace(_INTEGERS, index=_RANGE, change=_DELETE),
    "integers, range index, label removed": replace(_INTEGERS, index=_RANGE, change=_UNLABEL),
    # DuckDB refuses to add 1 to a unique key, since it checks before all rows have changed.
    "integers, unique key": replace(_INTEGERS, index=_UNIQUE, change=_same("SET n.v = -n.v", "UPDATE a SET v = -v")),
    "integers, composite index": replace(_INTEGERS, index=_COMPOSITE, others="w: i % 10, "),
    "repeated strings": Case(_same("'kind ' + toString(i % 100)", "'kind ' || (i % 100)"), _APPEND),
    "new strings": _STRINGS,
    "new strings, range index": replace(_STRINGS, index=_RANGE),
    "texts": _TEXTS,
    "texts, text index": replace(_TEXTS, index=_TEXT),
    "texts, full-text index": replace(_TEXTS, index=_FULLTEXT),
    "texts, full-text index, deleted": replace(_TEXTS, index=_FULLTEXT, change=_DELETE),
    "points": _POINTS,
    "points, point index": replace(_POINTS, index=_POINT),
    "vectors": _VECTORS,
    "vectors, vector index": replace(_VECTORS, index=_VECTOR),
}
