"""What can be told from texts alone: duplicates, outdated memories, contradictions and what to forget.

The public data is read from clones and never stored here. The review's rules were developed on the even items, and the
odd ones are reported.

- Claims and their refuted forms: WikiFactCheck-English (Sathe et al. 2020), from `dmlls/cannot-dataset`, CC BY-SA 4.0.
- Personal statements: Multi-Session Chat (Xu et al. 2022), from `snap-research/LoCoMo`, CC BY-NC 4.0.
"""

from __future__ import annotations

import argparse
import json
import random
from collections.abc import Iterable, Iterator, Sequence
from contextlib import redirect_stdout
from datetime import UTC, datetime
from itertools import groupby
from pathlib import Path
from statistics import fmean
from typing import Any

import memoradb
from bench.assistants.embed import VECTORS
from bench.memory.vectors import CachedModel, await_vectors
from bench.parts import read_from_clone
from bench.report import Row
from memoradb.memory.memory import Memory
from memoradb.memory.outputs import Found
from memoradb.storage.text.tokens import fold, tokens

from .data.changes import pairs

DATA = Path(__file__).with_name("data")
REFUTING = 0.06
"""The share of new claims that refute a stored one."""
NEAR_BEST = 0.8
"""Forgetting takes the hits that reach this share of the best score."""


def store(memory: Memory, texts: Iterable[str], space: str | None = None) -> list[str]:
    return [stored.id for stored in memory.store_all([{"content": text, "space": space} for text in texts])]


def changes() -> Iterator[Row]:
    cases = list(pairs(1, 20_000))
    with memoradb.open() as db:
        for side in (2, 3):  # a time of its own keeps each pair apart
            items = [{"content": case[side], "at": datetime.fromtimestamp(n, UTC)} for n, case in enumerate(cases)]
            stored = db.memory.store_all(items)
    same = [case[4] for case, one in zip(cases, stored, strict=True) if one.status == "reinforced"]
    yield Row("harmless changes recognised, of 10,000", sum(same) / 100, 99.9, "target", "%")
    yield Row("texts of another meaning merged, of 10,000", same.count(False), 0, "target", "texts")


def shares(name: str, outcomes: Sequence[bool], target: int) -> Iterator[Row]:
    for which, some in (("", outcomes), (", odd half", outcomes[1::2])):
        yield Row(name + which, 100 * fmean(some), target, "target", "%")


def updates(others: list[str], name: str) -> Iterator[Row]:
    cases = [line.split("\t")[1:] for line in (DATA / "updates.tsv").read_text("utf-8").splitlines()[1:]]
    with memoradb.open() as db:
        ids = store(db.memory, [*(old for old, _ in cases), *dict.fromkeys(others)][:10_000])
        answers = db.memory.store_all([{"content": new} for _, new in cases], similar=True)
    found = [any(one.id == id for one in answer.similar) for id, answer in zip(ids, answers, strict=False)]
    return shares(f"old memory among three similar, in 10,000 {name}", found, 95)


def proposed(memory: Memory) -> dict[str, list[tuple[str, ...]]]:
    """Return the ids of the pairs that the review asks about, by kind."""
    cases = memory.review(limit=100_000).cases
    kinds = "contradiction", "duplicate"
    return {kind: [tuple(one.id for one in case.memories) for case in cases if case.kind == kind] for kind in kinds}


def refutations(claims: list[list[str]]) -> Iterator[Row]:
    """Store and keep 58 % of the claims, then store the others and some refutations."""
    claims = random.Random(1).sample(claims, len(claims))
    known = len(claims) * 58 // 100
    refuted = claims[: round((len(claims) - known) * REFUTING / (1 - REFUTING))]
    with memoradb.open() as db:
        old = store(db.memory, (claim for claim, _ in claims[:known]))
        db.memory.keep_all(max(old))
        store(db.memory, (claim for claim, _ in claims[known:]))
        true = set(zip(old, store(db.memory, (refutation for _, refutation in refuted)), strict=False))
        asked = proposed(db.memory)["contradiction"]
    right = len(true.intersection(asked))
    yield Row(f"contradictions among claims: right, of {len(asked)}", 100 * right / len(asked), 75, "target", "%")
    yield Row(f"contradictions among claims: found, of {len(true)}", 100 * right / len(true), 10, "target", "%")


def false_alarms(people: list[list[str]]) -> Iterator[Row]:
    """Give each person a space. The statements have no labels, so every proposal counts as false."""
    items = [{"content": text, "space": str(person)} for person, said in enumerate(people) for text in said][:15_000]
    with memoradb.open() as db:
        db.memory.store_all(items)
        for kind, asked in proposed(db.memory).items():
            yield Row(f"{kind}s per 1,000 personal statements", 1_000 * len(asked) / len(items), 1, "target", "cases")


