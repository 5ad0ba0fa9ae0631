"""MemQL values as SQL columns, with types that are known before any SQL is written.

A term is a tree whose *leaves* are SQL expressions; a value is null exactly if all of its leaves are.

=====================  ==========================  ==================================================
kind                   its own leaf                its parts
=====================  ==========================  ==================================================
NULL                   none                        none
scalars, VECTOR        the value                   none
times                  as in a file (see below)    its ``PARTS``, each null in place of 0
NODE, RELATIONSHIP     the id                      what the statement reads: ``.key``, ``labels``, ...
MAP, PROPERTIES        true                        ``.key``; PROPERTIES lacks a null one without ``!key``
PATH                   the length                  ``nodes`` and ``relationships``
LIST                   an array of packed items    none; ``item`` is the items' term
ANY                    none                        one for each possible kind; at most one is not null
=====================  ==========================  ==================================================

The own leaf of a ZONED DATETIME is in microseconds, so that no setting of an engine's time zone matters.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import wraps
from itertools import product
from typing import Any, Final

from msgspec import UNSET, Struct, field
from msgspec.structs import replace
from sqlglot import exp

from memoradb.core.encoding import serde
from memoradb.core.errors import MemoraDBError
from memoradb.core.scalars.vectors import rounded_vector
from memoradb.core.values import Node, Path, Relationship, Value

from . import sql as s
from .schema import ENCODED, EXACT_MAX, PARTS, column_type, joined_time, split_time
from .sql import NotLowered, Sql, refusal

NUMBERS: Final = ("INTEGER", "FLOAT")
ELEMENTS: Final = ("NODE", "RELATIONSHIP")
ORDERED: Final = ("ZONED DATETIME", "LOCAL DATETIME", "DATE", "DURATION", "BYTES", "STRING", "BOOLEAN", *NUMBERS)
"""The kinds that can be sorted, apart from lists, in MemQL's order of kinds."""

WHOLE: Final = "*"
"""The demand for all parts of an element."""

_SQL_TYPES: Final = {
    **dict.fromkeys(("INTEGER", "ZONED DATETIME", "DURATION", "PATH", *ELEMENTS), "BIGINT"),
    **dict.fromkeys(("BOOLEAN", "MAP", "PROPERTIES", "NULL"), "BOOLEAN"),
    **dict.fromkeys(("BYTES", ENCODED), "VARBINARY"),
    **{"FLOAT": "DOUBLE", "STRING": "TEXT", "DATE": "DATE", "LOCAL DATETIME": "TIMESTAMPNTZ"},
}
_COUNTED: Final = {"DATE": "epoch_days", "LOCAL DATETIME": "local_us"}
"""The times whose own leaf is no number, and the functions that give theirs."""


class Origin(Struct, eq=False):
    """The scan that an element comes from. If a part was ``missed``, the statement is lowered again."""

    wanted: set[str] = field(default_factory=set)
    missed: bool = False


class Term(Struct, frozen=True, eq=False):
    """A value in SQL; see the module's table."""

    kind: str
    sql: Sql = None
    parts: dict[str, Term] = {}
    item: Term | None = None
    nan: bool = True
    """Whether a float may be NaN."""
    large: bool = True
    """Whether an integer may be beyond ``EXACT_MAX``."""
    summed: bool = False
    """Whether the value comes from a sum of floats, whose last digits may differ between two evaluations."""
    value: Value = UNSET
    """The value, if it is the same in all rows."""
    matched: bool = False
    """Whether an element comes from a pattern that is not optional, so that it is never null."""
    origins: frozenset[Origin] = frozenset()
    labels: frozenset[str] = frozenset()
    """Labels that a node is known to have."""
    whole: bool = False
    """Whether an element has all the parts that a result shows."""
    zones: frozenset[str] = frozenset()
    """The names that the zone of a datetime may have."""

    @property
    def items(self) -> Term:
        """The term of a list's items; its leaves have no meaning outside ``unpacked``."""
        return self.item or NULL

    def leaves(self) -> Iterator[Term]:
        if self.kind not in ("NULL", "ANY"):
            yield self
        for part in self.parts.values():
            yield from part.leaves()

    def mapped(self, change: Callable[[Term], Sql]) -> Term:
        """Return the term with other SQL for each of its ``leaves``, and without what held in all rows."""
        if self.kind == "NULL":
            return self
        sql = None if self.kind == "ANY" else change(self)
        parts = {key: part.mapped(change) for key, part in self.parts.items()}
        return replace(self, sql=sql, parts=parts, value=UNSET, matched=False)

    def alternatives(self) -> list[Term]:
        """Return a term for each kind that the value may have."""
        return list(self.parts.values()) if self.kind == "ANY" else [] if self.kind == "NULL" else [self]

    def present(self) -> Sql:
        """Return the test that the value is not null."""
        return s.any_of(s.not_null(one.sql) for one in self.alternatives())

    def has(self, test: Callable[[Term], bool]) -> bool:
        """Return whether the value or one within it passes ``test``. The parts of elements do not count."""
        inner = () if self.kind in ELEMENTS else (self.item,) if self.item else self.parts.values()
        return test(self) or any(part.has(test) for part in inner)

    def part(self, key: str) -> Term:
        """Return a part of an element or map. A part that the scan left out is null until the next attempt."""
        if key not in self.parts and not (self.whole and key[0] in ".*"):
            for origin in self.origins:
                origin.wanted.add(key)
                origin.missed = True
        return self.parts.get(key, NULL)


