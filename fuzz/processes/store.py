"""An S3 server on the loopback address, which can be slow or fail. It needs moto, from the extra ``test``."""

from __future__ import annotations

import logging
import os
import random
import threading
import time
from collections.abc import Callable, Generator, Iterable
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from io import BytesIO
from typing import Any, Final

KEY_ID: Final = "dummy-key-id"
SECRET: Final = "dummy-secret"
TOKEN: Final = "dummy-session-token"


def environment(port: int, host: str = "127.0.0.1") -> dict[str, str]:
    """Return this process's variables, changed so that no library looks for credentials or a store elsewhere."""
    return {name: value for name, value in os.environ.items() if not name.startswith(("AWS_", "REQUESTS_CA_"))} | {
        "AWS_ENDPOINT_URL": f"http://{host}:{port}",
        "AWS_ACCESS_KEY_ID": KEY_ID,
        "AWS_SECRET_ACCESS_KEY": SECRET,
        "AWS_SESSION_TOKEN": TOKEN,
        "AWS_CONFIG_FILE": os.devnull,
        "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
        "AWS_EC2_METADATA_DISABLED": "true",
        "AWS_METADATA_ENDPOINT": f"http://{host}:{port}",
        "NO_PROXY": host,
    }


class Store:
    """A WSGI application in front of moto. Its attributes may be changed at any time."""

    def __init__(self, seed: int) -> None:
        from moto.moto_server.werkzeug_app import create_backend_app

        self.port = 0
        self.requests = 0
        self.delay_seconds = 0.0
        """Half passes before a request takes effect, and half after."""
        self.refused = self.lost = 0.0
        """The shares of requests that get status 503 without effect, and after their effect."""
        self._moto, self._chance = create_backend_app("s3"), random.Random(seed)
        self._one_at_a_time = threading.Lock()  # moto checks a condition and writes in two steps

    def __call__(self, request: dict[str, Any], start: Callable[..., Any]) -> Iterable[bytes]:
        from werkzeug.wrappers import Request, Response

        asked = Request(request)
        body = asked.get_data()  # before the lock, since its sender may be paused
        request |= {"wsgi.input": BytesIO(body), "CONTENT_LENGTH": str(len(body))}
        answer = failure = Response("<Error><Code>SlowDown</Code></Error>", 503)
        time.sleep(self.delay_seconds / 2)
        with self._one_at_a_time:
            self.requests += 1
            if self._chance.random() >= self.refused:
                answer = Response.from_app(self._moto, request, buffered=True)
        time.sleep(self.delay_seconds / 2)
        return (failure if self._chance.random() < self.lost else answer)(request, start)


@contextmanager
def running_store(host: str = "127.0.0.1", seed: int = 0) -> Generator[Store]:
    """Serve an empty bucket named ``bucket`` during the block."""
    from werkzeug.serving import make_server

    logging.getLogger("werkzeug").setLevel(logging.ERROR)
    store = Store(seed)
    with make_server(host, 0, store, threaded=True) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            store.port = server.server_port
            with closing(HTTPConnection(host, store.port)) as connection:
                connection.request("PUT", "/bucket")
                assert connection.getresponse().status == 200
            yield store
        finally:
            server.shutdown()
