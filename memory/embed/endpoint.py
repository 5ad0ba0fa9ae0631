"""A client for OpenAI's ``POST /embeddings``, which Ollama and many other servers offer too."""

from __future__ import annotations

import os
from http.client import HTTPException
from time import monotonic, sleep
from typing import Any, Final
from urllib.parse import urlsplit
from urllib.request import HTTPErrorProcessor, ProxyHandler, Request, build_opener

import msgspec

from memoradb.core.errors import ConfigurationError

from .embedder import Outage

OPENAI: Final = "https://api.openai.com/v1"
TIMEOUT_SECONDS: Final = 60.0
ATTEMPTS: Final = 3
ANSWER_BYTES_MAX: Final = 32 << 20
_SHORT_TEXT: Final = 256
"""Characters that fit into any model."""


class _Item(msgspec.Struct):
    embedding: list[float]
    index: int = 0


class _Answer(msgspec.Struct):
    data: list[_Item]


class _AnyStatus(HTTPErrorProcessor):
    """Returns every response as it is. Following a redirect would pass the key on."""

    def http_response(self, request: Any, response: Any) -> Any:
        return response

    https_response = http_response


class Endpoint:
    """An embedding function that asks a server, and raises ``ConfigurationError`` if that fails."""

    def __init__(self, url: str, model: str) -> None:
        self._url, self._model, self._key = checked_url(url), model, key_for(url)
        is_local = urlsplit(url).hostname in ("localhost", "127.0.0.1", "::1")
        self._opener = build_opener(_AnyStatus, ProxyHandler({} if is_local else None))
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
            raise self._error(f"answered {status}: {body.decode(errors='replace')}", is_outage=not is_refused)
        try:
            items = msgspec.json.decode(body, type=_Answer).data
        except msgspec.DecodeError as error:
            raise self._error(f"did not answer with embeddings: {error}") from None
        if len(items) != len(texts) or len({len(item.embedding) for item in items}) != 1:
            raise self._error("did not answer with a vector of the same length for each text.")
        return [item.embedding for item in sorted(items, key=lambda item: item.index)]

    def _retried(self, texts: list[str], attempt: int = 1) -> tuple[int, bytes]:
        after = ""
        try:
            status, body, after = self._post(texts)
            if attempt == ATTEMPTS or (status < 500 and status not in (408, 429)):
                return status, body
            if status >= 500 and self._fails_on_texts and self._is_up():
                return self._retried(texts, attempt + 1)  # a pause for each half would add up to minutes
        except (OSError, HTTPException) as error:
            if attempt == ATTEMPTS:
                raise self._error(f"did not answer: {getattr(error, 'reason', error)}") from None
        sleep(min(float(after), TIMEOUT_SECONDS) if after.isdecimal() else 0.5 * attempt)
        return self._retried(texts, attempt + 1)

    def _is_up(self) -> bool:
        """Return whether the server embeds a short text."""
        try:
            return self._post(["text"])[0] == 200
        except (OSError, HTTPException):
            return False

    def _post(self, texts: list[str]) -> tuple[int, bytes, str]:
        """Return the status, body and ``Retry-After`` of one request."""
        sent = msgspec.json.encode({"model": self._model, "input": texts})
        headers = {"Content-Type": "application/json", "User-Agent": "memoradb"}
        if self._key:
            headers["Authorization"] = f"Bearer {self._key}"
        body, deadline = bytearray(), monotonic() + TIMEOUT_SECONDS
        with self._opener.open(Request(f"{self._url}/embeddings", sent, headers), timeout=TIMEOUT_SECONDS) as response:
            while piece := response.read1(1 << 16):
                body += piece
                if monotonic() > deadline or len(body) > ANSWER_BYTES_MAX:
                    raise TimeoutError("the response does not end")
            return response.status, bytes(body), response.headers.get("Retry-After", "")

    def _error(self, what: str, is_outage: bool = False) -> ConfigurationError:
        what = what.replace(self._key, "***") if self._key else what
        kind = Outage if is_outage else ConfigurationError
        return kind(f"The embedder at {self._url} {' '.join(what[:400].split())}")


def checked_url(url: str) -> str:
    """Return an endpoint's base address. It is stored, so the parts that may hold a key are refused."""
    if not url.startswith(("http://", "https://")) or any(mark in url for mark in "@?# "):
        raise ConfigurationError("An endpoint is an address like http://localhost:11434/v1, without user or query.")
    return _base(url)


def key_for(url: str) -> str:
    """Return the key that the environment gives for this very address, so that a store cannot send it elsewhere."""
    keys = {OPENAI: "OPENAI_API_KEY", _base(os.environ.get("MEMORADB_EMBEDDER_URL", "")): "MEMORADB_EMBEDDER_KEY"}
    return os.environ.get(keys.get(_base(url), ""), "").strip()


def _base(url: str) -> str:
    return url.rstrip("/").removesuffix("/embeddings")
