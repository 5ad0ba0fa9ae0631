"""The MemQL functions ``ai.embed`` and ``ai.embedding``."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from typing import TYPE_CHECKING

from memoradb.core.errors import TypeMismatch
from memoradb.core.scalars.allocation import counted
from memoradb.core.values import Value
from memoradb.memql.functions.registry import FunctionDefinition, FunctionRegistry
from memoradb.memql.types import Type

if TYPE_CHECKING:
    from .embed.choice import Chosen
    from .embed.embedder import Embedder
    from .embed.statements import StatementEmbedder


def _embed(text: Value) -> Value:
    # Imported lazily, so that opening a database does not load the embedder.
    from .embed.hashed import embed

    if not isinstance(text, str):
        raise TypeMismatch(f"ai.embed() takes a string, not {type(text).__name__}.")
    return counted(vector := embed(text), 32 * len(vector))


def register_functions(
    registry: FunctionRegistry, model: Callable[[], Embedder | Chosen | None] = lambda: None
) -> None:
    """Add this layer's functions to a database's registry. ``model`` returns what the database was opened with."""

    @cache
    def embedder() -> StatementEmbedder:
        from .embed.statements import StatementEmbedder  # lazily, as above

        return StatementEmbedder(model())

    registry.register(
        FunctionDefinition(
            name="ai.embedding",
            parameters=(Type.STRING | Type.NULL, Type.STRING | Type.NULL),
            required=1,
            variadic=False,
            result=Type.LIST | Type.NULL,
            null_propagates=True,
            evaluate=lambda context, *columns: embedder().column(context, *columns),
            external=True,
            description="Embed a text with the database's embedding model, as a 'document' or a 'question'. "
            "A blank text gives null.",
        )
    )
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
