"""Match the predicates on a pattern element to the lookups that an index supports."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import takewhile
from typing import Final

from msgspec import Struct

from memoradb.core.concurrency.pieces import checked
from memoradb.storage.view import Element, IndexDefinition, IndexKind

from ...cost.selectivity import RANGE_OPERATORS
from ...exec.scans.index_lookup import ById, Lookup, Tuples
from ...plan.expr import MIRRORED, Call, Expr, ListOf, Property, Variable, free_variables
from ...plan.failure import is_safe
from ...plan.membership import as_membership

VARIANTS_MAX: Final = 4
"""The number of alternatives for one key that are combined with all bounds; it keeps planning linear."""

_EQUAL = ("=", "IN")
_OPERATORS = RANGE_OPERATORS | {"=", "IN", "STARTS WITH"}
_DISTANCE = ("point.distance", "distance")


class Question(Struct, frozen=True):
    """A lookup with its values. It fully enforces the predicates ``answers``, and ``narrows`` only in part."""

    lookup: Lookup | ById | Tuples
    values: tuple[Expr, ...]
    answers: tuple[Expr, ...]
    narrows: tuple[Expr, ...] = ()


class _Test(Struct, frozen=True):
    """A predicate read as ``subject operator value``; the value reads the variables ``needs``."""

    predicate: Expr
    operator: str
    value: Expr
    needs: frozenset[str]


class Conditions:
    """The comparisons of one element's properties and id with values that do not depend on the element."""

    def __init__(self, variable: str, predicates: Sequence[Expr]) -> None:
        self._variable, self._predicates = variable, predicates
        self._keys: dict[str, list[_Test]] = {}
        self._ids: list[tuple[str, _Test]] = []
        self._tuples: list[tuple[list[str | None], _Test]] = []
        for predicate in checked(predicates):
            match as_membership(predicate, variable):
                case Call(operator, (left, right)) if operator in _OPERATORS:
                    self._note(predicate, left, operator, right)
                    if operator in MIRRORED:
                        self._note(predicate, right, MIRRORED[operator], left)
                case _:
                    pass

    def _note(self, predicate: Expr, subject: Expr, operator: str, value: Expr) -> None:
        needs = free_variables(value)
        if self._variable in needs:
            return
        match subject:
            case Property(Variable(self._variable), key):
                self._keys.setdefault(key, []).append(_Test(predicate, operator, value, needs))
            case ListOf(items) if operator in _EQUAL and is_safe(subject):
                test = _Test(predicate, "IN", value if operator == "IN" else ListOf((value,)), needs)
                self._tuples.append(([_key(item, self._variable) for item in items], test))
            case Call("id" | "elementid" as function, (Variable(self._variable),)) if operator in _EQUAL:
                self._ids.append((function, _Test(predicate, operator, value, needs)))
            case _:
                pass

    def by_id(self, element: Element, types: tuple[str, ...]) -> list[Question]:
        """Return the lookups by id or element id."""
        return [
            Question(ById(element, function != "id", test.operator == "IN", types), (test.value,), (test.predicate,))
            for function, test in self._ids
        ]

    def questions(self, index: IndexDefinition) -> list[Question]:
        """Return the lookups in ``index``."""
        if index.kind is IndexKind.TEXT:
            return _of_text(index, self._variable, self._predicates)
        if index.kind is IndexKind.POINT:
            return _of_points(index, self._variable, self._predicates)
        if not index.kind.is_ordered:
            return []
        found: list[Question] = []
        for keys, test in self._tuples:
            if positions := tuple(map(keys.index, takewhile(keys.__contains__, index.keys))):
                lookup = Lookup(index.name, index.keys, (False,) * len(positions))
                found.append(Question(Tuples(lookup, positions), (test.value,), (), (test.predicate,)))
        if index.keys[0] not in self._keys:
            return found
        found += self._following(index, [])
        later = [self._equalities(key)[:1] for key in index.keys[1:]]
        for number, first in enumerate(checked(self._equalities(index.keys[0]))):
            leading = [first]
            for (test,) in takewhile(bool, later):
                if test.operator == "IN" or not test.needs <= first.needs:
                    found.append(_of_keys(index, leading))  # fewer keys may be cheaper, or possible earlier
                leading.append(test)
            following = self._following(index, leading) if number < VARIANTS_MAX else []
            found += following
            if not following or any(test.needs for test in leading):  # the equalities alone run in batches
                found.append(_of_keys(index, leading))
        return found

    def _equalities(self, key: str) -> list[_Test]:
        return [test for operator in _EQUAL for test in self._keys.get(key, ()) if test.operator == operator]

    def _following(self, index: IndexDefinition, leading: Sequence[_Test]) -> list[Question]:
        """Return the lookups with a prefix or a range on the key after the equalities ``leading``."""
        tests = self._keys.get(index.keys[len(leading)], ()) if len(leading) < len(index.keys) else ()
        found = [_of_keys(index, [*leading, test]) for test in tests if test.operator == "STARTS WITH"]
        if bounds := [test for side in "><" for test in tests if test.operator[0] == side]:
            # A bound that reads another variable must not keep the others from being used before that is bound.
            needs = list(dict.fromkeys(test.needs for test in bounds))
            for known in dict.fromkeys([frozenset[str]().union(*needs), *sorted(needs, key=len)[:VARIANTS_MAX]]):
                found.append(_of_keys(index, [*leading, *(test for test in bounds if test.needs <= known)]))
        return found


