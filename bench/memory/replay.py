"""Checks that this checkout gives the same texts and results as another commit, for a change that should alter none.

    python -m bench memory replay COMMIT [--seeds 6] [--reads 350]

Each seed is a history of one store, with coding sessions, chats, notes, instruction files and commits. Writes,
corrections and erasures come between the reads. Odd seeds have vectors. Both runs have the same clock and ids.
"""

from __future__ import annotations

import argparse
import json
import os
import random
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any, Final

import memoradb
from bench.against.commits import source_of
from bench.datasets import clone
from bench.parts import ROOT
from memoradb.core.caller import Caller
from memoradb.core.clock import ManualClock
from memoradb.core.rng import SeededRandom
from memoradb.exchange.capturing import Capture
from memoradb.exchange.importing import import_source
from memoradb.exchange.transcripts import Message, Turn
from memoradb.memory.memory import Memory
from memoradb.memory.operations.remind import remind
from memoradb.storage.background.supervisor import Supervisor

from .data import locomo
from .vectors import word_sums

START: Final = datetime(2026, 3, 2, tzinfo=UTC)
THINGS: Final = "invoice export|upload retry|image resizer|cron backup|search index|login form|tax report".split("|")
TOOLS: Final = "redis postgres sqlite nginx celery pytest ruff docker".split()
FAULTS: Final = "rounds totals wrongly|times out at midnight|drops the last row|leaks file handles".split("|")
PROMPTS: Final = (
    "The {thing} {fault}. Why?",
    "Please make the {thing} use {tool}.",
    "No, do not use {tool} for the {thing}. Always use {other} there.",
    "Which port does the {thing} listen on?",
    "The {thing} fails:\nTraceback (most recent call last):\nValueError: {tool} {fault}",
    "What did we decide about the {thing} yesterday?",
    "What did we do last week?",
    "Where did we leave off?",
    "commit this",
)
REPLIES: Final = (
    "The {thing} {fault} because {tool} is set up twice. I will switch it to {other}.",
    "Done. The {thing} now uses {tool}, and listens on port {number}.",
    "I could rewrite the {thing} with {other}. Shall I?",
)
FACTS: Final = (
    ("The {thing} listens on port {number}", "fact"),
    ("Always run {tool} before changing the {thing}", "preference"),
    ("We chose {tool} over {other} for the {thing}, because it {fault}", "decision"),
    ("ValueError: {tool} {fault} is fixed by restarting the {thing}", "fact"),
    ("The review of the {thing} is tomorrow", "intention"),
)
_MODEL: Final = memoradb.Options(caller=Caller(is_model=True))


class Words(random.Random):
    def of(self, template: str) -> str:
        tool, other = self.sample(TOOLS, 2)
        thing, fault, number = self.choice(THINGS), self.choice(FAULTS), self.randrange(1_000, 9_999)
        return template.format(thing=thing, tool=tool, other=other, fault=fault, number=number)


def write_files(folder: Path) -> None:
    """Make a repository with commits and an instruction file, and a folder of notes."""
    words, repository, notes = Words(0), folder / "shop", folder / "notes"
    notes.mkdir()
    subprocess.run(["git", "init", "-q", "-b", "main", repository], check=True)
    rules = "".join(f"- {words.of(FACTS[1][0])}\n" for _ in range(9))
    (repository / "AGENTS.md").write_text(f"# Rules\n\nBefore a release:\n\n{rules}", "utf-8")
    for number in range(12):
        message = words.of("Use {tool} in the {thing}\n\nIt {fault} under load, so {other} had to go for good.")
        when = (START - timedelta(days=30 - number)).isoformat()
        git = ["git", "-C", repository, "-c", "user.name=Ada", "-c", "user.email=ada@example.org"]
        dates = os.environ | {"GIT_AUTHOR_DATE": when, "GIT_COMMITTER_DATE": when}
        subprocess.run([*git, "commit", "-q", "--allow-empty", "-m", message], check=True, env=dates)
    for thing in THINGS[:4]:
        lists = [f"## {title}\n\n" + "".join(f"- {words.of(FACTS[2][0])}\n" for _ in range(7)) for title in TOOLS[:3]]
        (notes / f"{thing}.md").write_text(f"# Notes on the {thing}\n\n" + "\n".join(lists), "utf-8")


