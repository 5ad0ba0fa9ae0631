"""Measures whether a text has all the evidence for a list, a document, a sum or advice, after a week of chats.

The data are the weekly part of Memora (``geniesinc/Memora``, Apache 2.0): synthetic chats of ten users, full of small
talk. MemoraDB was tuned on the first four, so only the other six are measured.
"""

from __future__ import annotations

import json
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from datetime import UTC, datetime, timedelta
from itertools import accumulate, groupby
from pathlib import Path
from statistics import fmean
from typing import Any, Final, NamedTuple

import numpy as np

import memoradb
from bench.memory.data import Message
from bench.memory.run import PlainBM25
from bench.memory.vectors import CachedModel, await_vectors
from memoradb.core.clock import ManualClock

from .pages import Table

KINDS: Final = ("list", "document", "sum", "advice")
TUNED_USERS: Final = 4
BUDGETS: Final = (500, 1_000)
NGRAM_WORDS, SHARE_MIN = 4, 0.8
"""A text has a message if it has this share of the message's n-grams."""


class Question(NamedTuple):
    text: str
    kind: str
    evidence: list[list[str]]
    """For each piece of evidence, the messages of which the text must have one."""


class User(NamedTuple):
    messages: list[Message]
    questions: list[Question]


def load(clone: str) -> Iterator[User]:
    """Yield the users that are measured."""
    folders = sorted(path for path in Path(clone, "data", "weekly").iterdir() if path.is_dir())
    for folder in folders[TUNED_USERS:]:
        sessions = [json.loads(path.read_bytes()) for path in sorted(folder.glob("conversations/*.json"))]
        tasks = json.loads(next(folder.glob("eval*.json")).read_bytes())["questions"]
        by_id = {session["session_id"]: session for session in sessions}
        questions = (_question(task, one, by_id) for task, some in tasks.items() for one in some)
        yield User(list(_messages(sessions)), [question for question in questions if question.evidence])


def _messages(sessions: list[dict[str, Any]]) -> Iterator[Message]:
    """Spread the sessions of each day over twelve hours, since the data set dates only days."""
    per_day, seen = Counter(session["date"] for session in sessions), Counter[str]()
    for session in sessions:
        day = session["date"]
        start = datetime.fromisoformat(day).replace(tzinfo=UTC) + timedelta(hours=1 + 12 * seen[day] / per_day[day])
        seen[day] += 1
        for number, message in enumerate(session["conversation"]):
            if text := message["message"].strip():
                role, name = "user" if message["speaker"].startswith("user") else "assistant", session["session_id"]
                yield Message(f"{name}/{number}", text, role, str(name), start + timedelta(seconds=5 * number))


def _question(task: str, question: dict[str, Any], sessions: dict[int, dict[str, Any]]) -> Question:
    kind = "sum" if task == "reasoning" else "advice"
    if question["question_id"].startswith(("activity_todo", "activity_cal")):
        kind = "list"
    elif question["question_id"].startswith("content"):
        kind = "document"
    evidence: list[list[str]] = []
    for number in sorted(set(_cited(question["memory_evidence"]))):
        turns = sessions[number]["conversation"]
        marked = [turn["message"] for turn in turns if turn["share_memory"] and turn["speaker"].startswith("user")]
        if kind == "document":
            evidence += ([text] for text in marked)
        elif marked:
            evidence.append([marked[0], max(marked, key=len)])
    return Question(question["question"], kind, evidence)


def _cited(value: object) -> Iterator[int]:
    """Yield the sessions that a question's evidence names, at any depth."""
    if isinstance(value, list):
        for item in value:
            yield from _cited(item)
    elif isinstance(value, dict):
        for key, item in value.items():
            if key == "session_id":
                yield item
            elif key == "session_history":
                yield from (number for number in item or () if isinstance(number, int))
            else:
                yield from _cited(item)


def _words(text: str) -> list[str]:
    return re.findall(r"\w+", text.replace("\\n", " ").lower())


def share_in(text: str, question: Question) -> float:
    """Return the share of a question's evidence that a text has."""
    plain = " ".join(_words(text))

    def has(message: str) -> bool:
        words = _words(message)
        starts = range(max(1, len(words) - NGRAM_WORDS + 1))
        return fmean(" ".join(words[start : start + NGRAM_WORDS]) in plain for start in starts) >= SHARE_MIN

    return fmean(any(map(has, messages)) for messages in question.evidence)


def _first(texts: Iterable[str], words: int) -> str:
    """Join the first texts that fit a budget. Each costs a further word, as a speaker's name would."""
    texts = list(texts)
    sizes = accumulate(len(text.split()) + 1 for text in texts)
    return "\n".join(text for text, size in zip(texts, sizes, strict=True) if size <= words)


def _baselines(user: User, model: CachedModel) -> dict[tuple[str, str], Callable[[str], Iterable[str]]]:
    """Return two rankings of the user's own messages, by their names and embedding models."""
    own = [message for message in user.messages if message.speaker == "user"]
    texts, bm25 = {message.id: message.text for message in own}, PlainBM25(own)
    vectors = np.array(model([message.text for message in own]))
    return {
        ("BM25", "none"): lambda question: (texts[id] for id, _ in bm25.find(question, len(own))),
        ("vectors", "English"): lambda question: (own[n].text for n in (-vectors @ model([question])[0]).argsort()),
    }


def _contexts(user: User, model: CachedModel | None) -> Iterator[tuple[int, Question, str]]:
    """Yield the text of ``context`` for each budget and question, an hour after the week's last chat."""
    last = user.messages[-1].at
    assert last is not None
    with memoradb.open(clock=ManualClock(int(last.timestamp() + 3_600) * 10**9), embedder=model) as database:
        for session, messages in groupby(user.messages, lambda message: message.session):
            said = [{"role": message.speaker, "content": message.text, "at": message.at} for message in messages]
            database.memory.add(said, session=f"s{session}")
        if model:
            await_vectors(database)
        for words in BUDGETS:
            for question in user.questions:
                yield words, question, database.memory.context(question.text, words=words).text


def table(clone: str, english: CachedModel) -> Table:
    """Measure ``context`` beside BM25 and plain vectors."""
    results = defaultdict[tuple[int, str, str], list[tuple[str, float, str]]](list)
    for user in load(clone):
        for (system, model_name), ranked in _baselines(user, english).items():
            for question in user.questions:
                texts = list(ranked(question.text))
                for words in BUDGETS:
                    results[words, model_name, system].append(
                        (question.kind, share_in(_first(texts, words), question), "")
                    )
        for model_name, model in ("none", None), ("English", english):
            for words, question, text in _contexts(user, model):
                results[words, model_name, "`context`"].append((question.kind, share_in(text, question), text))
    rows: Table = [["`words`", "Embedding model", "Text of", "Lists", "Documents", "Sums", "Advice", "All", "Says so"]]
    order = sorted(results, key=lambda key: (key[0], key[1] != "none", key[2] == "`context`"))
    return rows + [[*key, *_percentages(results[key])] for key in order]


def _percentages(results: Sequence[tuple[str, float, str]]) -> list[int | str]:
    """Return the evidence by kind and in all, and how many incomplete texts for lists and sums say that they are."""
    means = [fmean(share for own, share, _ in results if kind in (own, None)) for kind in (*KINDS, None)]
    cut = ["Incomplete:" in text for kind, share, text in results if kind in ("list", "sum") and share < 1]
    return [*(round(100 * mean) for mean in means), f"{sum(cut)} of {len(cut)}"]
