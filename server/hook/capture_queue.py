"""Capture a turn in the holder, which spares the start of a process that would only send its statements here.

``queue_capture`` decides while the hook waits. If it declines, the hook starts that process.

The holder does not capture in these cases:

- Nothing of the session is stored yet, the session ends, or more than 4 MB of its transcript are to be read.
- The assistant has no transcript, an earlier capture has failed, or the hook was given a relative path.
- The hook uses a server, or the store is a member of a cluster.
- The holder is ending, or cannot read the transcript or the session's folder.
- It differs from the hook in its release, user, container, home folder, ``XDG_CONFIG_HOME`` or temporary folder.

The capture is a background task of the scheduler, so it stands back for reminders. The event is noted beside the store
before the hook returns. Closing does not wait for the job: the next hook finds the notes of a holder that has ended,
and treats them like turns that have broken off.
"""

from __future__ import annotations

import os
import time
from collections import deque
from contextlib import suppress
from datetime import datetime
from functools import partial
from typing import Final, NamedTuple
from weakref import WeakKeyDictionary

from memoradb.core.concurrency import sections
from memoradb.core.errors import DatabaseClosed, MemoraDBError
from memoradb.core.host.capture_scope import absolute
from memoradb.core.host.hook_folder import CAPTURE_SECONDS, QUEUED, HookFolder
from memoradb.core.origin import PROGRAM
from memoradb.exchange.capturing import unread_bytes
from memoradb.storage.background.job import Policy

from ..core import SessionCore
from ..endpoint import Endpoint
from ..running.scheduler import Task
from ..session import Access, Session
from . import PRINCIPAL
from .capture import capture, sent_at
from .environment import capture_environment
from .events import Event
from .notes import as_text, close_turn, name_of
from .open_turns import holder_id
from .outcomes import note_failure, note_success

UNREAD_BYTES_MAX: Final = 4 << 20
"""The largest unread part of a transcript that the holder accepts.

A megabyte of tool calls takes about 50 ms, and the last stored turn is read twice. Beyond this size, the queued turns
of other sessions could wait longer than the 500 ms of a process of their own.
"""

_POLICY: Final = Policy("capture", is_awaited=False, overdue_seconds=CAPTURE_SECONDS)


class _Queued(NamedTuple):
    """An event that waits for its capture."""

    event: Event
    sent: datetime
    note: str
    file: str
    """The name of the note's file."""


class _CaptureTask(Task):
    """Stands back while a reminder or any other request is answered."""

    is_background = True

    def check(self) -> None:
        looked_ns = self.looked_ns
        super().check()
        # The scheduler learns of a hook only after its handshake. Unless the switch interval may be lowered, each
        # system call of that would wait 5 ms for the GIL, and a reminder took 3.6 times as long.
        if self.looked_ns != looked_ns:
            time.sleep(0)


class CaptureQueue:
    """The events that this holder has accepted, which one job captures in the order of their arrival. Thread-safe.

    Each has a note beside the store from before its hook returns until its outcome is noted. So closing need not wait:
    ``open_turns`` finds the notes of a holder that has ended. Capturing a turn again stores nothing twice.
    """

    def __init__(self, core: SessionCore) -> None:
        self._core = core
        self._events: deque[_Queued] = deque()
        self.job = core.database.storage.supervisor.add(_POLICY, self._step, waiting=self._events.__len__)
        self.job.start(None)

    def add(self, event: Event) -> bool:
        """Note an event and queue it. Return False if the job is stopped or stuck, or the note cannot be written."""
        if not self.job.is_started or self.job.failure:
            return False
        folder, sent = HookFolder(event.store), sent_at(event)
        # One file for each event, so that the end of a capture cannot remove the note of the session's next.
        queued = _Queued(event, sent, as_text(event, sent), f"{os.urandom(8).hex()}{QUEUED}")
        # The hook waits for this write, and the note has to outlast only this process.
        if not folder.write(queued.file, f"{holder_id(folder)}\n{queued.note}", is_durable=False):
            return False
        self._events.append(queued)
        self.job.wake()
        return True

    def _step(self) -> float | None:
        if self._events:
            task = _CaptureTask(self._core.scheduler, PRINCIPAL, self._core.engine.clock)
            with self._core.scheduler.working(task), PROGRAM.set(PRINCIPAL):
                self._capture(self._events[0])
            self._events.popleft()
            self.job.succeeded()  # if it was overdue, no further step would come to clear that
        return 0.0 if self._events else None

    def _capture(self, queued: _Queued) -> None:
        event = queued.event
        folder = HookFolder(event.store)
        name = name_of(event, folder)
        if not event.loses_context:
            close_turn(folder, name, queued.sent)
        try:
            sections.outside(capture, self._core.database, event, event.store, queued.sent)
        except DatabaseClosed:
            raise
        except Exception as error:  # not the job's failure: it may quote the user, and must not hold up other sessions
            if not note_failure(folder, name, queued.note, error):
                return
        else:
            note_success(folder, name, queued.sent)
        folder.remove(queued.file)


_queues: WeakKeyDictionary[Endpoint, CaptureQueue] = WeakKeyDictionary()


async def queue_capture(session: Session, event: Event) -> bool:
    """Have the holder capture an event if it can, and return whether it will."""
    endpoint = session.server
    # A cluster's member must send its writes to the leader.
    if not session.caller.is_local or endpoint.is_draining or endpoint.core.make_route is not None:
        return False
    if endpoint not in _queues:
        _queues[endpoint] = CaptureQueue(endpoint.core)
    with suppress(MemoraDBError, OSError):  # the process may have more rights, and otherwise notes why it fails
        return await session.perform(partial(_add_if_possible, _queues[endpoint], event))
    return False


def _add_if_possible(queue: CaptureQueue, event: Event, access: Access) -> bool:
    # The note has no text, so only a transcript can restore the turn if this process dies.
    if event.records or not event.transcript:
        return False
    # The holder is often the client's MCP server, which ends with the session.
    if event.ends_session:
        return False
    if not _is_as_in_hook(event, access.session.directory):
        return False
    # A process also retries the captures that have failed, which may be many or large.
    if HookFolder(event.store).faults():
        return False
    home = event.spaces.home if event.spaces else None
    size = unread_bytes(access, event.session or event.transcript, home or None, event.transcript)
    return size is not None and size <= UNREAD_BYTES_MAX and queue.add(event)


def _is_as_in_hook(event: Event, directory: str | None) -> bool:
    """Return whether an event's store and paths mean the same here as in its hook's process."""
    if event.remote or event.environment != capture_environment():
        return False
    if directory is None or os.path.realpath(directory) != os.path.realpath(event.store):
        return False
    paths = (event.transcript, event.folder, *event.scope.only, *event.scope.excepted)
    if any(absolute(path) != os.path.normpath(os.path.expanduser(path)) for path in paths):
        return False  # it is relative to the hook's working directory
    return os.access(os.path.expanduser(event.folder), os.R_OK | os.X_OK)
