"""The operators and functions that are null for null, each for the kinds of operands for which SQL can be exact."""

from __future__ import annotations

import math
from collections.abc import Callable
from functools import partial
from itertools import product
from types import SimpleNamespace
from typing import Final

from msgspec import UNSET
from msgspec.structs import replace

from memoradb.core.errors import ArgumentError, DivisionByZero, MemoraDBError, TypeMismatch
from memoradb.core.scalars.vectors import rounded_vector
from memoradb.core.temporal.datetimes import Date, DateTime, Duration, LocalDateTime
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN, Value

from ..functions.registry import lookup
from . import sql as s
from . import texts
from .comparison import INTEGERS_END, as_float, size
from .schema import PARTS
from .sql import NotLowered, Sql, refusal
from .terms import (
    ELEMENTS,
    NUMBERS,
    WHOLE,
    Term,
    boolean,
    chosen,
    constant,
    described,
    distributed,
    each,
    guarded,
    integer,
    kept,
    list_of,
    only,
    unpacked,
    when,
)

_OVERLOADS: Final[dict[tuple[str, ...], Callable[..., Term]]] = {}
_I, _F, _S, _B, _L = ("INTEGER",), ("FLOAT",), ("STRING",), ("BOOLEAN",), ("LIST",)
_MAPS: Final = (*ELEMENTS, "MAP", "PROPERTIES")
_VECTORS: Final = ("LIST", "VECTOR")
_POSITION_MAX: Final = 2**30
"""A position beyond the end of every string and list, which still fits the engines' 32 bits."""

SAMPLES: Final[dict[str, Value]] = {
    **{"BOOLEAN": True, "INTEGER": 1, "FLOAT": 1.0, "STRING": "a", "BYTES": b"a", "LIST": [1], "MAP": {}},
    **{"DATE": Date(0), "LOCAL DATETIME": LocalDateTime(0, 0), "ZONED DATETIME": DateTime(0, 0, 0)},
    **{"DURATION": Duration(), "VECTOR": rounded_vector([1.0])},
}
"""A value of each kind, to ask MemoraDB's own functions whether they take the kind."""


def lowers(names: str, *operands: tuple[str, ...]) -> Callable[[Callable[..., Term]], Callable[..., Term]]:
    """Register a function for each of the comma-separated ``names`` and each combination of kinds, unless one is."""

    def register(compute: Callable[..., Term]) -> Callable[..., Term]:
        for key in product(names.split(","), *operands):
            _OVERLOADS.setdefault(key, compute)
        return compute

    return register


def applied(name: str, *operands: Term) -> Term:
    """Return the result of a function or operator, by its name in the plan."""

    def compute(*kinds: Term) -> Term:
        found = _OVERLOADS.get((name, *(one.kind for one in kinds)))
        if found is None:
            raise _missing(name, kinds)
        return found(*kinds)

    return distributed(compute, *operands)


def _missing(name: str, operands: tuple[Term, ...]) -> NotLowered:
    """Return the refusal of a call that has no SQL, which tells whether MemoraDB itself rejects these kinds."""
    what = f"`{name}` of {described(*operands)}" if operands else f"`{name}`"
    definition = lookup(name) if any(key[0] == name for key in _OVERLOADS) else None
    if definition is None or not all(operand.kind in SAMPLES for operand in operands):
        return refusal(what)
    samples = [SAMPLES[operand.kind] for operand in operands]
    context = [SimpleNamespace(now_ns=0)] if definition.needs_context else []
    try:
        definition.evaluate(*context, *samples)
    except TypeMismatch:
        return s.mistyped(what)
    except MemoraDBError:  # it takes the kinds, though not these values
        pass
    return refusal(what)


def known(term: Term, what: str) -> Value:
    """Return the value of a term that must be a constant."""
    if term.value is UNSET:
        raise refusal(f"{what} that is not a constant")
    return term.value


def _float(sql: Sql) -> Term:
    return Term("FLOAT", sql)


def _string(sql: Sql) -> Term:
    return Term("STRING", sql)


def _both(a: Term, b: Term, result: Term) -> Term:
    return when(s.all_of((a.present(), b.present())), result)


# --- numbers


