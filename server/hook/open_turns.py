"""The turns of assistants that have begun, and how to tell that one has ended without an event.

A running turn must not be captured, since it may still go off the record. So a turn counts as broken off only if its
transcript says so, its client's process is gone, or nothing has happened for long. The hook's own process loads this,
so it imports little and parses no JSON.
"""

import os
import time
import zlib

from memoradb.core.host.hook_folder import CAPTURE_SECONDS, ENDED, OPEN, QUEUED, HookFolder

SILENT_SECONDS = 600
"""Time without a new record after which a turn counts as ended. Claude Code lets no command run longer."""
KEPT_SECONDS = 86_400
"""How long a turn that counted as ended is watched, in case it goes on."""
TAIL_BYTES = 1 << 16

_SHELLS = (b"sh", b"bash", b"dash", b"zsh", b"fish", b"pwsh")
_MESSAGES = (
    b'"role":"user"',
    b'"role":"assistant"',
    b'"type":"user',
    b'"type":"assistant.message"',
    b'"type":"gemini"',
)


class OpenTurn:
    """The note of a session's latest prompt. It has none of the user's words."""

    def __init__(self, note: str, session: str, url: str, transcript: str, process: str, marks: str) -> None:
        self.note, self.session, self.url, self.transcript = note, session, url, transcript
        self.process = process
        """The result of ``client_process``."""
        self.marks = marks
        """The client's ``break_marks``, separated by spaces."""
        self.read_size = ""
        """The transcript's size when the turn last counted as ended."""

    def write(self, folder: HookFolder, name: str) -> None:
        """Replace the session's file. A prompt waits for this, so it is not flushed to the disk."""
        fields = (self.note, self.session, self.url, self.transcript, self.process, self.marks, self.read_size)
        folder.write(name + OPEN, "\0".join(fields), is_durable=False)

    def is_named_in(self, event: bytes) -> bool:
        """Return whether an unparsed event is of this session."""
        return bool(self.session) and f'"{self.session}"'.encode() in event


def read_turn(folder: HookFolder, name: str) -> OpenTurn | None:
    """Return a session's open turn, unless its file is missing or damaged."""
    *fields, read_size = folder.read(name + OPEN).split("\0")
    try:
        turn = OpenTurn(*fields)
    except TypeError:
        return None
    turn.read_size = read_size
    return turn


def drop_turn(folder: HookFolder, event: bytes) -> None:
    """Stop watching the session of an unparsed event."""
    for name in folder.open_turns():
        if (turn := read_turn(folder, name)) and turn.is_named_in(event):
            folder.remove(name + OPEN)


def end_broken_turns(folder: HookFolder, url: str, event: bytes = b"") -> bool:
    """Note for capture the turns that have broken off or that a holder has left, and return whether there were any.

    The session of ``event`` is spared: it goes on, and its next turn may take the last one off the record.
    """
    has_ended = _end_abandoned(folder)
    for name in folder.open_turns():
        if (turn := read_turn(folder, name)) is None:
            folder.remove(name + OPEN)
        elif turn.url == url and not turn.is_named_in(event):
            has_ended |= _end_if_broken(folder, name, turn)
    return has_ended


def _end_abandoned(folder: HookFolder) -> bool:
    """Hand over the queued turns of a holder that has ended, or that is stuck. Return whether there were any."""
    has_ended = False
    for name in folder.queued():
        holder, _, note = folder.read(name).partition("\n")
        if holder == holder_id(folder) and folder.age(name) <= CAPTURE_SECONDS:
            continue
        if not note:  # it is damaged, or has just been captured
            folder.remove(name)
        elif folder.write(name.removesuffix(QUEUED) + ENDED, f"\n{note}"):
            folder.remove(name)
            has_ended = True
    return has_ended


def holder_id(folder: HookFolder) -> str:
    """Identify the present opening of a store. Its lock file has a secret that is new each time."""
    from memoradb.core.lock_file import read_holder  # most runs of the hook find no queued turn

    try:
        text = read_holder(os.path.join(folder.store, "lock")) or ""
    except OSError:
        text = ""
    return f"{zlib.crc32(text.encode()):08x}"


def _end_if_broken(folder: HookFolder, name: str, turn: OpenTurn) -> bool:
    now, silent_seconds, is_gone = time.time(), folder.age(name + OPEN), _is_gone(turn.process)
    try:
        status = os.stat(turn.transcript)
        size, silent_seconds = status.st_size, min(silent_seconds, abs(now - status.st_mtime))
    except OSError:
        size = 0
    if str(size) == turn.read_size:
        if is_gone or silent_seconds > KEPT_SECONDS:
            folder.remove(name + OPEN)
        return False
    if not (is_gone or silent_seconds > SILENT_SECONDS or _has_break_mark(turn, size)):
        return False
    if not folder.write(name + ENDED, f"\n{turn.note}\n{now}"):
        return False
    if (latest := read_turn(folder, name)) and latest.note == turn.note:  # else a further prompt has just come
        turn.read_size = str(size)
        turn.write(folder, name)
    return True


def _has_break_mark(turn: OpenTurn, size: int) -> bool:
    """Return whether a mark follows the last message. Quotes are escaped inside a text, so no output imitates one."""
    try:
        with open(turn.transcript, "rb") as file:
            file.seek(max(0, size - TAIL_BYTES))
            lines = file.read().replace(b" ", b"").splitlines()
    except OSError:
        return False
    marks = turn.marks.encode().split()
    for line in reversed(lines):
        if any(mark in line for mark in marks):
            return True
        if any(mark in line for mark in _MESSAGES):
            break
    return False


def client_process() -> str:
    """Identify the process that runs this hook, above any shell or launcher. Only Linux tells it cheaply."""
    pid = os.getppid()
    try:
        while True:
            with open(f"/proc/{pid}/cmdline", "rb") as file:
                is_launcher = b"memory hook" in file.read().replace(b"\0", b" ")
            program, _, parent, started = _status(pid)
            if not is_launcher and program not in _SHELLS:
                return f"{_namespace()} {pid} {started}"
            pid = parent
    except OSError:
        return ""


def _is_gone(process: str) -> bool:
    if not process:
        return False
    namespace, pid, noted_start = process.split()
    if namespace != _namespace():  # a container numbers its processes by itself
        return False
    try:
        _, state, _, started = _status(int(pid))
    except OSError:
        return True
    return state == b"Z" or started != int(noted_start)


def _namespace() -> str:
    return os.path.basename(os.path.realpath("/proc/self/ns/pid"))


def _status(pid: int) -> tuple[bytes, bytes, int, int]:
    """Return a process's name, state, parent and time of start."""
    with open(f"/proc/{pid}/stat", "rb") as file:
        name, _, rest = file.read().partition(b"(")[2].rpartition(b")")
    fields = rest.split()
    return name, fields[0], int(fields[1]), int(fields[19])
