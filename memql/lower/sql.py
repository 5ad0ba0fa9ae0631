"""Builders of sqlglot trees, and their spelling in a dialect.

Trees are built without a dialect and may share subtrees. Functions are called by DuckDB's names, or by names of our own
where the engines differ in more than the name. sqlglot's own translation of functions is not used, because it does not
keep their treatment of nulls and positions.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache
from itertools import count, islice
from typing import Any, Final, Literal, TypeAlias

from sqlglot import exp

from memoradb.core.errors import MemoraDBError, TypeMismatch, UnsupportedFeature
from memoradb.core.spans import NOWHERE, Span

Dialect: TypeAlias = Literal["duckdb", "spark"]
Sql: TypeAlias = Any
"""A node of a sqlglot tree. Builders also take None, booleans, integers, floats and strings, as constants."""

NODES_MAX: Final = 400_000
"""The nodes of one statement's tree. Guards repeat their operands, so nesting can multiply the size."""

REPEATED_NODES_MAX: Final = 24
"""The nodes of an operand that is written out wherever it is read. A longer one is computed once, in a lambda."""

PLACE: Final[ContextVar[Span | None]] = ContextVar("PLACE", default=None)
"""The place of the expression that is being lowered."""

_numbers = count()


class NotLowered(UnsupportedFeature):
    """SQL cannot give the exact answer. It is raised before anything runs."""

    fault: TypeMismatch | None = None
    """The error that MemoraDB itself raises in each row that gets this far, if it does."""


@contextmanager
def placed(span: Span | None) -> Iterator[None]:
    """Give a place to the refusals and failures that are made meanwhile."""
    token = PLACE.set(span if span not in (None, NOWHERE) else PLACE.get())
    try:
        yield
    finally:
        PLACE.reset(token)


def refusal(what: str, span: Span | None = None) -> NotLowered:
    """Return the error for something that has no exact SQL."""
    hint = "Run the statement on a database, or leave this part to the program that reads the rows."
    return NotLowered(f"{what} cannot run on tables.", span=span or PLACE.get(), hint=hint)


def mistyped(what: str) -> NotLowered:
    """Return the refusal of an operation that is a type error in every row that reaches it."""
    error = refusal(what)
    error.fault = TypeMismatch(f"{what} is a type error.")
    return error


def fresh(prefix: str) -> Sql:
    """Return a new name. ``written`` renumbers the names, so that equal statements give equal texts."""
    return exp.Identifier(this=f"{prefix}{next(_numbers)}", quoted=False)


def column(name: Sql) -> Sql:
    """Return the reference to a column or to the parameter of a lambda."""
    return exp.Column(this=name)


def quoted(name: str) -> Sql:
    """Return an identifier of any spelling that SQL can hold."""
    if "${" in name or not name.isprintable() or not name:  # Spark substitutes variables even between quotes
        raise refusal(f"The name {name!r}")
    return exp.Identifier(this=name, quoted=True)


def data_type(name: str, *parts: Sql) -> Sql:
    """Return a type by sqlglot's name."""
    return exp.DataType(this=exp.DataType.Type[name], expressions=list(parts), nested=name in ("ARRAY", "STRUCT"))


@cache
def plain_type(name: str) -> Sql:
    """Return a type without parts."""
    return data_type(name)


def node(value: Sql) -> Sql:
    """Return a constant as a tree, and a tree as it is."""
    match value:
        case None:
            return exp.Null()
        case bool():
            return exp.Boolean(this=value)
        case int():
            return exp.Literal.number(value) if value >= 0 else exp.Paren(this=exp.Literal.number(value))
        case float():  # as a number, it would be read as a decimal first
            return cast({"nan": "NaN", "inf": "Infinity", "-inf": "-Infinity"}.get(repr(value), repr(value)), "DOUBLE")
        case str():
            return call("text", exp.Literal.string(value))
        case _:
            return value


def call(name: str, *arguments: Sql) -> Sql:
    """Return a call of a function."""
    return exp.Anonymous(this=name, expressions=list(map(node, arguments)))