def _integers(operator: str, a: Term, b: Term) -> Term:
    divisor = b.sql
    if operator in "/%" and b.value in (UNSET, 0):
        error = s.failure(DivisionByZero("Division by zero." if operator == "/" else "Modulo by zero."))
        divisor = s.case((s.op(b.sql, "<>", 0), b.sql), (s.op(s.op(b.sql, "=", 0), "and", a.present()), error))
    result = s.op(a.sql, "//" if operator == "/" else operator, divisor)
    return Term("INTEGER", s.overflowing(result) if operator in "+-*" else result)


def _floats(operator: str, a: Term, b: Term) -> Term:
    x, y = as_float(a), as_float(b)
    if operator not in "/%" or b.value not in (UNSET, 0):
        return _float(s.op(x, operator, y))
    by_zero = s.op(x, "*", s.call("power", y, -1.0) if operator == "/" else math.nan)  # Spark raises an error
    return _float(s.case((s.op(y, "=", 0.0), by_zero), otherwise=s.op(x, operator, y)))


for _operator in "+-*/%":
    lowers(_operator, _I, _I)(partial(_integers, _operator))
    lowers(_operator, NUMBERS, NUMBERS)(partial(_floats, _operator))


@lowers("^", NUMBERS, NUMBERS)
def _power(a: Term, b: Term) -> Term:
    x, y = as_float(a), as_float(b)
    endless = s.all_of((s.op(x, "=", -1.0), s.op(s.call("abs", y), "=", math.inf)))
    one = s.any_of((s.all_of((s.op(x, "=", 1.0), b.present())), endless))  # Java gives NaN for these
    pole = s.all_of((s.op(x, "=", 0.0), s.op(y, "<", 0.0)))
    return _float(s.case((one, 1.0), (pole, math.inf), otherwise=s.call("power", x, y)))


def _floor(x: Sql, name: str = "floor") -> Sql:
    whole = s.op(s.cast(s.call(name, x), "DOUBLE"), "+", 0.0)  # Spark's result is an integer
    return s.case((s.op(s.call("abs", x), "<", float(2**52)), whole), otherwise=x)


@lowers("round", NUMBERS)
@lowers("round", NUMBERS, _I)
def _round(a: Term, precision: Term | None = None) -> Term:
    x, digits = as_float(a), 0 if precision is None else known(precision, "A precision")
    if digits == 0:
        up = s.all_of((s.op(s.op(x, "-", _floor(x)), ">=", 0.5), s.op(s.call("abs", x), "<", math.inf)))
        return _float(s.op(_floor(x), "+", s.case((up, 1.0), otherwise=0.0)))
    if not isinstance(digits, int) or not 0 < digits <= 15:
        raise refusal("A precision outside 0 to 15")
    # MemQL rounds the shortest decimal that reads back as the float, which is the engines' text of it.
    decimal = s.cast(s.cast(x, "TEXT"), s.data_type("DECIMAL", s.node(38), s.node(digits)))
    return _float(
        s.case(
            (s.op(s.call("abs", x), "<", 0.4 * 10**-digits), 0.0),
            (s.op(s.call("abs", x), "<", float(2**52)), s.cast(s.cast(decimal, "TEXT"), "DOUBLE")),
            otherwise=x,
        )
    )


def _real(name: str, least: float | None, a: Term) -> Term:
    x = as_float(a)
    edges = [] if least is None else [(s.op(x, "<", 0.0), math.nan), (s.op(x, "=", 0.0), least or x)]
    return _float(s.case(*edges, otherwise=s.call(name, x)) if edges else s.call(name, x))


for _names, _name, _least in (
    ("sqrt", "sqrt", 0.0),
    ("log,ln", "ln", -math.inf),
    ("log10", "log10", -math.inf),
    *((name, name, None) for name in ("exp", "sin", "cos", "atan")),
):
    lowers(_names, NUMBERS)(partial(_real, _name, _least))
lowers("floor", NUMBERS)(lambda a: _float(_floor(as_float(a))))
lowers("ceil,ceiling", NUMBERS)(lambda a: _float(_floor(as_float(a), "ceil")))


def _with_other_sign(a: Term, result: Sql) -> Term:
    """Return the term of a number whose sign may have changed. The least integer has no positive counterpart."""
    return a.mapped(lambda _: s.overflowing(result) if a.kind == "INTEGER" and a.large else result)


