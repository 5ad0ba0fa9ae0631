"""Signals wait for the end of a critical section, and the program's handlers come back."""

import ctypes
import faulthandler
import os
import signal
import threading

import pytest

from memoradb.core.concurrency import sections


@pytest.fixture
def events():
    """Collect what happens, including the calls of a SIGTERM handler."""
    found = []
    previous = signal.signal(signal.SIGTERM, lambda *_: found.append("handled"))
    yield found
    signal.signal(signal.SIGTERM, previous)


def test_a_signal_waits_for_the_outermost_section(events):
    handler = signal.getsignal(signal.SIGTERM)
    with sections.CRITICAL:
        with sections.CRITICAL:
            signal.raise_signal(signal.SIGTERM)
        events.append("end")
    assert events == ["end", "handled"] and signal.getsignal(signal.SIGTERM) is handler


@pytest.mark.parametrize("pause", [sections.interruptibly, sections.outside])
def test_a_pause_takes_waiting_and_new_signals_and_can_hold_again(events, pause):
    def work():
        signal.raise_signal(signal.SIGTERM)
        with sections.CRITICAL:
            signal.raise_signal(signal.SIGTERM)
            events.append("commit")

    with sections.CRITICAL:
        signal.raise_signal(signal.SIGTERM)
        pause(work)
        signal.raise_signal(signal.SIGTERM)
        events.append("end")
    assert events == ["handled", "handled", "commit", "handled", "end", "handled"]


def test_a_block_that_is_ready_to_hold_replaces_the_handlers_once(events):
    handler = signal.getsignal(signal.SIGTERM)
    with sections.ready_to_hold():
        stand_in = signal.getsignal(signal.SIGTERM)
        signal.raise_signal(signal.SIGTERM)
        with sections.CRITICAL:
            assert signal.getsignal(signal.SIGTERM) is stand_in
            signal.raise_signal(signal.SIGTERM)
            events.append("commit")
    assert events == ["handled", "commit", "handled"] and signal.getsignal(signal.SIGTERM) is handler


def test_a_repeated_signal_does_not_wait(events):
    with sections.CRITICAL:
        signal.raise_signal(signal.SIGTERM)
        signal.raise_signal(signal.SIGTERM)
        events.append("end")
    assert events == ["handled", "end"]


def test_a_repeated_signal_waits_while_a_block_begins_or_ends(events):
    class Block:
        def __enter__(self):
            signal.raise_signal(signal.SIGTERM)

        def __exit__(self, *_):
            signal.raise_signal(signal.SIGTERM)

    with sections.CRITICAL:
        signal.raise_signal(signal.SIGTERM)
        with Block():
            pass
        events.append("end")
    assert events == ["end", "handled"]


def test_a_handler_that_raises_does_not_swallow_the_next_signal(events):
    with pytest.raises(KeyboardInterrupt), sections.CRITICAL:  # noqa: PT012
        signal.raise_signal(signal.SIGINT)
        signal.raise_signal(signal.SIGTERM)
    assert events == ["handled"]


def test_a_handler_that_was_set_meanwhile_stays_and_the_saved_one_still_works(events):
    with sections.CRITICAL:
        saved = sections.outside(signal.signal, signal.SIGTERM, signal.SIG_IGN)
    assert signal.getsignal(signal.SIGTERM) is signal.SIG_IGN
    signal.signal(signal.SIGTERM, saved)
    with sections.CRITICAL:
        signal.raise_signal(signal.SIGTERM)
    assert events == ["handled"]


@pytest.mark.skipif(not hasattr(faulthandler, "register"), reason="needs a native handler")
def test_a_native_handler_runs_in_and_after_a_section(events, tmp_path):
    with open(tmp_path / "dumps", "w") as dumps:
        faulthandler.register(signal.SIGTERM, dumps, all_threads=False, chain=True)
        try:
            with sections.CRITICAL:
                signal.raise_signal(signal.SIGTERM)
                events.append("end")
            signal.raise_signal(signal.SIGTERM)
        finally:
            faulthandler.unregister(signal.SIGTERM)
    assert events == ["end", "handled", "handled"]
    assert (tmp_path / "dumps").read_text().count("most recent call first") == 2


@pytest.mark.skipif(not hasattr(signal, "siginterrupt"), reason="needs SA_RESTART")
def test_the_flag_that_restarts_system_calls_stays(events):
    def action():
        """Return the start and the end of a ``struct sigaction``; between them, Linux leaves the mask undefined."""
        ctypes.CDLL(None).sigaction(signal.SIGTERM, None, found := (ctypes.c_uint32 * 64)())
        return found[:4], found[34]

    interrupting = action()
    signal.siginterrupt(signal.SIGTERM, False)
    restarting = action()
    with sections.CRITICAL:
        assert action() == restarting
    assert action() == restarting != interrupting


def test_other_threads_hold_nothing_and_deliver_nothing(events):
    def other():
        with sections.CRITICAL:
            sections.pause()
        events.append("other")

    with sections.CRITICAL:
        signal.raise_signal(signal.SIGTERM)
        thread = threading.Thread(target=other)
        thread.start()
        thread.join()
    assert events == ["other", "handled"]


@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")
@pytest.mark.filterwarnings("ignore:.*multi-threaded:DeprecationWarning")
def test_a_child_that_is_forked_meanwhile_holds_nothing(events):
    with sections.CRITICAL:
        if not (child := os.fork()):
            signal.raise_signal(signal.SIGTERM)
            os._exit(events != ["handled"])
    assert os.waitpid(child, 0)[1] == 0
