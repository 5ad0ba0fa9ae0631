"""Measures whether the hook tells an assistant what an earlier chat decided, on the tasks of sde-bench.

A task is a bug report whose fix was decided in a chat. That chat is stored among unrelated ones of a repository, and
the report is sent in a new session. Half of the tasks are used, chosen by a hash, so that the rest can check what was
tuned on them.
"""

from __future__ import annotations

import json
import random
import re
import subprocess
from collections import Counter, defaultdict
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from hashlib import sha256
from typing import Final, Literal, NamedTuple

import memoradb
from bench.memory.sessions import CHAT_WAYS, PROMPTS, REPOSITORY, told
from bench.parts import read_from_clone

from .pages import Table

RULE_SHARE_MIN: Final = 0.6
"""The share of a rule's words that the hook's text must have."""
QUOTE_WORDS: Final = 8
"""A text quotes a message if it has this many consecutive words of it, or all of a shorter one."""

Chat = list[dict[str, str]]
"""Messages with ``role`` and ``text``."""


class Task(NamedTuple):
    report: str
    rule: str
    chats: list[Chat]
    """The chat that decided the rule, followed by any that amended it."""


def load_tasks(clone: str) -> tuple[list[Task], list[Chat]]:
    """Load the development half of the tasks that were decided in chats, and the unrelated chats."""
    paths = subprocess.check_output(["git", "-C", clone, "ls-tree", "-r", "--name-only", "HEAD"], text=True).split()
    tasks = []
    for task in (json.loads(read_from_clone(clone, path)) for path in paths if path.endswith("/task.json")):
        chats = task.get("conversations")
        if chats and sha256(task["codebase"].removesuffix("-amended").encode()).digest()[0] % 2 == 0:
            tasks.append(Task(task["bug_report"], task["policy"], chats if isinstance(chats[0], list) else [chats]))
    unrelated = json.loads(read_from_clone(clone, "gen/decoy_conversations.json"))
    return tasks, [chat["turns"] for chat in unrelated]


def _stems(text: str) -> list[str]:
    """Return the first six letters of each word, splitting camel case."""
    spaced = re.sub(r"([a-z])([A-Z])", r"\1 \2", text)
    return [word[:6] for word in re.findall(r"[a-z]{3,}|\d+", spaced.lower())]


def _quotes(stems: list[str], message: str) -> bool:
    text, said = " ".join(stems), _stems(message)
    starts = range(max(1, len(said) - QUOTE_WORDS + 1))
    return any(" ".join(said[start : start + QUOTE_WORDS]) in text for start in starts)


def judge(task: Task, text: str) -> Literal["decided", "misled", "neither"]:
    """Classify the hook's text. It misleads if it lacks the rule, and quotes a proposal without the user's answer."""
    given = _stems(text.replace("\\n", " "))
    messages = [message for chat in task.chats for message in chat]
    quoted = [number for number in range(1, len(messages)) if _quotes(given, messages[number]["text"])]
    if not quoted:
        return "neither"
    said = {stem for message in messages for stem in _stems(message["text"])}
    rule = said.intersection(_stems(task.rule)).difference(_stems(task.report))
    if len(rule.intersection(given)) >= RULE_SHARE_MIN * len(rule):
        return "decided"
    last_role, *later_roles = (message["role"] for message in messages[quoted[-1] :])
    return "misled" if last_role == "assistant" and "user" in later_roles else "neither"


def fill(database: memoradb.Database, chats: Sequence[Chat], way: str) -> None:
    """Store chats as the sessions of one repository, spread over half a year."""
    first = datetime.now(UTC) - timedelta(days=190)
    for number, chat in enumerate(chats):
        start = first + timedelta(days=180 * number / len(chats))
        CHAT_WAYS[way](database, REPOSITORY, [message["text"] for message in chat], start)


def _shuffled(tasks: Sequence[Task], unrelated: Sequence[Chat]) -> list[Chat]:
    """Mix all chats, keeping those of each task in their order."""
    chance = random.Random(0)
    placed = [(chance.random(), chat) for chat in unrelated]
    for task in tasks:
        placed += zip(sorted(chance.random() for _ in task.chats), task.chats, strict=True)
    return [chat for _, chat in sorted(placed, key=lambda pair: pair[0])]


def outcomes(tasks: Sequence[Task], unrelated: Sequence[Chat], way: str) -> dict[str, Counter[str]]:
    """Count the verdicts of ``judge``, the reports whose chat is ``absent``, and how many of those are ``silent``.

    The result has these counts for each of the ``PROMPTS``.
    """
    amended = [task for task in tasks if len(task.chats) > 1]
    plain = [task for task in tasks if len(task.chats) == 1]
    counts = defaultdict[str, Counter[str]](Counter)
    for present, absent in ((plain[::2], plain[1::2]), (plain[1::2], plain[::2]), (amended, [])):
        with memoradb.open() as database:
            fill(database, _shuffled(present, unrelated), way)
            for position, is_later in PROMPTS.items():
                verdicts = [judge(task, told(database, REPOSITORY, task.report, is_later)) for task in present]
                silent = sum(not told(database, REPOSITORY, task.report, is_later) for task in absent)
                counts[position].update(verdicts, absent=len(absent), silent=silent)
    return counts


def table(clone: str) -> Table:
    """Measure each way of storing the chats, with a first prompt and a later one."""
    tasks, unrelated = load_tasks(clone)
    rows: Table = [["Chats", "Prompt", "Given the decision", "Given a proposal alone", "Silent without the chat"]]
    for way in CHAT_WAYS:
        for position, counts in outcomes(tasks, unrelated, way).items():
            given = [f"{counts[verdict]} of {len(tasks)}" for verdict in ("decided", "misled")]
            rows.append([way, position, *given, f"{counts['silent']} of {counts['absent']}"])
    return rows
