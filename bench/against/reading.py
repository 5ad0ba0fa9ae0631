"""Compares the processor time of recall, reminders and the briefing with that of another commit.

Recall searches LoCoMo's 5,882 messages, stored as notes. The others read a real team's sessions and 47 rules. Both
versions get each request in turn, and no question or prompt comes twice. The first half of them is the warm-up.
Each prompt is the first of a session, and follows its briefing.
"""

from __future__ import annotations

import json
import random
import re
import shutil
import statistics
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from itertools import islice
from pathlib import Path
from typing import Any, Final, TypeAlias

from bench.assistants.mixed import prompts_in
from bench.assistants.sessions import teams
from bench.datasets import clone
from bench.parts import CACHE, SOURCE, answering, home, read_from_clone
from bench.report import Row
from memoradb.exchange.transcripts import read_turns

from . import reader

SECTIONS: Final = {"recall": "notes", "reminder": "sessions", "briefing": "sessions"}
"""The store that each kind of request reads."""
QUESTIONS, PROMPTS, BRIEFINGS, RULES = 560, 120, 30, 47
CAPTURES: Final = 60
"""The number of requests that each follow a captured turn."""
_RULE: Final = re.compile(
    r"\b(?:[Ww]e|[Ss]hould|[Nn]ever|[Aa]lways|[Dd]on.t|[Uu]se|[Kk]eep) [^\n.:|?]{70,150}(?=[.?\n])"
)

Ask: TypeAlias = Callable[..., tuple[float, str]]


def reading(source: Path, store: Path) -> AbstractContextManager[Ask]:
    """Open a store with the MemoraDB in ``source``. The context is a function that sends it a request."""
    return answering(source, reader.__name__, "answer_requests", str(store))


def build(source: Path, root: Path) -> dict[str, list[Any]]:
    """Write the stores with the MemoraDB in ``source``. Return the arguments for each kind of request."""
    chance = random.Random(0)
    samples = json.loads(read_from_clone(clone("locomo"), "data/locomo10.json"))
    with reading(source, root / "notes") as ask:
        for sample in samples:
            for session in sample["conversation"].values():
                if isinstance(session, list):
                    ask("store", [{"content": f"{turn['speaker']}: {turn['text']}"} for turn in session])
    questions = sorted({asked["question"] for sample in samples for asked in sample["qa"]})

    ((_, transcripts),) = teams(clone("entire"), None, root)
    earlier, later = transcripts[: len(transcripts) * 3 // 4], transcripts[len(transcripts) * 3 // 4 :]
    rules = sorted({rule for prompt in prompts_in(earlier) for rule in _RULE.findall(prompt)})
    with reading(source, root / "sessions") as ask:
        for path in earlier:
            ask("capture", str(path))
        for rule in chance.sample(rules, RULES):
            ask("store", [{"content": rule, "type": "preference", "project": reader.PROJECT}])
    turns = ((str(path), count) for path in reversed(later) for count, _ in enumerate(read_turns(str(path)), 1))
    return {
        "recall": chance.sample(questions, QUESTIONS + CAPTURES),
        "reminder": list(dict.fromkeys(prompts_in(later)))[: PROMPTS + CAPTURES],
        "capture": list(islice(turns, CAPTURES)),
    }


def rows(section: str, commit: str, other: Path) -> Iterator[Row]:
    """Measure one kind of request with this checkout, and with the commit whose source is in ``other``."""
    root = CACHE / "against" / f"{commit}-reading"
    if not (saved := root / "requests.json").exists():
        shutil.rmtree(root, ignore_errors=True)
        root.mkdir(parents=True)
        saved.write_text(json.dumps(build(other, root)))
    requests = json.loads(saved.read_text())
    stores = [shutil.copytree(root / SECTIONS[section], home(f"reading-{side}")) for side in range(2)]
    if section == "briefing":
        asked = [[section]] * (BRIEFINGS + CAPTURES)
    else:
        asked = [[section, argument] for argument in requests[section]]
    with reading(SOURCE, stores[0]) as ours, reading(other, stores[1]) as theirs:

        def times(*request: object) -> tuple[float, float]:
            return ours(*request)[0], theirs(*request)[0]

        def times_in_session(request: list[str], turn: list[object] | None = None) -> tuple[float, float]:
            if section == "reminder":
                times("briefing")
            if turn:  # after the briefing, which would otherwise pay for the write
                times("capture", *turn)
            return times(*request)

        plain = [times_in_session(request) for request in asked[:-CAPTURES]]
        pending = zip(asked[-CAPTURES:], requests["capture"], strict=True)
        after_capture = [times_in_session(request, turn) for request, turn in pending]
    phases = {"first of a process": plain[:1], "warm": plain[len(plain) // 2 :], "after a captured turn": after_capture}
    for name, pairs in phases.items():
        measured, reference = map(statistics.fmean, zip(*pairs, strict=True))
        yield Row(f"{section}: {name}", measured, reference, commit, "ms")