def cast(value: Sql, to: Sql) -> Sql:
    """Return a cast to a type, or to the type of a name."""
    to = plain_type(to) if isinstance(to, str) else to
    return value if isinstance(value, exp.Cast) and value.to == to else exp.Cast(this=node(value), to=to)


def try_cast(value: Sql, to: str) -> Sql:
    """Return a cast that gives null where it would fail."""
    return exp.TryCast(this=value, to=plain_type(to), safe=True)


_OPERATORS: Final = {
    **{"=": exp.EQ, "<>": exp.NEQ, "<": exp.LT, "<=": exp.LTE, ">": exp.GT, ">=": exp.GTE, "same": exp.NullSafeEQ},
    **{"+": exp.Add, "-": exp.Sub, "*": exp.Mul, "/": exp.Div, "//": exp.IntDiv, "%": exp.Mod, "||": exp.DPipe},
    **{"and": exp.And, "or": exp.Or, "is": exp.Is},
}


def op(left: Sql, operator: str, right: Sql) -> Sql:
    """Return a binary operation in parentheses."""
    return exp.Paren(this=_OPERATORS[operator](this=node(left), expression=node(right)))


def _connected(operator: str, terms: list[Sql]) -> Sql:
    if len(terms) <= 1:
        return node(terms[0] if terms else operator == "and")
    half = len(terms) // 2  # a balanced tree stays within the engines' limits of depth
    return op(_connected(operator, terms[:half]), operator, _connected(operator, terms[half:]))


def all_of(terms: Iterable[Sql]) -> Sql:
    """Return the AND of any number of tests."""
    return _connected("and", list(terms))


def any_of(terms: Iterable[Sql]) -> Sql:
    """Return the OR of any number of tests."""
    return _connected("or", list(terms))


def negated(value: Sql) -> Sql:
    """Return NOT."""
    return exp.Paren(this=exp.Not(this=node(value)))


def is_null(value: Sql) -> Sql:
    """Return IS NULL."""
    return op(value, "is", None)


def not_null(value: Sql) -> Sql:
    """Return IS NOT NULL."""
    return negated(is_null(value))


def case(*branches: tuple[Sql, Sql], otherwise: Sql = None) -> Sql:
    """Return CASE for pairs of test and value."""
    tests = [exp.If(this=node(test), true=node(value)) for test, value in branches]
    return exp.Case(ifs=tests, default=None if otherwise is None else node(otherwise))


def coalesce(*values: Sql) -> Sql:
    """Return the first value that is not null."""
    return values[0] if len(values) == 1 else call("coalesce", *values)


def failure(error: MemoraDBError) -> Sql:
    """Return an expression that ends the statement with ``error`` when a row reaches it."""
    error.span, error.phase = error.span or PLACE.get(), "runtime"
    made = call("error")
    made.meta["error"] = error
    return made


def can_fail(value: Sql) -> bool:
    """Return whether a ``failure`` is within an expression."""
    return any(type(part) is exp.Anonymous and part.this == "error" for part in islice(value.walk(), NODES_MAX))


def overflowing(value: Sql) -> Sql:
    """Mark arithmetic on which the engine raises its own error if the result does not fit 64 bits."""
    value.meta["can_overflow"] = True
    return value


def can_overflow(value: Sql) -> bool:
    """Return whether ``overflowing`` arithmetic is within an expression."""
    return any(part.meta_get("can_overflow") for part in islice(value.walk(), NODES_MAX))


def can_raise(value: Sql) -> bool:
    """Return whether an expression can end the statement, by a ``failure`` or by an overflow."""
    return can_fail(value) or can_overflow(value)


def tried(value: Sql) -> Sql:
    """Return an expression that is null where ``value`` raises an error. Only DuckDB can run it."""
    return call("try", value)


def is_long(value: Sql) -> bool:
    """Return whether an expression is too long to be repeated."""
    return any(True for _ in islice(value.walk(), REPEATED_NODES_MAX, None))


def in_turn(tests: Iterable[Sql], decisive: bool) -> Sql:
    """Return AND, or OR if ``decisive`` is true. A test that can fail runs only if no earlier one has decided."""
    connect, made = any_of if decisive else all_of, []
    for test in tests:
        if made and can_raise(test):
            test = case((op(connect(made), "=", decisive), decisive), otherwise=test)
        made.append(test)
    return connect(made)


