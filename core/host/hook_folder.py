"""What the hook notes beside a store, so that a failure is known while the store cannot be written or opened.

    log, log.1             when the hook was late, and what failed
    faults/closed          why the store could not be opened
    faults/NAME.begun      a session whose capture is running, or was killed
    faults/NAME.failed     a session whose capture has failed
    faults/NAME.ended      a session whose turn has broken off or has lost its holder, and is about to be captured
    turns/NAME.open        a session whose turn has begun (see ``open_turns``)
    queue/ID.queued        an event that the holder is to capture; its first line identifies that holder
    captured               when a turn was last captured, in seconds since 1970
    starts                 when capture was turned on again or changed (see ``server.hook.starts``)
    NAME.token             the space that a token file leads to, and since when; never the token
    told                   the sessions that have heard of a failure
    tried                  its time is that of the last process that was started to mend one
    unstarted              a hook has waited longer for a new holder, which has not come up since
    spare                  room that is given up for a note on a full disk

A fault's first line is the error. No file has a user's words. The hook's own process loads this, so it imports little.
"""

import errno
import os
import time
import zlib

from .own_store import own_store

CLOSED, BEGUN, FAILED = "closed", ".begun", ".failed"
OPEN, ENDED, QUEUED = ".open", ".ended", ".queued"
CAPTURED_AT, STARTS, TOKEN = "captured", "starts", ".token"
UNSTARTED = "unstarted"
LATE = "late"
"""The line of the log for an event that got no answer in time."""
CAPTURE_SECONDS = 120
"""Time after which a capture that has begun counts as killed."""
LOG_BYTES_MAX = 32 << 10
SPARE_BYTES, NOTE_BYTES = 256 << 10, 4 << 10
PROBE_BYTES = 64 << 10
"""Room that a store needs for a few turns."""


