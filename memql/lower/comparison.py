"""The four relations of ``core.semantics`` in SQL: equality, comparability, orderability and equivalence."""

from __future__ import annotations

from functools import partial
from typing import Final

from msgspec import UNSET
from sqlglot import exp

from memoradb.core.temporal.calendar import DAY_SECONDS

from . import sql as s
from . import times
from .schema import ENCODED, MONTH_SECONDS, PARTS
from .sql import Sql, refusal
from .terms import (
    ELEMENTS,
    NULL,
    NUMBERS,
    ORDERED,
    Term,
    boolean,
    constant,
    described,
    distributed,
    each,
    only,
    shared,
    unpacked,
    when,
)

INTEGERS_END: Final = float(2**63)
"""The least float above all integers."""

_NEVER_ENCODED: Final = (*NUMBERS, *ELEMENTS, "BOOLEAN", "BYTES", "VECTOR", "MAP", "PROPERTIES", "PATH")


def truth(term: Term) -> Sql:
    """Return the SQL of a condition."""
    return only(term, "BOOLEAN").sql


def as_float(number: Term) -> Sql:
    """Return the SQL of a number as a float."""
    return number.sql if number.kind == "FLOAT" else s.cast(number.sql, "DOUBLE")


def size(items: Term) -> Sql:
    """Return the number of items of a list or vector."""
    return s.call("array_length", items.sql)


def all_true(tests: Term) -> Sql:
    """Return the three-valued AND of a list of booleans."""
    ranks = s.transformed(tests.sql, lambda test: s.coalesce(s.op(s.cast(test, "INT"), "*", 2), 1))
    return s.cast(s.call("nullif", s.coalesce(s.call("list_min", ranks), 2), 1), "BOOLEAN")


def _numbers(operator: str, a: Term, b: Term) -> Term:
    if a.kind == b.kind == "INTEGER":
        return boolean(s.op(a.sql, operator, b.sql))
    x, y = as_float(a), as_float(b)
    test = s.op(x, operator, y)
    if any(one.kind == "INTEGER" and one.large for one in (a, b)):  # the conversion may have rounded it
        i, j = (s.cast(one.sql, "BIGINT") if one.kind == "FLOAT" else one.sql for one in (a, b))
        beyond = s.op(int(a.kind == "FLOAT"), operator, int(b.kind == "FLOAT"))
        exact = s.case((s.op(x, ">=", INTEGERS_END), beyond), otherwise=s.op(i, operator, j))
        test = s.case((s.op(x, "=", y), exact), otherwise=test)
    # In SQL, NaN equals itself and is above all numbers: the test can hold only if NaN is on the larger side.
    larger, other = (a, b) if ">" in operator else (b, a)
    if larger.kind == "FLOAT" and larger.nan and (operator != "=" or (other.kind == "FLOAT" and other.nan)):
        test = s.op(test, "and", s.op(s.op(larger.sql, "<>", float("nan")), "or", s.is_null(other.sql)))
    return boolean(test)


def _part_key(time: Term, name: str) -> Sql:
    """Return the key by which one of a time's ``PARTS`` is compared."""
    if name == "zone":
        return s.coalesce(*(zone.sql for zone in time.parts[name].alternatives()), s.node(""))
    return times.part(time, name).sql


def _varying_parts(*operands: Term) -> list[str]:
    """Return the names of the parts that some of the times may have, the most significant first."""
    return [name for name in PARTS[operands[0].kind] if any(time.parts[name].kind != "NULL" for time in operands)]


@shared
def _equal_times(a: Term, b: Term) -> Term:
    same = s.op(a.sql, "=", b.sql)
    parts = [s.op(_part_key(a, name), "=", _part_key(b, name)) for name in _varying_parts(a, b)]
    return boolean(s.all_of((same, s.any_of((s.is_null(same), s.all_of(parts))))) if parts else same)


@shared
def _compared_times(a: Term, b: Term, *, operator: str) -> Term:
    keys = [(a.sql, b.sql), *((_part_key(a, name), _part_key(b, name)) for name in _varying_parts(a, b))]
    x, y = keys.pop()
    test, strictly = s.op(x, operator, y), operator[0]
    for x, y in reversed(keys):  # the first condition alone lets the engines skip parts of files
        test = s.all_of((s.op(x, f"{strictly}=", y), s.any_of((s.op(x, strictly, y), test))))
    return boolean(test)


def _time_keys(time: Term) -> list[Sql]:
    """Return the keys of ``sort_key`` in ``core.temporal.datetimes`` and ``core.temporal.duration``."""
    names = _varying_parts(time)
    if time.kind != "DURATION":
        return [time.sql, *(_part_key(time, name) for name in names)]
    length = times.part(time, "months") * MONTH_SECONDS + times.part(time, "days") * DAY_SECONDS + times.number(time)
    return [length.sql, *(_part_key(time, name) for name in ("nanos", "months", "days") if name in names)]


