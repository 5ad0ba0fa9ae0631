"""A prefix in S3, Google Cloud Storage or Azure as the target of a backup, through obstore.

This module retries by itself, because obstore does not repeat a conditional write that timed out. It never passes on
obstore's messages: they quote URLs and responses, which may contain tokens.
"""

from __future__ import annotations

import os
import re
import threading
from collections.abc import Callable, Sequence
from concurrent.futures import Future, wait
from datetime import timedelta
from functools import cache, lru_cache, partial
from itertools import count
from typing import Any, Final, TypeVar

from memoradb.core.clock import Clock, SystemClock
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import BackupError, ConfigurationError, DiskFull, StorageError, TargetUnavailable
from memoradb.core.extras import import_extra

from .aws import AwsSettings
from .target import Stat

T = TypeVar("T")

SILENCE_SECONDS: Final = 20.0
"""Time without a byte of the response after which a request fails."""

UPLOAD_BYTES_PER_SECOND_MIN: Final = 8 << 10
"""The slowest upload that succeeds. obstore does not report its progress, so its size extends the time limit."""

REQUEST_SECONDS_MAX: Final = 1_200.0

RETRY_SECONDS: Final = 12.0
"""Time after a request's first failure within which it is retried."""

FIRST_PAUSE_NS: Final = 100_000_000
"""The pause before the first retry. It doubles with each further one."""

CHECK_SECONDS: Final = 0.05
"""Interval at which the caller of a request checks for cancellation."""

PROBE: Final = "probe"
"""An empty object that shows whether the store refuses to create a name twice."""

_NO_CREATE: Final = "Use a store with conditional writes, or back up to a folder and copy that."

_UNKNOWN_CHECKSUM: Final = re.compile(r"status code: (400.*x-amz-(sdk-)?checksum|501)", re.DOTALL | re.IGNORECASE)
"""The answer of a store that imitates S3 without its checksum headers."""

_first_user: Final = cache(os.getpid)
"""Returns the process that started obstore's threads. In a fork of it, requests would hang."""


