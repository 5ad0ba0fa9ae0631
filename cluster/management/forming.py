"""``serve --expect``: ask the seeds until ``formation`` decides, then found or join the cluster."""

from __future__ import annotations

import secrets
import socket
import threading
import time
from collections.abc import Callable, Generator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from typing import Final
from uuid import uuid4

import msgspec
from msgspec.structs import replace

from memoradb.core.errors import AuthenticationError, ConfigurationError, ConnectionLost, ForeignDirectory
from memoradb.server.peers.addresses import listen_at, split_address
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.opening.directory import IDENTITY, Seat, read_seat

from ..peers.joining import answer_candidate, ask_candidate
from ..processes.locks import lock_directory
from . import bootstrap
from .admission import Application, take_seat
from .formation import Answer, Candidate, Formation, Found, Join, Wait

ROUND_SECONDS: Final = 0.2
"""Pause between two rounds of questions."""


def form(path: str, application: Application, expect: int, tell: Callable[[str], None]) -> bool:
    """Make a directory a member, unless it is one. Return whether it is the founder. Raises like ``take_seat``."""
    vfs, seeds, token = RealVfs(), tuple(sorted(set(application.join))), application.token
    if (seat := read_seat(vfs, path)) and (seat.number or seat.ancestors):
        return False
    if seat is None and vfs.exists(f"{path}/{IDENTITY}"):
        hint = "Start with an empty directory, or found a cluster on this one with `memoradb cluster init`."
        raise ForeignDirectory(f"{path} holds a single database.", hint=hint)
    if len([split_address(seed) for seed in seeds]) < expect:
        raise ConfigurationError(f"--expect {expect} needs {expect} addresses in --join, including this machine's.")
    if not token:
        hint = "Give all machines --token-file with the same output of `memoradb cluster token --generate`."
        raise ConfigurationError("Forming a cluster needs a join token.", hint=hint)
    if listen := application.listen:
        bootstrap.moved(Seat("", 0), listen, application.advertise)  # report a useless address before the others wait
    told = {""}

    def wait(reason: str) -> None:
        if reason not in told:
            told.add(reason)
            tell(f"Waiting for the cluster. {reason}")
        time.sleep(ROUND_SECONDS)

    while True:
        formation = Formation(Candidate(secrets.token_hex(16), seeds, expect))
        listen, listener = (listen, listen_at(listen)) if listen else _own(seeds)
        if listener is None:
            wait("No address in --join is a free one of this machine, so it can only join. See --listen.")
        with _answering(listener, token, formation.me):
            while isinstance(decision := formation.decide(_ask_all(seeds, token)), Wait):
                wait(decision.reason)
        if isinstance(decision, Found):
            assert listen is not None
            lock_directory(path, str(uuid4()), Seat("", 0))[1].release()  # a crash must not leave a single database
            bootstrap.init(path, listen, application.advertise, application.contact.format, token)
            return True
        try:
            take_seat(path, replace(application, join=(decision.address,), listen=listen), _give_up)
            return False
        except ConnectionLost as error:  # that member may be gone for good
            wait(error.message)


def _give_up(reason: str) -> None:
    raise ConnectionLost(reason)


def _own(seeds: tuple[str, ...]) -> tuple[str, socket.socket] | tuple[None, None]:
    """Listen at the first seed that is a free address of this machine."""
    for seed in seeds:
        with suppress(ConfigurationError):
            return seed, listen_at(seed)
    return None, None


def _ask_all(seeds: tuple[str, ...], token: str) -> dict[str, Answer]:
    def ask(seed: str) -> Answer:
        try:
            answer = ask_candidate(seed, token)
        except (AuthenticationError, ConnectionLost) as error:
            return Wait(error.message)
        return Join(seed) if answer is None else msgspec.msgpack.decode(answer, type=Candidate)

    with ThreadPoolExecutor(len(seeds)) as pool:
        return dict(zip(seeds, pool.map(ask, seeds), strict=True))


@contextmanager
def _answering(listener: socket.socket | None, token: str, me: Candidate) -> Generator[None]:
    """Answer on the cluster port. No answer is given after the end, when this machine may become a member."""

    def serve(listener: socket.socket) -> None:
        listener.settimeout(ROUND_SECONDS)
        while not ended.is_set():
            with suppress(OSError), listener.accept()[0] as connection:
                answer_candidate(connection, token, msgspec.msgpack.encode(me))

    if listener is None:
        yield
        return
    with listener:
        ended, thread = threading.Event(), threading.Thread(target=serve, args=[listener], name="memoradb-forming")
        thread.start()
        try:
            yield
        finally:
            ended.set()
            thread.join()
