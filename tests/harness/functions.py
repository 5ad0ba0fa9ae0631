"""Compare two versions of a Python file function by function. Comments and line numbers do not count."""

from __future__ import annotations

import ast
from typing import Final, NamedTuple

OUTSIDE: Final = ""
"""The name of all that is in no function: imports, constants, and the fields of classes."""


class Function(NamedTuple):
    """A function or method, with those that are nested in it."""

    code: str
    lines: frozenset[int]
    """Of its body, which runs when it is called."""


def functions_of(source: str) -> dict[str, Function]:
    """Return a file's functions by qualified name, and the rest under ``OUTSIDE``. Raises SyntaxError."""
    found: dict[str, Function] = {}

    def add(name: str, code: str, lines: range) -> None:
        known = found.get(name, Function("", frozenset()))  # overloads, and a property's setter
        found[name] = Function(known.code + code, known.lines.union(lines))

    def visit(statements: list[ast.stmt], prefix: str) -> None:
        for statement in statements:
            if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef):
                lines = range(statement.body[0].lineno, (statement.end_lineno or 0) + 1)
                add(prefix + statement.name, ast.dump(statement), lines)
            elif isinstance(statement, ast.ClassDef):
                heading = [*statement.decorator_list, *statement.bases, *statement.keywords]
                add(OUTSIDE, statement.name + "".join(map(ast.dump, heading)), range(0))
                visit(statement.body, f"{prefix}{statement.name}.")
            else:
                add(OUTSIDE, ast.dump(statement), range(0))

    visit(ast.parse(source).body, "")
    return found


def changed_functions(before: str, after: str) -> set[str]:
    """Return the names of the functions that were changed, added or removed, and ``OUTSIDE`` if the rest was."""
    old, new = ({name: function.code for name, function in functions_of(text).items()} for text in (before, after))
    return {name for name in old.keys() | new.keys() if old.get(name) != new.get(name)}
