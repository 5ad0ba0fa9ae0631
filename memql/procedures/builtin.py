"""Catalog and administration procedures, and the entry point that loads all built-in procedures."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

from memoradb.core.caller import Action, Need
from memoradb.core.spaces import Spaces
from memoradb.core.values import Value

from ..functions.registry import lookup, type_text
from . import erasure, history, indexes, paths, schema, statistics, system, transactions, vectors  # noqa: F401 - they declare procedures
from .registry import BUILTINS, Procedure, Rows, procedure

if TYPE_CHECKING:
    from ..exec.runtime.context import Context


@procedure("db.labels", outputs=[("label", "STRING")])
def _labels(context: Context) -> Rows:
    """List all labels."""
    for label in context.view.labels():
        yield {"label": label}


@procedure("db.relationshipTypes", outputs=[("relationshipType", "STRING")])
def _types(context: Context) -> Rows:
    """List the relationship types in use."""
    view = context.view
    for type in view.relationship_types():
        # Statistics are exact only without uncommitted changes.
        if view.statistics.relationships(type) if context.overlay is None else len(view.relationships([type])):
            yield {"relationshipType": type}


@procedure("db.propertyKeys", outputs=[("propertyKey", "STRING")])
def _keys(context: Context) -> Rows:
    """List all property keys."""
    for key in context.view.property_keys():
        yield {"propertyKey": key}


@procedure("dbms.components", outputs=[("name", "STRING"), ("versions", "LIST"), ("edition", "STRING")])
def _components(context: Context) -> Rows:
    """Return the name, version and edition of the database software. Over Bolt, they are those of Neo4j 5.26."""
    from memoradb.core.version import NEO4J_VERSION, __version__

    # One row only, as in Neo4j 5: some drivers fail if a result that they take to be single has two.
    name, version = ("Neo4j", NEO4J_VERSION) if context.caller.protocol == "bolt" else ("MemoraDB", __version__)
    yield {"name": f"{name} Kernel", "versions": [version], "edition": "community"}


_UNUSED: Final = dict.fromkeys(("rolesExecution", "rolesBoostedExecution", "deprecatedBy")) | {"isDeprecated": False}
"""Neo4j's columns that are the same for all procedures and functions here."""


def _described(fields: Iterable[tuple[str, str]]) -> list[Value]:
    """Describe inputs or outputs, given by name and type, as Neo4j does."""
    return [{"name": name, "type": type, "description": "", "isDeprecated": False} for name, type in fields]


@procedure(
    "dbms.procedures",
    outputs=[("name", "STRING"), ("signature", "STRING"), ("description", "STRING"), ("mode", "STRING")],
    further=("worksOnSystem", "argumentDescription", "returnDescription", "admin", *_UNUSED, "option"),
)
def _procedures(context: Context) -> Rows:
    """List all procedures."""
    for known in context.procedures:
        if known.is_internal:
            continue
        yield {
            "name": known.name,
            "signature": known.signature,
            "description": known.description,
            "mode": known.mode,
            "worksOnSystem": False,
            "argumentDescription": _described((field.name, field.type_text) for field in known.inputs),
            "returnDescription": _described((field.name, field.type_text) for field in known.outputs),
            "admin": Need.ADMIN in known.action.needs,
            "option": {"deprecated": False},
            **_UNUSED,
        }


@procedure(
    "dbms.functions",
    outputs=[
        ("name", "STRING"),
        ("signature", "STRING"),
        ("description", "STRING"),
        ("aggregating", "BOOLEAN"),
        ("isBuiltIn", "BOOLEAN"),
    ],
    further=("category", "argumentDescription", "returnDescription", *_UNUSED),
)
def _functions(context: Context) -> Rows:
    """List all functions."""
    for function in context.functions:
        if function.description:  # operators have none
            yield {
                "name": function.name,
                "signature": function.signature,
                "description": function.description,
                "aggregating": function.aggregate,
                "isBuiltIn": lookup(function.name) is function,
                "category": "Aggregating" if function.aggregate else "Scalar",
                "argumentDescription": _described(
                    (f"input{i}", type_text(type)) for i, type in enumerate(function.parameters, 1)
                ),
                "returnDescription": type_text(function.result),
                **_UNUSED,
            }


@procedure("db.checkpoint", outputs=[("success", "BOOLEAN"), ("message", "STRING")], action=Action.CHECKPOINT)
def _checkpoint(context: Context) -> Rows:
    """Write a checkpoint of the graph to disk. It needs write access."""
    # Not declared WRITE, which would take the writer lock and, in a cluster, move the call to the leader.
    if context.procedures.checkpoint is not None:
        context.procedures.checkpoint()
    yield {"success": True, "message": "Checkpoint completed."}


@procedure(
    "db.spaces",
    outputs=[("access", "STRING"), ("spaces", "LIST?"), ("excluded", "LIST"), ("home", "STRING?")],
)
def _spaces(context: Context) -> Rows:
    """List the `spaces` that the caller may `read` and `write`; null stands for all but the `excluded` ones.

    New nodes that name no space go to the `home`. The default space is the empty string.
    """
    spaces = context.view.spaces or Spaces()
    for access, allowed, home in (("read", spaces.read, None), ("write", spaces.write, spaces.home)):
        names: Value = [*sorted(allowed.names)]
        listed, excluded = (None, names) if allowed.is_all_but else (names, [])
        yield {"access": access, "spaces": listed, "excluded": excluded, "home": home if home in allowed else None}


def builtin_procedures() -> list[Procedure]:
    """Return all built-in procedures, including those declared by the modules imported above."""
    return list(BUILTINS)
