"""The program's own code may run anywhere in ours: it ends, keeps what was acknowledged, and damages nothing.

A row is an operation on a database that was just opened (cold) or has run it before (warm). A column is what happens
at each of its places. A run serves many places, unless the action ends it. The soak takes all places.
"""

import faulthandler
import os
import signal
import sys
import threading

import pytest

import memoradb
from memoradb.core.concurrency import sections
from memoradb.core.concurrency.cancellation import CURRENT
from tests import campaigns
from tests.backends import in_another_thread
from tests.reentry.places import Visitor, ending, where
from tests.reentry.scenes import WITHOUT_EFFECT, Scene, fill
from tests.waiting import PATIENCE_SECONDS

pytestmark = [
    pytest.mark.gate,
    campaigns.SAMPLED,
    pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork and POSIX signals"),
    pytest.mark.filterwarnings("ignore:.*multi-threaded:DeprecationWarning"),
    # An exception from a signal can come between the making of a socket or file and its ``with``.
    pytest.mark.filterwarnings("ignore::ResourceWarning"),
]

EVERY = 50
"""The quick form takes one of this many places."""
WARM_RUNS = 3
TURN_SECONDS = 0.001
READS = ("lookup", "search", "past", "feed")
ROWS = {
    "held": (
        *READS,
        *("brief_write", "write", "transaction", "batches", "procedure", "bulk_import", "remember", "schema"),
        *("nested_blocks", "checkpoint", "second_handle", "reopen"),
    ),
    "memory": ("write", "checkpoint"),
    "joined": ("lookup", "write", "transaction", "feed"),
    "wire": ("lookup", "write", "transaction", "nested_blocks", "feed"),
    "http": ("transaction",),
}


class Interrupt(KeyboardInterrupt):
    """What the signal's handler raises."""


class Column:
    """What happens at the places of one run."""

    allowed = (memoradb.WriteConflict,)
    """The errors with which the interrupted operation may end."""
    is_dear = False
    """Whether each place needs a run or a process of its own. It then counts only for the first row that has it."""

    def __init__(self, scene, row):
        self.scene = scene
        self.row = row
        self.problems = []

    def act(self):
        """Run at a place. Return True if that has ended the operation."""
        raise NotImplementedError

    def handle(self, *_):
        """Run as the handler of SIGUSR1."""

    def finish(self, error):
        """Run after the operation."""

    def attempt(self, call):
        """Make a call whose errors must not reach the interrupted operation. Return False if it is refused."""
        try:
            call()
        except memoradb.MemoraDBError as error:
            if error.detail == "ReentrantCall":
                return False
            is_closing = self.row == "reopen" and isinstance(error, (memoradb.DatabaseClosed, memoradb.ConnectionLost))
            if not (isinstance(error, memoradb.WriteConflict) or is_closing):
                self.problems.append(error)
        except Exception as error:
            self.problems.append(error)
        return True


class Signal(Column):
    """A handler raises. While a section holds it back, the signal comes again at each further place."""

    allowed = (Interrupt,)
    is_dear = True
    was_sent = was_handled = False

    def act(self):
        if sections.catcher.pending and not sections.catcher.is_holding:
            return  # the first is being delivered, and a second would overtake it
        self.was_sent = True
        signal.raise_signal(signal.SIGUSR1)

    def handle(self, *_):
        self.was_handled = True
        sys.setprofile(None)
        raise Interrupt

    def finish(self, error):
        assert self.was_handled == self.was_sent, "the signal is lost"


class Read(Column):
    """A finalizer reads. Where that is refused, a signal's handler does, which must not be refused."""

    def call(self):
        getattr(self.scene, self.row if self.row in READS else "lookup")()

    def act(self):
        if not self.attempt(self.call):
            signal.raise_signal(signal.SIGUSR1)

    def handle(self, *_):
        watch = sys.getprofile()
        sys.setprofile(None)
        if not self.attempt(self.call):
            self.problems.append(AssertionError(f"a handler is refused in {where(sys._getframe())}"))
        sys.setprofile(watch)


class Write(Read):
    """The same with a write."""

    def call(self):
        # Nothing tells such a write from the procedure's own, so it commits or fails with the calling statement.
        if not (sections.local.state.is_in_callback and sections.local.state.runner is None):
            self.scene.write()


class Close(Column):
    """A finalizer or a handler closes. While a section defers that, it closes again at each further place."""

    allowed = (*WITHOUT_EFFECT, memoradb.ConnectionLost, memoradb.OutcomeUnknown)
    is_dear = True
    closed = None

    def act(self):
        self.closed = self.scene.db
        assert self.attempt(self.closed.close)
        return not sections.local.state.deferred

    def finish(self, error):
        assert self.closed is not self.scene.db or self.scene.is_closed


