"""The hook's own process. It delays every prompt, so it avoids even ``typing``, ``json`` and ``re``."""

import _thread
import os
import sys
import time

from memoradb.sharing.knock import knock
from memoradb.sharing.store import directory

from . import PRINT, SAID, WRITE

ANSWER_SECONDS = 1.2
"""How long to wait for the holder. Claude Code allows 1.5 seconds at the end of a session."""
LIFE_SECONDS = 3.0
"""Time after which the process ends, even if its input is incomplete."""
EVENT_BYTES_MAX = 32 << 20


def main() -> None:
    """Run with the process's arguments and exit with status 0, also for bad ones: status 2 would block the prompt."""
    _thread.start_new_thread(lambda: time.sleep(LIFE_SECONDS) or os._exit(0), ())
    data, capture, arguments = None, False, iter(sys.argv[3:])
    for argument in arguments:
        name, _, value = argument.partition("=")
        if argument == "--capture":
            capture = True
        elif name != "--data" or not (data := value or next(arguments, None)):
            break
    else:
        run(data, capture)
    os._exit(0)


def run(data: str | None, capture: bool) -> None:
    """Answer the event on standard input. Report no error, since clients would show it at every prompt."""
    try:
        if event := _read_event():
            _answer(os.path.abspath(os.path.expanduser(directory(data))), event, capture)
    except Exception:
        if os.environ.get("MEMORADB_HOOK_DEBUG"):
            raise


def _answer(store: str, event: bytes, capture: bool) -> None:
    try:
        reply = knock(store, "hook", event, ANSWER_SECONDS)
    except OSError:
        reply = b""
    # Without an answer, Goose's file is emptied, and the background process looks for something to capture.
    answer = reply or WRITE + SAID
    capture = capture and answer[1:2] == SAID
    if capture or reply is None:
        start_background(store, event if capture else b"")
    if answer[:1] == PRINT:
        sys.stdout.buffer.write(answer[2:])
        sys.stdout.buffer.flush()
    elif path := os.environ.get("GOOSE_MOIM_MESSAGE_FILE"):
        _replace_reminder(os.path.expanduser(path), answer[2:])


def _read_event() -> bytes:
    """Read to the end of a JSON object, since some clients leave the pipe open. Return nothing for other input."""
    event = bytearray()
    while len(event) < EVENT_BYTES_MAX and (piece := sys.stdin.buffer.read1(1 << 20)):  # pyright: ignore[reportAttributeAccessIssue]
        event += piece
        if piece.rstrip().endswith(b"}"):
            outside_strings = b"".join(event.replace(b"\\\\", b"").replace(b'\\"', b"").split(b'"')[::2])
            if outside_strings.count(b"{") == outside_strings.count(b"}"):
                return bytes(event)
    return b""


def _replace_reminder(path: str, text: bytes) -> None:
    """Replace the contents of a file, unless they are the user's own."""
    with open(path, "a+b", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
        file.seek(0)
        first, *rest = file.read().splitlines() or [b""]
        if not (first or rest) or (first.startswith(b"MemoraDB remembers") and all(x.endswith(b"]") for x in rest)):
            file.truncate(0)
            file.write(text)


def start_background(store: str, event: bytes) -> None:
    """Start ``background``, detached from the client's pipes and process group."""
    import subprocess
    import tempfile
    from functools import partial

    with tempfile.TemporaryFile() as file:  # writing to a pipe would wait for the reader
        file.write(event)
        file.seek(0)
        command = [sys.executable, "-P", "-m", f"{__package__}.background", store]
        errors = None if os.environ.get("MEMORADB_HOOK_DEBUG") else subprocess.DEVNULL
        start = partial(subprocess.Popen, command, stdin=file, stdout=subprocess.DEVNULL, stderr=errors)
        if sys.platform == "win32":
            flags = subprocess.CREATE_NO_WINDOW | subprocess.CREATE_NEW_PROCESS_GROUP
            try:
                start(creationflags=flags | subprocess.CREATE_BREAKAWAY_FROM_JOB)
            except PermissionError:  # the client's job does not let processes leave
                start(creationflags=flags)
        else:
            start(start_new_session=True)
