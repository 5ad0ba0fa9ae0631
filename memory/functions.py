"""The MemQL function ``ai.embed(text)``."""

from __future__ import annotations

from memoradb.core.allocation import counted
from memoradb.core.errors import TypeMismatch
from memoradb.core.values import Value
from memoradb.memql.functions.registry import FunctionDefinition, FunctionRegistry
from memoradb.memql.types import Type


def _embed(text: Value) -> Value:
    # Imported lazily, so that opening a database does not load the embedder.
    from .embed.hashed import embed

    if not isinstance(text, str):
        raise TypeMismatch(f"ai.embed() takes a string, not {type(text).__name__}.")
    return counted(vector := embed(text), 32 * len(vector))


def register_functions(registry: FunctionRegistry) -> None:
    """Add this layer's functions to a database's registry."""
    registry.register(
        FunctionDefinition(
            name="ai.embed",
            parameters=(Type.STRING | Type.NULL,),
            required=1,
            variadic=False,
            result=Type.LIST | Type.NULL,
            null_propagates=True,
            evaluate=_embed,
            needs_context=False,
            volatile=False,
            aggregate=False,
            description="Embed a text with the built-in lexical embedder, as a unit vector of 256 dimensions.",
        )
    )
