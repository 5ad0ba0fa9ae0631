"""Embed the texts of a statement with the database's model, for ``ai.embedding``.

The model runs in another thread, so that a statement can be stopped while it waits. A statement keeps its vectors until
it ends or commits a batch. If a conflict makes it run again, it asks the model only for the texts that have changed.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from concurrent.futures import Future, wait
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from memoradb.core import limits
from memoradb.core.allocation import counted, require
from memoradb.core.columns import Column, ConstantColumn, ListColumn, take_or_null
from memoradb.core.errors import ArgumentError, ConfigurationError, LimitError, MemoraDBError, TypeMismatch
from memoradb.core.semantics import type_name
from memoradb.core.values import Value
from memoradb.core.vector_columns import float_lists
from memoradb.memql.notifications import NotificationKind

from .choice import WANTED, Chosen
from .embedder import TEXT_MAX, Embedder, checked_vectors
from .models import Model
from .questions import RUNNING_MAX
from .upkeep import BATCH

if TYPE_CHECKING:
    from memoradb.memql.exec.runtime.context import Context

PURPOSES: Final = ("document", "question")
CHECK_SECONDS: Final = 0.01
"""Interval between the cancellation checks of a statement that waits for the model."""

_Request: TypeAlias = tuple[str, str]
"""A text and its purpose."""


@dataclass(slots=True)
class _Embedded:
    """The model that a statement began with, and the vectors that it has got."""

    embedder: Embedder
    vectors: dict[_Request, NDArray[np.float32]] = field(default_factory=dict)


class StatementEmbedder:
    """Evaluates ``ai.embedding`` for all statements of one database."""

    def __init__(self, source: Embedder | Chosen | None) -> None:
        self._source = source
        self._dimensions: dict[str, int] = {}
        """The length of each model's first vectors, by its name."""
        self._running = threading.Semaphore(RUNNING_MAX)
        """Bounds the threads that stopped statements leave behind with a hanging model."""

    def column(self, context: Context, texts: Column, purposes: Column | None = None) -> Column:
        """Return the vector of each text as a list, or null if the text is null or blank."""
        count = len(texts)
        if purposes is None:
            purposes = ConstantColumn("document", count)
        if count and isinstance(texts, ConstantColumn) and isinstance(purposes, ConstantColumn):
            return ConstantColumn(self._lists(context, [texts.value], [purposes.value]).item(0), count)
        return self._lists(context, texts.values(), purposes.values())

    def _lists(self, context: Context, texts: Sequence[Value], purposes: Sequence[Value]) -> Column:
        requests = [_request(context, text, purpose) for text, purpose in zip(texts, purposes, strict=True)]
        distinct = [request for request in dict.fromkeys(requests) if request is not None]
        if not distinct:
            return ConstantColumn(None, len(requests))
        vectors = self._vectors(context, distinct)
        require(2 * len(vectors) * vectors[0].nbytes)  # the matrix, and the column's copy
        matrix = np.stack(vectors)
        rows = {request: row for row, request in enumerate(distinct)}
        positions = np.array([-1 if request is None else rows[request] for request in requests], np.int64)
        return context.plain(take_or_null(float_lists(matrix) or ListColumn(matrix.tolist()), positions))

    def _vectors(self, context: Context, requests: list[_Request]) -> list[NDArray[np.float32]]:
        assert context.engine is not None, "the statement was run by a query engine"
        embedded = context.engine.kept_for_restart(self, lambda: _Embedded(self._embedder(context)))
        known = embedded.vectors
        new = [request for request in requests if request not in known]
        _check_count(len(known) + len(new))
        for purpose in PURPOSES:
            texts = [text for text, its_purpose in new if its_purpose == purpose]
            for start in range(0, len(texts), BATCH):
                batch = texts[start : start + BATCH]
                context.engine.before_outside_call()
                matrix = self._ask(context, embedded.embedder, batch, purpose)
                self._check_length(embedded.embedder.name, matrix.shape[1])
                for text, vector in zip(batch, counted(matrix, matrix.nbytes), strict=True):
                    known[text, purpose] = vector
        return [known[request] for request in requests]

    def _embedder(self, context: Context) -> Embedder:
        """Return the model that was chosen last. Unlike recall, it does not wait until all memories are embedded."""
        source = self._source
        if source is None:
            raise _no_model()
        if not isinstance(source, Chosen):
            return source
        if (imposed := source.imposed) is None:
            upkeep = source.upkeep(WANTED)
        elif imposed.has_worked:  # a new database may not have committed that choice yet
            upkeep = None if imposed.record is None else source.start(imposed.record)
        else:
            raise _failure(context, imposed.error or "The server is still loading it.")
        if upkeep is None:
            raise _no_model()
        if dimensions := upkeep.recorded_dimensions:
            self._dimensions[upkeep.model.name] = dimensions
        return upkeep.model

    def _ask(self, context: Context, embedder: Embedder, texts: list[str], purpose: str) -> NDArray[np.float32]:
        """Call the model in a daemon thread, and wait until it answers or the statement is stopped."""
        embed = embedder.embed_many
        if purpose == "question" and isinstance(embedder, Model):
            embed = embedder.embed_questions
        answer: Future[NDArray[np.float32]] = Future()

        def call() -> None:
            try:
                answer.set_result(checked_vectors(embed, texts, embedder.name))
            except BaseException as error:  # third-party code may raise anything
                answer.set_exception(error)
            finally:
                self._running.release()

        _wait_until(context, lambda: self._running.acquire(timeout=CHECK_SECONDS))
        threading.Thread(target=call, name="memoradb-embedding", daemon=True).start()
        _wait_until(context, lambda: bool(wait([answer], CHECK_SECONDS).done))
        if (error := answer.exception()) is not None:
            raise _failure(context, error.message if isinstance(error, MemoraDBError) else repr(error)) from error
        return answer.result()

    def _check_length(self, name: str, dimensions: int) -> None:
        """Refuse vectors that could not be compared with the stored ones, which an index would silently leave out."""
        expected = self._dimensions.setdefault(name, dimensions)
        if dimensions != expected:
            raise ConfigurationError(
                f"The embedding model `{name}` answered with {dimensions} dimensions instead of {expected}.",
                hint="If the model has changed, choose it again with a new --revision, or open the database again "
                "if it is your own function. Then embed the stored texts again.",
            )


