"""Measures how much longer and slower reminders get with many corrected facts among a real team's sessions."""

from __future__ import annotations

import json
import random
import re
import shutil
import statistics
import tempfile
import time
from collections.abc import Sequence
from itertools import islice
from pathlib import Path
from typing import Final

import memoradb
from bench.against.reader import PROJECT, Reader
from bench.assistants.mixed import prompts_in
from bench.assistants.sessions import teams
from bench.memory.sessions import REPOSITORY, begin

from .pages import Table

PROMPTS, ROUNDS = 60, 2
COUNTS: Final = (200, 2_000)
_SENTENCE: Final = re.compile(r"\b[A-Z][^\n.:|?]{35,120}(?=[.:]\s|\n)")
_WORD: Final = re.compile(r"\b(?:\d+|[A-Za-z]{5,})\b")
_REPLIES: Final = "MATCH (m:Memory {speaker: 'assistant'}) RETURN m.content AS text ORDER BY text"


def facts_in(replies: Sequence[str]) -> list[tuple[str, str]]:
    """Return sentences in a random order, each with a version in which a word or number is another."""
    chance, text = random.Random(0), "\n".join(replies)
    words, facts = sorted(set(_WORD.findall(text))), list[tuple[str, str]]()
    for sentence in sorted(set(_SENTENCE.findall(text))):
        if own := _WORD.findall(sentence):
            facts.append((sentence, sentence.replace(chance.choice(own), chance.choice(words))))
    chance.shuffle(facts)
    return facts


def build(clone: str, root: Path) -> list[str]:
    """Write the stores ``plain-COUNT`` and ``corrected-COUNT``. Return the prompts of later sessions."""
    ((_, transcripts),) = teams(clone, None, root)
    earlier = len(transcripts) * 4 // 5
    with memoradb.open(root / "sessions", durability="relaxed") as database:
        for path in transcripts[:earlier]:
            Reader(database).capture(str(path))
        assert database.execute("MATCH (m:Memory) RETURN DISTINCT m.project").column("m.project") == [PROJECT]
        facts = facts_in(database.execute(_REPLIES).column("text"))
    assert len(facts) >= max(COUNTS), len(facts)
    for count in COUNTS:
        for name, version in (("corrected", 0), ("plain", 1)):
            folder = shutil.copytree(root / "sessions", root / f"{name}-{count}")
            with memoradb.open(folder, durability="relaxed") as database:
                items = [{"content": fact[version], "project": PROJECT} for fact in facts[:count]]
                stored = database.memory.store_all(items)
                for memory, (_, new) in zip(stored, facts if name == "corrected" else (), strict=False):
                    database.memory.update(memory.id, new)
    return list(islice(prompts_in(transcripts[earlier:]), PROMPTS))


def remind(database: memoradb.Database, prompt: str) -> tuple[str, float]:
    """Return a reminder that follows the briefing and an unrelated commit, and its processor time in milliseconds."""
    session = begin(database, REPOSITORY)
    database.execute("CREATE (:Unrelated)")
    began = time.thread_time()
    text = session.remind(prompt)
    return text, 1e3 * (time.thread_time() - began)


def compare(root: Path, count: int, prompts: Sequence[str]) -> Table:
    """Measure two stores in turns. Each prompt counts with its best round."""
    sizes, times = [[0] * len(prompts) for _ in range(2)], [[float("inf")] * len(prompts) for _ in range(2)]
    with memoradb.open(root / f"corrected-{count}") as corrected, memoradb.open(root / f"plain-{count}") as plain:
        for number, prompt in list(enumerate(prompts)) * ROUNDS:
            for side, database in enumerate((corrected, plain)):
                text, milliseconds = remind(database, prompt)
                sizes[side][number], times[side][number] = len(text.encode()), min(times[side][number], milliseconds)
    rows: Table = []
    for name, sides in (("mean length, bytes", sizes), ("mean CPU time, ms", times)):
        measured, reference = map(statistics.fmean, sides)
        rows.append([count, name, measured, reference, round(measured / reference, 2)])
    return rows


def table(clone: str, kept: str) -> Table:
    """Measure reminders with each number of corrections. The folder ``kept`` keeps the stores between runs."""
    rows: Table = [["Corrected facts", "A reminder's", "With corrections", "Without", "Ratio"]]
    with tempfile.TemporaryDirectory() as folder:
        root = Path(kept or folder, "corrections")
        if not (saved := root / "prompts.json").exists():
            saved.write_text(json.dumps(build(clone, root)))
        for count in COUNTS:
            rows += compare(root, count, json.loads(saved.read_text()))
    return rows
