"""Fading and summaries on the conversations of LoCoMo (Maharana et al. 2024, CC BY-NC 4.0).

The questions are asked when a conversation ends, while the strengths of its messages still differ. A quotation counts
as useful if its message is the evidence for some question.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterator
from statistics import fmean
from unittest.mock import patch

import memoradb
from bench.memory.data import locomo
from bench.report import Row
from memoradb.core.clock import ManualClock
from memoradb.memory.ranking.ranking import WEIGHTS


def rows(given: argparse.Namespace) -> Iterator[Row]:
    if not given.locomo:
        return
    recalled = {WEIGHTS["faded"]: list[float](), 0.0: list[float]()}
    quoted, every = list[bool](), list[bool]()
    for conversation in locomo(given.locomo):
        messages, clock = conversation.messages, ManualClock(0)
        with memoradb.open(None, clock=clock) as db:
            items = [{"content": m.text, "speaker": m.speaker, "session": m.session, "at": m.at} for m in messages]
            names = {one.id: m.id for one, m in zip(db.memory.store_all(items), messages, strict=True)}
            newest = db.memory.statistics().newest
            assert newest is not None
            clock.advance(newest.utc_ns())
            for weight, shares in recalled.items():
                with patch.dict(WEIGHTS, faded=weight):
                    for question in conversation.questions:
                        found = {names[one.id] for one in db.memory.recall(question.text)}
                        shares.append(100 * len(found & question.evidence) / len(question.evidence))
            evidence = {id for question in conversation.questions for id in question.evidence}
            every += [message.id in evidence for message in messages]
            for session in dict.fromkeys(message.session for message in messages):
                quoted += [names[id] in evidence for id in db.memory.summarise(session=session).sources]
    fading, plain = map(fmean, recalled.values())
    yield Row("evidence in the first ten", fading, plain, "without fading", "%")
    yield Row("quoted messages that are evidence", 100 * fmean(quoted), 100 * fmean(every), "all messages", "%")