class Turn(Column):
    """Another thread reads and writes, for as long as it can without the interrupted one."""

    thread = None

    def call(self):
        Read.call(self)
        self.scene.write()

    def act(self):
        if self.thread is None or not self.thread.is_alive():
            self.thread = threading.Thread(target=self.attempt, args=(self.call,), daemon=True)
            self.thread.start()
        before = None
        while self.thread.is_alive() and before != (before := self._position()):
            self.thread.join(TURN_SECONDS)

    def _position(self):
        frame = sys._current_frames().get(self.thread.ident)
        return frame and (frame.f_code, frame.f_lasti)

    def finish(self, error):
        if self.thread is not None:
            self.thread.join()


class Fork(Turn):
    """Another thread forks, and the child reads and writes."""

    is_dear = True

    def __init__(self, scene, row):
        super().__init__(scene, row)
        self.children = []

    def call(self):
        with self.scene.mark() as n:
            if not (child := os.fork()):
                self._be_child(n)
        self.scene.acknowledged.discard(n)
        self.children.append((child, n))

    def _be_child(self, n):
        try:
            signal.signal(signal.SIGALRM, signal.SIG_DFL)
            faulthandler.register(signal.SIGALRM, 2, all_threads=False, chain=True)
            signal.alarm(int(PATIENCE_SECONDS / 2))
            self.attempt(lambda: Read.call(self))
            self.attempt(lambda: self.scene.db.execute("CREATE (:Mark {n: $n})", {"n": n}))
            self.attempt(lambda: self.scene.judge(self.scene.db))
            if self.problems:
                os.write(2, repr(self.problems).encode())
        finally:
            os._exit(len(self.problems))

    def finish(self, error):
        super().finish(error)
        for child, n in self.children:
            assert os.waitpid(child, 0)[1] == 0, "a child has failed or hung"
            if self.scene.mode != "memory" and self.row != "reopen":
                self.scene.acknowledged.add(n)


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    path = tmp_path_factory.mktemp("template") / "store"
    with memoradb.open(path) as db:
        fill(db)
    return path


@pytest.fixture(autouse=True)
def handlers(monkeypatch):
    """Restore the handler, and let a finalizer swallow the signal's exception, as Python does."""
    report = sys.unraisablehook
    monkeypatch.setattr(sys, "unraisablehook", lambda raised: raised.exc_type is Interrupt or report(raised))
    before = signal.getsignal(signal.SIGUSR1)
    yield
    signal.signal(signal.SIGUSR1, before)


def warm_up(scene, row):
    if scene.is_embedded:
        scene.db.backend.local().query_engine.compiler.hot_runs = 0
    for _ in range(WARM_RUNS):
        getattr(scene, row)()


def check_usable(scene, row):
    assert (sections.local.state.depth, sections.local.state.runner, CURRENT.get()) == (0, None, None)
    assert signal.getsignal(signal.SIGINT) is signal.default_int_handler
    if not scene.is_closed:
        if scene.is_embedded:
            assert not scene.db.backend.local().query_engine.activity.statements
        in_another_thread(scene.write)
        getattr(scene, row)()
        scene.judge(scene.db)


@pytest.mark.parametrize("kind", [Signal, Read, Write, Close, Fork, Turn], ids=lambda kind: kind.__name__.lower())
@pytest.mark.parametrize("mode", ROWS)
def test_every_cell_ends_and_keeps_what_was_acknowledged(mode, kind, template, tmp_path):
    visitor = Visitor(EVERY)
    for row in ROWS[mode]:
        if not kind.is_dear:
            visitor.forget()
        scene = Scene(mode, tmp_path / row, template)
        sweep(visitor, scene, row, kind)
        with ending(visitor, row):
            scene.end()
    assert visitor.count


def sweep(visitor, scene, row, kind):
    # The places that cold and warm runs have in common go to those that need less set-up.
    for is_warm in (False, True) if kind is Close else (True, False):
        is_first = True
        while is_first or visitor.latest is not None:
            with ending(visitor, row):
                if not is_warm or scene.is_closed:
                    scene.db.close()
                    scene.connect()
                if is_warm and (is_first or kind is Close):
                    warm_up(scene, row)
                if row == "checkpoint":
                    scene.write()
                run(visitor, kind(scene, row))
            is_first = False


def run(visitor, column):
    scene = column.scene
    signal.signal(signal.SIGUSR1, column.handle)
    # The error stays alive, with its frames, as a notebook's last one does.
    error = visitor.run(getattr(scene, column.row), column.act)
    try:
        column.finish(error)
        if error is not None and not isinstance(error, column.allowed):
            raise error
        if column.problems:
            raise column.problems[0]
        check_usable(scene, column.row)
    except BaseException as failure:
        failure.add_note(f"In the row {column.row}, after an action in {visitor.latest}")
        raise
