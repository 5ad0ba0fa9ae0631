"""Read an ``https:`` address from a host that the operator has allowed, and from no other."""

from __future__ import annotations

import re
import threading
from collections.abc import Callable
from contextlib import suppress
from http.client import HTTPException, IncompleteRead
from io import BufferedReader, RawIOBase
from queue import Empty, Full, Queue
from ssl import SSLCertVerificationError
from typing import Any, Final
from urllib.error import HTTPError, URLError
from urllib.parse import quote
from urllib.request import HTTPRedirectHandler, Request, build_opener

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import ArgumentError

from .import_directory import unreadable

SILENCE_SECONDS_MAX: Final = 30.0
CHUNK_BYTES: Final = 64 << 10
_POLL_SECONDS: Final = 0.05
_ADDRESS: Final = re.compile(r"https://([a-z0-9._-]+|\[[0-9a-f:]+\])(?::(\d{1,5}))?(?:[/?#]|\Z)", re.I | re.A)
"""Strict, so that every library reads the same host from it: no user, no escapes and no backslash."""


def download(url: str, hosts: str) -> BufferedReader:
    """Stream an address. ``hosts`` are separated by commas, each a name or ``*.`` and a domain, with a port or not."""
    check_allowed(url, hosts, url)
    return BufferedReader(_Download(url, hosts), CHUNK_BYTES)


def check_allowed(url: str, hosts: str, first: str) -> None:
    """Raise unless ``url`` may be read. ``first`` is the address that led to it."""
    what = repr(url) if url == first else f"{url!r}, to which {first!r} leads,"
    if (found := _ADDRESS.match(url)) is None:
        raise unreadable(f"{what} is not of the form https://host/path.", "Write https:, without a user's name.")
    host, port = found[1].lower(), "" if found[2] in (None, "443") else f":{found[2]}"
    for allowed in (
        entry.strip(" /").lower().removeprefix("https://").removesuffix(":443") for entry in hosts.split(",")
    ):
        if host + port == allowed or (allowed.startswith("*.") and (host + port).endswith(allowed[1:])):
            return
    hint = f"Allow it with --import-hosts {host}{port} or import_hosts=, or save the file in the import directory."
    raise unreadable(f"{what} is not on an allowed host.", hint)


class _Redirects(HTTPRedirectHandler):
    def __init__(self, check: Callable[[str], None]) -> None:
        self._check = check

    def redirect_request(self, req: Request, fp: Any, code: int, msg: str, headers: Any, newurl: str) -> Request:
        fp.close()  # its body is of no use, and could be endless
        self._check(newurl)
        return Request(newurl, headers=req.headers)


class _Download(RawIOBase):
    """A thread receives a few chunks ahead, so that a statement can be cancelled while the host is silent."""

    def __init__(self, url: str, hosts: str) -> None:
        self._url, self._rest, self._has_ended = url, memoryview(b""), False
        self._chunks: Queue[bytes | ArgumentError] = Queue(8)
        self._is_wanted = True
        threading.Thread(target=self._receive, args=(hosts,), name="memoradb-download", daemon=True).start()

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while not (self._rest or self._has_ended):
            check_cancelled()
            with suppress(Empty):
                if isinstance(chunk := self._chunks.get(timeout=_POLL_SECONDS), ArgumentError):
                    self._has_ended = True
                    raise chunk
                self._rest, self._has_ended = memoryview(chunk), not chunk
        count = min(len(buffer), len(self._rest))
        buffer[:count], self._rest = self._rest[:count], self._rest[count:]
        return count

    def close(self) -> None:
        self._is_wanted = False
        super().close()

    def _receive(self, hosts: str) -> None:
        opener = build_opener(_Redirects(lambda url: check_allowed(url, hosts, self._url)))
        try:
            request = Request(quote(self._url, "%/:=&?~#+!$,;'@()*[]"), headers={"User-Agent": "MemoraDB"})
            with opener.open(request, timeout=SILENCE_SECONDS_MAX) as response:
                if response.headers.get_content_type() == "text/html" and b"<html" in response.peek(1024).lower():
                    raise unreadable(f"{self._url!r} is a web page.", "Use the address of the raw file.")
                while self._is_wanted and (chunk := response.read(CHUNK_BYTES)):
                    self._put(chunk)
                if response.length:  # ``read`` takes a closed connection for the end
                    raise IncompleteRead(b"")
            self._put(b"")
        except ArgumentError as error:
            self._put(error)
        except (OSError, HTTPException, ValueError) as error:
            self._put(unreadable(f"{self._url!r} cannot be read: {_cause(error)}."))

    def _put(self, item: bytes | ArgumentError) -> None:
        while self._is_wanted:
            with suppress(Full):
                return self._chunks.put(item, timeout=_POLL_SECONDS)
        return None


def _cause(error: Exception) -> str:
    if isinstance(error, HTTPError):
        error.close()
        return "it redirects without end" if 300 <= error.code < 400 else f"the host answers {error.code}"
    if isinstance(error, IncompleteRead):
        return "the connection closed before the end of the file"
    if isinstance(reason := getattr(error, "reason", None), SSLCertVerificationError):
        return (
            f"its certificate is not trusted ({reason.verify_message.rstrip('.')}); SSL_CERT_FILE names others to trust"
        )
    return str(error.reason if isinstance(error, URLError) else error)