lowers("abs", NUMBERS)(lambda a: _with_other_sign(a, s.call("abs", a.sql)))
lowers("unary +", NUMBERS)(lambda a: a)
lowers("unary -", NUMBERS)(lambda a: _with_other_sign(a, s.op(a.sql, "*", -1)))
lowers("isnan", NUMBERS)(lambda a: boolean(s.op(as_float(a), "=", math.nan)))
lowers("sign", NUMBERS)(
    lambda a: integer(s.case((s.op(as_float(a), "=", math.nan), 0), otherwise=s.call("sign", as_float(a))))
)

# --- conversion


@lowers("tointeger,tointegerornull", _F)
def _truncated(a: Term) -> Term:
    whole = s.case((s.op(a.sql, "<", 0.0), s.call("ceil", a.sql)), otherwise=s.call("floor", a.sql))
    clamped = s.case(
        (s.op(s.call("abs", a.sql), ">=", math.inf), None),
        (s.op(a.sql, ">=", INTEGERS_END), s.cast(INTEGER_MAX, "BIGINT")),
        (s.op(a.sql, "<=", -INTEGERS_END), s.cast(INTEGER_MIN, "BIGINT")),
        otherwise=s.cast(whole, "BIGINT"),
    )
    return Term("INTEGER", clamped)


lowers("tointeger,tointegerornull", _S)(texts.parsed_integer)
lowers("tointeger,tointegerornull", _I + _B)(lambda a: Term("INTEGER", s.cast(a.sql, "BIGINT"), large=a.large))
lowers("tofloat,tofloatornull", _S)(texts.parsed_float)
lowers("tofloat,tofloatornull", NUMBERS)(lambda a: Term("FLOAT", as_float(a), nan=a.kind == "FLOAT" and a.nan))
lowers("toboolean,tobooleanornull", _I + _B)(lambda a: boolean(s.cast(a.sql, "BOOLEAN")))
lowers("tostring,tostring of item,tostringornull", _S + _I + _B)(lambda a: _string(s.cast(a.sql, "TEXT")))

# --- strings


@lowers("+,||", _S, _S)
@lowers("+", _S, _I + _B)
@lowers("+", _I + _B, _S)
def _joined(a: Term, b: Term) -> Term:
    return _string(s.op(s.cast(a.sql, "TEXT"), "||", s.cast(b.sql, "TEXT")))


def _characters(count: Term) -> Sql:
    error = ArgumentError("A number of characters must not be negative.", detail="NegativeIntegerArgument")
    tests = (s.op(count.sql, "<", 0), s.failure(error)), (s.op(count.sql, ">", _POSITION_MAX), _POSITION_MAX)
    return s.cast(s.case(*tests, otherwise=count.sql), "INT")


@lowers("substring", _S, _I)
@lowers("substring", _S, _I, _I)
def _substring(a: Term, start: Term, *length: Term) -> Term:
    return _string(s.call("substring", a.sql, s.op(_characters(start), "+", 1), *map(_characters, length)))


@lowers("split", _S, _S)
def _split(a: Term, delimiter: Term) -> Term:
    pattern = "".join(rf"\x{{{ord(character):x}}}" for character in str(known(delimiter, "A delimiter")))
    if not pattern:
        raise refusal("An empty delimiter")
    return Term("LIST", s.call("string_split_regex", a.sql, pattern), item=Term("STRING"))


for _names, _name in (("starts with", "starts_with"), ("ends with", "ends_with"), ("contains", "contains")):
    lowers(_names, _S, _S)(lambda a, b, name=_name: boolean(s.call(name, a.sql, b.sql)))
lowers("tolower,lower", _S)(texts.lower_case)
lowers("toupper,upper", _S)(texts.upper_case)
lowers("trim,btrim", _S)(texts.trimmed)
lowers("ltrim", _S)(partial(texts.trimmed, right=False))
lowers("rtrim", _S)(partial(texts.trimmed, left=False))
lowers("left", _S, _I)(lambda a, count: _string(s.call("substring", a.sql, 1, _characters(count))))
lowers("right", _S, _I)(lambda a, count: _both(a, count, _string(s.call("right", a.sql, _characters(count)))))
lowers("replace", _S, _S, _S)(lambda a, old, new: _string(s.call("replace", a.sql, old.sql, new.sql)))
lowers("size,char_length,character_length", _S)(lambda a: integer(s.call("length", a.sql)))
lowers("isempty", _S)(lambda a: boolean(s.op(a.sql, "=", "")))

