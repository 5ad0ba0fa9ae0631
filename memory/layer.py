"""The memory layer of one open database: its operations as procedures, and what they keep in the process."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, get_args, get_origin

import msgspec

from memoradb.core.values import Value
from memoradb.memql.procedures.registry import Procedure, make_procedure

from .call import Call, Ids
from .fields import memql_type, to_value
from .operation import OPTIONS, Operation, Parameter

if TYPE_CHECKING:
    from memoradb.memql.exec.runtime.context import Context

    from .embed.embedder import Embedder
    from .recall.following import RecallIndexes


class MemoryLayer:
    """What outlives a statement and is never stored."""

    def __init__(self, embedder: Embedder | None = None) -> None:
        self.embedder = embedder
        """Whose vectors memories have, where somebody gave one."""
        self._indexes: RecallIndexes | None = None
        self.ids = Ids()
        self.schema_seen: int | None = None
        """The ``schema_version`` at which all indexes of the layer were there."""

    def indexes(self, context: Context) -> RecallIndexes:
        """What finds memories by their words; made when something is first looked for."""
        if self._indexes is None:
            from .recall.following import RecallIndexes

            assert context.past is not None, "memories are in a database"
            self._indexes = RecallIndexes(context.past.history, self.embedder)
        return self._indexes

    def procedures(self) -> Iterator[Procedure]:
        """Every operation as a procedure."""
        from .memory import OPERATIONS

        return map(self.procedure, OPERATIONS.values())

    def procedure(self, operation: Operation[Any, Any]) -> Procedure:
        """The procedure that runs an operation."""

        def run(context: Context, *arguments: Value) -> list[dict[str, Value]]:
            given = dict(zip(operation.arguments, arguments, strict=False))
            options = given.pop(OPTIONS, None)
            checked = operation.checked(_joined(given, options))
            if operation.writes:
                context.origin(tool=f"memory.{operation.name}", reason=checked.get("reason"))
            answer = operation.function(Call(context, self), **checked)
            results = answer if operation.is_list else [answer]
            return [{name: to_value(getattr(result, name)) for name in operation.fields} for result in results]

        inputs = [(p.name, _argument_type(p)) for p in operation.parameters if not p.is_option]
        optional = sum(not p.is_required for p in operation.parameters if not p.is_option)
        if OPTIONS in operation.arguments:
            inputs.append((OPTIONS, "MAP?"))
            optional += 1
        fields = [field for field in msgspec.structs.fields(operation.result) if field.name in operation.fields]
        return make_procedure(
            f"memory.{operation.name}",
            inputs,
            [(field.name, memql_type(field.type)) for field in fields],
            run,
            mode="WRITE" if operation.writes else "READ",
            description=operation.summary,
            wants_context=True,
            optional=optional,
        )


def _joined(given: Mapping[str, Value], options: Mapping[str, Value] | None) -> dict[str, Value]:
    """Arguments and options by name; what an option repeats is left to the argument."""
    return {**(options or {}), **given}


def _argument_type(parameter: Parameter) -> str:
    """As the signature names it. Null is as if it were left out, and one text may stand for a list of one."""
    name = memql_type(parameter.type).rstrip("?")
    (kind, *_) = get_args(parameter.type)
    if name == "LIST" and get_origin(kind) is not list and str in get_args(kind):
        name = "ANY"
    return name if parameter.is_required else f"{name}?"
