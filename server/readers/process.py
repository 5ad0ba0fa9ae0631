"""The program of a reader: map the latest checkpoint, follow the committed log, and run statements.

The server names committed positions, and the reader takes the changesets from the log files. It writes nothing to the
data directory, and exits when its standard input closes.
"""

from __future__ import annotations

import gc
import os
import sys
import threading
import traceback
from contextlib import suppress
from queue import SimpleQueue

from msgspec import Struct, structs

from memoradb.core.columnar.columns import TypedColumn
from memoradb.core.errors import HistoryUnavailable, LimitError, MemQLError, MemQLSyntaxError, StorageError
from memoradb.core.ram.heap import give_back_freed_memory, keep_freed_memory
from memoradb.memory.functions import register_functions
from memoradb.memql.session import QueryEngine
from memoradb.storage.disk.vfs import RealVfs, Vfs
from memoradb.storage.engine import Engine
from memoradb.storage.format_policy import UNCHANGED_FORMAT
from memoradb.storage.history.log_records import LogRecords
from memoradb.storage.store.graph_store import GraphStore
from memoradb.storage.transactions.sequencer import MemorySequencer

from ..running.scheduler import Scheduler, Task
from .messages import Advance, Cancel, Declined, Done, Failed, Open, Rows, Run, Started, encode, received


class Follower:
    """A read-only engine on a directory that another process writes."""

    def __init__(self, vfs: Vfs, path: str, uuid: str) -> None:
        self.engine = Engine(GraphStore(uuid), MemorySequencer(), vfs, UNCHANGED_FORMAT, path)
        self._records = LogRecords(vfs, path, uuid)
        self._checkpoint = -1

    def reach(self, position: int) -> bool:
        """Apply the log up to a committed position. Return False if the files do not allow that at the moment."""
        engine, records = self.engine, self._records
        position = max(position, engine.position)
        try:
            checkpoint = position - records.distance(position)
            if checkpoint > self._checkpoint:  # its files take the place of the changes in memory
                engine.follower.replace_store(records.state_at(position, keeps_requests=False))
                self._checkpoint = checkpoint
                gc.collect()  # a store refers to itself through its snapshots
                give_back_freed_memory()
            entries = list(records.entries(engine.position, position))
        except StorageError, HistoryUnavailable:  # for example, a later checkpoint has just removed a file
            return False
        engine.follower.follow((entry.position, entry.transaction, entry.time_us, entry.logged()) for entry in entries)
        return engine.position >= position


class _Program:
    """One thread follows the log, and each statement has another."""

    def __init__(self, opened: Open) -> None:
        if opened.data_key is not None:
            from memoradb.storage.disk.cipher import Cipher

            self._cipher = Cipher.of(opened.data_key)
        self._follower = Follower(RealVfs(), opened.path, opened.uuid)
        self._queries = QueryEngine(self._follower.engine, costs=opened.costs)
        register_functions(self._queries.functions)
        self._queries.execute("RETURN 1")  # loads the parser
        self._scheduler = Scheduler(self._follower.engine.writer_lock)
        self._waiting: SimpleQueue[Advance | Run] = SimpleQueue()
        self._tasks: dict[int, Task] = {}
        self._sending = threading.Lock()

    def hear(self, message: Advance | Run | Cancel) -> None:
        if isinstance(message, Cancel):
            if task := self._tasks.get(message.number):
                task.cancel()
            return
        if isinstance(message, Run):
            self._tasks[message.number] = Task(self._scheduler, message.client, self._queries.clock)
        self._waiting.put(message)

    def follow(self) -> None:
        while True:
            message = self._waiting.get()
            has_reached = self._follower.reach(message.position)
            if isinstance(message, Run):
                threading.Thread(target=self._answer, args=(message, has_reached)).start()
            elif has_reached:
                self._send(message)

    def _answer(self, run: Run, has_reached: bool) -> None:
        reply = Declined(run.number)
        try:
            if has_reached:
                with suppress(MemQLSyntaxError):  # the server has compiled it, so it knows a name that we do not
                    reply = self._execute(run, self._tasks[run.number])
        except (MemQLError, LimitError) as error:
            reply = Failed(run.number, type(error), vars(error))
        except Exception:
            pass  # if it was not cancelled, the server runs it and reports what goes wrong there
        del self._tasks[run.number]
        self._send(reply)

    def _execute(self, run: Run, task: Task) -> Done:
        self._send(Started(run.number))
        with self._scheduler.working(task):
            options = structs.replace(run.options, cancellation=task)
            result = self._queries.execute(run.text, run.parameters, options=options)
            for piece in result.pieces():
                task.check()
                # A column of strings would take the graph's whole dictionary along.
                self._send(Rows(run.number, [p if isinstance(p, list | TypedColumn) else p.values() for p in piece]))
        return Done(run.number, result.columns, result.row_count, result.summary)

    def _send(self, message: Struct) -> None:
        frames = encode(message)
        with self._sending, suppress(OSError):  # the server has ended, which ``main`` notices
            sys.stdout.buffer.writelines(frames)
            sys.stdout.buffer.flush()


def _crash(failure: threading.ExceptHookArgs) -> None:
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def main() -> None:
    """Serve the parent process until it closes the pipe."""
    keep_freed_memory(os.environ, is_own_process=True)
    threading.excepthook = _crash
    messages = received(sys.stdin.buffer)
    if (opened := next(messages, None)) is not None:
        program = _Program(opened)
        threading.Thread(target=program.follow, daemon=True).start()
        for message in messages:
            program.hear(message)
    os._exit(0)


if __name__ == "__main__":
    main()