class HookFolder:
    """The folder of one store. Nothing here raises an ``OSError``, since the disk may be the fault."""

    def __init__(self, store: str) -> None:
        self.store = store = os.path.realpath(store)
        is_beside = os.access(os.path.dirname(store), os.W_OK) or not os.path.exists(os.path.dirname(store))
        beside = store if is_beside else f"{own_store()}-{zlib.crc32(os.fsencode(store)):08x}"
        self._path = f"{beside}-hook"

    def path(self, name: str) -> str:
        """Return the path of a file."""
        if name.endswith(OPEN):
            return os.path.join(self._path, "turns", name)
        if name.endswith(QUEUED):
            return os.path.join(self._path, "queue", name)
        is_fault = name == CLOSED or name.endswith((BEGUN, FAILED, ENDED))
        return os.path.join(self._path, "faults", name) if is_fault else os.path.join(self._path, name)

    def faults(self) -> list[str]:
        """Return the names of the notes that tell of a failure."""
        return [name for name in self._list("faults") if not self._is_under_way(name)]

    def ended(self) -> list[str]:
        """Return the names of the notes of the turns that have just been found broken off."""
        return [name for name in self._list("faults") if name.endswith(ENDED) and self._is_under_way(name)]

    def open_turns(self) -> list[str]:
        """Return the names of the sessions whose turns have begun, without the suffix."""
        return [name.removesuffix(OPEN) for name in self._list("turns")]

    def queued(self) -> list[str]:
        """Return the names of the notes of the events that a holder has accepted, and has not captured yet."""
        return self._list("queue")

    def _is_under_way(self, name: str) -> bool:
        return name.endswith((BEGUN, ENDED)) and self.age(name) <= CAPTURE_SECONDS and not self.error(name)

    def _list(self, folder: str) -> list[str]:
        try:
            return os.listdir(os.path.join(self._path, folder))
        except OSError:
            return []

    def missed(self) -> list[str]:
        """Return the names of the notes of the sessions that wait to be captured, the oldest first."""
        return sorted((name for name in self.faults() if name != CLOSED), key=self.age, reverse=True)

    def age(self, name: str) -> float:
        """Return the seconds since a file was written, or 0 if there is none. The clock may have been set back."""
        try:
            return abs(time.time() - os.stat(self.path(name)).st_mtime)
        except OSError:
            return 0.0

    def is_store_read_only(self) -> bool:
        """Return whether the store, or the folder in which it would be made, refuses writes. So may this folder."""
        nearest = self.store
        while not os.path.exists(nearest) and nearest != os.path.dirname(nearest):
            nearest = os.path.dirname(nearest)
        return not os.access(nearest, os.W_OK)

    def has_store_changed(self) -> bool:
        """Return whether the store's identity file has changed since it could not be opened."""
        try:
            changed = os.stat(os.path.join(self.store, "memoradb.json")).st_ctime_ns
            return changed > os.stat(self.path(CLOSED)).st_mtime_ns
        except OSError:
            return True

    def read(self, name: str) -> str:
        """Return the text of a file, which is empty if there is none."""
        try:
            with open(self.path(name), encoding="utf-8", errors="replace") as file:
                return file.read()
        except OSError:
            return ""

    def error(self, name: str) -> str:
        """Return the error in a note."""
        return self.read(name).partition("\n")[0]

    def capture_problem(self) -> str | None:
        """Say how many sessions wait to be captured, and why the last one does."""
        if not (missed := self.missed()):
            return None
        count = "1 session waits" if len(missed) == 1 else f"{len(missed)} sessions wait"
        return f"{count} to be captured. The last try failed: {self.error(missed[-1]) or 'Its process did not end.'}"

    def write(self, name: str, text: str, is_durable: bool = True) -> bool:
        """Replace a file, and return whether that worked."""
        try:
            try:
                self._replace(name, text.encode(), is_durable)
            except OSError as error:
                if error.errno not in (errno.ENOSPC, errno.EDQUOT):
                    raise
                os.truncate(self.path("spare"), max(0, os.path.getsize(self.path("spare")) - 2 * NOTE_BYTES))
                self._replace(name, text.encode(), is_durable)
        except OSError:
            return False
        return True

    def _replace(self, name: str, data: bytes, is_durable: bool = True) -> None:
        from ..atomic_write import AtomicWrite  # most runs of the hook write nothing

        for folder in (self._path, os.path.dirname(self.path(name))):
            os.makedirs(folder, mode=0o700, exist_ok=True)
        temporary = self.path(f"new-{os.urandom(8).hex()}")  # beside the file, it would be listed as a note
        with AtomicWrite(self.path(name), sync=os.fsync if is_durable else None, temporary=temporary) as file:
            file.write(data)

    def remove(self, name: str) -> None:
        """Remove a file, if there is one."""
        try:
            os.remove(self.path(name))
        except OSError:
            return

    def keep_spare(self) -> None:
        """Take room for some notes, while the disk has it."""
        try:
            if not os.path.exists(self.path("spare")) or os.path.getsize(self.path("spare")) < SPARE_BYTES:
                self._replace("spare", os.urandom(SPARE_BYTES))  # a file system may compress zeros
        except OSError:
            return

    def log(self, line: str) -> None:
        """Add a line to the log. A full log replaces the one before it."""
        try:
            os.makedirs(self._path, mode=0o700, exist_ok=True)
            with open(self.path("log"), "a", encoding="utf-8") as file:
                file.write(f"{_timestamp(time.time())} {line}\n")
                is_full = file.tell() > LOG_BYTES_MAX
            if is_full:
                os.replace(self.path("log"), self.path("log.1"))
        except OSError:
            return

    def count_late(self, since: float) -> int:
        """Return how often the hook was late since a time in seconds, as far as the log goes back."""
        lines = (line.partition(" ") for line in (self.read("log.1") + self.read("log")).splitlines())
        return sum(what == LATE and when >= _timestamp(since) for when, _, what in lines)

    def write_problem(self) -> str | None:
        """Try a write in the store's directory, and say why it fails."""
        import tempfile

        try:
            with tempfile.TemporaryFile(dir=self.store, buffering=0) as file:
                for _ in range(2):  # on a full disk, a write may be short before the next one fails
                    file.write(os.urandom(PROBE_BYTES // 2))
                file.write(b"\n")
                os.fsync(file.fileno())
        except FileNotFoundError:
            return None
        except OSError as error:
            if error.errno in (errno.ENOSPC, errno.EDQUOT):
                return f"The disk of {self.store} is full. Free some room."
            return f"{self.store} cannot be written: {error.strerror}."
        return None


def _timestamp(seconds: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))
