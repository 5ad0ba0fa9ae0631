"""Measures whether an old value is still the last word after a correction, and whether other facts are lost with it.

The conversations of ``corrections.json`` are model-written. bench/reports/memory-quality.md defines the figures.
"""

from __future__ import annotations

import json
import re
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

import msgspec

import memoradb
from bench.memory.sessions import HOME, PROMPTS, REPOSITORY, Place, begin, capture, told

from .pages import Table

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

    @property
    def workplace(self) -> Place:
        return REPOSITORY if self.place == "repo" else HOME


def state(database: memoradb.Database, case: Case) -> str:
    """Capture the first turn, in which the assistant stores the fact. Return the id of that memory."""
    id = database.memory.store(case.fact, cues=case.cues, source="user_input", project=case.workplace.project).id
    call = {"type": "tool_use", "id": "t1", "name": "mcp__memoradb__store_memory", "input": {"content": case.fact}}
    result = {"type": "tool_result", "tool_use_id": "t1", "content": json.dumps({"id": id, "status": "created"})}
    prompt, reply = case.first
    capture(database, case.workplace, [prompt, call, result, reply], datetime.now(UTC))
    return id


def has_other(database: memoradb.Database, case: Case, is_later: bool) -> bool:
    """Return whether the other fact of the first turn is given."""
    if not (case.other_question and case.other):
        return False
    return re.search(case.other, told(database, case.workplace, case.other_question, is_later)) is not None


def is_uncorrected(text: str, case: Case, id: str) -> bool:
    """Return whether a line has the old value, and neither it nor a later one has the new value or the memory's id."""
    for line in reversed(text.splitlines()):
        words = _DAYS_AND_IDS.sub("", line)
        if id in line or re.search(case.new, words):
            return False
        if re.search(case.old, words):
            return True
    return False


def measure(cases: list[Case], change: str, is_later: bool) -> list[str | float]:
    """Return the uncorrected cases, the lost facts, and the needless lines for a prompt."""
    uncorrected = 0
    lost = 0
    needless = 0.0
    with memoradb.open() as database:
        ids = [state(database, case) for case in cases]
        for case in cases:
            capture(database, case.workplace, case.later, datetime.now(UTC))
        had_other = [has_other(database, case, is_later) for case in cases]
        for case, id in zip(cases, ids, strict=True):
            if change == "corrected":
                database.memory.update(id, case.corrected, cues=case.cues)
            else:
                database.memory.forget(id, "retract")
        for case, id, had in zip(cases, ids, had_other, strict=True):
            texts = []
            for prompt in case.prompts:
                session = begin(database, case.workplace, is_later)
                reminder = session.remind(prompt)
                texts.append(session.text)
                needless += sum(other in reminder for other in ids if other != id) / len(case.prompts)
            uncorrected += any(is_uncorrected(text, case, id) for text in texts)
            lost += had and not has_other(database, case, is_later)
    return [f"{uncorrected} of {len(cases)}", f"{lost} of {sum(had_other)}", round(needless / len(cases), 2)]


def table() -> Table:
    """Measure each set of cases with each kind of change, with a first prompt and a later one."""
    sets = msgspec.json.decode(Path(__file__).with_suffix(".json").read_bytes(), type=dict[str, list[Case]])
    rows: Table = [["Cases", "The fact is", "Prompt", "Uncorrected", "Other facts lost", "Needless lines per prompt"]]
    for name, cases in sets.items():
        for change in ("corrected", "removed as wrong"):
            for position, is_later in PROMPTS.items():
                rows.append([name, change, position, *measure(cases, change, is_later)])
    return rows