NULL: Final = Term("NULL", value=None)


def boolean(sql: Sql) -> Term:
    """Return the term of a condition."""
    return Term("BOOLEAN", s.node(sql))


def integer(sql: Sql) -> Term:
    """Return the term of a count or position."""
    return Term("INTEGER", s.cast(sql, "BIGINT"), large=False)


def time_of(kind: str, sql: Sql, **parts: Term) -> Term:
    """Return the term of a time. The parts that are not given are 0 in all rows."""
    return Term(kind, sql, {name: parts.get(name, NULL) for name in PARTS[kind]})


def sql_type(term: Term) -> Sql:
    """Return the type of a term's own leaf."""
    if term.kind == "VECTOR":
        return s.data_type("ARRAY", s.data_type("DOUBLE"))
    if term.kind != "LIST":
        return s.plain_type(_SQL_TYPES[term.kind])
    types = list(map(sql_type, term.items.leaves())) or [sql_type(NULL)]
    fields = (exp.ColumnDef(this=s.field_name(i), kind=kind) for i, kind in enumerate(types))
    return s.data_type("ARRAY", types[0] if len(types) == 1 else s.data_type("STRUCT", *fields))


def absent(leaf: Term) -> Sql:
    """Return null with the type of a leaf."""
    return s.cast(None, sql_type(leaf))


def packed(term: Term) -> Sql:
    """Return a term as one SQL value: its only leaf, or a struct of all."""
    leaves = [leaf.sql for leaf in term.leaves()] or [absent(NULL)]
    return leaves[0] if len(leaves) == 1 else s.struct(leaves)


def unpacked(sql: Sql, like: Term) -> Term:
    """Undo ``packed``."""
    count = len(list(like.leaves()))
    fields = iter([sql] if count == 1 else s.fields(sql, count))
    return like.mapped(lambda _: next(fields))


def _tag(term: Term) -> str:
    """Return what tells the alternatives of a value apart."""
    return f"MAP{sorted(term.parts)}" if term.kind == "MAP" else term.kind


def common(terms: Sequence[Term]) -> Term:
    """Return a term, without SQL, to which each of ``terms`` can be ``converted``."""
    by_tag: dict[str, list[Term]] = {}
    for term in terms:
        for one in term.alternatives():
            by_tag.setdefault(_tag(one), []).append(one)
    shapes = {tag: _common(same) for tag, same in by_tag.items()}
    return Term("ANY", parts=shapes) if len(shapes) > 1 else next(iter(shapes.values()), NULL)


def _common(same: list[Term]) -> Term:
    keys = dict.fromkeys(key for term in same for key in term.parts)
    kept = [key for key in keys if all(key in term.parts or (term.whole and key[0] in ".!") for term in same)]
    return Term(
        same[0].kind,
        parts={key: common([term.parts.get(key, NULL) for term in same]) for key in kept},
        item=common([term.items for term in same]) if same[0].kind == "LIST" else None,
        nan=any(term.nan for term in same),
        large=any(term.large for term in same),
        summed=any(term.summed for term in same),
        origins=frozenset().union(*(term.origins for term in same)),
        labels=frozenset.intersection(*(term.labels for term in same)),
        whole=all(term.whole for term in same),
        zones=frozenset().union(*(term.zones for term in same)),
    )


def layout(term: Term) -> object:
    """Return what must be equal for two terms to be packed alike."""
    return term.kind, [(key, layout(part)) for key, part in term.parts.items()], term.item and layout(term.item)


def converted(term: Term, shape: Term) -> Term:
    """Return ``term`` with the leaves of ``shape``."""
    if shape.kind == "ANY":
        given = {_tag(one): one for one in term.alternatives()}
        return replace(shape, parts={tag: converted(given.get(tag, NULL), one) for tag, one in shape.parts.items()})
    if term.kind == "NULL":
        return shape.mapped(absent)
    if term.kind == "LIST" and layout(term) != layout(shape):
        return replace(shape, sql=each(term, lambda item: converted(item, shape.items)).sql)
    parts = {key: converted(term.parts.get(key, NULL), part) for key, part in shape.parts.items()}
    return replace(shape, sql=term.sql, parts=parts)


