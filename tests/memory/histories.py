"""Random histories of facts and corrections, for the tests and ``bench/beliefs/facts.py``."""

from __future__ import annotations

import time
from collections import defaultdict
from contextlib import suppress
from random import Random
from typing import Any

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import ArgumentError
from memoradb.core.temporal.datetimes import DateTime, at_instant

START_NS = 1_749_983_400 * 10**9
_ASK = """\
UNWIND range(0, size($asked) - 1) AS n
CALL memory.facts($asked[n][0], {at: $asked[n][1], believed: $then, limit: 9999}) YIELD id, subject
RETURN n, subject, collect(id)"""
_STATE = """\
MATCH (m:Memory) WHERE m.status <> 'retracted'
RETURN m {.*, version: 0, checked_at: 0}, labels(m),
  [(m)-[r]->(n) WHERE coalesce(n.status, '') <> 'retracted' | type(r) + coalesce(n.id, n.key)]"""


def tick(clock: ManualClock) -> DateTime:
    """Advance the clock, and return a time between the transactions before and after."""
    clock.advance(2 * 10**9)
    return at_instant(clock.now_ns() - 10**9, 0)


def holding(told: dict[str, tuple[int, int | None]], year: int) -> set[str]:
    """The plain model: a fact holds until its own end or, without one, while it is the last to have begun."""
    last = max((start for start, _ in told.values() if start <= year), default=None)
    return {id for id, (start, end) in told.items() if (start <= year < end if end else start == last)}


def differences(questions: int, seed: int, subjects: int = 20, steps: int = 500) -> int:
    """Tell facts in any order, and retract and correct some. Count the answers that differ from ``holding``.

    A question names a subject and both times. Nine in ten are asked for all subjects in one call.
    """
    chance, clock, past = Random(seed), ManualClock(START_NS), list[Any]()
    told: dict[str, dict[str, Any]] = defaultdict(dict)
    with memoradb.open(clock=clock) as db:
        for step in range(steps):
            subject, start = f"Person {chance.randrange(subjects)}", chance.randrange(1990, 2030)
            own, end = dict(told[subject]), chance.choice([None, None, start + chance.randint(1, 6)])
            times: Any = {"valid_from": str(start), "valid_to": end and str(end)}
            if not own or chance.random() < 0.7:
                predicate = chance.choice(["lives in", "residence"])
                stored = db.memory.store(f"{step}", subject=subject, predicate=predicate, object=f"{step}", **times)
                own[stored.id] = start, end
            elif own.pop(id := chance.choice(list(own)))[1] or chance.random() < 0.5:
                db.memory.forget(id, "retract")
            else:
                db.memory.update(id, **times)
                own[id] = start, end
            told[subject] = own
            past.append((tick(clock), dict(told)))
        wrong = 0
        for then, model in [*past[:-1], (None, told)]:
            for_all = questions // steps * 9 // 10 // subjects
            about = [None] * for_all + chance.choices(list(told), k=questions // steps - for_all * subjects)
            asked = [[subject, str(chance.randrange(1988, 2037))] for subject in about]
            rows = db.execute(_ASK, {"asked": asked, "then": then}).rows
            answers = {(n, subject): {*ids} for n, subject, ids in rows}
            for n, (one, year) in enumerate(asked):
                for subject in [one] if one else told:
                    wrong += answers.pop((n, subject), set()) != holding(model.get(subject, {}), int(year))
            wrong += len(answers)
    return wrong


def state(db: memoradb.Database) -> dict[str, Any]:
    """Return the unretracted memories with their labels and relationships, by their own ids."""
    return {m["id"]: (m, sorted(labels), sorted(links)) for m, labels, links in db.execute(_STATE).rows}


def _fact(chance: Random, number: int, memories: int) -> dict[str, Any]:
    subject, since = f"Person {chance.randrange(memories // 6)}", str(chance.randrange(2000, 2020))
    return {"subject": subject, "predicate": "lives in", "object": f"Town {number}", "valid_from": since}


def corrections(db: memoradb.Database, count: int, memories: int, chance: Random) -> tuple[dict[str, Any], list[int]]:
    """Store memories and change them at random. Return their first ``state`` and the changes' transactions."""
    memory, made = db.memory, list[Any]()
    memory.store_all(
        [{"content": f"Note {n}"} | (_fact(chance, n, memories) if n % 2 else {}) for n in range(memories)]
    )
    before = state(db)
    changes = [
        lambda id, text: memory.update(id, text),
        lambda id, text: memory.update(id, type="skill", about=[text], importance=chance.randint(1, 5)),
        lambda id, text: memory.update(id, valid_to=str(chance.randrange(2020, 2024))),
        lambda id, text: memory.store(text, supersedes=id),
        lambda id, text: memory.store(text, **_fact(chance, memories + len(made), memories)),
        lambda id, text: memory.store(before[id][0]["content"].upper()),
        lambda id, text: memory.forget(id, chance.choice(["retract", "archive"]))[0],
        lambda id, text: memory.merge([id, chance.choice(list(before))], chance.choice([None, text])),
        lambda id, text: memory.split(id),
        lambda id, text: memory.revive(id),
    ]
    while len(made) < count:
        with suppress(ArgumentError):
            change = chance.choice(changes)(chance.choice(list(before)), f"Change {len(made)}")
            made += [change.transaction] if change.transaction else []
    return before, made


def corrections_undone(db: memoradb.Database, count: int, memories: int, seed: int) -> tuple[int, list[float]]:
    """Undo ``corrections`` in random order, and retry the refused ones.

    Returns:
        The number of memories that differ from their first state, and the processor seconds of each undo.
    """
    chance, seconds = Random(seed), list[float]()
    before, left = corrections(db, count, memories, chance)
    refused: list[int] = []
    while len(refused) != len(left):
        refused, left = chance.sample(left, len(left)), []
        for number in refused:
            started = time.thread_time()
            try:
                db.memory.undo(number)
                seconds.append(time.thread_time() - started)
            except ArgumentError:
                left.append(number)
    after = state(db)
    return sum(before.get(id) != after.get(id) for id in before | after), seconds
