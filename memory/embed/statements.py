"""Embed the texts of a statement with the database's model, for ``ai.embedding``.

The model runs in another thread, so that a statement can be stopped while it waits. A statement keeps its vectors until
it ends or commits a batch. If a conflict makes it run again, it asks the model only for the texts that have changed.
The database also keeps the latest vectors until the next erasure, so that repeating a failed statement makes progress.
"""

from __future__ import annotations

import hashlib
import threading
from collections.abc import Hashable, Iterator, Sequence
from concurrent.futures import Future, wait
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias

import numpy as np
from numpy.typing import NDArray

from memoradb.core import limits
from memoradb.core.columnar.columns import Column, ConstantColumn, ListColumn, take_or_null
from memoradb.core.columnar.vector_columns import float_lists
from memoradb.core.concurrency.queueing import FairSemaphore
from memoradb.core.errors import (
    ArgumentError,
    ConfigurationError,
    EmbedderUnavailable,
    LimitError,
    MemoraDBError,
    TypeMismatch,
)
from memoradb.core.ram.cache import Cache, LruPolicy
from memoradb.core.scalars.allocation import counted, require
from memoradb.core.semantics import type_name
from memoradb.core.values import Value
from memoradb.memql.notifications import NotificationKind

from .choice import WANTED, Chosen
from .embedder import TEXT_MAX, Embedded, Embedder, checked_vectors
from .models import Model
from .patience import Patience, StatementPatience
from .questions import RUNNING_MAX
from .upkeep import BATCH

if TYPE_CHECKING:
    from memoradb.memql.exec.runtime.context import Context

PURPOSES: Final = ("document", "question")
CHECK_SECONDS: Final = 0.01
"""Interval between the cancellation checks of a statement that waits for the model."""

_Request: TypeAlias = tuple[str, str]
"""A text and its purpose."""


class _Vector(NamedTuple):
    numbers: NDArray[np.float32]
    characters: int
    """How much of its text the model has read."""