def chosen(terms: Sequence[Term], choose: Callable[..., Sql]) -> Term:
    """Return one of ``terms``; ``choose`` gets the SQL of one leaf from each."""
    shape = common(terms)
    leaves = zip(*(converted(term, shape).leaves() for term in terms), strict=True)
    return shape.mapped(lambda _: choose(*(leaf.sql for leaf in next(leaves))))


def when(test: Sql, term: Term) -> Term:
    """Return ``term`` where ``test`` is true, and null elsewhere."""
    return term.mapped(lambda leaf: s.case((test, leaf.sql)))


def guarded(term: Term, bad: Sql, error: MemoraDBError) -> Term:
    """Return ``term``, but fail in a row for which ``bad`` is true."""
    return term.mapped(lambda leaf: s.case((bad, s.failure(error)), otherwise=leaf.sql))


def distributed(compute: Callable[..., Term], *operands: Term) -> Term:
    """Apply a function that is null for null to each combination of the operands' kinds.

    A combination that is a type error fails in the rows that have it, as it does in MemoraDB, unless no other gives a
    value. Any other refusal of one combination refuses all, so that no statement stops halfway for lack of SQL.
    """
    results: list[Term] = []
    mistyped: list[tuple[Sql, NotLowered]] = []
    for kinds in product(*(operand.alternatives() for operand in operands)):
        try:
            results.append(compute(*kinds))
        except NotLowered as error:
            if error.fault is None:
                raise
            mistyped.append((s.all_of(one.present() for one in kinds), error))
    result = results[0] if len(results) == 1 else chosen(results, s.coalesce)
    for bad, error in mistyped:
        if result.kind == "NULL" or error.fault is None:
            raise error
        result = guarded(result, bad, error.fault)
    return result


def long_sources(terms: Iterable[Term]) -> list[Sql]:
    """Return the distinct expressions that some terms are made of, or none if all are short enough to be repeated."""
    leaves = (leaf for term in terms if term.value is UNSET for leaf in term.leaves())
    sources = {id(source): source for source in (s.struct_of(leaf.sql) for leaf in leaves)}
    return list(sources.values()) if any(map(s.is_long, sources.values())) else []


def read_from(term: Term, sources: Sequence[Sql], held: Sequence[Sql]) -> Term:
    """Return a term that reads each of its ``long_sources`` from where it is ``held``."""
    places = dict(zip(map(id, sources), held, strict=True))

    def read(leaf: Term) -> Sql:
        source = s.struct_of(leaf.sql)
        return places[id(source)] if source is leaf.sql else s.same_field(leaf.sql, places[id(source)])

    return replace(term.mapped(read), matched=term.matched) if term.value is UNSET else term


def shared(compute: Callable[..., Term]) -> Callable[..., Term]:
    """Decorate a function that reads its operands several times, so that its SQL computes long ones only once.

    The operands become the parameter of a lambda over a list of one item. Without that, the SQL would grow
    exponentially with the depth of an expression.
    """

    @wraps(compute)
    def with_shared_operands(*operands: Term, **options: Any) -> Term:
        sources = long_sources(operands)
        if not sources:
            return compute(*operands, **options)
        name = s.fresh("x")
        held = s.fields(s.column(name), len(sources))
        made = compute(*(read_from(operand, sources, held) for operand in operands), **options)
        body = exp.Lambda(this=packed(made), expressions=[name], colon=True)
        return unpacked(s.call("item", s.call("list_transform", s.array([s.struct(sources)]), body), 0), made)

    return with_shared_operands


def only(term: Term, kind: str) -> Term:
    """Return a term of one kind, for an operand that must have it or be null."""

    def checked(one: Term) -> Term:
        if one.kind != kind:
            may_be_list = kind == "LIST" and one.kind in (ENCODED, "VECTOR")
            raise (refusal if may_be_list else s.mistyped)(f"{described(one)} in place of {kind}")
        return one

    found = distributed(checked, term)
    return Term(kind).mapped(absent) if found.kind == "NULL" else found


def described(*terms: Term) -> str:
    """Name the kinds of terms for a message."""
    encoded = "an encoded value (such as a point, a list of mixed types, or a datetime that version 0.2 exported)"
    return " and ".join(encoded if term.kind == ENCODED else term.kind for term in terms)


