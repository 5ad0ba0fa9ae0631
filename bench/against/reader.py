"""The process in which one version of MemoraDB answers the requests of ``reading``. It must run with release 0.4.0."""

from __future__ import annotations

import json
import sys
import time
from pathlib import Path
from typing import Any, Final

from msgspec.structs import replace

import memoradb
from bench.memory.sessions import REPOSITORY, Session
from bench.parts import part
from memoradb.exchange.capturing import Capture
from memoradb.exchange.transcripts import read_turns

PROJECT: Final = str(REPOSITORY.project)


class Reader:
    """Each method is a request."""

    def __init__(self, database: memoradb.Database) -> None:
        self._database = database
        self._session = Session(database, REPOSITORY)

    def store(self, items: list[dict[str, Any]]) -> None:
        self._database.memory.store_all(items)

    def capture(self, transcript: str, turns: int | None = None) -> None:
        # Each author's own folder would become a project, and reminders for PROJECT would search none of them.
        moved = [replace(turn, folder=PROJECT) for turn in read_turns(transcript)]
        Capture(self._database, Path(transcript).stem, PROJECT).store(moved[:turns])

    def recall(self, question: str) -> object:
        return self._database.memory.recall(question)

    def briefing(self) -> object:
        """Begin a new session."""
        self._session = Session(self._database, REPOSITORY)
        return self._session.brief()

    def reminder(self, prompt: str) -> object:
        """Send a prompt in the latest session."""
        return self._session.remind(prompt)


@part
def answer_requests(folder: str) -> None:
    """Answer each line of the standard input with the processor time in milliseconds, and the result."""
    with memoradb.open(folder, durability="relaxed") as database:
        reader = Reader(database)
        for name, *arguments in map(json.loads, sys.stdin):
            began = time.thread_time()
            result = getattr(reader, name)(*arguments)
            print(json.dumps([1e3 * (time.thread_time() - began), str(result)]), flush=True)
