"""Let the model help with the review: it rewrites proposed summaries, and judges guessed contradictions."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Any, Final

from ..call import Call
from ..local_time import moment_of
from ..model.changing import Edit
from ..operations.review import COMPARED_MIN, review
from ..schema import STALE_VECTORS, TRUST
from . import prompts
from .answers import cleaned, object_with, proposals
from .jobs import LABEL, Job, Request, key_of
from .sessions import Shown, given, line_of, redacted, unchanged
from .settings import Settings

_IS_QUOTED: Final = "m.status = 'pending' AND m.source = 'computed' AND m.locked IS NULL AND m.received_from IS NULL"
_SUMMARIES: Final = f"MATCH (m:Memory:Summary) WHERE {_IS_QUOTED} RETURN m.id, m.space"
_SOURCES: Final = f"""\
MATCH (m:Memory {{id: $id}})-[:BASED_ON]->(source:Memory) WHERE {_IS_QUOTED} RETURN source.id ORDER BY source.at"""
_QUOTED: Final = f"MATCH (m:Memory {{id: $id}}) WHERE {_IS_QUOTED} RETURN id(m), m.content"
_DONE: Final = f"MATCH (r:{LABEL} {{job: $job}}) WHERE r.error IS NULL RETURN r.contradict, r.why, r.undone"


def summaries(call: Call, settings: Settings) -> Iterator[Job]:
    """Yield a job for each summary of quotations that waits for approval."""
    for id, space in call.rows(_SUMMARIES):
        if not call.rows(_DONE, job=(key := key_of(id))):
            yield Job(key, "summaries", space, partial(_summary, key, id, space))


def _summary(key: str, id: str, space: str | None, call: Call, size_bytes: int) -> Request | None:
    if call.rows(_DONE, job=key):
        return None
    memories = given(call, (source for (source,) in call.rows(_SOURCES, id=id))).values()
    whole = [one for one in redacted(call, space, memories) if one.text]
    sources = {n: _cut(one, size_bytes // len(whole)) for n, one in enumerate(whole, 1)}

    def finish(call: Call, answer: str, run: str) -> dict[str, Any]:
        if not sources or unchanged(call, sources).keys() != sources.keys():
            return {}
        backed, dropped = proposals(answer, {number: one.text for number, one in sources.items()})
        is_written = bool(backed) and _rewrite(call, id, [proposal.text for proposal in backed], run)
        return {"messages": len(sources), "stored": int(is_written), "dropped": dropped}

    return Request(prompts.for_summary(line_of(call, *one) for one in sources.items()) if sources else None, finish)


def _rewrite(call: Call, id: str, sentences: list[str], run: str) -> bool:
    """Put a model's sentences below the title of a summary. Return False if it no longer waits as quotations."""
    rows: list[Any] = call.rows(_QUOTED, id=id)
    if not rows:
        return False
    node, quotations = rows[0]
    title = quotations.partition("\n")[0]
    values = {"content": "\n".join((title, *sentences)), "extract": quotations, "distilled": run}
    origin = {"source": "llm_inference", "trust": TRUST["llm_inference"], "own_trust": None}
    with Edit(call) as edit:
        edit.set({node: values | origin | STALE_VECTORS})
    return True


def _cut(shown: Shown, size_bytes: int) -> Shown:
    return Shown(shown.memory, shown.text.encode()[:size_bytes].decode(errors="ignore"))


def contradictions(call: Call, settings: Settings) -> Iterator[Job]:
    """Yield a job for each pair in the review whose wording suggests a contradiction."""
    since = moment_of(settings.since, None, None)
    for case in review.function(call, limit=COMPARED_MIN).cases:
        are_recent = since is None or all(one.at and one.at.utc_ns() >= since.utc_ns() for one in case.memories)
        if case.kind == "contradiction" and are_recent:
            pair = given(call, (memory.id for memory in case.memories))
            is_own = len(pair) == 2 and pair[max(pair)]["received_from"] is None  # the newer one's store asks
            if is_own and not call.rows(_DONE, job=(key := _pair_key(pair))):
                space = case.memories[0].space
                yield Job(key, "contradictions", space, partial(_judgement, key, list(pair), space))


def _judgement(key: str, ids: list[str], space: str | None, call: Call, size_bytes: int) -> Request | None:
    pair = given(call, ids)
    if call.rows(_DONE, job=key) or _pair_key(pair) != key:
        return None

    def finish(call: Call, answer: str, run: str) -> dict[str, Any]:
        verdict = object_with(answer, "contradict", bool)
        return {"contradict": verdict["contradict"], "why": cleaned(str(verdict.get("why") or "")), "judged": ids}

    shown = enumerate(redacted(call, space, pair.values()), 1)
    return Request(prompts.for_contradiction(line_of(call, *one) for one in shown), finish)


def judged(call: Call, pair: dict[str, Any]) -> tuple[Any, Any] | None:
    """Return whether the model finds two memories contradictory and why, if it was asked about their present texts."""
    found = call.rows(_DONE, job=_pair_key(pair))
    return next(((verdict, why) for verdict, why, undone in found if verdict is not None and not undone), None)


def _pair_key(pair: dict[str, Any]) -> str:
    return key_of(*sorted((id, memory["content"]) for id, memory in pair.items()))
