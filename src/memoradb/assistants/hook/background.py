"""The detached process that captures an event, then holds the store for hooks unless another process does.

As a holder it answers from words first, and loads the embedding model afterwards. It hands the store over to ``serve``,
``check``, ``calibrate`` and ``memoradb.open``, unless it is working for another process at that moment.
"""

from __future__ import annotations

import os
import signal
import sys
import threading
import time
from collections.abc import Generator
from contextlib import ExitStack, contextmanager, suppress
from typing import Final

from memoradb.core.clock import monotonic
from memoradb.core.errors import DatabaseLocked
from memoradb.core.host.hook_folder import CLOSED, UNSTARTED, HookFolder
from memoradb.core.origin import PROGRAM
from memoradb.core.ram.garbage import tenured
from memoradb.core.tuning import allow_tuning
from memoradb.core.version import peer_problem
from memoradb.server.hook import PRINCIPAL
from memoradb.server.hook.events import parse
from memoradb.sharing.claim import Claim
from memoradb.sharing.holder import holder_of, is_member
from memoradb.sharing.leaving import asked_to_leave, dismiss
from memoradb.sharing.ready import get_ready, warm_up
from memoradb.sharing.upgrade import is_upgraded

from .watching import FOLLOW

IDLE_SECONDS: Final = 1_800
"""Time without a statement after which the holder ends."""
FIRST_HOOK_SECONDS: Final = 10.0
"""How long other work waits at most for the answer to the first hook."""


def main(store: str) -> None:
    """Capture the event on standard input, or read the followed files if it asks for that. Then hold the store."""
    PROGRAM.set(PRINCIPAL)
    given = sys.stdin.buffer.read()
    event = parse(given)
    if (holder := holder_of(store)) and peer_problem(holder.version):
        dismiss(store)
    if given.startswith(FOLLOW):
        from .following import follow

        follow(os.fsdecode(given.removeprefix(FOLLOW)))
    elif event.has_said and event.is_prompt:  # without opening the store, so that the reply cannot overtake it
        from memoradb.server.hook.notes import open_turn

        open_turn(event, store)
    elif event.has_said:
        from .missed import capture_or_note

        capture_or_note(event, store)
    elif holder_of(store) is not None:
        _catch_up(store, event.url, event.token)
    os.chdir(os.path.abspath(os.sep))  # the client's directory may be deleted or unmounted
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    while holder_of(store) is None and not is_member(store):
        with suppress(DatabaseLocked):  # another process won, or was only testing the lock
            return hold_until_idle(store, event.url, event.token)
    if HookFolder(store).ended():  # the client's MCP server has opened the store first
        _catch_up(store, event.url, event.token)


def _catch_up(store: str, url: str, token: str) -> None:
    """Note that the store is open, and capture the sessions that wait."""
    folder = HookFolder(store)
    folder.remove(CLOSED)
    if folder.missed() or folder.ended():
        from .missed import catch_up

        catch_up(store, url, token)


@contextmanager
def _noting_failure(store: str) -> Generator[None]:
    """Note why a store cannot be opened. Hooks then tell that, and do not wait for a holder."""
    try:
        yield
    except DatabaseLocked:
        raise
    except Exception as error:
        from memoradb.server.hook.outcomes import cause_of

        folder = HookFolder(store)
        if folder.error(CLOSED) != cause_of(error):
            folder.log(f"opening failed: {cause_of(error)}")
        folder.write(CLOSED, cause_of(error))
        raise


def hold_until_idle(store: str, url: str = "", token: str = "") -> None:
    """Keep a store open until it is idle, deleted, upgraded, or wanted by another process."""
    with _noting_failure(store):
        claim = Claim(store, is_background=True)  # before the slow imports, so that only one process pays for them
    may_load_models = threading.Event()
    with ExitStack() as stack:
        # The hook that started this process is waiting. Whatever else runs now takes the GIL from its answer.
        with tenured(), _noting_failure(store):
            from memoradb.server.core import core_of
            from memoradb.sharing.open import hold

            database = stack.enter_context(hold(store, claim, may_load_models=may_load_models))
            HookFolder(store).remove(CLOSED)
            if HookFolder(store).ended():  # the hook waits for this before it asks
                may_load_models.set()
                _catch_up(store, url, token)
            end = monotonic() + FIRST_HOOK_SECONDS
            while claim.door.has_first_hook and monotonic() < end:
                time.sleep(0.02)
        may_load_models.set()
        get_ready()
        core, seen, idle = core_of(database), 0, 0
        with _noting_failure(store):  # damage to a file shows only when it is read
            warm_up(database)
        HookFolder(store).remove(UNSTARTED)
        _catch_up(store, url, token)
        with open(os.devnull, "wb") as nowhere:  # under MEMORADB_HOOK_DEBUG, the client waits for the end of stderr
            os.dup2(nowhere.fileno(), 2)
        while idle < IDLE_SECONDS and not asked_to_leave.wait(1):
            holder = holder_of(store)
            if holder is None or holder.pid not in (0, os.getpid()):  # 0 until a removed lock file is restored
                os._exit(0)  # closing would write a checkpoint into a directory that was deleted or replaced
            if database.storage.failure or (is_upgraded() and not core.is_busy):
                return
            idle = 0 if core.is_busy or core.served.statements != seen else idle + 1
            seen = core.served.statements


if __name__ == "__main__":
    allow_tuning()
    main(sys.argv[1])