class ObjectStore:
    """A ``Target`` that retries what may succeed later."""

    def __init__(self, url: str, retries: bool = True, clock: Clock | None = None) -> None:
        self.location = url
        self._obstore = import_extra("obstore", "objects", "A backup in an object store")
        self._settings: Callable[[], dict[str, str]] = AwsSettings() if url.startswith("s3") else dict
        self._client = lru_cache(maxsize=8)(self._connect)
        self._retry_ns = int(RETRY_SECONDS * 1e9) if retries else 0
        self._clock = clock or SystemClock()
        self._creates_once = self._refuses_checksums = False

    def read(self, name: str) -> bytes | None:
        def get(client: Any) -> bytes | None:
            try:
                return bytes(client.get(name).bytes())
            except FileNotFoundError:
                return None

        return self._retried(get)

    def size(self, name: str) -> int:
        """Return the bytes of an object."""
        return self._retried(lambda client: client.head(name)["size"])

    def read_range(self, name: str, start: int, stop: int) -> bytes:
        """Return some bytes of an object."""
        return self._retried(lambda client: bytes(client.get_range(name, start=start, end=stop)))

    def write(self, name: str, data: bytes | memoryview, durable: bool = False) -> None:
        self._retried(lambda client: client.put(name, data, use_multipart=False), len(data))

    def create(self, name: str, data: bytes) -> bool:
        if not self._creates_once and self._create(PROBE, b"") and self._create(PROBE, b""):
            raise ConfigurationError(f"{self.location} cannot create an object only once.", hint=_NO_CREATE)
        self._creates_once = True
        return self._create(name, data)

    def _create(self, name: str, data: bytes) -> bool:
        attempts = count()

        def put(client: Any) -> bool:
            is_retry = next(attempts) > 0
            try:
                client.put(name, data, mode="create", use_multipart=False)
            except self._obstore.exceptions.AlreadyExistsError:
                if (found := self.read(name)) is None:  # it met a concurrent write, which may yet fail
                    raise
                return is_retry and bool(data) and found == data  # only the response to an earlier attempt was lost
            return True

        return self._retried(put, len(data))

    def list(self, folder: str) -> list[str]:
        return [*self.stat(folder)]

    def stat(self, folder: str) -> dict[str, Stat]:
        items = self._retried(lambda client: [item for page in client.list(folder) for item in page])
        return {item["path"]: Stat(item["size"], (item["e_tag"], item["last_modified"])) for item in items}

    def delete(self, names: Sequence[str]) -> None:
        def remove(some: Sequence[str], client: Any) -> None:
            try:
                client.delete([*some])
            except FileNotFoundError:  # stores other than S3 stop at a missing object
                for name in some if len(some) > 1 else ():
                    remove([name], client)

        if names:
            self._retried(partial(remove, names))

    def conceal(self, digest: str) -> str:
        return digest

    def _retried(self, request: Callable[[Any], T], sent_bytes: int = 0) -> T:
        if _first_user() != os.getpid():
            raise ConfigurationError("Object stores cannot be used after a fork.", hint="Use the start method `spawn`.")
        # Each time limit needs a client with its own connections, so round it up to a power of two.
        silences = 1 << (sent_bytes // int(UPLOAD_BYTES_PER_SECOND_MIN * SILENCE_SECONDS)).bit_length()
        pause_ns, end_ns = FIRST_PAUSE_NS, None
        while True:
            check_cancelled()
            settings = self._settings()
            if self._refuses_checksums:
                settings.pop("checksum_algorithm", None)
            try:
                return _interruptibly(partial(request, self._client(silences * SILENCE_SECONDS, **settings)))
            except (self._obstore.exceptions.BaseError, OSError, NotImplementedError) as error:
                if "checksum_algorithm" in settings and _UNKNOWN_CHECKSUM.search(str(error)):
                    self._refuses_checksums = True
                    continue
                failure = self._translated(error)
            end_ns = end_ns or self._clock.monotonic_ns() + self._retry_ns
            if not failure.retryable or self._clock.monotonic_ns() >= end_ns:
                raise failure
            _interruptibly(partial(self._clock.sleep, pause_ns))
            pause_ns *= 2

    def _connect(self, silence_seconds: float, **settings: str) -> Any:
        options: dict[str, Any] = {
            "read_timeout": timedelta(seconds=silence_seconds),
            "timeout": timedelta(seconds=REQUEST_SECONDS_MAX),
        }
        if settings.get("endpoint", "").startswith("http://"):
            options["allow_http"] = True
        if certificates := settings.pop("root_certificate", None):
            options["root_certificate"] = certificates
        try:
            return self._obstore.store.from_url(
                self.location, client_options=options, retry_config={"max_retries": 0}, **settings
            )
        except self._obstore.exceptions.BaseError, ValueError:
            hint = "Check the store's environment variables, such as its account and credentials."
            raise ConfigurationError(f"The settings for {self.location} are missing or invalid.", hint=hint) from None

    def _translated(self, error: Exception) -> StorageError | ConfigurationError:
        text = str(error)
        if isinstance(error, NotImplementedError) or "status code: 501" in text:
            return ConfigurationError(f"{self.location} does not support a request.", hint=_NO_CREATE)
        if "Received redirect" in text:
            return ConfigurationError(f"{self.location} is in another region.", hint="Set AWS_REGION.")
        if "InvalidCertificate" in text:  # no ConfigurationError, which would keep a server from starting
            hint = "Check the endpoint and the clock. Name a private authority in AWS_CA_BUNDLE or SSL_CERT_FILE."
            return BackupError(f"{self.location} has a certificate that is not trusted.", hint=hint)
        again = "Try again later; what has reached the store is not sent again."
        if not (found := re.search(r"status code: ((\d+)[A-Za-z ]*)(?:.*?<Code>([A-Za-z]+)<)?", text, re.DOTALL)):
            problem = "did not answer in time" if "TimedOut" in text else "cannot be reached"
            return TargetUnavailable(f"{self.location} {problem}.", hint=again)
        status, code = int(found[2]), found[3] or ""
        message = f"{self.location} answered {found[1]}{code and f' ({code})'}."
        if status == 507 or "Quota" in code:
            return DiskFull(message, hint="Make room in the store. Earlier backups are intact.")
        if status >= 500 or status in (408, 409, 412, 429) or code in ("RequestTimeout", "BadDigest"):
            return TargetUnavailable(message, hint=again)
        return BackupError(message, hint="Check that the bucket exists, and the credentials and their rights.")


def _interruptibly[T](call: Callable[[], T]) -> T:
    """Run a blocking call in a thread that is abandoned on a signal or cancellation, both of which obstore ignores."""
    outcome = Future[T]()

    def run() -> None:
        try:
            outcome.set_result(call())
        except BaseException as error:
            outcome.set_exception(error)

    threading.Thread(target=run, name="memoradb-object-store", daemon=True).start()
    while not wait([outcome], CHECK_SECONDS).done:
        check_cancelled()
    return outcome.result()
