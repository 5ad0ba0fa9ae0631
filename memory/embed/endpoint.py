"""A client for OpenAI's ``POST /embeddings``, which Ollama and many other servers offer too.

A key goes only to the address that the environment names with it, whatever a store says, and redirects are not
followed. So a downloaded store cannot send the key elsewhere.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from http.client import HTTPException
from time import sleep
from typing import Final

import msgspec

from memoradb.core.errors import ConfigurationError

from ..model_server import ModelServer, Response
from .embedder import Embedded, Misconfigured, Outage
from .patience import ATTEMPTS, BRIEF_SECONDS_MAX, BriefPatience, Patience

TIMEOUT_SECONDS: Final = 60.0
GROW_AFTER: Final = 16
"""Full batches that pass before a batch that has shrunk doubles. If that is too large, it costs two refusals."""
_SHORT_TEXT: Final = 256
"""Characters that fit into any model."""
_TOO_LARGE: Final = re.compile(r"context.{0,12}(?:length|size|window)|too (?:large|many tokens)", re.IGNORECASE)


class _Item(msgspec.Struct):
    embedding: list[float]
    index: int = 0


class _Answer(msgspec.Struct):
    data: list[_Item]


class Endpoint:
    """An embedding function that asks a server. It raises ``Outage`` or ``ConfigurationError`` if that fails."""

    def __init__(self, url: str, model: str) -> None:
        self._server, self._model = ModelServer(url, "MEMORADB_EMBEDDER"), model
        self._fails_on_texts = False
        """Whether the server has failed on some texts only, as llama.cpp does with status 500 on long ones."""
        self._batch_max: int | None = None
        """The most texts in a request, once a larger one has exceeded the rate limit."""
        self._passed = 0
        """The requests of that size that have passed in a row."""

    def __call__(self, texts: list[str]) -> list[list[float]]:
        """Return a vector for each text."""
        return [vector for part in self.read(texts, BriefPatience(sleep)) for vector in part.vectors]

    def read(self, texts: list[str], patience: Patience) -> Iterator[Embedded]:
        """Yield the vectors as they arrive. A batch or text that is refused, perhaps for its size, is halved."""
        while texts:
            batch, response = self._retried(texts, patience)
            yield from self._answered(batch, response, patience)
            texts = texts[len(batch) :]

    def _answered(self, texts: list[str], response: Response, patience: Patience) -> Iterator[Embedded]:
        if response.status == 200:
            yield Embedded(self._vectors(response, texts), list(map(len, texts)))
        elif half := len(texts) // 2:
            yield from self.read(texts[:half], patience)
            yield from self.read(texts[half:], patience)
        elif len(texts[0]) > _SHORT_TEXT:
            yield from self.read([texts[0][: len(texts[0]) // 2]], patience)
        else:
            raise ConfigurationError(self._about(self._server.refusal(response)))

    def _vectors(self, response: Response, texts: list[str]) -> list[list[float]]:
        try:
            items = msgspec.json.decode(response.body, type=_Answer).data
        except msgspec.DecodeError as error:
            raise self._error(f"did not answer with embeddings: {error}") from None
        if len(items) != len(texts) or len({len(item.embedding) for item in items}) != 1:
            raise self._error("did not answer with a vector of the same length for each text.")
        return [item.embedding for item in sorted(items, key=lambda item: item.index)]

    def _retried(self, texts: list[str], patience: Patience) -> tuple[list[str], Response]:
        """Send the first texts. Return them with the answer, or with a refusal that they have caused.

        A batch above a whole period's allowance never passes. So one shrinks if it exceeds the rate limit again after a
        pause, or if the pause cannot be made. Any other failure is raised.
        """
        failures, was_limited = 0, False
        while True:
            batch = texts[: self._batch_max]
            try:
                response = self._attempt(batch, failures)
            except Outage as outage:
                failures += 1
                can_shrink = outage.is_limited and len(batch) > 1
                if can_shrink and was_limited:
                    self._shrink(batch)
                was_limited = outage.is_limited
                try:
                    patience.wait(outage, failures)
                except Outage:
                    if not (can_shrink and outage.retry_seconds > BRIEF_SECONDS_MAX):
                        raise
                    self._shrink(batch)
                    failures = 0
            else:
                self._grow(batch)
                return batch, response

    def _shrink(self, refused: list[str]) -> None:
        self._batch_max, self._passed = len(refused) // 2, 0

    def _grow(self, passed: list[str]) -> None:
        if len(passed) == self._batch_max:
            self._passed += 1
            if self._passed >= GROW_AFTER:
                self._batch_max, self._passed = 2 * len(passed), 0

    def _attempt(self, texts: list[str], failures: int) -> Response:
        """Send the texts, and find out whether a failure is theirs.

        Unless the server names their size, they must fail again right after a short text has succeeded. A single text
        must do so several times, because it would be cut.
        """
        response = self._post(texts)
        for _ in range(ATTEMPTS if len(texts) == 1 else 1):
            if response.status == 200 or _names_size(response):
                return response
            if response.is_passing and failures + 1 < ATTEMPTS and not self._fails_on_texts:
                raise self._failure(response)
            if (probe := self._post(["text"])).status != 200:
                raise self._failure(probe)
            response = self._post(texts)
        self._fails_on_texts |= response.is_passing  # a pause for each half would add up to minutes
        return response

    def _post(self, texts: list[str]) -> Response:
        """Send one request. Raise a failure that the texts cannot have caused."""
        try:
            response = self._server.post("embeddings", {"model": self._model, "input": texts}, TIMEOUT_SECONDS)
        except (OSError, HTTPException) as error:
            reason = self._server.quoted(str(getattr(error, "reason", error)))
            raise Outage(self._about(f"did not answer: {reason}")) from None
        status = response.status
        if status == 200 and not response.is_page:
            return response
        if status in (400, 413, 422) or (status >= 500 and not response.is_busy):
            return response
        raise self._failure(response)

    def _failure(self, response: Response) -> Outage | Misconfigured:
        message = self._about(self._server.refusal(response))
        if not response.is_passing:
            return Misconfigured(message)
        # A proxy's page with status 503 means that the service behind it is down, rather than busy.
        is_busy = response.is_busy and (response.status == 429 or not response.is_page)
        return Outage(message, is_busy=is_busy, is_limited=response.status == 429, retry_seconds=response.retry_seconds)

    def _error(self, what: str) -> ConfigurationError:
        return ConfigurationError(self._about(self._server.quoted(what)))

    def _about(self, what: str) -> str:
        return f"The embedder at {self._server.url} {what}"


def _names_size(response: Response) -> bool:
    return response.status == 413 or bool(_TOO_LARGE.search(response.start))
