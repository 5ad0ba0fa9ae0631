"""Generate the reference of the Python API from its signatures and docstrings."""

import inspect
import re
import textwrap
from collections.abc import Iterator
from typing import Any

from msgspec import Struct

import memoradb

INTRODUCTION = """\
[The Python API](../database/python.md) explains these by example. Every name on this page, and every
[error](errors.md), can be imported from `memoradb`. The methods of `db.memory` are the
[memory operations](memory-operations.md), and the classes of their results are in `memoradb.memory.results`."""

FUNCTIONS = ("open", "connect", "tables")
WITH_METHODS = ("Database", "Transaction", "Result", "Record", "Backup", "Node", "Relationship", "Path")
"""The other classes hold data, and are listed with their fields."""

_SECTION = re.compile(r"(Args|Raises|Returns|Attributes):")


def python_page(note: str) -> str:
    parts = ["# Python reference", note, INTRODUCTION, "## Functions"]
    for name in FUNCTIONS:
        parts += _member(f"memoradb.{name}", getattr(memoradb, name))
    for name in WITH_METHODS:
        kind = getattr(memoradb, name)
        parts += [f"## {name}", *_prose(kind), *_fields(kind), *_members(kind)]
    parts += ["## Other classes", "\n".join(["| Class | Meaning | Fields |", "|---|---|---|", *_other_classes()])]
    return "\n\n".join(parts) + "\n"


def _members(kind: type) -> Iterator[str]:
    if kind is memoradb.Backup:  # the only one that a program constructs
        yield f"```text\n{_signature(kind.__name__, kind.__init__)}\n```"
    for name in sorted(dir(kind)):
        member = inspect.getattr_static(kind, name)
        if not name.startswith("_") and getattr(getattr(member, "fget", member), "__module__", "").startswith(
            "memoradb"
        ):
            if member.__doc__ and not isinstance(member, staticmethod):
                yield from _member(f"{kind.__name__}.{name}", member)


def _member(name: str, member: Any) -> Iterator[str]:
    yield f"### `{name}`"
    if inspect.isfunction(member):
        yield f"```text\n{_signature(name.partition('.')[2], member)}\n```"
    yield from _prose(member)


def _signature(name: str, function: Any) -> str:
    """Format a signature without its annotations, which name internal aliases."""
    parameters = [
        parameter.replace(annotation=parameter.empty)
        for parameter in inspect.signature(function).parameters.values()
        if parameter.name != "self"
    ]
    listed = str(inspect.Signature(parameters))[1:-1]
    if len(name) + len(listed) <= 100:
        return f"{name}({listed})"
    return f"{name}(\n{textwrap.fill(listed, 100, initial_indent='    ', subsequent_indent='    ')}\n)"


def _prose(member: Any) -> Iterator[str]:
    """Yield the paragraphs of a docstring as Markdown, without its doctests."""
    for paragraph in (inspect.getdoc(member) or "").replace("``", "`").split("\n\n"):
        first, _, rest = paragraph.partition("\n")
        if first.startswith(">>>"):
            return
        if section := _SECTION.fullmatch(first):
            yield f"{'Arguments' if section[1] == 'Args' else section[1]}:"
            entries = re.split(r"\n(?= {4}\S)", rest)
            yield "\n".join("- " + re.sub(r"^([\w, *]+):", r"`\1`:", " ".join(entry.split())) for entry in entries)
        else:
            yield paragraph


def _field_names(kind: type) -> str:
    names = kind.__struct_fields__ if issubclass(kind, Struct) else getattr(kind, "__dataclass_fields__", ())
    return ", ".join(f"`{name}`" for name in names if not name.startswith("_"))


def _fields(kind: type) -> Iterator[str]:
    if names := _field_names(kind):
        yield f"Fields: {names}."


def _other_classes() -> Iterator[str]:
    for name in dir(memoradb):
        kind = getattr(memoradb, name)
        if isinstance(kind, type) and name not in WITH_METHODS and not issubclass(kind, memoradb.MemoraDBError):
            yield f"| `{name}` | {' '.join(next(_prose(kind)).split())} | {_field_names(kind)} |"
