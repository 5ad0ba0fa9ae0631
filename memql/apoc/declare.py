"""Declare APOC's names by a signature, and check their arguments in one place.

In a signature, ``a|b`` gives two names, ``LIST<T>`` checks the items, and ``?`` lets null reach the body. A body that
needs the statement's context calls its first parameter ``context``. Its defaults make arguments optional.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final, TypeVar

from memoradb.core.caller import Action
from memoradb.core.columnar.columns import Column
from memoradb.core.concurrency.pieces import paced
from memoradb.core.errors import ArgumentError, TypeMismatch
from memoradb.core.scalars.coercion import to_integer
from memoradb.core.semantics import type_name
from memoradb.core.values import Path, Value

from ..exec.runtime.calls import Batching
from ..exec.runtime.context import Context
from ..functions import registry as functions
from ..functions.graph import properties_of
from ..procedures import registry as procedures
from ..procedures.registry import ProcedureMode, fits, parse_type
from ..types import Type

Body = TypeVar("Body", bound=Callable[..., Any])
Map = dict[str, Value]

_BAD_VALUES: Final = (ValueError, LookupError, OverflowError)
"""What Python's library raises for a value that it cannot use. Its messages are not for users."""


def _parts(signature: str) -> tuple[list[str], list[str], list[str]]:
    names, _, rest = signature.partition("(")
    inputs, _, outputs = rest.partition(")")
    listed = ([one.strip() for one in text.split(",") if one.strip()] for text in (inputs, outputs))
    return [f"apoc.{name}" for name in names.split("|")], *listed  # pyright: ignore[reportReturnType]


def _shape(body: Any) -> tuple[bool, int]:
    """Return whether a body takes the context, and how many of its arguments are optional."""
    return body.__code__.co_varnames[:1] == ("context",), len(body.__defaults__ or ())


def checked(value: Value, declared: str, name: str) -> Value:
    """Return an argument of ``name``; raise TypeMismatch unless it has the ``declared`` type."""
    if value is None and declared.endswith("?"):
        return None
    if value is None or not fits(value, parse_type(declared)):
        raise TypeMismatch(f"`{name}` takes {declared.rstrip('?')}, not {type_name(value)}.")
    if (declared[:4], type(value)) == ("PATH", Path):
        raise TypeMismatch(f"`{name}` takes a stored path, not a virtual one.", hint="Use nodes() and relationships().")
    if declared.startswith("LIST<"):
        of_items = declared[5 : declared.rindex(">")]
        for item in paced(value) if "<" in of_items else dict(zip(map(type, value), value, strict=True)).values():
            checked(item, of_items, name)
    return value


def option(config: Mapping[str, Value] | None, key: str, declared: str, default: Value = None) -> Value:
    """Return a checked entry of a configuration. As in APOC, entries that nobody asks for are ignored.

    A switch or an integer may also be given as a string or as another number.

    >>> option({"a": "No"}, "a", "BOOLEAN"), option({"a": 2.0}, "a", "INTEGER"), option({"a": "-1"}, "a", "INTEGER")
    (False, 2, -1)
    """
    value = config.get(key) if config else None
    if value is None:
        return default
    if declared == "BOOLEAN" and type(value) in (int, float, str):
        return value.lower() not in ("", "0", "false", "no") if type(value) is str else value != 0
    if declared == "INTEGER" and type(value) in (float, str) and (number := to_integer(value)) is not None:
        return number
    return checked(value, declared, key)


def first_option(config: Mapping[str, Value] | None, keys: Iterable[str], declared: str) -> Value:
    """Return an option that has several names: the first of them that is neither null nor an empty list."""
    for key in keys:
        if (value := option(config, key, declared, [])) != []:
            return value
    return []


def choice[T](value: str, choices: Mapping[str, T], what: str) -> T:
    """Return what a word means, in any case; ``choices`` has it in lower case."""
    if value.lower() not in choices:
        raise ArgumentError(f"`{value[:100]}` is no {what}.", hint=f"Write one of {', '.join(choices)}.")
    return choices[value.lower()]


