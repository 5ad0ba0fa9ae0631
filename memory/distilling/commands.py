"""Run the programs of one request to a model: without a shell, in a folder that is then removed."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import IO, Final, NamedTuple

from memoradb.core.clock import monotonic
from memoradb.core.host import model_marks
from memoradb.core.text.text_files import decode_leniently

from ..text.secrets import without_secrets
from .failures import NoAnswer, Unavailable

OUTPUT_BYTES_MAX: Final = 1 << 24
"""Codex's list of its models, with all their instructions, is much longer than any answer."""


class Ended(NamedTuple):
    """What a program has left."""

    status: int
    output: str
    complaint: str
    """The end of what it said about a failure, on one line and without secrets."""


class Runner:
    """Runs programs in a folder. ``check`` may raise an error to end one early."""

    def __init__(self, folder: str, check: Callable[[], object], timeout_seconds: float) -> None:
        self.folder, self._check, self._timeout_seconds = folder, check, timeout_seconds
        self.environment = os.environ | {model_marks.VARIABLE: "1", "PWD": folder}

    def run(self, command: Sequence[str], given: str = "", **variables: str) -> Ended:
        """Run a program to its end, with a text as its input and further variables, or raise ``NoAnswer``."""
        with tempfile.TemporaryFile() as errors:
            status, printed = self._run(command, given.encode(), self.environment | variables, errors)
            errors.seek(max(0, errors.seek(0, os.SEEK_END) - 2_000))
            said = errors.read().decode(errors="replace").strip()
        output = decode_leniently(printed)
        complaint = without_secrets(said or output[-2_000:])[0] if status else ""
        return Ended(status, output, " ".join(complaint.split()))

    def _run(
        self, command: Sequence[str], given: bytes, environment: dict[str, str], errors: IO[bytes]
    ) -> tuple[int, bytes]:
        name, *arguments = command
        try:
            process = subprocess.Popen(
                [shutil.which(name) or name, *arguments],  # Windows finds a .cmd only so
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=errors,
                cwd=self.folder,
                env=environment,
                start_new_session=True,
                creationflags=getattr(subprocess, "CREATE_NO_WINDOW", 0),
            )
        except OSError as error:
            raise Unavailable(f"`{name}` cannot be started: {error.strerror}.") from None
        output = bytearray()
        reader = threading.Thread(target=_read, args=(process.stdout, output), daemon=True)
        reader.start()
        threading.Thread(target=_write, args=(process.stdin, given), daemon=True).start()
        try:
            deadline = monotonic() + self._timeout_seconds
            while process.poll() is None:
                self._check()
                if monotonic() > deadline or len(output) > OUTPUT_BYTES_MAX:
                    raise NoAnswer(f"`{name}` does not finish its answer.")
                with suppress(subprocess.TimeoutExpired):
                    process.wait(0.2)
            reader.join(2)  # a process that it has started may keep the pipe open
        except BaseException:
            if sys.platform != "win32":
                with suppress(OSError):
                    os.killpg(process.pid, signal.SIGKILL)
            process.kill()
            process.wait()
            raise
        return process.returncode, bytes(output)


def _write(pipe: IO[bytes], data: bytes) -> None:
    with suppress(OSError), pipe:  # the program need not read it all
        pipe.write(data)


def _read(pipe: IO[bytes], output: bytearray) -> None:
    with pipe:
        while len(output) <= OUTPUT_BYTES_MAX and (piece := os.read(pipe.fileno(), 1 << 16)):
            output += piece