def array(items: Iterable[Sql]) -> Sql:
    """Return an array of items of one type."""
    return exp.Array(expressions=list(map(node, items)))


def field_name(index: int) -> Sql:
    """Return the name of a struct's field."""
    return exp.Identifier(this=f"f{index}", quoted=False)


def struct(fields: Iterable[Sql]) -> Sql:
    """Return a struct whose fields are named by their positions. All the ``fields`` of a struct give that struct."""
    fields = list(fields)
    source = struct_of(fields[0]) if fields else None
    if source is not None and all(
        part.meta.get("place") == (id(source), i, len(fields)) for i, part in enumerate(fields)
    ):
        return source
    return exp.Struct(expressions=[exp.PropertyEQ(this=field_name(i), expression=f) for i, f in enumerate(fields)])


def field(value: Sql, index: int) -> Sql:
    """Return a field of a struct."""
    return exp.Dot(this=value if isinstance(value, exp.Column) else exp.Paren(this=value), expression=field_name(index))


def fields(value: Sql, count: int) -> list[Sql]:
    """Return all fields of a struct."""
    found = [field(value, index) for index in range(count)]
    for index, part in enumerate(found):
        part.meta["place"] = id(value), index, count
    return found


def same_field(like: Sql, value: Sql) -> Sql:
    """Return the field of a struct that ``like`` is of another."""
    return exp.Dot(this=exp.Paren(this=value), expression=like.expression)


def struct_of(value: Sql) -> Sql:
    """Return the computed struct of which a value is a ``field``, or else the value."""
    return value.this.this if isinstance(value, exp.Dot) and isinstance(value.this, exp.Paren) else value


def function(body: Callable[..., Sql], parameters: int = 1) -> Sql:
    """Return a lambda. A second parameter, where it is the position in a list, must go through ``position``."""
    names = [fresh("x") for _ in range(parameters)]
    return exp.Lambda(this=node(body(*map(column, names))), expressions=names, colon=True)


def transformed(items: Sql, body: Callable[[Sql], Sql]) -> Sql:
    """Return the array of ``body`` for each item."""
    return call("list_transform", items, function(body))


def ordered(keys: Iterable[tuple[Sql, bool]]) -> Sql:
    """Return ORDER BY for pairs of key and whether it descends. Null is the largest value."""
    return exp.Order(expressions=[exp.Ordered(this=key, desc=down or None, nulls_first=down) for key, down in keys])


def grouping(keys: Iterable[Sql]) -> Sql:
    """Return GROUP BY."""
    return exp.Group(expressions=list({id(key): key for key in keys}.values()))


def _text(literal: Sql, special: str, decoded: Callable[[Sql], Sql]) -> Sql:
    text = literal.this
    if text.isprintable() and not any(mark in text for mark in special):
        return literal
    return decoded(call("unhex", exp.Literal.string(text.encode().hex())))


def _sum_of_pairs(a: Sql, b: Sql, term: Callable[[Sql, Sql], Sql]) -> Sql:
    names = [exp.Identifier(this=name, quoted=False) for name in "ab"]
    x, y = map(column, names)
    terms = call("zip_with", a, b, exp.Lambda(this=term(x, y), expressions=names))
    return call("aggregate", terms, cast(0, "DOUBLE"), exp.Lambda(this=op(x, "+", y), expressions=names))


_EPOCH: Final = cast(exp.Literal.string("1970-01-01"), "DATE")

