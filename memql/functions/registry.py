"""The function registry: signatures for the binder, and implementations for the kernels.

Operators are functions with names like ``+`` and ``STARTS WITH``. Each definition has static parameter and result
types, so impossible calls are rejected at compile time. The function modules are imported as lookups need them.

A *family* has the functions and procedures with another product's prefix, such as ``apoc.``. It is a package of
``memql`` with that name, whose module ``names`` is imported on first use. That imports the declarations, and has
``instead(name)``, which says what to write for a lower-case name that is not built.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from importlib import import_module
from types import ModuleType
from typing import Final

from msgspec import Struct

from memoradb.core.columnar.columns import Column
from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.errors import TypeMismatch
from memoradb.core.semantics import type_name
from memoradb.core.values import Value

from ..types import Domain, Type

COUNT: Final = Domain(Type.INTEGER, least=0)
DIVISOR: Final = Domain(Type.INTEGER, least=1)
DIRECTION: Final = Domain(Type.LIST | Type.VECTOR, dimensions=0)
"""Vectors that are not zero. All such operands of a call must have the same number of dimensions."""


class Safe(Struct, frozen=True):
    """Operands on which a function raises no error, except for a limit on memory or size, and its result for them."""

    operands: tuple[Domain, ...]
    result: Type


def safe(*operands: Type | Domain, result: Type) -> Safe:
    """Declare operands on which a function cannot fail. Optional ones may be left out of a call."""
    return Safe(tuple(Domain(kind) if isinstance(kind, Type) else kind for kind in operands), result)


def _declared(cases: tuple[Safe, ...] | bool, parameters: tuple[Type, ...], result: Type) -> tuple[Safe, ...]:
    if isinstance(cases, bool):
        return (safe(*parameters, result=result),) if cases else ()
    return cases


class FunctionDefinition(Struct, frozen=True):
    """The signature and implementation of a scalar or aggregate function.

    Attributes:
        parameters: the static parameter types; the last one repeats if ``variadic``.
        required: the minimum number of arguments.
        null_propagates: a null argument yields null without calling ``evaluate``.
        needs_context: ``evaluate`` takes the statement's context as its first argument.
        volatile: the same arguments may give different results.
        aggregate: if it belongs to a family, ``evaluate`` takes the list of a group's argument lists.
        kernel: evaluates a family's function on columns, followed by the context; None leaves them to ``evaluate``.
        external: it waits for something outside the database, so it gets whole batches: ``evaluate`` takes the
            context and a column for each argument, and returns a column. It is never compiled or run on an event loop.
        safe_on: the operands on which it cannot fail, so that the optimizer may move the call.
    """

    name: str
    parameters: tuple[Type, ...]
    required: int
    variadic: bool
    result: Type
    null_propagates: bool
    evaluate: Callable[..., Value]
    needs_context: bool = False
    volatile: bool = False
    aggregate: bool = False
    description: str = ""
    kernel: Callable[..., Column | None] | None = None
    external: bool = False
    safe_on: tuple[Safe, ...] = ()

    @property
    def signature(self) -> str:
        """The signature for display, as ``name(parameters) :: result``."""
        shown = [type_text(t) + ("" if i < self.required else "?") for i, t in enumerate(self.parameters)]
        if self.variadic and shown:
            shown[-1] += "..."
        return f"{self.name}({', '.join(shown)}) :: {type_text(self.result)}"


def type_text(type: Type) -> str:
    """Return a type as signatures show it."""
    plain = type & ~Type.NULL
    if plain == Type.ANY & ~Type.NULL:
        return "ANY"
    return " | ".join(t.name or "" for t in plain).replace("_", " ") or "NULL"


_FUNCTIONS: dict[str, FunctionDefinition] = {}
_unloaded = (
    "operators aggregate graph lists text conversion numeric labels vector temporal collections stored_vectors"
).split()
"""The modules that have yet to register their functions, most used first."""
_loading = SectionLock()

TO_STRING_OF_ITEM: Final = "tostring of item"
"""The name under which ``toString`` of a loop variable is registered. Like an operator's, no statement can spell it."""
OPERAND_FOR: Final = "operand for "
"""Prefixes a procedure's name in the operator that checks its arguments, where a call is planned as a clause.
These operators are parts of procedures, and no functions of MemQL.
"""
FAMILIES: Final = ("apoc", "gds")


def wrong_argument(procedure: str, name: str, type_text: str, value: Value) -> TypeMismatch:
    """Return the error for an argument of a procedure that does not fit its signature."""
    if value is None:
        return TypeMismatch(f"`{name}` of `{procedure}` may not be null.")
    return TypeMismatch(f"`{name}` of `{procedure}` takes {type_text}, not {type_name(value)}.")