def _key(expr: Expr, variable: str) -> str | None:
    match expr:
        case Property(Variable(name), key) if name == variable:
            return key
        case _:
            return None


def _of_keys(index: IndexDefinition, tests: Sequence[_Test]) -> Question:
    """Build a range index lookup from tests in the order of its operands."""
    operators = [test.operator for test in tests]
    equal = tuple([op == "IN" for op in operators if op in _EQUAL])
    low = tuple([op == ">=" for op in operators if op[0] == ">"])
    high = tuple([op == "<=" for op in operators if op[0] == "<"])
    lookup = Lookup(
        index.name, index.keys, equal, low, high, operators[-1] == "STARTS WITH", unique=index.kind.is_unique
    )
    exact = equal.index(True, equal.index(True) + 1) if sum(equal) > 1 else len(tests)
    predicates = tuple([test.predicate for test in tests])
    return Question(lookup, tuple([test.value for test in tests]), predicates[:exact], predicates[exact:])


def _of_text(index: IndexDefinition, variable: str, predicates: Sequence[Expr]) -> list[Question]:
    found: list[Question] = []
    for predicate in predicates:
        match predicate:
            case Call("STARTS WITH" | "ENDS WITH" | "CONTAINS" as operator, (subject, text)):
                if _key(subject, variable) == index.keys[0] and variable not in free_variables(text):
                    found.append(Question(Lookup(index.name, index.keys, text=operator), (text,), (predicate,)))
            case _:
                pass
    return found


def _of_points(index: IndexDefinition, variable: str, predicates: Sequence[Expr]) -> list[Question]:
    found: list[Question] = []

    def ask(lookup: Lookup, values: tuple[Expr, ...], predicate: Expr) -> None:
        if not any(variable in free_variables(value) for value in values):
            found.append(Question(lookup, values, (predicate,)))

    for predicate in predicates:
        match predicate:
            case Call("<" | "<=" as operator, (Call(function, (a, b)), radius)) if function in _DISTANCE:
                pass
            case Call(">" | ">=" as operator, (radius, Call(function, (a, b)))) if function in _DISTANCE:
                pass
            case Call("point.withinbbox", (subject, low, high)) if _key(subject, variable) == index.keys[0]:
                ask(Lookup(index.name, index.keys, box=True), (low, high), predicate)
                continue
            case _:
                continue
        for subject, center in ((a, b), (b, a)):
            if _key(subject, variable) == index.keys[0]:
                near = Lookup(index.name, index.keys, near=operator in ("<=", ">="))
                ask(near, (center, radius), predicate)
    return found