class History:
    """Writes to one store and reads from it, as a seed decides."""

    def __init__(self, seed: int, folder: Path) -> None:
        self._words, self._folder, self._numbers = Words(seed), folder, count()
        self._project = str(folder / "shop")
        self._clock = ManualClock(int(START.timestamp()) * 10**9)
        embedder = word_sums if seed % 2 else None
        self._db = memoradb.open(None, clock=self._clock, random=SeededRandom(seed), embedder=embedder)
        conversations = locomo(clone("locomo"))
        self._chat = conversations[seed % len(conversations)]
        self._stored: list[str] = []

    def reads(self, number: int) -> Iterator[tuple[str, str]]:
        """Yield each read with its answer."""
        words, said = self._words, self._chat.messages[: self._words.choice((150, 600))]
        chat = [{"content": one.text, "speaker": one.speaker, "session": one.session, "at": one.at} for one in said]
        self._db.memory.store_all(chat)
        import_source(self._db, self._folder / "shop" / ".git")
        import_source(self._db, self._folder / "shop" / "AGENTS.md", project=self._project)
        import_source(self._db, self._folder / "notes", project=words.choice((None, self._project)))
        for _ in range(words.choice((15, 120))):
            self._write()
        for _ in range(number):
            if words.random() < 0.3:
                self._write()
            yield self._read()

    def _write(self) -> None:
        writes = (self._capture, self._capture, self._add, self._store, self._store, self._store, self._change)
        self._clock.advance(self._words.choice((60, 3_600, 40_000)) * 10**9)
        self._words.choice(writes)()
        self._clock.advance(10**10)
        while self._db.storage.supervisor.run_due():
            pass

    def _dialogue(self) -> Iterator[tuple[str, str]]:
        for _ in range(self._words.randint(1, 4)):
            yield self._words.of(self._words.choice(PROMPTS)), self._words.of(self._words.choice(REPLIES))

    def _capture(self) -> None:
        turns, now = [], datetime.fromtimestamp(self._clock.now_ns() // 10**9 - 30, UTC)
        for place, (prompt, reply) in enumerate(self._dialogue()):
            turns.append(turn := Turn(str(next(self._numbers)), folder=self._project, branch="main"))
            turn.add(Message("user", prompt, now + timedelta(seconds=2 * place)))
            turn.add(Message("assistant", reply, now + timedelta(seconds=2 * place + 1)))
        Capture(self._db, f"session-{next(self._numbers)}", is_here=False).store(turns)

    def _add(self) -> None:
        roles = ("user", "assistant")
        said = [{"role": role, "content": turn[side]} for turn in self._dialogue() for side, role in enumerate(roles)]
        self._db.memory.add(said, session=f"chat-{next(self._numbers)}", space=self._words.choice((None, "ada")))

    def _store(self) -> None:
        words = self._words
        text, type = words.choice(FACTS)
        place = words.choice(({}, {"project": self._project}, {"project": self._project}, {"space": "ada"}))
        importance = words.choice(("high", "medium", "medium"))
        self._stored.append(self._db.memory.store(words.of(text), type=type, importance=importance, **place).id)

    def _change(self) -> None:
        words, memory = self._words, self._db.memory
        changes: list[Callable[[str], object]] = [
            lambda id: memory.update(id, words.of(FACTS[0][0]), mode=words.choice(("correct", "changed"))),
            lambda id: memory.forget(id, words.choice(("retract", "archive", "hide"))),
            memory.pin,
            memory.erase,
        ]
        if self._stored:
            words.choice(changes)(self._stored.pop(words.randrange(len(self._stored))))

    def _read(self) -> tuple[str, str]:
        words = self._words
        text = words.of(words.choice(PROMPTS)) if words.random() < 0.75 else words.choice(self._chat.questions).text
        here = words.choice(({"current_project": self._project, "branch": "main"},) * 3 + ({}, {"space": "ada"}))
        session = words.choice((None, f"asking-{next(self._numbers) // 6}"))
        budget = words.choice((1, 20, 60, 200, 500, 500, 2_000))
        name, inputs = words.choice(
            (
                ("context", {"task": text, "words": budget, "recent": words.random() < 0.2}),
                ("context", {"task": text}),
                ("recall", {"question": text}),
                ("remind", {"prompt": text, "session": session, "brief": words.random() < 0.2}),
                ("remind", {"prompt": text, "session": session}),
                ("remind", {"prompt": "", "command": words.of("{tool} run"), "output": text, "session": session}),
                ("briefing", {"budget": 4 * budget, "session": session, "agent": words.choice((None, None, "a"))}),
            )
        )
        caller = words.choice(("program", "program", "model", "model", "ada", "serializable", "snapshot", "writer"))
        inputs |= {"space": "ada"} if caller == "ada" else here
        return f"{name} by {caller}: {inputs}", repr(self._answer(caller, name, inputs))

    def _answer(self, caller: str, name: str, inputs: dict[str, Any]) -> object:
        def ask(memory: Memory) -> object:
            return memory.run(remind, inputs) if name == "remind" else getattr(memory, name)(**inputs)

        if caller in ("program", "ada"):
            return ask((self._db.restricted("ada") if caller == "ada" else self._db).memory)
        if caller == "model":
            return ask(Memory(partial(self._db.execute, options=_MODEL)))
        transaction = self._db.begin(isolation="snapshot" if caller == "snapshot" else "serializable")
        try:
            if caller == "writer":
                transaction.memory.store(self._words.of(FACTS[0][0]))
            return ask(transaction.memory)
        finally:
            transaction.rollback()


def _answers(source: Path, folder: str, seed: int, reads: int) -> list[list[str]]:
    command = [
        sys.executable,
        "-m",
        "bench",
        "memory",
        "replay",
        "",
        "--play",
        folder,
        str(seed),
        "--reads",
        str(reads),
    ]
    environment = os.environ | {"PYTHONPATH": f"{source}{os.pathsep}{ROOT}", "PYTHONHASHSEED": "0"}
    return json.loads(subprocess.check_output(command, env=environment))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit")
    parser.add_argument("--seeds", type=int, default=6)
    parser.add_argument("--reads", type=int, default=350, help="the reads of each seed")
    parser.add_argument("--play", nargs=2, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.play:
        Supervisor.uses_threads = False
        return print(json.dumps(list(History(int(options.play[1]), Path(options.play[0])).reads(options.reads))))
    counts = Counter[str]()
    with tempfile.TemporaryDirectory() as folder:
        write_files(Path(folder))
        for seed in range(options.seeds):
            sources = source_of(options.commit), ROOT / "src"
            theirs, ours = (_answers(source, folder, seed, options.reads) for source in sources)
            for (read, expected), (_, found) in zip(theirs, ours, strict=True):
                counts["the same" if found == expected else "different"] += 1
                if found != expected:
                    print(f"Seed {seed}, {read}\n  {options.commit}: {expected}\n  checkout: {found}")
    print(", ".join(f"{number:,} reads are {what}" for what, number in counts.items()))
    sys.exit(counts["different"] > 0)
