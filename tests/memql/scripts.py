"""Scripts in which clients of one database take steps, wait for each other, and see a manual clock advance.

    setup: CREATE (:Counter {n: 0})       runs before the clients, and prints nothing
    a: BEGIN                              or BEGIN SNAPSHOT, COMMIT, ROLLBACK
    a: MATCH (c:Counter) RETURN c.n       runs in the client's transaction, if it has one
    a: RESUME                             lets a statement go on that has called test.pause() or test.call()
    advance 300ms

Each step prints its outcome, or that it waits or is paused. A step that ends later is printed again at that point.
``test.pause(x)`` is a function that returns ``x``, and ``test.call()`` is a user's procedure. Both pause a statement
only in its first run, and count its runs.
"""

import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from memoradb.core.clock import ManualClock
from memoradb.core.errors import MemoraDBError
from memoradb.database import open_here
from memoradb.memql.functions.registry import FunctionDefinition
from memoradb.memql.types import Type
from memoradb.storage.transactions import writer_lock, writer_queue
from tests.waiting import eventually


class Client:
    """A thread with at most one unfinished step."""

    def __init__(self, db):
        self._db, self._pool = db, ThreadPoolExecutor(1)
        self.thread = self._pool.submit(threading.get_ident).result()
        self._transaction = None
        self.step = None
        self.runs = 0
        self.is_paused = False
        self._resumed = threading.Event()

    def start(self, text):
        self.runs = 0
        self._resumed.clear()
        self.step = self._pool.submit(self._run, text)

    def pause(self):
        self.runs += 1
        if self.runs == 1:
            self.is_paused = True
            self._resumed.wait()

    def resume(self):
        self.is_paused = False
        self._resumed.set()

    def _run(self, text):
        try:
            outcome = self._outcome(text)
        except MemoraDBError as error:
            outcome = type(error).__name__
        return outcome if self.runs < 2 else f"{outcome}, after {self.runs} runs"

    def _outcome(self, text):
        if text.startswith("BEGIN"):
            self._transaction = self._db.begin(isolation="snapshot" if "SNAPSHOT" in text else "serializable")
        elif text in ("COMMIT", "ROLLBACK"):
            transaction, self._transaction = self._transaction, None
            transaction.commit() if text == "COMMIT" else transaction.rollback()
        elif rows := (self._transaction or self._db).execute(text).rows:
            return "; ".join(", ".join(map(str, row)) for row in rows)
        return "ok"

    def close(self):
        self.resume()
        self._pool.shutdown(wait=False)


class Script:
    def __init__(self, monkeypatch):
        self._clock = ManualClock()
        self._db = open_here(None, clock=self._clock)
        self._clients = {}
        self._checks = Counter()
        """How often each thread has looked at its turn."""
        check_seconds = writer_queue.Turn._check_seconds

        def counted(turn):
            self._checks[threading.get_ident()] += 1
            return check_seconds(turn) / 100

        monkeypatch.setattr(writer_queue.Turn, "_check_seconds", counted)
        monkeypatch.setattr(writer_queue, "monotonic", lambda: 1 + self._clock.monotonic_ns() / 1e9)
        monkeypatch.setattr(writer_lock, "SLICE_SECONDS", 0.001)
        pause = FunctionDefinition("test.pause", (Type.ANY,), 1, False, Type.ANY, False, self._pause, volatile=True)
        self._db.query_engine.functions.register(pause)
        self._db.register_procedure("test.call", [], [], self._pause, mode="READ")

    def _pause(self, value=None):
        next(client for client in self._clients.values() if client.thread == threading.get_ident()).pause()
        return value

    def run(self, text):
        """Return what a script prints."""
        lines = []
        try:
            for line in text.splitlines():
                lines += self._step(line)
            assert all(client.step is None for client in self._clients.values()), "a client is left waiting"
        finally:
            for client in self._clients.values():
                client.close()
            self._db.close()
        return "\n".join(lines)

    def _step(self, line):
        name, _, text = line.partition(": ")
        if name == "setup":
            self._db.execute(text)
            return []
        if line.startswith("advance"):
            self._clock.advance(int(line.split()[1].removesuffix("ms")) * 1_000_000)
            self._settle()
            return [line, *self._finished()]
        if name not in self._clients:
            self._clients[name] = Client(self._db)
        client = self._clients[name]
        if text == "RESUME":
            client.resume()
        else:
            assert client.step is None, f"{name} is still busy"
            client.start(text)
        self._settle()
        outcome = self._taken(client) or ("paused" if client.is_paused else "waits")
        return [f"{line} => {outcome}", *self._finished()]

    def _settle(self):
        """Wait until every client has ended its step, is paused, or has looked at its turn and must go on waiting."""
        while True:
            checks, busy = self._checks.copy(), self._busy()

            def are_waiting(checks=checks):
                return all(self._checks[client.thread] > checks[client.thread] + 2 for client in self._busy())

            eventually(are_waiting)
            if self._busy() == busy:
                return

    def _busy(self):
        clients = self._clients.values()
        return [client for client in clients if client.step and not client.step.done() and not client.is_paused]

    def _taken(self, client):
        if client.step is None or not client.step.done():
            return None
        step, client.step = client.step, None
        return step.result()

    def _finished(self):
        outcomes = {name: self._taken(client) for name, client in sorted(self._clients.items())}
        return [f"  {name} goes on => {outcome}" for name, outcome in outcomes.items() if outcome]
