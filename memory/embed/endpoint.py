"""A client for OpenAI's ``POST /embeddings``, which Ollama and many other servers offer too.

A key goes only to the address that the environment names with it, whatever a store says, and redirects are not
followed. So a downloaded store cannot send the key elsewhere.
"""

from __future__ import annotations

from http.client import HTTPException
from time import sleep
from typing import Final

import msgspec

from memoradb.core.errors import ConfigurationError

from ..model_server import ModelServer, Response
from .embedder import Outage

TIMEOUT_SECONDS: Final = 60.0
ATTEMPTS: Final = 3
_SHORT_TEXT: Final = 256
"""Characters that fit into any model."""


class _Item(msgspec.Struct):
    embedding: list[float]
    index: int = 0


class _Answer(msgspec.Struct):
    data: list[_Item]


class Endpoint:
    """An embedding function that asks a server, and raises ``ConfigurationError`` if that fails."""

    def __init__(self, url: str, model: str) -> None:
        self._server, self._model = ModelServer(url, "MEMORADB_EMBEDDER"), model
        self._fails_on_texts = False
        """Whether the server has failed on some texts only, as llama.cpp does with status 500 on long ones."""

    def __call__(self, texts: list[str]) -> list[list[float]]:
        """Return a vector for each text. A batch or text that is refused, perhaps for its size, is halved."""
        status, body = self._retried(texts)
        is_refused = status in (400, 413, 422)
        if status >= 500 and self._is_up():
            is_refused = self._fails_on_texts = True
        if is_refused:
            if half := len(texts) // 2:
                return self(texts[:half]) + self(texts[half:])
            if len(texts[0]) > _SHORT_TEXT:
                return self([texts[0][: len(texts[0]) // 2]])
        if status != 200:
            raise self._error(self._server.refusal(status, body.decode(errors="replace")), is_outage=not is_refused)
        try:
            items = msgspec.json.decode(body, type=_Answer).data
        except msgspec.DecodeError as error:
            raise self._error(f"did not answer with embeddings: {error}") from None
        if len(items) != len(texts) or len({len(item.embedding) for item in items}) != 1:
            raise self._error("did not answer with a vector of the same length for each text.")
        return [item.embedding for item in sorted(items, key=lambda item: item.index)]

    def _retried(self, texts: list[str], attempt: int = 1) -> tuple[int, bytes]:
        after = None
        try:
            status, body, after = self._post(texts)
            if attempt == ATTEMPTS or (status < 500 and status not in (408, 429)):
                return status, body
            if status >= 500 and self._fails_on_texts and self._is_up():
                return self._retried(texts, attempt + 1)  # a pause for each half would add up to minutes
        except (OSError, HTTPException) as error:
            if attempt == ATTEMPTS:
                raise self._error(f"did not answer: {getattr(error, 'reason', error)}") from None
        sleep(0.5 * attempt if after is None else min(after, TIMEOUT_SECONDS))
        return self._retried(texts, attempt + 1)

    def _is_up(self) -> bool:
        """Return whether the server embeds a short text."""
        try:
            return self._post(["text"])[0] == 200
        except (OSError, HTTPException):
            return False

    def _post(self, texts: list[str]) -> Response:
        return self._server.post("embeddings", {"model": self._model, "input": texts}, TIMEOUT_SECONDS)

    def _error(self, what: str, is_outage: bool = False) -> ConfigurationError:
        kind = Outage if is_outage else ConfigurationError
        return kind(f"The embedder at {self._server.url} {self._server.quoted(what)}")
