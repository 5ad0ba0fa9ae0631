"""Measures how often a model is given an old value alone, after a change that the user only mentioned in a chat.

The cases are model-written. At home, they are placed among real conversations with chatbots, which PrefEval took from
LMSYS-Chat-1M. In a repository, the old statement is a stored memory, which the briefing may give.
``changes_tuning.txt`` is for tuning; ``changes_held_back.txt`` is only measured.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from pathlib import Path
from statistics import fmean
from typing import Final, NamedTuple

import memoradb
from bench.memory.sessions import CHAT_WAYS, HOME, OPENING, PROMPTS, REPOSITORY, Place, Session, capture, daily, told
from bench.memory.vectors import CachedModel, await_vectors
from bench.parts import read_from_clone
from memoradb.core.caller import Caller
from memoradb.memql.options import Options

from .pages import Table

CASES_A_REPOSITORY: Final = 10
"""Few enough for the briefing to have every old statement."""
_DAYS_AND_IDS: Final = re.compile(r"\b0[0-9a-z]{15}\b|\b\d{4}-\d\d-\d\d\b")
_RECALL: Final = """\
CALL memory.recall($prompt) YIELD content, in_reply_to, reply, later_words
UNWIND [content, in_reply_to.content, reply.content] + [one IN coalesce(later_words, []) | one.content] AS text
RETURN text"""

Chat = Sequence[str]
"""The messages of the user and the assistant in turns."""


class Case(NamedTuple):
    chats: tuple[Chat, Chat, Chat]
    """The old statement, the change, and a later remark that changes nothing."""
    prompt: str
    old: str
    new: str


def load_cases(name: str) -> list[Case]:
    lines = Path(__file__).with_name(name).read_text("utf-8").splitlines()
    rows = (line.split("|") for line in lines if line and not line.startswith("#"))
    return [Case((row[:2], row[2:4], row[4:6]), *row[6:]) for row in rows]


def real_chats(prefeval_clone: str) -> list[Chat]:
    chats = json.loads(read_from_clone(prefeval_clone, "benchmark_dataset/filtered_inter_turns.json"))
    return [[message["content"] for message in chat["conversation"]] for chat in chats]


def _hook_texts(database: memoradb.Database, place: Place, prompt: str) -> dict[str, str]:
    return {f"session, {name} prompt": told(database, place, prompt, is_later) for name, is_later in PROMPTS.items()}


def _recalled(database: memoradb.Database, prompt: str) -> str:
    recalled = database.execute(_RECALL, {"prompt": prompt}, options=Options(caller=Caller(is_model=True)))
    return "\n".join(text for row in recalled.rows for text in row if text)


def at_home(
    cases: Sequence[Case], others: Sequence[Chat], way: str, model: CachedModel | None
) -> Iterator[dict[str, str]]:
    """Yield the texts for each case, by reader. A third of the other chats precedes each stage of the cases."""
    chats: list[Chat] = []
    for stage in range(3):
        chats += others[stage::3]
        chats += [case.chats[stage] for case in cases]
    with memoradb.open(None, embedder=model) as database:
        for chat, start in zip(chats, daily(len(chats)), strict=True):
            CHAT_WAYS[way](database, HOME, chat, start)
        if model:
            await_vectors(database)
        for case in cases:
            texts = _hook_texts(database, HOME, case.prompt)
            texts["`context`"] = database.memory.context(case.prompt).text
            texts["recall"] = _recalled(database, case.prompt)
            yield texts


def in_repositories(cases: Sequence[Case], model: CachedModel | None) -> Iterator[dict[str, str]]:
    """Yield the texts for each case, by reader. The old statement is stored, and the later chats are captured."""
    for first in range(0, len(cases), CASES_A_REPOSITORY):
        group = cases[first : first + CASES_A_REPOSITORY]
        starts = iter(daily(3 * len(group)))
        with memoradb.open(None, embedder=model) as database:
            for case in group:
                statement, _ = case.chats[0]
                database.memory.store(statement, project=REPOSITORY.project, at=next(starts))
            for stage in (1, 2):
                for case in group:
                    capture(database, REPOSITORY, case.chats[stage], next(starts))
            if model:
                await_vectors(database)
            for case in group:
                unbriefed = Session(database, REPOSITORY).remind(case.prompt)
                yield {"reminder without a briefing": unbriefed} | _hook_texts(database, REPOSITORY, case.prompt)


def outcomes(cases: Sequence[Case], texts: Iterator[dict[str, str]]) -> Table:
    """Count for each reader the texts with only the old value, with the new one, and with neither."""
    by_reader = defaultdict[str, list[str]](list)
    for of_case in texts:
        for reader, text in of_case.items():
            by_reader[reader].append(text)
    rows: Table = []
    for reader, given in by_reader.items():
        said = [(case, _DAYS_AND_IDS.sub("", text)) for case, text in zip(cases, given, strict=True)]
        new = sum(case.new in text for case, text in said)
        alone = sum(case.old in text and case.new not in text for case, text in said)
        rows.append([reader, alone, new, len(cases) - alone - new, round(fmean(map(len, given)))])
    return rows


def table(prefeval_clone: str, english: CachedModel, file: str = "changes_held_back.txt") -> Table:
    """Measure the cases of a file, without an embedding model and with one."""
    rows: Table = [["Embedding model", "Chats", "Text of", "Old value alone", "New value", "Neither", "Characters"]]
    cases = load_cases(file)
    others = real_chats(prefeval_clone)
    english([OPENING, *(case.prompt for case in cases)])  # a search goes by words alone if its vector comes late
    for name, model in (("none", None), ("English", english)):
        settings = {f"{way} at home": at_home(cases, others, way, model) for way in CHAT_WAYS}
        settings["captured in a repository"] = in_repositories(cases, model)
        for setting, texts in settings.items():
            rows += [[name, setting, *row] for row in outcomes(cases, texts)]
    return rows