def list_of(terms: Sequence[Term]) -> Term:
    """Return the list of some terms."""
    made = Term("LIST", item=common(terms))
    items = s.array(packed(converted(term, made.items)) for term in terms)
    return replace(made, sql=items if terms else s.cast(items, sql_type(made)))


def map_of(entries: dict[str, Term]) -> Term:
    """Return the map of some terms."""
    return Term("MAP", s.node(True), {f".{key}": term for key, term in entries.items()}, whole=True)


def each(items: Term, compute: Callable[[Term], Term]) -> Term:
    """Return the list of ``compute`` for each item."""
    name = s.fresh("x")
    made = compute(unpacked(s.column(name), items.items))
    body = exp.Lambda(this=packed(made), expressions=[name], colon=True)
    return Term("LIST", s.call("list_transform", items.sql, body), item=made)


def kept(items: Term, test: Callable[[Term], Sql]) -> Term:
    """Return the list of the items for which ``test`` is true."""
    body = s.function(lambda item: test(unpacked(item, items.items)))
    return Term("LIST", s.call("list_filter", items.sql, body), item=items.item)


def constant(value: Value) -> Term:
    """Return the term of a value."""
    if value is None:
        return NULL
    if type(value) is list:
        return replace(list_of(list(map(constant, value))), value=value)
    if type(value) is dict:
        return replace(map_of({key: constant(entry) for key, entry in value.items()}), value=value)
    kind = column_type(value)
    if kind in PARTS:
        return replace(_constant_time(kind, value), value=value)
    made = Term(kind, nan=value != value, large=kind == "INTEGER" and abs(value) > EXACT_MAX, value=value)
    match kind:
        case "BOOLEAN" | "FLOAT" | "STRING":
            sql = s.node(value)
        case "INTEGER":
            sql = s.cast(value, "BIGINT")
        case "VECTOR":
            sql = s.array(value.elements)
        case _:
            sql = s.call("unhex", (value if kind == "BYTES" else serde.encode(value)).hex())
    return replace(made, sql=sql)


def _constant_time(kind: str, value: Value) -> Term:
    number, parts = split_time(value)
    terms = {name: constant(part or None) for name, part in parts.items()}
    if zone := parts.get("zone"):
        terms["zone"] = replace(terms["zone"], zones=frozenset((zone,)))
    if kind in _COUNTED:
        return time_of(kind, s.cast(value.to_python().isoformat(), _SQL_TYPES[kind]), **terms)
    return time_of(kind, s.cast(number, "BIGINT"), **terms)


def counted(term: Term) -> Term:
    """Return a term for a result, with dates and timestamps as numbers: those of Python end with the year 9999."""

    def has_dates(term: Term) -> bool:
        return any(leaf.kind in _COUNTED or has_dates(leaf.items) for leaf in term.leaves())

    def changed(leaf: Term) -> Sql:
        if leaf.kind in _COUNTED:
            return s.call(_COUNTED[leaf.kind], leaf.sql)
        return each(leaf, counted).sql if has_dates(leaf.items) else leaf.sql

    return term.mapped(changed)


def decoded(term: Term, cells: Iterator[Any], uuid: str) -> Value:
    """Return the value of a ``counted`` term, taking one cell of a row for each leaf."""
    cell = None if term.kind in ("NULL", "ANY") else next(cells)
    parts = {key: decoded(part, cells, uuid) for key, part in term.parts.items()}
    if cell is None:
        return next((part for part in parts.values() if part is not None), None)
    properties = {key[1:]: part for key, part in parts.items() if key[0] == "." and part is not None}
    match term.kind:
        case kind if kind in PARTS:
            return joined_time(kind, cell, parts)
        case "LIST":
            if len(list(term.items.leaves())) > 1:  # a struct is a dict, or a tuple
                return [decoded(term.items, iter(x.values() if isinstance(x, dict) else x), uuid) for x in cell]
            return [decoded(term.items, iter((x,)), uuid) for x in cell]
        case "MAP":
            return {key[1:]: part for key, part in parts.items()}
        case "PROPERTIES":
            return {key[1:]: None for key, part in parts.items() if key[0] == "!" and part} | properties
        case "NODE":
            return Node(cell, tuple(parts.get("labels", ())), properties, f"n:{uuid}:{cell}")
        case "RELATIONSHIP":
            return Relationship(cell, parts["type"], parts["source"], parts["target"], properties, f"r:{uuid}:{cell}")
        case "PATH":
            return Path(tuple(parts["nodes"]), tuple(parts["relationships"]))
        case "VECTOR":
            return rounded_vector(cell)
        case "BYTES":
            return bytes(cell)
        case kind:
            return serde.decode(bytes(cell)) if kind == ENCODED else cell