def function(
    signature: str,
    description: str = "",
    body: Callable[..., Value] | None = None,
    *,
    columns: int = 0,
    kernel: Callable[..., Column | None] | None = None,
) -> Callable[[Body], Body]:
    """Declare ``name(TYPE, ...) TYPE``, at once or as a decorator.

    An aggregate gets its first ``columns`` arguments as lists, from the rows where none of them is null.
    """
    names, inputs, (result,) = _parts(signature)

    def declare(body: Body) -> Body:
        wants_context, optional = _shape(body)

        def call(context: Context, arguments: Iterable[Value]) -> Value:
            try:
                return body(context, *arguments) if wants_context else body(*arguments)
            except _BAD_VALUES as error:
                raise ArgumentError(f"`{names[0]}` cannot use its arguments.") from error

        def scalar(context: Context, *arguments: Value) -> Value:
            given = []
            for value, declared in zip(arguments, inputs, strict=False):
                if value is None and not declared.endswith("?"):
                    return None
                if value is not None and declared.startswith("MAP"):  # an element stands for its properties
                    value = properties_of(context, value, names[0])
                given.append(checked(value, declared, names[0]))
            return call(context, given)

        def aggregate(context: Context, rows: list[list[Value]]) -> Value:
            kept = [row for row in paced(rows) if None not in row[:columns]]
            lists = [checked([row[i] for row in kept], f"LIST<{inputs[i]}>", names[0]) for i in range(columns)]
            rest = zip(rows[0][columns:] if rows else (), inputs[columns:], strict=False)
            return call(context, [*lists, *(checked(value, declared, names[0]) for value, declared in rest)])

        evaluate = aggregate if columns else scalar
        evaluate.__doc__ = description or body.__doc__
        functions.function(
            names[0],
            tuple(parse_type(one) | (Type.ELEMENT if one.startswith("MAP") else Type.NULL) for one in inputs),
            parse_type(result),
            required=len(inputs) - optional,
            null_propagates=False,
            needs_context=True,
            volatile=wants_context,  # it reads the graph, the clock or chance
            aliases=tuple(names[1:]),
            aggregate=columns > 0,
            kernel=kernel,
        )(evaluate)
        return body

    if body is not None:
        declare(body)  # pyright: ignore[reportArgumentType]
    return declare


def procedure(
    signature: str,
    description: str = "",
    body: Callable[..., Any] | None = None,
    *,
    mode: ProcedureMode = "READ",
    action: Action = Action.READ,
    commits: bool = False,
    batching: Batching | None = None,
) -> Callable[[Body], Body]:
    """Declare ``name(input TYPE, ...) output TYPE, ...``. Rows are tuples, or bare values if there is one output."""
    names, *both = _parts(signature)
    inputs, outputs = ([(one.split()[0], one.split()[1]) for one in fields] for fields in both)
    fields = [field for field, _ in outputs]

    def declare(body: Body) -> Body:
        wants_context, optional = _shape(body)

        def run(context: Context, *arguments: Value) -> procedures.Rows:
            for value, (_, declared) in zip(arguments, inputs, strict=False):
                checked(value, declared, names[0])
            try:
                for row in (body(context, *arguments) if wants_context else body(*arguments)) or ():
                    yield dict(zip(fields, row, strict=True)) if len(fields) > 1 else {fields[0]: row}
            except _BAD_VALUES as error:
                raise ArgumentError(f"`{names[0]}` cannot use its arguments.") from error

        run.__doc__ = description or (body.__doc__ or "").partition("\n")[0]
        for name in names:
            procedures.procedure(
                name, inputs, outputs, optional=optional, mode=mode, action=action, commits=commits, batching=batching
            )(run)
        return body

    if body is not None:
        declare(body)  # pyright: ignore[reportArgumentType]
    return declare
