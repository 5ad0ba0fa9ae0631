"""``readEntities`` and ``changeEntities``: the procedures behind the tools of ``--tools server-memory``."""

from __future__ import annotations

from typing import Annotated, Any

from msgspec import Struct, ValidationError, convert, to_builtins

from memoradb.core.errors import ArgumentError

from ..call import Call
from ..fields import Choice
from ..operation import Written, operation
from ..response import Given, Response
from ..schema import CURRENT
from ..text.secrets import Masked, masked
from ..transfer.reference_graph import CHANGES, Graph


class Change(Choice):
    """The name of a tool that writes."""

    NAMES = tuple(CHANGES)


class Entities(Struct):
    """The result of ``readEntities``."""

    entities: Annotated[list[dict[str, Any]], "The entities, oldest first."]
    relations: Annotated[list[dict[str, Any]], "The relations from or to them."]


class Changed(Written):
    """The result of ``changeEntities``."""

    added: Annotated[list[dict[str, Any]], "What was new."]
    masked: Masked = None


@operation(is_internal=True)
def readEntities(
    call: Call,
    *,
    query: Annotated[str | None, "Only entities whose name, type or observations contain this text."] = None,
    names: Annotated[list[str] | None, "Only entities with these names."] = None,
) -> Response[Entities]:
    """Read the knowledge graph of the server-memory tools."""
    graph = Graph(call)
    if call.is_by_model:
        graph.correct()
    entities, relations = graph.read(query, names)
    given = Given(graph.observations_of({entity.name for entity in entities}))
    return Response(Entities(*to_builtins((entities, relations))), given)


@operation(writes=True, is_internal=True)
def changeEntities(
    call: Call,
    change: Annotated[Change | str, "The tool's name."],
    items: Annotated[list[Any], "The tool's argument."],
) -> Changed:
    """Change the knowledge graph of the server-memory tools."""
    kind, apply = CHANGES[change]
    found: list[str] = []
    stored = masked(items, found)
    if found and change.startswith("delete"):  # it may have been stored before secrets were masked
        stored, found = [*items, *stored], []
    try:
        given = convert(stored, kind)
    except ValidationError as error:
        raise ArgumentError(f"Invalid arguments for `{change}`: {error}") from None
    call.context.origin(reason=str(change))
    graph = Graph(call, (*CURRENT, "pending"))
    added = apply(graph, given)
    graph.write()
    return Changed(to_builtins(added or []), len(set(found)) or None)