# --- lists


def _from_start(items: Term, position: Term) -> Sql:
    if position.value is not UNSET and position.value >= 0:
        return position.sql
    return s.case((s.op(position.sql, "<", 0), s.op(position.sql, "+", size(items))), otherwise=position.sql)


@lowers("index", _L, _I)
def _item(items: Term, position: Term) -> Term:
    at = _from_start(items, position)
    inside = s.case((s.all_of((s.op(at, ">=", 0), s.op(at, "<", _POSITION_MAX))), at))
    return unpacked(s.call("item", items.sql, inside), items.items)


@lowers("slice", _L, _I, _I)
def _slice(items: Term, low: Term, high: Term) -> Term:
    def inside(_: Sql, i: Sql) -> Sql:
        at = s.call("position", i)
        return s.all_of((s.op(at, ">=", _from_start(items, low)), s.op(at, "<", _from_start(items, high))))

    return _both(low, high, items.mapped(lambda _: s.call("list_filter", items.sql, s.function(inside, 2))))


@lowers("+,||", _L, _L)
def _concatenated(a: Term, b: Term) -> Term:
    return _both(a, b, chosen((a, b), partial(s.call, "list_concat")))


@lowers("range", _I, _I)
@lowers("range", _I, _I, _I)
def _range(low: Term, high: Term, step: Term | None = None) -> Term:
    by = 1 if step is None else known(step, "A step")
    if not isinstance(by, int) or by == 0:
        raise refusal("A step of 0")
    numbers = s.call("generate_series", low.sql, high.sql, s.cast(by, "BIGINT"))
    empty = s.cast(s.array(()), s.data_type("ARRAY", s.data_type("BIGINT")))
    made = s.case((s.op(low.sql, ">" if by > 0 else "<", high.sql), empty), otherwise=numbers)
    return Term("LIST", made, item=Term("INTEGER", large=low.large or high.large))


_ITEMS: Final = (*NUMBERS, *_S, *_B, *_MAPS, *PARTS, "PATH")
lowers("+", _L, _ITEMS)(lambda a, b: _concatenated(a, when(b.present(), list_of([b]))))
lowers("+", _ITEMS, _L)(lambda a, b: _concatenated(when(a.present(), list_of([a])), b))
lowers("slice from", _L, _I)(lambda a, low: _slice(a, low, constant(_POSITION_MAX)))
lowers("slice to", _L, _I)(lambda a, high: _slice(a, constant(0), high))
lowers("tail", _L)(lambda a: _slice(a, constant(1), constant(_POSITION_MAX)))
lowers("head", _L)(lambda a: _item(a, constant(0)))
lowers("last", _L)(lambda a: _item(a, constant(-1)))
lowers("reverse", _L)(lambda a: when(a.present(), a.mapped(lambda _: s.call("list_reverse", a.sql))))
lowers("size", _VECTORS)(lambda a: integer(size(a)))
lowers("vector_dimension_count", ("VECTOR",))(lambda a: integer(size(a)))
lowers("isempty", _L)(lambda a: boolean(s.op(size(a), "=", 0)))

# --- elements and maps


@lowers("index,property", _MAPS, _S)
def _property(a: Term, key: Term) -> Term:
    return a.part(f".{known(key, 'A key')}")


@lowers("properties", _MAPS)
def _properties(a: Term) -> Term:
    a.part(WHOLE)
    parts = {key: part for key, part in a.parts.items() if key[0] == "."}
    return Term("PROPERTIES", s.case((a.present(), True)), parts, whole=True) if a.kind in ELEMENTS else a


lowers("id", ELEMENTS)(lambda a: Term("INTEGER", a.sql))
lowers("labels", ("NODE",))(lambda a: a.part("labels"))
for _name in ("type", "startnode", "endnode"):
    lowers(_name, ("RELATIONSHIP",))(lambda a, name=_name: a.part(name))