def family_of(name: str) -> str | None:
    """Return the family of a function or procedure, or None if it has none."""
    prefix, dot, _ = name.lower().partition(".")
    return prefix if dot and prefix in FAMILIES else None


def load_family(family: str) -> ModuleType:
    """Register a family's names. Python's import lock makes concurrent callers wait until all are there."""
    return import_module(f"..{family}.names", __package__)


def instead(name: str) -> str | None:
    """Return what to write instead of a family's name that is not built."""
    if name.lower().startswith(("genai.", "ai.text.")):
        return "Write ai.embedding(text) for a vector. Pass the answer of any other model as a parameter."
    if name.lower().startswith("coll.") and lookup(f"apoc.{name}"):
        return f"Write `apoc.{name}`."
    if name.lower().startswith("db.cdc."):
        return "Follow the change feed: CALL db.changes lists the changes after a transaction."
    family = family_of(name)
    return family and load_family(family).instead(name.lower())


def function(
    name: str,
    parameters: tuple[Type, ...] = (),
    result: Type = Type.ANY,
    *,
    required: int | None = None,
    variadic: bool = False,
    null_propagates: bool = True,
    needs_context: bool = False,
    volatile: bool = False,
    aliases: tuple[str, ...] = (),
    aggregate: bool = False,
    kernel: Callable[..., Column | None] | None = None,
    safe_on: tuple[Safe, ...] | bool = False,
) -> Callable[[Callable[..., Value]], Callable[..., Value]]:
    """Register the decorated function under ``name`` and ``aliases``, which are case-insensitive.

    ``safe_on=True`` says that it cannot fail on any values of its ``parameters``.
    """

    def declare(evaluate: Callable[..., Value]) -> Callable[..., Value]:
        description = (evaluate.__doc__ or "").strip().split("\n")[0]
        for shown in (name, *aliases):
            definition = FunctionDefinition(
                shown,
                tuple(p | Type.NULL for p in parameters),
                len(parameters) if required is None else required,
                variadic,
                result | Type.NULL,
                null_propagates,
                evaluate,
                needs_context,
                volatile,
                aggregate,
                description,
                kernel,
                safe_on=_declared(safe_on, parameters, result),
            )
            _FUNCTIONS[shown.lower()] = definition
        return evaluate

    return declare


def declare_operator(
    name: str,
    evaluate: Callable[..., Value],
    operands: tuple[Type, ...],
    result: Type,
    safe_on: tuple[Safe, ...] | bool = False,
) -> None:
    """Register an operator; ``evaluate`` must handle null operands itself."""
    parameters, cases = tuple(operand | Type.NULL for operand in operands), _declared(safe_on, operands, result)
    _FUNCTIONS[name.lower()] = FunctionDefinition(
        name, parameters, len(operands), False, result | Type.NULL, False, evaluate, safe_on=cases
    )


def _load(name: str | None = None) -> None:
    """Import function modules until ``name`` is registered, or all of them."""
    with _loading:  # wait for a concurrent load, or lookups could miss functions
        while _unloaded and name not in _FUNCTIONS:
            import_module(f".{_unloaded[0]}", __package__)
            del _unloaded[0]


def lookup(name: str) -> FunctionDefinition | None:
    """Look up a built-in function or operator by case-insensitive name."""
    name = name.lower()
    if name not in _FUNCTIONS:
        if family := family_of(name):
            load_family(family)
        elif _unloaded:
            _load(name)
    return _FUNCTIONS.get(name)


def all_functions() -> Iterator[FunctionDefinition]:
    """Iterate over all built-in functions and operators outside the families, sorted by name."""
    _load()
    declared = sorted(_FUNCTIONS.copy().items())
    return (f for name, f in declared if not family_of(name) and not name.startswith(OPERAND_FOR))


class FunctionRegistry:
    """The functions of one database: the built-in ones plus those registered on it."""

    def __init__(self) -> None:
        self._added: dict[str, FunctionDefinition] = {}

    def register(self, definition: FunctionDefinition) -> None:
        """Add or replace a function of this database."""
        self._added[definition.name.lower()] = definition

    def lookup(self, name: str) -> FunctionDefinition | None:
        """Look up a function by case-insensitive name; registered functions override built-in ones."""
        return self._added.get(name.lower()) or lookup(name)

    def __iter__(self) -> Iterator[FunctionDefinition]:
        _load()
        for family in FAMILIES:
            load_family(family)
        return iter(sorted([*_FUNCTIONS.values(), *self._added.values()], key=lambda f: f.name.lower()))