def to_forget(request: str, hits: list[Found]) -> list[Found]:
    """Choose the hits with the request's identifier, else those with one of its names, else the best.

    A name is a run of capitalised words, or of numbers and words without small letters.
    """
    names = [
        set(map(fold, words))
        for part in request.split("/")
        for (is_lower, _), words in groupby(tokens(part), lambda word: (word.islower(), word.istitle()))
        if not is_lower
    ]

    def is_named(hit: Found) -> bool:
        words = {fold(word) for word in tokens(hit.content) if not word.islower()}
        return any(name <= words for name in names)

    best = [hit for hit in hits if hit.score >= NEAR_BEST * hits[0].score]
    return [hit for hit in hits if "exact" in hit.parts] or [*filter(is_named, hits)] or best


def run_case(db: memoradb.Database, case: dict[str, Any], has_model: bool) -> tuple[bool, bool]:
    """Return whether a forgetting case passes by recall and by all current memories, and print why not.

    The adapter sees only a mutation's query and the hits of ``recall``. Each case has its own space.
    """
    memory, space, steps = db.memory, case["id"], list[str]()

    def recall(question: str) -> list[Found]:
        if has_model:
            await_vectors(db)
        return memory.recall(question, space=space)

    store(memory, case["setup_facts"], space)
    for action, query, *new in case["mutations"]:
        hits = recall(query)[:1] if new else to_forget(query, recall(query))
        if new:
            memory.store(new[0], space=space, supersedes=[hit.id for hit in hits])
        elif hits:
            memory.forget([hit.id for hit in hits], "archive" if action == "release" else "retract")
        steps.append(f"{action} {query!r} took {[hit.content for hit in hits]}")
    answer, current = (
        " ".join(one.content for one in found).lower()
        for found in (recall(case["final_query"]), memory.recent(limit=100, space=space))
    )
    wanted, unwanted = ([text.lower() for text in case[name]] for name in ("must_contain", "must_not_contain"))
    faults = [f"removed {text!r} too" for text in wanted if text not in current]
    faults += [f"did not remove {text!r}" for text in unwanted if text in current]
    missed = [f"{case['final_query']!r} does not recall {text!r}" for text in wanted if text not in answer]
    passes = not missed and not any(text in answer for text in unwanted)
    if faults or not passes:
        print(f"{space}: {'; '.join([*faults, *steps] if faults else missed)}")
    return passes, not faults


def solved(case: dict[str, Any]) -> dict[str, Any]:
    """Return a case as it is after exactly the memories with a forbidden string were forgotten."""
    texts = [*case["setup_facts"], *(text for step in case["mutations"] for text in step[2:])]
    kept = [text for text in texts if not any(bad.lower() in text.lower() for bad in case["must_not_contain"])]
    return case | {"id": f"{case['id']} solved", "setup_facts": kept, "mutations": []}


def forgetting(model: CachedModel | None) -> Iterator[Row]:
    cases = [json.loads(line) for line in (DATA / "forgetting.jsonl").read_text("utf-8").splitlines()]
    name = "forgetting with the default embedder" if model else "forgetting"
    print(f"Failures of {name}:")
    if model:  # so that no question times out
        model([text for case in cases for text in (case["final_query"], *(step[1] for step in case["mutations"]))])
    with memoradb.open(embedder=model) as db:
        outcomes = [run_case(db, case, bool(model)) for case in cases]
        with redirect_stdout(None):
            ceiling = fmean(run_case(db, solved(case), bool(model))[0] for case in cases)
    for what, passed in zip(("passed", "the right memories remain"), zip(*outcomes, strict=True), strict=True):
        yield from shares(f"{name}: {what}", passed, 80)
    yield Row(f"{name}: ceiling, with perfect choices", 100 * ceiling, 80, "target", "%")


def read_claims(clone: str) -> list[list[str]]:
    paths = (f"datasets/wikifactcheck-english/processed/wikifactcheck_english_{part}.tsv" for part in range(5))
    lines = (line.split("\t") for path in paths for line in read_from_clone(clone, path).decode().splitlines()[1:])
    return [line for line in lines if len(line) == 2]


def read_people(clone: str) -> list[list[str]]:
    parts = json.loads(read_from_clone(clone, "data/msc_personas_all.json")).values()
    return [[*filter(str.strip, talk[f"Speaker {n}"])] for part in parts for talk in part for n in (1, 2)]


def rows(given: argparse.Namespace) -> Iterator[Row]:
    yield from changes()
    yield from forgetting(None)
    if given.embedder:
        yield from forgetting(CachedModel(VECTORS))
    if given.cannot:
        claims = read_claims(given.cannot)
        yield from updates([claim for claim, _ in claims], "claims")
        yield from refutations(claims[1::2])
    if given.locomo:
        people = read_people(given.locomo)
        yield from updates([text for said in people for text in said], "personal statements")
        yield from false_alarms(people[1::2])