def _equal(a: Term, b: Term) -> Term:
    kinds, both = {a.kind, b.kind}, s.all_of((a.present(), b.present()))
    if kinds <= set(NUMBERS):
        return _numbers("=", a, b)
    # A text is encoded only if it has half a surrogate pair, which no other text has.
    is_opaque = ENCODED in kinds and kinds.isdisjoint((*_NEVER_ENCODED, "STRING"))
    if is_opaque or kinds in ({"PROPERTIES"}, {"PROPERTIES", "MAP"}):
        raise refusal(f"Comparing {described(a, b)}")
    if a.kind != b.kind or (a.kind == "MAP" and a.parts.keys() != b.parts.keys()):
        return when(both, boolean(False))
    if a.kind in PARTS:
        return _equal_times(a, b)
    if a.kind in ("MAP", "PATH"):
        return when(both, boolean(s.all_of(truth(equal(part, b.parts[key])) for key, part in a.parts.items())))
    if a.kind == "LIST":

        def pair(item: Sql, i: Sql) -> Sql:
            other = s.call("item", b.sql, s.call("position", i))
            return truth(equal(unpacked(item, a.items), unpacked(other, b.items)))

        same = all_true(Term("LIST", s.call("list_transform", a.sql, s.function(pair, 2))))
        return when(both, boolean(s.op(s.op(size(a), "=", size(b)), "and", same)))
    return boolean(s.op(a.sql, "=", b.sql))


def equal(a: Term, b: Term) -> Term:
    """Return ``a = b``."""
    return distributed(_equal, a, b)


def _compared(operator: str, a: Term, b: Term) -> Term:
    kinds = {a.kind, b.kind}
    if kinds <= set(NUMBERS):
        return _numbers(operator, a, b)
    if a.kind == b.kind and a.kind in PARTS:
        return NULL if a.kind == "DURATION" else _compared_times(a, b, operator=operator)
    if a.kind == b.kind and a.kind in ORDERED:
        return boolean(s.op(a.sql, operator, b.sql))
    if kinds == {"LIST"} or (ENCODED in kinds and kinds.isdisjoint(_NEVER_ENCODED)):
        raise refusal(f"Comparing {described(a, b)}")
    return NULL


def compared(operator: str, a: Term, b: Term) -> Term:
    """Return ``a < b``, or another of the four inequalities."""
    return distributed(partial(_compared, operator), a, b)


def is_plain_column(term: Term) -> bool:
    """Return whether a term is one SQL value, which SQL sorts as MemQL does."""
    return term.kind in ORDERED and len(list(term.leaves())) == 1


def member(a: Term, items: Term) -> Term:
    """Return ``a IN items``."""
    items = only(items, "LIST")
    is_plain = a.kind == items.items.kind != "FLOAT" and is_plain_column(a) and is_plain_column(items.items)
    if items.value is not UNSET and is_plain:
        listed = items if isinstance(items.sql, exp.Array) else constant(items.value)
        return boolean(exp.Paren(this=exp.In(this=a.sql, expressions=list(listed.sql.expressions))))
    differs = each(items, lambda item: boolean(s.negated(truth(equal(a, item)))))
    return when(items.present(), boolean(s.negated(all_true(differs))))


def is_mixed_number(term: Term) -> bool:
    """Return whether a term is an integer in some rows and a float in others."""
    return term.kind == "ANY" and term.parts.keys() >= set(NUMBERS)


def _number_keys(term: Term) -> list[Sql]:
    """Return keys for integers and floats together: the nearest float, and an integer's distance from it."""
    whole, real = term.parts["INTEGER"], term.parts["FLOAT"]
    keys = [s.coalesce(as_float(whole), real.sql)]
    if whole.large:
        rest = s.case(
            (s.op(as_float(whole), ">=", INTEGERS_END), s.op(s.op(whole.sql, "-", 2**63 - 1), "-", 1)),
            otherwise=s.op(whole.sql, "-", s.cast(as_float(whole), "BIGINT")),
        )
        keys.append(s.coalesce(rest, 0))
    return keys


def sort_keys(term: Term) -> list[Sql]:
    """Return the keys that sort a term in ascending order, each with nulls last."""
    ranks = ("LIST", *ORDERED)
    keys: list[Sql] = []
    for one in sorted(term.alternatives(), key=lambda one: ranks.index(one.kind) if one.kind in ranks else -1):
        if one.kind == "LIST":  # the engines differ in where they put the nulls within a list

            def item_key(item: Sql, like: Term = one.items) -> Sql:
                inner = sort_keys(unpacked(item, like)) or [s.node(True)]
                return s.struct(part for key in inner for part in (s.is_null(key), key))

            keys.append(s.transformed(one.sql, item_key))
        elif one.kind not in ORDERED:
            raise refusal(f"Sorting by {described(one)}")
        elif one.kind in PARTS:
            keys += _time_keys(one)
        elif one.kind not in NUMBERS or not is_mixed_number(term):
            keys.append(one.sql)
    return keys + _number_keys(term) if is_mixed_number(term) else keys


def equivalence_keys(term: Term, exact: bool = False) -> list[Sql]:
    """Return keys that agree for equivalent values, or with ``exact`` for values that nothing can tell apart."""
    merged = is_mixed_number(term) and not exact
    keys = _number_keys(term) if merged else []
    for one in term.alternatives():
        if merged and one.kind in NUMBERS:
            continue
        if not exact and (one.kind == ENCODED or (one.kind == "PROPERTIES" and one is not term)):
            raise refusal(f"Grouping by {described(one)}")
        if one.kind == "LIST" and one.items.kind not in ("NULL", "INTEGER", "STRING"):
            inner = one.items
            keys.append(s.transformed(one.sql, lambda x, i=inner: s.struct(equivalence_keys(unpacked(x, i), exact))))
        else:
            keys.append(one.sql)
            if one.kind == "FLOAT" and exact:  # the sign of zero
                keys.append(s.op(s.call("power", one.sql, -1.0), "<", 0.0))
            if one.kind not in ELEMENTS:
                keys += (key for part in one.parts.values() for key in equivalence_keys(part, exact))
    return keys
