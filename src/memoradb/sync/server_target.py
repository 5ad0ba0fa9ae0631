"""A MemoraDB server with ``--sync-directory`` as a target. It follows no redirect, so the token goes nowhere else."""

from __future__ import annotations

import os
import re
import ssl
from collections.abc import Sequence
from contextlib import closing
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from typing import Any, Final

import msgspec

from memoradb.backup.target import Stat
from memoradb.core.errors import ConfigurationError, DiskFull, StorageError, TargetUnavailable

SILENCE_SECONDS: Final = 20.0
"""Time without progress after which a request fails."""

_ADDRESS: Final = re.compile(r"(https?)://([\w.:\[\]-]+)(/db/[\w.-]+)?/([A-Za-z0-9][\w.-]{0,199})/?", re.ASCII)


class _Problem(msgspec.Struct):
    detail: str
    hint: str | None = None
    code: str | None = None


class ServerTarget:
    """A ``Target`` at ``http[s]://HOST:PORT[/db/NAME]/GROUP``, with the token in ``MEMORADB_SYNC_TOKEN``."""

    def __init__(self, address: str) -> None:
        if not (found := _ADDRESS.fullmatch(address)):  # not quoted, since it may contain a password
            raise ConfigurationError(
                "A server as a target is https://HOST:PORT/GROUP, where GROUP is a name that you choose.",
                hint="The token comes from MEMORADB_SYNC_TOKEN, not from the address.",
            )
        self.location = address.rstrip("/")
        self._is_secure, self._host = found[1] == "https", found[2]
        self._path = f"{found[3] or ''}/api/v1/sync/{found[4]}"

    def read(self, name: str) -> bytes | None:
        return self._request("GET", name)

    def write(self, name: str, data: bytes | memoryview, durable: bool = False) -> None:
        self._change(name, "write", data)

    def create(self, name: str, data: bytes) -> bool:
        return self._change(name, "create", data)

    def list(self, folder: str) -> list[str]:
        return [*self.stat(folder)]

    def stat(self, folder: str) -> dict[str, Stat]:
        return self._decoded(self._request("GET", folder), dict[str, Stat])

    def delete(self, names: Sequence[str]) -> None:
        for name in names:
            self._change(name, "delete", b"")

    def conceal(self, digest: str) -> str:
        return digest

    def _change(self, name: str, action: str, data: bytes | memoryview) -> bool:
        return self._decoded(self._request("POST", f"{name}/{action}", data), dict[str, bool]).get("changed", False)

    def _decoded(self, answer: bytes | None, shape: Any) -> Any:
        try:
            return msgspec.json.decode(answer or b"", type=shape)
        except msgspec.DecodeError:
            raise TargetUnavailable(f"What answers at {self.location} is no MemoraDB server.") from None

    def _connection(self) -> HTTPConnection:
        if not self._is_secure:
            return HTTPConnection(self._host, timeout=SILENCE_SECONDS)
        context = ssl.create_default_context(cafile=os.environ.get("MEMORADB_CA_FILE") or None)
        return HTTPSConnection(self._host, timeout=SILENCE_SECONDS, context=context)

    def _request(self, method: str, path: str, body: bytes | memoryview | None = None) -> bytes | None:
        token = "".join(os.environ.get("MEMORADB_SYNC_TOKEN", "").splitlines()).strip()
        headers = {"Authorization": f"Bearer {token}".encode()} if token else {}
        try:
            with closing(self._connection()) as connection:
                connection.request(method, f"{self._path}/{path}", body, headers)
                response = connection.getresponse()
                status, answer = response.status, response.read()
        except (OSError, HTTPException, UnicodeError) as error:
            raise TargetUnavailable(f"{self.location} cannot be reached: {error}.") from error
        if status in (200, 204):
            return answer if status == 200 else None
        problem = self._decoded(answer, _Problem)
        kind = DiskFull if status == 507 else TargetUnavailable if status >= 500 else StorageError
        hint = "Set MEMORADB_SYNC_TOKEN to a token of that server." if status == 401 else problem.hint
        raise kind(f"{self.location} refuses: {problem.detail}", hint=hint, code=problem.code)
