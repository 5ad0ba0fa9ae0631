"""Builds full-text indexes of several kinds of text, and searches one, beside another commit.

make bench-against COMMIT=main ONLY=texts
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import contextmanager
from functools import cache, partial
from itertools import count
from pathlib import Path
from typing import Final

import numpy as np

import memoradb
from bench.against.runner import Run, Stores, Workload

PASSAGES, PASSAGE_WORDS, VOCABULARY = 9_000, 80, 50_000
SINGLE_ROWS: Final = 500

_INDEX: Final = "CREATE FULLTEXT INDEX words FOR (n:Text) ON EACH [n.text]"
_SEARCH: Final = "MATCH (n:Text) SEARCH n IN (FULLTEXT INDEX words FOR $word LIMIT 10) SCORE AS s RETURN id(n), s"


@cache
def _words() -> list[str]:
    letters = np.random.default_rng(1).choice(list("aabcdeeefghiiklmnoprsttuv"), (VOCABULARY, 10))
    return ["".join(row[: 2 + number.bit_length() // 2]) for number, row in enumerate(letters.tolist())]


@cache
def prose(passages: int) -> list[str]:
    """Return passages whose words follow Zipf's law, in sentences with capitals and commas."""
    shares = 1 / np.arange(1, VOCABULARY + 1)
    chosen = np.random.default_rng(2).choice(VOCABULARY, (passages, 5, PASSAGE_WORDS // 5), p=shares / shares.sum())

    def sentence(numbers: list[int]) -> str:
        words = [_words()[number] for number in numbers]
        return f"{' '.join(words[:7])}, {' '.join(words[7:])}.".capitalize()

    return [" ".join(map(sentence, passage)) for passage in chosen.tolist()]


def _identifiers(rows: int, seed: int) -> list[str]:
    numbers = np.random.default_rng(seed).integers(0, 1 << 48, (rows, 3))
    return [f"{a:012x} req_{b:x} {c}" for a, b, c in numbers.tolist()]


def _chinese(rows: int) -> list[str]:
    codes = 0x4E00 + (3_000 * np.random.default_rng(3).random((rows, 8, 12)) ** 3).astype(np.int64)
    return ["\uff0c".join("".join(map(chr, clause)) for clause in text) + "\u3002" for text in codes.tolist()]


def workload(stores: Stores, scale: float) -> Workload:
    """Return the statements, for ``bench against``."""
    rows, seeds = max(10, round(PASSAGES * scale)), count()

    @contextmanager
    def building(texts: Callable[[], list[str]], options: str = "") -> Generator[Run]:
        with memoradb.open(None) as db:
            db.import_nodes("Text", {"text": texts()})
            yield lambda: db.execute(f"{_INDEX} {options}").rows

    @contextmanager
    def inserting() -> Generator[Run]:
        texts = prose(rows)[:SINGLE_ROWS]
        with memoradb.open(None) as db:
            db.execute(_INDEX)
            yield lambda: [row for text in texts for row in db.execute("CREATE (:Text {text: $t})", {"t": text})]

    def build(folder: Path) -> None:
        with memoradb.open(folder, durability="relaxed") as db:
            db.import_nodes("Text", {"text": prose(rows)})
            db.execute(_INDEX)

    @contextmanager
    def searching() -> Generator[Run]:
        db, words = stores.opened(f"texts-{scale:g}", build), _words()[500:550]
        yield lambda: [row for word in words for row in db.execute(_SEARCH, {"word": word})]

    as_memories = "OPTIONS {analyzer: 'conversation', passages: true}"
    statements = {
        "build, passages of prose": partial(building, partial(prose, rows)),
        "build, the same as memories are indexed": partial(building, partial(prose, rows), as_memories),
        "build, identifiers that never repeat": partial(building, lambda: _identifiers(rows, next(seeds))),
        "build, Chinese": partial(building, partial(_chinese, rows // 3)),
        "build, single rows": inserting,
        "a hot SEARCH for one word, 50 times": searching,
    }
    return Workload(statements)
