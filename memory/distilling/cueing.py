"""Let the model write cues for stored memories that have none. Messages get none: their facts do.

A memory that the model was asked about has the run's id in ``cued``. That is false if it is to stay
without: a person removed its cues, or the model gave none with its fact.

Memories that are ``personal`` or locked, or that came from another machine, are not sent. A store whose model was
chosen without this task keeps its tasks until the model is chosen again.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any, Final

from ..call import Call
from ..ids import first_id_at
from ..model.access import Audience
from ..model.changing import Edit
from ..model.conversation import IS_SPOKEN
from ..model.cues import make_cue_index, with_stale_vectors
from ..storing.withholding import policy_of
from . import prompts
from .answers import cues_by_number
from .jobs import LABEL, Job, Request, asked_ns, key_of
from .sessions import ALWAYS, QUIET_NS, Shown, given, given_rows, redacted, unchanged
from .settings import Settings, Usage

BUDGET_SHARE: Final = 0.5
"""Cues wait once this share of the day's requests is used, so that a backlog leaves room for new sessions."""
TEXT_BYTES_MAX: Final = 600
"""How much of a long text the model is given."""

_LACKS_CUES: Final = f"""\
m.cues IS NULL AND m.cued IS NULL AND m.received_from IS NULL AND m.at >= datetime($since)
  AND NOT coalesce(m.locked, false) AND NOT coalesce(m.personal, false)
  AND m.message IS NULL AND NOT {IS_SPOKEN} AND $given"""
_SPACES: Final = f"MATCH (m:Memory) WHERE {_LACKS_CUES} RETURN coalesce(m.space, '') AS space, min(m.id) ORDER BY space"
_NEXT: Final = f"""\
MATCH (m:Memory) WHERE coalesce(m.space, '') = $space AND {_LACKS_CUES}
RETURN m.id ORDER BY coalesce(m.importance, 3) DESC, m.id DESC LIMIT {prompts.PROPOSALS_MAX}"""
_STILL: Final = f"UNWIND $ids AS id MATCH (m:Memory {{id: id}}) WHERE {_LACKS_CUES} RETURN id, id(m)"
_WRITTEN: Final = """\
MATCH (m:Memory) WHERE m.cued IN $runs AND m.cues IS NOT NULL AND NOT coalesce(m.locked, false) RETURN id(m)"""
_HAS_ONLY_INVENTED: Final = f"""\
MATCH (r:{LABEL} {{task: 'facts'}}) WHERE r.id >= $since AND r.model = $model
RETURN sum(r.dropped) > 0 AND sum(coalesce(r.backed, r.stored)) = 0"""
"""Runs of earlier releases did not count the ``backed`` facts, which include those that were known."""


def waiting(call: Call, settings: Settings) -> Iterator[Job]:
    """Yield a job for each space with memories that lack cues. There is none if the model may write no cues."""
    if not _may_write(call, settings):
        return
    since = settings.since or ALWAYS
    quiet = first_id_at(max(call.context.now_ns - QUIET_NS, asked_ns(call)) + 1_000_000)
    for space, oldest in given_rows(call, _SPACES, since=since):
        if isinstance(space, str) and isinstance(oldest, str):
            # Memories that are stored one by one share a request. An id of a program's own tells no time.
            is_due = _has_budget(call, settings) and not quiet <= oldest <= first_id_at(call.context.now_ns + QUIET_NS)
            yield Job(key_of("cues", space), "cues", space or None, partial(_request, settings, space), is_due=is_due)


def _may_write(call: Call, settings: Settings) -> bool:
    """Return False if a model's changes need approval, or if none of its facts has had a true quote.

    Cues cannot be checked as quotes are, so the model's facts since it was chosen vouch for them.
    """
    if policy_of(call.context.view).has_rules:
        return False
    since = first_id_at(settings.chosen_ns)
    ((has_only_invented,),) = call.rows(_HAS_ONLY_INVENTED, since=since, model=settings.short_name)
    return not has_only_invented


def _has_budget(call: Call, settings: Settings) -> bool:
    return Usage.read(call).today < BUDGET_SHARE * settings.requests


def _request(settings: Settings, space: str, call: Call, size_bytes: int) -> Request | None:
    from ..provenance.derivation import slots_of  # these load NumPy
    from ..selecting.gate import Gate

    if not _has_budget(call, settings) or not _may_write(call, settings):
        return None
    since = settings.since or ALWAYS
    ids = [id for (id,) in given_rows(call, _NEXT, space=space, since=since)]
    gate = Gate(call, Audience.THIRD_PARTY)
    shown: dict[int, Shown] = {}
    lines: list[str] = []
    for memory, text in redacted(call, space or None, given(call, ids).values()):
        is_admitted = gate.admits(slots_of(call, [memory["id"]])).all()
        start = text.encode()[:TEXT_BYTES_MAX].decode(errors="ignore") if is_admitted else ""
        line = prompts.line({"number": len(shown) + 1, "text": start})
        size_bytes -= len(line.encode())
        if size_bytes < 0 and shown:
            break
        shown[len(shown) + 1] = Shown(memory, start)
        if start:
            lines.append(line)
    if not shown:
        return None
    return Request(prompts.for_cues(lines) if lines else None, partial(_store, since, shown))


def _store(since: str, shown: Mapping[int, Shown], call: Call, answer: str, run: str) -> dict[str, Any]:
    asked = [number for number, one in shown.items() if one.text]
    written = cues_by_number(answer, asked) if asked else {}
    ids = {one.memory["id"]: number for number, one in unchanged(call, shown).items()}
    if policy_of(call.context.view).has_rules:
        ids = {}
    changes: dict[int, dict[str, Any]] = {}
    for id, node in given_rows(call, _STILL, ids=list(ids), since=since):
        cues = written.get(ids[id])
        changes[node] = with_stale_vectors({"cued": run, "cues": cues}) if cues else {"cued": run}
    with Edit(call) as edit:
        edit.set(changes, keeps_version=True)
    make_cue_index(call)
    stored = sum("cues" in values for values in changes.values())
    return {"messages": len(asked), "stored": stored, "dropped": len(asked) - stored}


def take_back(call: Call, runs: list[str] | str) -> int:
    """Remove the cues that some runs wrote, unless they were changed since. Return the number of their memories."""
    rows: list[Any] = call.rows(_WRITTEN, runs=runs)
    with Edit(call) as edit:
        edit.set({node: with_stale_vectors({"cues": None}) for (node,) in rows}, keeps_version=True)
    return len(rows)