def _request(context: Context, text: Value, purpose: Value) -> _Request | None:
    if text is None or purpose is None:
        return None
    if not isinstance(text, str):
        raise TypeMismatch(f"ai.embedding() takes a string, not {type_name(text)}.")
    if purpose not in PURPOSES:
        raise ArgumentError("The second argument of ai.embedding() is 'document' or 'question'.")
    text = text.strip()
    if len(text) > TEXT_MAX:
        description = f"ai.embedding() read only the first {TEXT_MAX:,} characters of a text. Split it into chunks."
        context.notify(NotificationKind.TEXT_TRUNCATED, description, is_likely_mistake=True)
    return (text[:TEXT_MAX], purpose) if text else None  # services refuse an empty text


def _wait_until(context: Context, poll: Callable[[], bool]) -> None:
    while True:
        if context.cancellation is not None:
            context.cancellation.check_asleep()
        if poll():
            return


def _check_count(texts: int) -> None:
    if texts > limits.EMBEDDED_TEXTS_MAX:
        raise LimitError(
            f"The statement would embed more than {limits.EMBEDDED_TEXTS_MAX:,} texts at once.",
            limit="EMBEDDED_TEXTS_MAX",
            value=limits.EMBEDDED_TEXTS_MAX,
            hint="Commit in batches: CALL (n) { SET n.embedding = ai.embedding(n.text) } IN TRANSACTIONS.",
        )


def _no_model() -> ConfigurationError:
    return ConfigurationError(
        "ai.embedding() needs an embedding model, and this database has none.",
        hint="Choose one with `memoradb memory reembed english --data DIRECTORY`, "
        "`memoradb serve --embedding-model english`, or `memoradb.open(path, embedder=function)`.",
    )


def _failure(context: Context, reason: str) -> ConfigurationError:
    if context.caller.is_restricted:  # as in `memory.embedder`; the reason has the server's addresses and paths
        reason = "The owner of the database can see why."
    return ConfigurationError(f"The embedding model gave no vectors. {reason}")