_SPELLINGS: Final[dict[Dialect, dict[str, str | Callable[..., Sql]]]] = {
    "duckdb": {
        "text": lambda literal: _text(literal, "", lambda raw: call("decode", raw)),
        "position": lambda i: op(i, "-", 1),
        "item": lambda items, i: call("list_extract", items, op(i, "+", 1)),
        "fold": lambda items, first, step: call("list_reduce", items, step, first),
        "hexadecimal": lambda digits: cast(op(exp.Literal.string("0x"), "||", digits), "BIGINT"),
        "squared_distance": lambda a, b: call("power", call("list_distance", a, b), 2),
        "replace_all": lambda *arguments: call("regexp_replace", *arguments, exp.Literal.string("g")),
        "group": lambda number: op(exp.Literal.string("\\"), "||", number),
        "epoch_days": lambda date: op(date, "-", _EPOCH),
        "date_from_days": lambda days: op(_EPOCH, "+", days),
        "add_months": lambda date, months: cast(op(date, "+", call("to_months", months)), "DATE"),
        "local_us": "epoch_us",
    },
    "spark": {
        # How Spark reads quotes, backslashes and ${name} in a string depends on the session's settings.
        "text": lambda literal: _text(literal, "'\\$", lambda raw: cast(raw, "TEXT")),
        "position": lambda i: i,
        "item": lambda items, i: call("get", items, cast(i, "INT")),
        "fold": "aggregate",
        "hexadecimal": lambda digits: cast(call("conv", digits, 16, 10), "BIGINT"),
        "squared_distance": lambda a, b: _sum_of_pairs(a, b, lambda x, y: op(op(x, "-", y), "*", op(x, "-", y))),
        "list_dot_product": lambda a, b: _sum_of_pairs(a, b, lambda x, y: op(x, "*", y)),
        "replace_all": "regexp_replace",
        "group": lambda number: op(call("chr", ord("$")), "||", number),
        "make_timestamp": lambda micros: cast(call("timestamp_micros", micros), "TIMESTAMPNTZ"),
        "local_us": lambda timestamp: call("unix_micros", cast(timestamp, "TIMESTAMPLTZ")),
        "epoch_days": "unix_date",
        "date_from_days": "date_from_unix_date",
        "error": "raise_error",
        "unnest": "explode",
        "array_length": "array_size",
        "list": "collect_list",
        "list_concat": "concat",
        "list_contains": "array_contains",
        "list_filter": "filter",
        "list_max": "array_max",
        "list_min": "array_min",
        "list_reverse": "reverse",
        "list_sort": "sort_array",
        "list_transform": "transform",
        "generate_series": "sequence",
        "starts_with": "startswith",
        "ends_with": "endswith",
        "regexp_matches": "regexp_like",
        "string_split": "split",
        "string_split_regex": "split",
        "array_to_string": "array_join",
        "epoch_us": "unix_micros",
        "make_timestamptz": "timestamp_micros",
    },
}


def written(tree: Sql, dialect: Dialect) -> tuple[str, list[MemoraDBError]]:
    """Return the text of a tree, and the errors that it can raise, by the numbers in its messages."""
    spellings = _SPELLINGS[dialect]
    errors: dict[MemoraDBError, int] = {}
    names: dict[str, Sql] = {}
    used: Counter[str] = Counter()
    sizes = count()

    def copied(part: Any, is_tried: bool = False) -> Any:
        if type(part) is list:
            return [copied(item, is_tried) for item in part]
        if not isinstance(part, exp.Expr) or type(part) is exp.DataType:
            return part
        if next(sizes) > NODES_MAX:
            raise refusal("A statement whose SQL is so long")
        if type(part) is exp.Identifier and not part.quoted and (prefix := part.this[0]) in "ctx":
            if part.this not in names:
                used[prefix] += 1
                names[part.this] = exp.Identifier(this=f"{prefix}{used[prefix]}", quoted=False)
            return names[part.this]
        if type(part) is not exp.Anonymous:
            return type(part)(**{key: copied(value, is_tried) for key, value in part.args.items()})
        if part.this == "error" and is_tried:
            # TRY takes no call of ``error``. This cast fails instead, and the CASE likewise fits every type.
            return copied(case((cast("failed", "BOOLEAN"), None)))
        arguments = copied(part.expressions, is_tried or part.this == "try")
        spelling = spellings.get(part.name, part.name)
        if part.this == "error":
            number = errors.setdefault(part.meta["error"], len(errors))
            arguments = [exp.Literal.string(f"MemoraDB error {number}.")]
        return call(spelling, *arguments) if isinstance(spelling, str) else spelling(*arguments)

    return copied(tree).sql(dialect, copy=False, normalize_functions=False, comments=False), list(errors)
