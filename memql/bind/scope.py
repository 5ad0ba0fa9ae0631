"""Variable scopes, and the allocation of plan column names."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from msgspec import Struct

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import SemanticError, UndefinedVariable
from memoradb.core.spans import Span

from ..syntax.suggest import did_you_mean
from ..types import Type, type_text

CSV_PLACE: Final = " place"
"""The variable behind ``file()`` and ``linenumber()``. It lasts until rows are grouped."""

_LISTED_MAX: Final = 10
"""Variables that a hint lists."""


class BoundVariable(Struct, frozen=True):
    """A variable's plan column and static type. ``of_relationships`` marks a list of relationships."""

    column: str
    type: Type = Type.ANY
    of_relationships: bool = False


class Names:
    """Allocates column names that are unique within one statement."""

    def __init__(self) -> None:
        self._used: dict[str, int] = {}
        """The names in use, each with the last numeric suffix issued for it."""
        self._count = 0

    def user(self, name: str) -> str:
        """Allocate a column for a user variable: ``name``, or ``name@2`` and so on if that is taken."""
        number = self._used.get(name, 0) + 1
        column = name if number == 1 else f"{name}@{number}"
        while column in self._used:
            number += 1
            column = f"{name}@{number}"
        self._used[name] = number
        self._used.setdefault(column, 1)
        return column

    def fresh(self, hint: str) -> str:
        """Allocate an internal column; a leading space sets it apart from user variables."""
        self._count += 1
        return f" {hint}{self._count}"


class Scope:
    """Maps names to variables, falling back to an outer scope. Clauses add to a scope; WITH starts a new one.

    ``imported`` holds the variables that the enclosing subquery got from outside. No WITH can drop or replace them.
    """

    def __init__(self, outer: Scope | None = None) -> None:
        self._variables: dict[str, BoundVariable] = {}
        self._outer = outer
        self.imported: Mapping[str, BoundVariable] = {} if outer is None else outer.imported
        self._unlisted: frozenset[str] = frozenset()
        """The imported variables that the last WITH did not list. They stay visible, but ``*`` omits them."""
        self._lost: dict[str, str] = {}
        """Error hints for names that went out of scope."""

    def get(self, name: str) -> BoundVariable | None:
        """Return the variable called ``name``, or None."""
        found = self._variables.get(name)
        if found is None and self._outer is not None:
            return self._outer.get(name)
        return found

    def need(self, name: str, span: Span, hint: str | None = None, is_value: bool = False) -> BoundVariable:
        """Return the variable called ``name``, or raise UndefinedVariable with a suggestion or ``hint``.

        ``is_value`` says that a property, a string or a parameter could stand in its place.
        """
        found = self.get(name)
        if found is None:
            guess = self._lost_hint(name) or did_you_mean(name, list(self.names())) or hint
            hint = guess or self._alternatives(name, is_value)
            raise UndefinedVariable(f"Undefined variable `{name}`.", span=span, hint=hint)
        return found

    def _alternatives(self, name: str, is_value: bool) -> str:
        """Return the fallback hint for an undefined variable: those in scope, and what else may have been meant."""
        variables = [(known, variable) for known, variable in self.items() if known != CSV_PLACE]
        if variables:
            listed = ", ".join(f"`{known}`" for known, _ in variables[:_LISTED_MAX])
            hint = f"In scope: {listed}{' and more' if len(variables) > _LISTED_MAX else ''}."
        else:
            hint = "Variables come from patterns, UNWIND, WITH and CALL."
        if not is_value or not name.isidentifier():
            return hint
        elements = [known for known, variable in variables if variable.type in (Type.NODE, Type.RELATIONSHIP)]
        if elements and elements[-1].isidentifier() and name[0].islower():  # `Ada` is hardly a key
            owner = elements[0] if len(elements) == 1 else "variable"
            return f"{hint} Write {owner}.{name} for a property, '{name}' for a text, or ${name} for a parameter."
        return f"{hint} Write '{name}' for a text, or ${name} for a parameter."

    def lose(self, names: Iterable[str], hint: str) -> None:
        """Record an error hint for names that go out of scope; ``{}`` in the hint is replaced by the name."""
        for name in names:
            if name not in self._variables:
                self._lost[name] = hint.format(name)

    def _lost_hint(self, name: str) -> str | None:
        found = self._lost.get(name)
        return self._outer._lost_hint(name) if found is None and self._outer is not None else found

    def add(self, name: str, variable: BoundVariable) -> None:
        """Declare a variable in this scope."""
        check_cancelled()
        self._variables[name] = variable

    def names(self) -> Iterator[str]:
        """Yield all visible names, innermost first."""
        yield from self._variables
        if self._outer is not None:
            yield from (n for n in self._outer.names() if n not in self._variables)

    def starred(self) -> list[str]:
        """Return the names that ``*`` stands for in WITH and RETURN, in order."""
        return sorted(name for name in self.names() if name not in self._unlisted and name != CSV_PLACE)

    def items(self) -> list[tuple[str, BoundVariable]]:
        """Return (name, variable) for all visible variables."""
        if self._outer is None:
            return list(self._variables.items())
        return [(n, v) for n in self.names() if (v := self.get(n)) is not None]

    def columns(self) -> tuple[str, ...]:
        """Return the plan columns of all visible variables."""
        return tuple(dict.fromkeys([v.column for _, v in self.items()]))

    def added_since(self, copy: Scope) -> list[BoundVariable]:
        """Return the variables that were declared after ``copy`` was taken."""
        return [v for name, v in self._variables.items() if copy._variables.get(name) != v]

    def copy(self) -> Scope:
        """Return an independent scope with the same visible variables."""
        scope = Scope()
        check_cancelled()
        scope._variables = dict(self._variables if self._outer is None else self.items())
        scope._lost = dict(self._lost)
        scope.imported, scope._unlisted = self.imported, self._unlisted
        return scope

    def over(self, outer: Scope) -> Scope:
        """Return a scope with the variables of both, in which these shadow those of ``outer``."""
        scope = Scope(outer)
        scope._variables = dict(self.items())
        return scope

    def of_subquery(self) -> Scope:
        """Return the first scope of a subquery that imports all visible variables."""
        scope = self.copy()
        scope.imported, scope._unlisted = dict(scope._variables), frozenset()
        return scope

    def keep_imports(self, before: Scope, names: Iterable[str]) -> None:
        """Add the imported variables ``names`` of the scope ``before`` a projection to this one, which follows it."""
        self.imported = before.imported
        self._unlisted = frozenset(name for name in names if name not in self._variables)
        self._variables.update((name, self.imported[name]) for name in sorted(self._unlisted))


def type_conflict(name: str, span: Span, known: Type, wanted: str) -> SemanticError:
    """Build the error for a variable that is used as the wrong type."""
    return SemanticError(
        f"`{name}` is {type_text(known)}, but stands here for {wanted}.",
        span=span,
        hint="Choose another name for one of the two.",
        detail="VariableTypeConflict",
    )
