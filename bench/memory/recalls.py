"""The table ``recalls`` of ``bench against``: each run asks a question that the store has not been asked yet.

Messages and questions are LoCoMo's, and for coding sessions those of ``bench years``. Vectors are sums of random word
vectors, so no time includes a model.
"""

from __future__ import annotations

import zlib
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import contextmanager
from functools import cache, partial
from itertools import count, cycle, islice
from pathlib import Path
from typing import Any, Final

import numpy as np

import memoradb
from bench.against.runner import Run, Stores, Workload
from bench.datasets import clone
from bench.years import stores as years

from .data import Conversation, locomo
from .vectors import await_vectors

DIMENSIONS: Final = 384
MESSAGES_A_COMMIT: Final = 2_000


@cache
def _word_vector(word: str) -> Any:
    return np.random.default_rng(zlib.crc32(word.encode())).normal(size=DIMENSIONS).astype(np.float32)


def word_sums(texts: Sequence[str]) -> list[Any]:
    """Embed texts without a model."""
    return [sum(map(_word_vector, text.lower().split()), _word_vector("")) for text in texts]


def messages_of(conversations: Sequence[Conversation]) -> Iterator[dict[str, Any]]:
    """Yield messages without end. Each pass has its own sessions, and texts that differ by trailing dots."""
    for repetition in count():
        for number, conversation in enumerate(conversations):
            for message in conversation.messages:
                text, session = message.text + "." * repetition, f"{repetition}-{number}-{message.session}"
                yield {"content": text, "speaker": message.speaker, "session": session, "at": message.at}


def _fill(messages: Iterator[dict[str, Any]], embedder: Any, folder: Path) -> None:
    with memoradb.open(folder, embedder=embedder) as database:
        while items := list(islice(messages, MESSAGES_A_COMMIT)):
            database.memory.store_all(items)
        if embedder:
            await_vectors(database)


@contextmanager
def _asking(
    opened: Callable[[], memoradb.Database], questions: Iterator[str], turns: Iterator[years.Turn] | None = None
) -> Generator[Run]:
    memory = opened().memory
    if turns is not None:
        sides = zip(("user", "assistant"), next(turns), strict=True)
        memory.store_all([{"content": text, "speaker": name, "session": "claude-code:new"} for name, text in sides])
    yield partial(memory.recall, next(questions))


def workload(stores: Stores, scale: float, **_: object) -> Workload:
    conversations, statements = locomo(clone("locomo")), {}
    questions = [question.text for conversation in conversations for question in conversation.questions]
    for size in (700, round(20_000 * scale)):
        for words, embedder in (("without", None), ("with", word_sums)):
            load = partial(_fill, islice(messages_of(conversations), size), embedder)
            opened = partial(stores.opened, f"recalls-{size}-{words}", load, embedder=embedder)
            statements[f"{size} messages {words} vectors"] = partial(_asking, opened, cycle(questions))
    for size in (700, round(150_000 * scale)):
        load = partial(years.fill, sessions=size // (2 * years.TURNS_A_SESSION), source=years.turns(clone("beam")))
        opened, turns = partial(stores.opened, f"recalls-{size}-coding", load), years.turns(clone("beam"))
        prompts = (turn.prompt.partition(" ")[2] for turn in turns)
        statements[f"{size} coding messages"] = partial(_asking, opened, prompts)
        statements[f"{size} coding messages after a turn"] = partial(_asking, opened, prompts, turns)
    # Every sample has the same number of runs, so that both versions get the same questions.
    return Workload(statements, short_ms=float("inf"), sample_runs_max=5, samples_a_round=10, compares_rows=False)
