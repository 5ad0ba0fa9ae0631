"""Run one long match in a child process. No engine can be interrupted from another thread, or resume a match."""

from __future__ import annotations

import os
import subprocess
import sys
from contextlib import suppress
from typing import Final

from ..concurrency.cancellation import check_cancelled
from ..concurrency.pieces import text_pieces
from ..scalars.allocation import memory_limit

_MATCH, _NO_MATCH = 10, 11
_PROGRAM: Final = f"""
import os, sys
engine, parent, memory, length, *sys.path = sys.argv[1:]
library = __import__(engine)
if os.name == "posix":
    import resource, signal, threading, time
    def watch(*_):
        if os.getppid() != int(parent):
            os._exit(1)
    os.nice(10)
    # re holds the interpreter lock but runs signal handlers; RE2 does the opposite.
    signal.signal(signal.SIGALRM, watch)
    signal.setitimer(signal.ITIMER_REAL, 0.5, 0.5)
    threading.Thread(target=lambda: any(iter(lambda: watch(time.sleep(0.5)), 0)), daemon=True).start()
    try:
        resource.setrlimit(resource.RLIMIT_DATA, (int(memory), int(memory)))
    except (ValueError, OSError, OverflowError):
        pass
text = sys.stdin.buffer.read().decode("utf-8", "surrogatepass")
pattern, text = text[: int(length)], text[int(length) :]
if engine == "re2":
    options = library.Options()
    options.never_capture = True
    found = library.fullmatch(pattern, text.encode("utf-8", "surrogatepass"), options)
else:
    found = library.fullmatch(pattern, text)
os._exit({_MATCH} if found else {_NO_MATCH})
"""


def matches_in_process(engine: str, pattern: str, subject: str) -> bool:
    """Match with ``re``, ``regex`` or ``re2``. The child ends with the statement, or if this process is killed."""
    memory = memory_limit() + (128 << 20) + 12 * len(subject)  # for the interpreter and its copies of the subject
    arguments = map(str, (engine, os.getpid(), memory, len(pattern), *filter(None, sys.path)))
    command = [sys.executable, "-I", "-S", "-c", _PROGRAM, *arguments]
    child = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        assert child.stdin is not None
        with suppress(BrokenPipeError), child.stdin as pipe:
            for text in (pattern, subject):
                pipe.writelines(piece.encode("utf-8", "surrogatepass") for piece in text_pieces(text))
        while child.returncode is None:
            check_cancelled()
            with suppress(subprocess.TimeoutExpired):
                child.wait(0.005)
    finally:
        child.kill()
        child.wait()
    if child.returncode not in (_MATCH, _NO_MATCH):
        raise MemoryError  # the pattern has compiled here, so the child can only have lacked resources
    return child.returncode == _MATCH
