"""What capturing a turn costs in all processes together, and how much it delays a reminder. Only on Linux."""

from __future__ import annotations

import ctypes
import json
import multiprocessing
import os
import random
import resource
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from statistics import median
from typing import Final
from uuid import uuid4

import memoradb
from bench.memory.run import sentences
from bench.parts import SOURCE, compile_source
from bench.report import Row
from memoradb.core.host.hook_folder import HookFolder
from memoradb.database import Database
from memoradb.server.hook import ENVIRONMENT, NOTHING_SAID, OPTIONS, STORE
from memoradb.server.hook.environment import capture_environment

from .knocking import delivered
from .latency import SCRIPT, start_ms

CALL_BYTES: Final = 4_000
"""The size of a tool's output."""
LONG_CALLS: Final = 250
"""The tool calls of a long turn, which then has over a megabyte."""
_PR_SET_CHILD_SUBREAPER: Final = 36
_MESSAGES: Final = "MATCH (m:Memory) RETURN count(*)"


class Session:
    """A session of Claude Code, whose transcript is beside the store that this process holds."""

    def __init__(self, database: Database) -> None:
        assert database.path is not None
        self._database = database
        self.store = database.path
        self._transcript = Path(database.path).with_name(f"{uuid4()}.jsonl")

    def write_turn(self, prompt: str, reply: str, calls: int = 0) -> bytes:
        """Add a turn to the transcript, and return the event of its end."""
        said: list[tuple[str, object]] = [("user", prompt)]
        for _ in range(calls):
            said.append(("assistant", [{"type": "tool_use", "name": "Bash", "input": {"command": "make"}}]))
            said.append(("user", [{"type": "tool_result", "content": "ok\n" * (CALL_BYTES // 4)}]))
        said.append(("assistant", [{"type": "text", "text": reply}]))
        with self._transcript.open("a", encoding="utf-8") as file:
            for role, content in said:
                record = {"type": role, "uuid": str(uuid4()), "timestamp": datetime.now(UTC).isoformat()}
                print(json.dumps(record | {"message": {"role": role, "content": content}}), file=file)
        event = {"hook_event_name": "Stop", "session_id": self._transcript.stem, "last_assistant_message": reply}
        paths = {"cwd": str(self._transcript.parent), "transcript_path": str(self._transcript)}
        return json.dumps(event | paths).encode()

    def capture_ms(self, prompt: str, reply: str, calls: int = 0) -> float:
        """End a turn through the real hook, and return the processor time of all processes until it is stored."""
        event, before = self.write_turn(prompt, reply, calls), self._database.execute(_MESSAGES).value()

        def capture() -> None:
            hook = ["memory", "hook", "--capture", "--client", "claude-code", "--data", self.store]
            start_ms(["-c", SCRIPT, *hook], event)
            await_captures(self.store)

        took_ms = processor_ms(capture)
        assert self._database.execute(_MESSAGES).value() == before + 2, "the turn was not captured"
        return took_ms


def await_captures(store: str) -> None:
    """Wait until the holder has captured what it has accepted."""
    folder = HookFolder(store)
    while folder.queued():
        time.sleep(0.005)


def processor_ms(work: Callable[[], object]) -> float:
    """Return the processor time of this process and of all that ``work`` starts, even detached, until they end."""

    def used_seconds() -> float:
        children = resource.getrusage(resource.RUSAGE_CHILDREN)
        return time.process_time() + children.ru_utime + children.ru_stime

    ctypes.CDLL(None).prctl(_PR_SET_CHILD_SUBREAPER, 1)  # this process becomes the parent of the detached ones
    before = used_seconds()
    work()
    with suppress(ChildProcessError):
        while True:
            os.wait()
    return 1e3 * (used_seconds() - before)


def rows(memories: int = 10_000, rounds: int = 20) -> Iterator[Row]:
    """Measure sessions in a store that this process holds."""
    compile_source(SOURCE)
    chance = random.Random(7)
    texts = sentences(chance, memories, 30)
    with tempfile.TemporaryDirectory() as folder, memoradb.open(Path(folder, "store")) as database:
        database.memory.store_all([{"content": text, "session": str(n // 50)} for n, text in enumerate(texts)])
        yield from _costs(database, chance, rounds)
        yield from _delays(database, chance, texts, rounds)


def _turn(chance: random.Random) -> tuple[str, str]:
    return sentences(chance, 1, 30)[0], " ".join(sentences(chance, 5, 30))


def _costs(database: Database, chance: random.Random, rounds: int) -> Iterator[Row]:
    times = defaultdict[str, list[float]](list)
    bare: list[float] = []
    for _ in range(rounds):
        session = Session(database)
        times["capture a session's first turn"].append(session.capture_ms(*_turn(chance)))
        times["capture a later turn"].append(session.capture_ms(*_turn(chance)))
        times[f"capture a later turn with {LONG_CALLS} tool calls"].append(
            session.capture_ms(*_turn(chance), LONG_CALLS)
        )
        bare.append(processor_ms(lambda: subprocess.run([sys.executable, "-c", "pass"], check=True)))
    for name, took in times.items():
        yield Row(f"{name}, CPU time of all processes", median(took), median(bare), "bare Python", "ms")


def _delays(database: Database, chance: random.Random, texts: list[str], rounds: int) -> Iterator[Row]:
    """Time only the holder's answer, since the start of the hook's process would hide most of a delay."""
    session = Session(database)
    session.capture_ms(*_turn(chance))
    # The client must not share the holder's GIL.
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as client:
        for name, calls in (("a capture", 0), (f"the capture of {LONG_CALLS} tool calls", LONG_CALLS)):
            times: list[tuple[float, float]] = []
            for _ in range(3 * rounds):
                prompt = f"Can you tell me about {' '.join(chance.sample(chance.choice(texts).split(), 8))}?"
                ended = session.write_turn(*_turn(chance), calls)
                times.append(client.submit(_reminders_ms, session.store, prompt, ended).result())
            alone, during = zip(*times, strict=True)
            yield Row(f"answer a prompt during {name}", median(during), median(alone), "without a capture", "ms")


def _reminders_ms(store: str, prompt: str, ended: bytes) -> tuple[float, float]:
    """Return how long the reminder for a prompt takes alone, and right after the end of another session's turn."""

    def briefed_session() -> str:
        id = str(uuid4())
        delivered(store, json.dumps({"hook_event_name": "SessionStart", "session_id": id}).encode())
        return id

    def reminder_ms(id: str) -> float:
        event = json.dumps({"hook_event_name": "UserPromptSubmit", "session_id": id, "prompt": prompt})
        started = time.perf_counter()
        delivered(store, event.encode())
        return 1e3 * (time.perf_counter() - started)

    warming, alone, during = briefed_session(), briefed_session(), briefed_session()
    reminder_ms(warming)
    alone_ms = reminder_ms(alone)
    options = (f"{STORE}={store}", f"{ENVIRONMENT}={capture_environment()}")
    reply = delivered(store, b"".join(OPTIONS + option.encode() for option in options) + OPTIONS * 2 + ended)
    assert reply and reply[1:2] == NOTHING_SAID, "the holder does not capture"
    during_ms = reminder_ms(during)
    await_captures(store)
    return alone_ms, during_ms