@dataclass(slots=True)
class _Progress:
    """The model that a statement began with, and the vectors that it has got."""

    embedder: Embedder
    spaces: Hashable
    """The caller's rights. A quick answer must not reveal what callers with other rights have embedded."""
    kept: Cache[Hashable, _Vector]
    """The database's cache. An erasure replaces that, so a statement that began earlier cannot refill it."""
    vectors: dict[_Request, _Vector] = field(default_factory=dict)

    def key(self, text: str, purpose: str) -> Hashable:
        return id(self.embedder), self.spaces, purpose, hashlib.sha256(text.encode(errors="replace")).digest()

    def keep(self, text: str, purpose: str, vector: _Vector) -> None:
        # A short vector counts as more, since a repeat cannot use more vectors than a statement may embed.
        size_bytes = max(vector.numbers.nbytes, limits.EMBEDDED_KEPT_BYTES // limits.EMBEDDED_TEXTS_MAX)
        self.kept.put(self.key(text, purpose), vector, size_bytes)

    def add(self, vectors: dict[_Request, _Vector]) -> None:
        counted(self.vectors, sum(vector.numbers.nbytes for vector in vectors.values())).update(vectors)


class StatementEmbedder:
    """Evaluates ``ai.embedding`` for all statements of one database."""

    def __init__(self, source: Embedder | Chosen | None) -> None:
        self._source = source
        self._dimensions: dict[str, int] = {}
        """The length of each model's first vectors, by its name."""
        self._running = FairSemaphore(RUNNING_MAX)
        """Bounds the threads that stopped statements leave behind with a hanging model."""
        self._kept: Cache[Hashable, _Vector] = Cache(LruPolicy(limits.EMBEDDED_KEPT_BYTES))

    def column(self, context: Context, texts: Column, purposes: Column | None = None) -> Column:
        """Return the vector of each text as a list, or null if the text is null or blank."""
        count = len(texts)
        if purposes is None:
            purposes = ConstantColumn("document", count)
        if count and isinstance(texts, ConstantColumn) and isinstance(purposes, ConstantColumn):
            return ConstantColumn(self._lists(context, [texts.value], [purposes.value]).item(0), count)
        return self._lists(context, texts.values(), purposes.values())

    def _lists(self, context: Context, texts: Sequence[Value], purposes: Sequence[Value]) -> Column:
        requests = [_request(text, purpose) for text, purpose in zip(texts, purposes, strict=True)]
        distinct = [request for request in dict.fromkeys(requests) if request is not None]
        if not distinct:
            return ConstantColumn(None, len(requests))
        vectors = self._vectors(context, distinct)
        _notify_of_cut(context, texts, requests, vectors)
        require(2 * len(distinct) * vectors[distinct[0]].numbers.nbytes)  # the matrix, and the column's copy
        matrix = np.stack([vectors[request].numbers for request in distinct])
        rows = {request: row for row, request in enumerate(distinct)}
        positions = np.array([-1 if request is None else rows[request] for request in requests], np.int64)
        return context.plain(take_or_null(float_lists(matrix) or ListColumn(matrix.tolist()), positions))

    def _vectors(self, context: Context, requests: list[_Request]) -> dict[_Request, _Vector]:
        """Return all the statement's vectors, which now include those of ``requests``."""
        assert context.engine is not None, "the statement was run by a query engine"
        progress = context.engine.kept_for_restart(self, lambda: self._begin(context))
        known = progress.vectors
        new = [request for request in requests if request not in known]
        _check_count(len(known) + len(new))
        # All are looked up first, because new vectors evict kept ones.
        kept = {request: progress.kept.get(progress.key(*request)) for request in new}
        progress.add({request: vector for request, vector in kept.items() if vector is not None})
        for purpose in PURPOSES:
            texts = [text for text, its_purpose in new if its_purpose == purpose and (text, purpose) not in known]
            for start in range(0, len(texts), BATCH):
                context.engine.before_outside_call()
                progress.add(self._ask(context, progress, texts[start : start + BATCH], purpose))
        return known

    def _begin(self, context: Context) -> _Progress:
        embedder = self._embedder(context)
        assert context.past is not None, "the statement was run by a query engine"
        if self._forget not in (listeners := context.past.purger.listeners):
            listeners.append(self._forget)
        return _Progress(embedder, context.view.spaces, self._kept)

    def _forget(self) -> None:
        kept, self._kept = self._kept, Cache(LruPolicy(limits.EMBEDDED_KEPT_BYTES))
        kept.clear()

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
            record = imposed.record_for(source)
            upkeep = None if record is None else source.start(record)
        else:
            raise _failure(context, imposed.error or EmbedderUnavailable("The server is still loading it."))
        if upkeep is None:
            raise _no_model()
        if dimensions := upkeep.recorded_dimensions:
            self._dimensions[upkeep.model.name] = dimensions
        return upkeep.model

    def _ask(self, context: Context, progress: _Progress, texts: list[str], purpose: str) -> dict[_Request, _Vector]:
        """Call the model in a daemon thread, and wait until it answers or the statement is stopped."""
        patience = StatementPatience(context.clock, context.cancellation and context.cancellation.least_left_ms)
        answer: Future[dict[_Request, _Vector]] = Future()

        def call() -> None:
            try:
                answer.set_result(self._embed(progress, texts, purpose, patience))
            except BaseException as error:  # third-party code may raise anything
                answer.set_exception(error)
            finally:
                self._running.release()

        _check_asleep(context)
        self._running.acquire(partial(_check_asleep, context))
        threading.Thread(target=call, name="memoradb-embedding", daemon=True).start()
        try:
            while not wait([answer], CHECK_SECONDS).done:
                _check_asleep(context)
        finally:
            patience.is_abandoned = True
        if (error := answer.exception()) is not None:
            raise _failure(context, error) from error
        return answer.result()

    def _embed(
        self, progress: _Progress, texts: list[str], purpose: str, patience: StatementPatience
    ) -> dict[_Request, _Vector]:
        """Embed distinct texts. Each vector is kept on arrival, even if the statement has been stopped."""
        found: dict[_Request, _Vector] = {}
        for part in _read(progress.embedder, texts, purpose, patience):
            self._check_length(progress.embedder.name, part.vectors.shape[1])
            for text, numbers, characters in zip(texts[len(found) :], part.vectors, part.characters, strict=False):
                found[text, purpose] = vector = _Vector(numbers.copy(), characters)  # a view would hold the matrix
                progress.keep(text, purpose, vector)
            if patience.is_abandoned:
                break
            patience.note_progress()
        return found

    def _check_length(self, name: str, dimensions: int) -> None:
        """Refuse vectors that could not be compared with the stored ones, which an index would silently leave out."""
        expected = self._dimensions.setdefault(name, dimensions)
        if dimensions != expected:
            raise ConfigurationError(
                f"The embedding model `{name}` answered with {dimensions} dimensions instead of {expected}.",
                hint="If the model has changed, choose it again with a new --revision, or open the database again "
                "if it is your own function. Then embed the stored texts again.",
            )


def _read(embedder: Embedder, texts: list[str], purpose: str, patience: Patience) -> Iterator[Embedded]:
    if isinstance(embedder, Model):
        yield from embedder.read(texts, purpose == "question", patience)
    else:
        yield Embedded(checked_vectors(embedder.embed_many, texts, embedder.name), list(map(len, texts)))


def _notify_of_cut(
    context: Context, texts: Sequence[Value], requests: list[_Request | None], vectors: dict[_Request, _Vector]
) -> None:
    for text, request in zip(texts, requests, strict=True):
        if request is not None and (read := vectors[request].characters) < len(str(text).strip()):
            description = f"ai.embedding() read only the first {read:,} characters of a text. Split it into chunks."
            context.notify(NotificationKind.TEXT_TRUNCATED, description, is_likely_mistake=True)
            return


def _request(text: Value, purpose: Value) -> _Request | None:
    if text is None or purpose is None:
        return None
    if not isinstance(text, str):
        raise TypeMismatch(f"ai.embedding() takes a string, not {type_name(text)}.")
    if purpose not in PURPOSES:
        raise ArgumentError("The second argument of ai.embedding() is 'document' or 'question'.")
    text = text.strip()
    return (text[:TEXT_MAX], purpose) if text else None  # services refuse an empty text


def _check_asleep(context: Context) -> None:
    if context.cancellation is not None:
        context.cancellation.check_asleep()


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


def _failure(context: Context, error: BaseException) -> ConfigurationError | EmbedderUnavailable:
    reason, hint = (error.message, error.hint) if isinstance(error, MemoraDBError) else (repr(error), None)
    if context.caller.is_restricted:  # as in `memory.embedder`; the reason has the server's addresses and paths
        reason, hint = "The owner of the database can see why.", None
    message = f"The embedding model gave no vectors. {reason}"
    if isinstance(error, EmbedderUnavailable):
        hint = "Run the statement again later. While the database stays open, it reuses the vectors that have arrived."
        return EmbedderUnavailable(message, hint=hint)
    return ConfigurationError(message, hint=hint)
