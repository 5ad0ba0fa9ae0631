"""Measures how often a model is given an old value alone, after a change that the user only mentioned in a chat.

The cases are model-written, and are placed among real conversations with chatbots, which PrefEval took from
LMSYS-Chat-1M. ``changes_tuning.txt`` is for tuning; ``changes_held_back.txt`` is only measured.
"""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path
from statistics import fmean
from typing import Final, NamedTuple

import memoradb
from bench.memory.vectors import CachedModel, await_vectors
from bench.parts import read_from_clone
from memoradb.core.caller import Caller
from memoradb.memql.options import Options

from .pages import Table

READERS: Final = ("hook", "`context`", "recall")
_DAYS_AND_IDS: Final = re.compile(r"\b0[0-9a-z]{15}\b|\b\d{4}-\d\d-\d\d\b")
_RECALL: Final = """\
CALL memory.recall($prompt) YIELD content, in_reply_to, reply RETURN content, in_reply_to.content, reply.content"""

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


def fill(database: memoradb.Database, cases: Sequence[Case], others: Sequence[Chat]) -> None:
    """Store a chat a day. A third of the others precedes the old statements, the changes, and the remarks."""
    chats = [chat for stage in range(3) for chat in (*others[stage::3], *(case.chats[stage] for case in cases))]
    first = datetime.now(UTC) - timedelta(days=len(chats) + 1)
    for day, chat in enumerate(chats):
        messages = [
            {"role": ("user", "assistant")[n % 2], "content": text, "at": first + timedelta(days=day, minutes=n)}
            for n, text in enumerate(chat)
        ]
        database.memory.add(messages, session=f"chat-{day}")


def texts_for(database: memoradb.Database, prompt: str) -> list[str]:
    """Return what each of the ``READERS`` gives a model."""
    reminder = database.execute("CALL memory.remind($prompt) YIELD text", {"prompt": prompt}).value()
    recalled = database.execute(_RECALL, {"prompt": prompt}, options=Options(caller=Caller(is_model=True)))
    quotes = "\n".join(text for row in recalled.rows for text in row if text)
    return [str(reminder), database.memory.context(prompt).text, quotes]


def outcomes(database: memoradb.Database, cases: Sequence[Case]) -> Table:
    """Count for each reader the texts with only the old value, with the new one, and with neither."""
    rows: Table = []
    for reader, *texts in zip(READERS, *(texts_for(database, case.prompt) for case in cases), strict=True):
        said = [(case, _DAYS_AND_IDS.sub("", text)) for case, text in zip(cases, texts, strict=True)]
        new = sum(case.new in text for case, text in said)
        alone = sum(case.old in text and case.new not in text for case, text in said)
        rows.append([reader, alone, new, len(cases) - alone - new, round(fmean(map(len, texts)))])
    return rows


def table(prefeval_clone: str, english: CachedModel, file: str = "changes_held_back.txt") -> Table:
    """Measure the cases of a file, without an embedding model and with one."""
    rows: Table = [["Embedding model", "Text of", "Old value alone", "New value", "Neither", "Characters"]]
    cases = load_cases(file)
    for name, model in (("none", None), ("English", english)):
        with memoradb.open(None, embedder=model) as database:
            fill(database, cases, real_chats(prefeval_clone))
            if model:
                await_vectors(database)
            rows += [[name, *row] for row in outcomes(database, cases)]
    return rows
