"""Catalog and administration procedures, and the entry point that loads all built-in procedures."""

from __future__ import annotations

from typing import TYPE_CHECKING

from memoradb.core.caller import Action
from memoradb.core.spaces import Spaces
from memoradb.core.values import Value

from ..functions.registry import lookup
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
    """Return the name, version and edition of the database software."""
    from memoradb.core.version import __version__

    yield {"name": "MemoraDB Kernel", "versions": [__version__], "edition": "community"}


@procedure(
    "dbms.procedures",
    outputs=[("name", "STRING"), ("signature", "STRING"), ("description", "STRING"), ("mode", "STRING")],
)
def _procedures(context: Context) -> Rows:
    """List all procedures."""
    for known in context.procedures:
        yield {
            "name": known.name,
            "signature": known.signature,
            "description": known.description,
            "mode": known.mode,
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
