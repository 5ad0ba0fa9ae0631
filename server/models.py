"""The models that a server's settings name for all its databases. Without any, the memory layer is not imported."""

from __future__ import annotations

import asyncio
import logging
from typing import TYPE_CHECKING, Final

from msgspec import structs

from memoradb.core.concurrency.queueing import FairSemaphore
from memoradb.core.errors import ConfigurationError
from memoradb.database import Database

from .config import ServerConfig

if TYPE_CHECKING:
    from memoradb.memory.distilling.settings import ImposedModel
    from memoradb.memory.embed.imposed import ImposedEmbedder
    from memoradb.memory.layer import MemoryLayer

LOADING_SECONDS: Final = 10.0
"""How long the start waits for the embedding model. A longer download goes on while the server answers."""


class Models:
    """The embedding and the language model of one server. Raises ``ConfigurationError`` if a setting is invalid."""

    def __init__(self, config: ServerConfig) -> None:
        self._embedder = _embedder_of(config)
        self._language_model = _language_model_of(config)
        self._is_started = False

    async def start(self) -> None:
        """Load the embedding model. A failure is logged and retried. Further calls do nothing."""
        if self._embedder is not None and not self._is_started:
            self._is_started = True
            await asyncio.to_thread(self._embedder.start, LOADING_SECONDS)

    def attach(self, database: Database) -> None:
        """Make a database use the models, in place of its own."""
        if self._embedder is None and self._language_model is None:
            return
        layer = database.backend.local().memory_layer()
        if self._language_model is not None:
            layer.distiller.imposition.model = self._language_model
            layer.distiller.start()
        if self._embedder is not None and layer.embedders.chosen is not None:
            self._embedder.impose_on(layer.embedders.chosen)
        elif self._embedder is not None:
            message = "embedding_model is ignored: the program that holds the database has its own embedder."
            logging.getLogger("memoradb.server").warning(message)

    def close(self, database: Database) -> None:
        """Stop, and withdraw the models from the server's own database, which may stay open."""
        layer = _used_layer(database)
        if self._embedder is not None:
            self._embedder.close()
            if layer and layer.embedders.chosen and layer.embedders.chosen.imposed is self._embedder:
                layer.embedders.chosen.imposed = None
        if self._language_model is not None and layer and layer.distiller.imposition.model is self._language_model:
            layer.distiller.imposition.model = None

    def are_failing(self, databases: list[Database]) -> bool:
        """Return whether the embedding model cannot be loaded, or the last use of a model in a database has failed."""
        if self._embedder is not None and self._embedder.error is not None:
            return True
        layers = filter(None, map(_used_layer, databases))
        return any(
            layer.distiller.is_failing or (layer.embedders.chosen and layer.embedders.chosen.is_failing)
            for layer in layers
        )


def waits_for_models(database: Database) -> bool:
    """Return whether a database has memories to embed, or work for its language model within today's budget."""
    layer = _used_layer(database)
    return layer is not None and (
        layer.distiller.has_work or (layer.embedders.chosen is not None and layer.embedders.chosen.has_work)
    )


def _used_layer(database: Database) -> MemoryLayer | None:
    """Return the memory layer, if the database has needed it."""
    backend = database.backend.local()
    return backend.memory_layer() if backend.memory_layer.cache_info().currsize else None


def _embedder_of(config: ServerConfig) -> ImposedEmbedder | None:
    if not config.embedding_model:
        for name in ("embedding_endpoint", "embedding_revision"):
            if getattr(config, name):
                raise ConfigurationError(f"{name} needs embedding_model.")
        return None
    from memoradb.memory.embed.choice import SHORT_NAMES, Choice
    from memoradb.memory.embed.imposed import ImposedEmbedder
    from memoradb.memory.model_server import checked_url

    choice = Choice(
        SHORT_NAMES.get(config.embedding_model.lower(), config.embedding_model),
        config.embedding_revision or "",
        checked_url(config.embedding_endpoint) if config.embedding_endpoint else "",
        config.embedding_question_prefix or "",
        config.embedding_memory_prefix or "",
    )
    return ImposedEmbedder(choice)


def _language_model_of(config: ServerConfig) -> ImposedModel | None:
    if not (config.distilling_model or config.distilling_endpoint):
        return None
    if not (config.distilling_model and config.distilling_endpoint):
        raise ConfigurationError("Give both distilling_model and distilling_endpoint.")
    from memoradb.memory.distilling.settings import ImposedModel, Task
    from memoradb.memory.operations.distilling import new_settings

    # A server's configuration outlives upgrades, so it gains a later task only by naming it.
    tasks = (config.distilling_tasks or "facts,summaries,contradictions,cues").replace(",", " ").split()
    if unknown := set(tasks).difference(Task.NAMES):
        raise ConfigurationError(f"distilling_tasks takes {', '.join(Task.NAMES)}, not `{min(unknown)}`.")
    if 0 < config.distilling_context < 1_000:
        raise ConfigurationError(f"distilling_context must be at least 1000, not {config.distilling_context}.")
    settings = new_settings(config.distilling_model, config.distilling_endpoint, None, config.distilling_context)
    settings = structs.replace(settings, requests=config.distilling_requests, tasks=tasks)
    return ImposedModel(settings, FairSemaphore(config.distilling_concurrency))
