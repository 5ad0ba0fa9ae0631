"""Measures whether the hook tells an assistant what an earlier chat decided, on the tasks of sde-bench.

A task is a bug report whose fix was decided in a chat. That chat is imported among unrelated ones, and the report is
sent as the first prompt of a new session. Half of the tasks are used, chosen by a hash, so that the rest can check what
was tuned on them.
"""

from __future__ import annotations

import json
import random
import re
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from hashlib import sha256
from pathlib import Path
from typing import Final, Literal, NamedTuple
from uuid import uuid4

import memoradb
from bench.parts import read_from_clone
from memoradb.clients.reading.records import text_at

RULE_SHARE_MIN: Final = 0.6
"""The share of a rule's words that the hook's text must have."""
QUOTE_WORDS: Final = 8
"""A text quotes a message if it has this many consecutive words of it, or all of a shorter one."""
_COMMAND: Final = (sys.executable, "-m", "memoradb", "memory")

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


def _write_transcript(folder: Path, project: Path, chat: Chat, start: datetime) -> None:
    """Write a chat as a session of Claude Code."""
    session, parent = str(uuid4()), None
    with (folder / f"{session}.jsonl").open("w", encoding="utf-8") as file:
        for minute, message in enumerate(chat):
            role, text = message["role"], message["text"]
            record = {
                "type": role,
                "sessionId": session,
                "uuid": str(uuid4()),
                "parentUuid": parent,
                "isSidechain": False,
                "cwd": str(project),
                "gitBranch": "main",
                "timestamp": (start + timedelta(minutes=minute)).isoformat(),
                "message": {"role": role, "content": text if role == "user" else [{"type": "text", "text": text}]},
            }
            print(json.dumps(record), file=file)
            parent = record["uuid"]


def _import_chats(store: Path, project: Path, chats: Sequence[Chat]) -> None:
    """Import chats as the sessions of one project, spread over half a year."""
    folder = store.parent / "projects" / "-project"
    folder.mkdir(parents=True)
    first = datetime.now(UTC) - timedelta(days=190)
    for number, chat in enumerate(chats):
        _write_transcript(folder, project, chat, first + timedelta(days=180 * number / len(chats)))
    subprocess.run([*_COMMAND, "import", folder, "--data", store], check=True, stdout=subprocess.DEVNULL)


def _new_session(store: Path, project: Path, prompt: str) -> list[str]:
    """Return the lines that the hook adds at the start of a session and to its first prompt."""
    transcript = store.with_name("empty.jsonl")
    transcript.touch()
    session = {"session_id": str(uuid4()), "transcript_path": str(transcript), "cwd": str(project)}
    lines = []
    for event in (
        {"hook_event_name": "SessionStart", "source": "startup"},
        {"hook_event_name": "UserPromptSubmit", "prompt": prompt},
    ):
        hook = [*_COMMAND, "hook", "--data", store]
        printed = subprocess.check_output(hook, input=json.dumps(session | event), text=True, cwd=project)
        lines += text_at(json.loads(printed or "{}"), "hookSpecificOutput.additionalContext").splitlines()
    return lines


def _hook_lines(chats: Sequence[Chat], prompts: Sequence[str]) -> dict[str, list[str]]:
    """Return what the hook adds for each prompt, from a new database with these chats."""
    with tempfile.TemporaryDirectory() as folder:
        store, project = Path(folder, "store"), Path(folder, "project")
        subprocess.run(["git", "init", "-q", "-b", "main", project], check=True)
        if chats:
            _import_chats(store, project, chats)
        with memoradb.open(store) as database:
            database.execute("CALL memory.remind('load what the first prompt needs')")  # the hook has a time limit
            return {prompt: _new_session(store, project, prompt) for prompt in prompts}


def _shuffled(tasks: Sequence[Task], unrelated: Sequence[Chat]) -> list[Chat]:
    """Mix all chats, keeping those of each task in their order."""
    chance = random.Random(0)
    placed = [(chance.random(), chat) for chat in unrelated]
    for task in tasks:
        placed += zip(sorted(chance.random() for _ in task.chats), task.chats, strict=True)
    return [chat for _, chat in sorted(placed, key=lambda pair: pair[0])]


def outcomes(tasks: Sequence[Task], unrelated: Sequence[Chat]) -> Counter[str]:
    """Count the verdicts of ``judge``, the reports whose chat is ``absent``, and how many of those are ``silent``."""
    amended = [task for task in tasks if len(task.chats) > 1]
    plain = [task for task in tasks if len(task.chats) == 1]
    (boilerplate,) = _hook_lines([], ["Good morning"]).values()  # what even an empty database adds
    counts = Counter[str]()
    for present, absent in ((plain[::2], plain[1::2]), (plain[1::2], plain[::2]), (amended, [])):
        added = _hook_lines(_shuffled(present, unrelated), [task.report for task in (*present, *absent)])
        texts = {report: "\n".join(line for line in added[report] if line not in boilerplate) for report in added}
        counts.update(judge(task, texts[task.report]) for task in present)
        counts.update(absent=len(absent), silent=sum(not texts[task.report] for task in absent))
    return counts
