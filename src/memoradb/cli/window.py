"""``memoradb window``: serve a store's window on a port of its own, and open it in the browser."""

from __future__ import annotations

import asyncio
import secrets
import tempfile
import threading
import time
import webbrowser
from contextlib import suppress
from functools import cache
from pathlib import Path
from socket import socket
from typing import Final
from urllib.parse import quote

import click

from memoradb.core.clock import SystemClock
from memoradb.core.errors import ConfigurationError, StorageError
from memoradb.core.ram.garbage import short_collections
from memoradb.server.access.owner_token import ensure_token
from memoradb.server.access.token_file import token_in_environment
from memoradb.server.app import listening_socket
from memoradb.server.client.assistant import Remote
from memoradb.server.config import ServerConfig
from memoradb.server.observing.log_queue import log_in_background
from memoradb.server.proxy import LOOPBACK

from .serve import serve_until_stopped

PORTS: Final = range(7690, 7700)
"""The default ports. A restart takes the same one, so open windows go on."""

BROWSER_SECONDS: Final = 15
"""Time that a browser has to read the file with a server's link."""


def run_window(data: str, port: int | None, opens_browser: bool) -> None:
    """Serve until interrupted. Every route needs the owner's token, since other users can reach the port too."""
    log_in_background()
    with _listen(port) as listener, tempfile.TemporaryDirectory(prefix="memoradb-") as private:
        number = listener.getsockname()[1]

        @cache
        def key() -> str:
            try:
                return ensure_token(data)
            except StorageError:  # on a read-only or full disk, the link lasts as long as this process
                return secrets.token_urlsafe(24)

        def configure(_: object) -> ServerConfig:
            return ServerConfig(http_port=number, wire_port=0, mcp_port=0, token=key(), slow_statement_ms=-1)

        def announce(*_: object) -> None:
            link = f"http://{LOOPBACK}:{number}/?token={key()}"
            click.echo(f"Web UI for {data}:\n  {link}\nKeep this link to yourself. Press Ctrl-C to stop.")
            if opens_browser:
                _browse(link, private)

        with short_collections(SystemClock()):
            asyncio.run(serve_until_stopped(data, configure, [listener], announce, {}))


def open_remote_window(remote: Remote, opens_browser: bool) -> None:
    """Lead to the window that a server has itself."""
    token = remote.accepted_token(token_in_environment())
    link = f"{remote.url}/" + ("" if token is None else f"?token={quote(token, safe='')}")
    if not opens_browser:
        click.echo(
            f"Web UI for {remote.url}:\n  {link}" + "\nKeep this link to yourself: it has your token." * bool(token)
        )
        return
    click.echo(f"Opening the web UI for {remote.url} in your browser.")
    with tempfile.TemporaryDirectory(prefix="memoradb-") as private:
        _browse(link, private)
        time.sleep(BROWSER_SECONDS)


def _browse(link: str, private: str) -> None:
    """Other users can read a browser's arguments, so it gets a file in a private folder that leads to the link."""
    page = Path(private, "window.html")
    page.write_text(f'<!doctype html><meta http-equiv="refresh" content="0; url={link}">')
    threading.Thread(target=webbrowser.open, args=(page.as_uri(),), daemon=True).start()


def _listen(port: int | None) -> socket:
    for number in (*PORTS, 0) if port is None else (port,):
        with suppress(ConfigurationError):
            return listening_socket(LOOPBACK, number)
    raise ConfigurationError("The web UI's port is taken or not permitted.", hint="Choose another with --port.")
