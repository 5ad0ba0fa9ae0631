"""Send JSON to an OpenAI-compatible server, for embeddings and for chat."""

from __future__ import annotations

import os
import re
from time import monotonic
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit
from urllib.request import HTTPErrorProcessor, ProxyHandler, Request, build_opener

import msgspec

from memoradb.core.errors import ConfigurationError

OPENAI: Final = "https://api.openai.com/v1"
ANSWER_BYTES_MAX: Final = 32 << 20


class Response(NamedTuple):
    """A server's response, whatever its status."""

    status: int
    body: bytes
    retry_seconds: float | None
    """Its ``Retry-After``."""


class _AnyStatus(HTTPErrorProcessor):
    """Returns every response as it is. Following a redirect would pass the key on."""

    def http_response(self, request: Any, response: Any) -> Any:
        return response

    https_response = http_response


class ModelServer:
    """A server at a base address. The variables ``{prefix}_URL`` and ``{prefix}_KEY`` may give its key."""

    def __init__(self, url: str, prefix: str) -> None:
        self.url = checked_url(url)
        # A key goes only to the address that the environment names, so that a store cannot send it elsewhere.
        variables = {OPENAI: "OPENAI_API_KEY", _base(os.environ.get(f"{prefix}_URL", "")): f"{prefix}_KEY"}
        self._key = os.environ.get(variables.get(self.url, ""), "").strip()
        self._opener = build_opener(_AnyStatus, ProxyHandler({} if is_local(url) else None))

    def post(self, path: str, request: object, timeout_seconds: float) -> Response:
        """Send one request. Raise ``OSError`` or ``HTTPException`` if no whole response comes in time."""
        headers = {"Content-Type": "application/json", "User-Agent": "memoradb"}
        if self._key:
            headers["Authorization"] = f"Bearer {self._key}"
        sent = Request(f"{self.url}/{path}", msgspec.json.encode(request), headers)
        body, deadline = bytearray(), monotonic() + timeout_seconds
        with self._opener.open(sent, timeout=timeout_seconds) as response:
            while piece := response.read1(1 << 16):
                body += piece
                if monotonic() > deadline or len(body) > ANSWER_BYTES_MAX:
                    raise TimeoutError("the response does not end")
            after = response.headers.get("Retry-After", "")
            return Response(response.status, bytes(body), float(after) if after.isdecimal() else None)

    def refusal(self, status: int, body: str) -> str:
        """Describe a response that is no answer. A web page is left out, and a likely wrong address is named."""
        is_page = re.match(r"\s*<[!?a-zA-Z]", body)
        said = f"answered {status} with a web page." if is_page else f"answered {status}: {self.quoted(body)}"
        is_elsewhere = status in (404, 405, 501) or (is_page and status < 400)
        return f"{said} Did you mean {self.url}/v1?" if is_elsewhere and "/v1" not in self.url else said

    def quoted(self, text: str) -> str:
        """Return the start of a text that the server sent, on one line and without the key."""
        return " ".join((text.replace(self._key, "***") if self._key else text)[:400].split())


def is_local(url: str) -> bool:
    """Return whether an address names this machine."""
    return urlsplit(url).hostname in ("localhost", "127.0.0.1", "::1")


def checked_url(url: str) -> str:
    """Return an endpoint's base address. It is stored, so the parts that may hold a key are refused."""
    if not url.startswith(("http://", "https://")) or any(mark in url for mark in "@?# "):
        raise ConfigurationError("An endpoint is an address like http://localhost:11434/v1, without user or query.")
    return _base(url)


def _base(url: str) -> str:
    return url.rstrip("/").removesuffix("/embeddings").removesuffix("/chat/completions")
