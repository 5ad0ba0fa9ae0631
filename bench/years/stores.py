"""Stores as a laptop has them after years: captured turns of 40 projects, over 1,000 days.

The texts are BEAM's chats, cut to the size of turns. A large store needs each many times, so each turn gets a number.
"""

from __future__ import annotations

import random
import shutil
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime, timedelta
from itertools import count, cycle, islice
from pathlib import Path
from typing import Any, Final, NamedTuple

import memoradb
from bench.memory.data import beam

PROJECTS: Final = [f"example.org/team/app{number}" for number in range(40)]
"""The first has a quarter of a large store, and the others ever less."""
DAYS: Final = 1_000
PROMPT_CHARACTERS, REPLY_CHARACTERS = 120, 700
TURNS_A_SESSION, SESSIONS_A_COMMIT = 12, 25


class Turn(NamedTuple):
    prompt: str
    reply: str


def turns(beam_clone: str) -> Iterator[Turn]:
    """Yield different turns without end."""
    text = " ".join(message.text for chat in beam(beam_clone) for message in chat.messages)
    starts = range(0, len(text) - PROMPT_CHARACTERS - REPLY_CHARACTERS, PROMPT_CHARACTERS + REPLY_CHARACTERS)
    for number, start in zip(count(), cycle(starts)):
        middle = start + PROMPT_CHARACTERS
        yield Turn(f"{number}: {text[start:middle]}", f"{number}: {text[middle : middle + REPLY_CHARACTERS]}")


def build(folder: Path, sizes: Sequence[int], source: Iterator[Turn]) -> dict[int, Path]:
    """Return a store of about each size, in memories. Those that ``folder`` has already are kept."""
    stores = {size: folder / f"years-{size}" for size in sizes}
    for size, store in stores.items():
        if not store.exists():
            unfinished = store.with_suffix(".unfinished")
            shutil.rmtree(unfinished, ignore_errors=True)
            fill(unfinished, size // (2 * TURNS_A_SESSION), source)
            unfinished.rename(store)
    return stores


def fill(store: Path, sessions: int, source: Iterator[Turn]) -> None:
    chance, now = random.Random(1), datetime.now(UTC)
    weights = [1 / rank for rank in range(1, len(PROJECTS) + 1)]
    with memoradb.open(store) as database:
        items: list[dict[str, Any]] = []
        for session in range(1, sessions + 1):
            (project,) = chance.choices(PROJECTS, weights)
            shared = {"session": f"claude-code:{session}", "project": project}
            start = now - timedelta(days=chance.uniform(1, DAYS))
            for minute, turn in enumerate(islice(source, TURNS_A_SESSION)):
                at = start + timedelta(minutes=minute)
                items.append(shared | {"content": turn.prompt, "speaker": "user", "at": at})
                items.append(shared | {"content": turn.reply, "speaker": "assistant", "at": at})
            if session % SESSIONS_A_COMMIT == 0 or session == sessions:
                database.memory.store_all(items)
                items = []