lowers("length", ("PATH",))(lambda a: integer(a.sql))
lowers("nodes", ("PATH",))(lambda a: a.parts["nodes"])
lowers("relationships,rels", ("PATH",))(lambda a: a.parts["relationships"])

# --- vectors


def floats(a: Term) -> Term:
    """Return a vector or a list of numbers as a list of floats without nulls."""

    def number(one: Term) -> Term:
        if one.kind not in NUMBERS:
            raise s.mistyped(f"A vector of {described(one)}")
        return _float(as_float(one))

    def checked(item: Term) -> Term:
        made = only(distributed(number, item), "FLOAT")
        return _float(s.coalesce(made.sql, s.failure(ArgumentError("A vector must not hold null."))))

    if a.kind == "VECTOR" or (a.value is not UNSET and a.items.kind == "FLOAT" and None not in a.value):
        return Term("LIST", a.sql, item=Term("FLOAT"))
    return each(a, checked)


def _dot(x: Term, y: Term) -> Sql:
    return s.call("list_dot_product", x.sql, y.sql)


def _measure(metric: str, a: Term, b: Term) -> Term:
    x, y = floats(a), floats(b)
    squared = s.call("squared_distance", x.sql, y.sql)
    norm = s.op(s.call("sqrt", _dot(x, x)), "*", s.call("sqrt", _dot(y, y)))
    zero = s.failure(ArgumentError("The cosine of a zero vector has no value."))
    cosine = s.case((s.op(norm, "=", 0.0), zero), otherwise=s.op(_dot(x, y), "/", norm))
    measures = {
        "cosine": s.op(s.op(1.0, "+", cosine), "/", 2.0),
        "euclidean": s.op(1.0, "/", s.op(1.0, "+", squared)),
        "distance COSINE": s.op(1.0, "-", cosine),
        "distance DOT": s.op(_dot(x, y), "*", -1),
        "distance EUCLIDEAN": s.call("sqrt", squared),
        "distance EUCLIDEAN_SQUARED": squared,
    }
    if metric not in measures:
        raise refusal("This metric")
    unfit = s.any_of((s.op(size(a), "<>", size(b)), s.op(size(a), "=", 0)))
    error = ArgumentError("Two vectors must have the same dimension.")
    return _both(a, b, guarded(_float(measures[metric]), unfit, error))


def search_score(similarity: str, dimensions: int, stored: Term, query: Term) -> Term:
    """Return the score that a vector index gives, or null for a value that it leaves out."""

    def fit(vector: Term) -> Sql:
        square = _dot(floats(vector), floats(vector))
        tests = [s.op(square, "<", math.inf), s.op(square, ">" if similarity == "cosine" else ">=", 0.0)]
        return s.case((s.op(size(vector), "=", dimensions), s.all_of(tests)), (vector.present(), False))

    def score(one: Term) -> Term:
        if one.kind == "ENCODED":
            raise refusal("A search among lists that mix integers and floats")
        if one.kind == "LIST":
            numbers = kept(one, lambda x: s.any_of(n.present() for n in x.alternatives() if n.kind in NUMBERS))
            parts = [n for n in one.items.alternatives() if n.kind in NUMBERS]
            one = numbers if parts and one.items.kind == "ANY" else one if parts else replace(one, kind="NULL")
        return when(fit(one), _measure(similarity, one, query)) if one.kind in _VECTORS else constant(None)

    if query.kind == "NULL":
        return query
    if query.kind not in _VECTORS:
        raise refusal(f"A search for {described(query)}")
    error = ArgumentError(f"A query vector must have {dimensions} finite numbers, for cosine not all zeros.")
    return guarded(only(distributed(score, stored), "FLOAT"), s.negated(fit(query)), error)


lowers("vector.similarity.cosine", _VECTORS, _VECTORS)(partial(_measure, "cosine"))
lowers("vector.similarity.euclidean", _VECTORS, _VECTORS)(partial(_measure, "euclidean"))
lowers("vector_distance", _VECTORS, _VECTORS)(partial(_measure, "distance EUCLIDEAN"))
lowers("vector_distance", _VECTORS, _VECTORS, _S)(lambda a, b, by: _measure(f"distance {known(by, 'A metric')}", a, b))
