"""Measures whether an old value is still the last word after a correction, and whether other facts are lost with it.

The conversations of ``corrections.json`` are model-written. docs/performance/memory-quality.md defines the figures.
"""

from __future__ import annotations

import json
import re
import subprocess
import tempfile
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final
from uuid import uuid4

import msgspec

import memoradb
from memoradb.exchange.importing import import_source

from .pages import Table

PROJECT: Final = "example.org/team/shop"
_DAYS_AND_IDS: Final = re.compile(r"\b0[0-9a-z]{15}\b|(?:refers_to|corrected)=\S+|^20\d\d-\d\d-\d\d.*:$")


class Case(msgspec.Struct):
    """``old``, ``new`` and ``other`` are patterns for the two values, and for another fact of the first turn."""

    place: str
    first: tuple[str, str]
    fact: str
    cues: str | None
    later: tuple[str, str]
    corrected: str
    prompts: list[str]
    old: str
    new: str
    other_question: str | None
    other: str | None


class Sessions:
    """Plays sessions in a repository, or outside any."""

    def __init__(self, database: memoradb.Database, root: Path) -> None:
        self._database, self._root = database, root
        subprocess.run(["git", "init", "-q", "-b", "main", root / "shop"], check=True)
        subprocess.run(["git", "-C", root / "shop", "remote", "add", "origin", f"https://{PROJECT}.git"], check=True)

    def told(self, case: Case, prompt: str) -> list[str]:
        """Return the briefing and the reminder of a new session."""
        options = {"session": str(uuid4())}
        if case.place == "repo":
            options |= {"current_project": PROJECT, "branch": "main"}
        calls = "CALL memory.briefing($options) YIELD text", "CALL memory.remind($prompt, $options) YIELD text"
        return [str(self._database.execute(call, {"prompt": prompt, "options": options}).value()) for call in calls]

    def play(self, case: Case, prompt: str, reply: str, *, stores: bool = False) -> str:
        """Import a session of one turn, as Claude Code records it. Return the id of the fact, if it stores that."""
        session, id, in_repository = str(uuid4()), "", case.place == "repo"
        messages: list[tuple[str, Any]] = [("user", prompt)]
        if stores:
            project = PROJECT if in_repository else None
            id = self._database.memory.store(case.fact, cues=case.cues, source="user_input", project=project).id
            call = {"id": "t1", "name": "mcp__memoradb__store_memory", "input": {"content": case.fact}}
            result = {"tool_use_id": "t1", "content": json.dumps({"id": id, "status": "created"})}
            messages += ("assistant", [{"type": "tool_use", **call}]), ("user", [{"type": "tool_result", **result}])
        messages.append(("assistant", [{"type": "text", "text": reply}]))
        path, parent = self._root / f"{session}.jsonl", None
        with path.open("w", encoding="utf-8") as file:
            for role, content in messages:
                record = {
                    "type": role,
                    "sessionId": session,
                    "uuid": str(uuid4()),
                    "parentUuid": parent,
                    "cwd": str(self._root / "shop" if in_repository else Path.home()),
                    "gitBranch": "main" if in_repository else "HEAD",
                    "timestamp": datetime.now(UTC).isoformat(),
                    "message": {"role": role, "content": content},
                }
                print(json.dumps(record), file=file)
                parent = record["uuid"]
        import_source(self._database, str(path))
        return id

    def has_other(self, case: Case) -> bool:
        """Return whether the other fact of the first turn is given."""
        if not (case.other_question and case.other):
            return False
        return re.search(case.other, "\n".join(self.told(case, case.other_question))) is not None


def is_uncorrected(text: str, case: Case, id: str) -> bool:
    """Return whether a line has the old value, and neither it nor a later one has the new value or the memory's id."""
    for line in reversed(text.splitlines()):
        words = _DAYS_AND_IDS.sub("", line)
        if id in line or re.search(case.new, words):
            return False
        if re.search(case.old, words):
            return True
    return False


def measure(cases: list[Case], change: str) -> list[str | float]:
    """Return the uncorrected cases, the lost facts, and the needless lines for a prompt."""
    uncorrected, lost, needless = 0, 0, 0.0
    with tempfile.TemporaryDirectory() as root, memoradb.open() as database:
        sessions = Sessions(database, Path(root))
        ids = [sessions.play(case, *case.first, stores=True) for case in cases]
        for case in cases:
            sessions.play(case, *case.later)
        had_other = [sessions.has_other(case) for case in cases]
        for case, id in zip(cases, ids, strict=True):
            if change == "corrected":
                database.memory.update(id, case.corrected, cues=case.cues)
            else:
                database.memory.forget(id, "retract")
        for case, id, had in zip(cases, ids, had_other, strict=True):
            texts = [sessions.told(case, prompt) for prompt in case.prompts]
            uncorrected += any(is_uncorrected("\n".join(text), case, id) for text in texts)
            lost += had and not sessions.has_other(case)
            for _, reminder in texts:
                needless += sum(other in reminder for other in ids if other != id) / len(texts)
    return [f"{uncorrected} of {len(cases)}", f"{lost} of {sum(had_other)}", round(needless / len(cases), 2)]


def table() -> Table:
    """Measure each set of cases with each kind of change."""
    sets = msgspec.json.decode(Path(__file__).with_suffix(".json").read_bytes(), type=dict[str, list[Case]])
    rows: Table = [["Cases", "The fact is", "Uncorrected", "Other facts lost", "Needless lines per prompt"]]
    for name, cases in sets.items():
        rows += [[name, change, *measure(cases, change)] for change in ("corrected", "removed as wrong")]
    return rows
