"""Build the answers of ``operations.provenance``. Plain MemQL can store any value, so types are checked here."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from itertools import islice
from typing import Any, Final

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.pieces import checked, paced
from memoradb.core.errors import EntityNotFound
from memoradb.core.temporal.datetimes import DateTime
from memoradb.storage.view import Direction, Element

from ..activity.question_log import excerpt
from ..call import Call
from ..graph.spaces import searched
from ..model.deleted import DELETED_SOURCES
from ..model.location import location_at
from ..model.status import status_at
from ..model.visibility import no_memory
from ..provenance.derivation import DEPENDANTS, SOURCES, read, slots_of
from ..provenance.sources import add_marks
from ..provenance.staleness import Staleness, is_in_use, lapse_of
from ..schema import RESTS_ON, level_of
from ..search.evidence import Evidence
from .provenance import Changed, Episode, Explained, Linked, Stale, Step

CAUSES_MAX: Final = 5
"""Changed sources shown for each stale memory."""
_NODE: Final = Element.NODE
_FIND: Final = "MATCH (m:Memory {id: $id}) RETURN id(m), m.space"
_CONFIRM: Final = "UNWIND $ids AS id MATCH (m:Memory {id: id}) SET m.checked_at = $now"


def slot_in(call: Call, id: str, space: str | None) -> int:
    """Return the slot of a memory, or raise ``EntityNotFound`` unless it is in the space."""
    for node, own in call.rows(_FIND, id=id):
        if (own or "") not in searched(call, space):
            raise EntityNotFound(f"There is no memory `{id}` in this space.", hint="Give the memory's `space`.")
        return call.context.view.slot_of_id(_NODE, node)
    raise no_memory(call, id)


def dependants(call: Call, slot: int, limit: int) -> list[Linked]:
    """Return the nearest memories that rest on one."""
    view = call.context.view
    others = islice(_nearest(call, slot, lambda one: list(view.neighbours(one, RESTS_ON, DEPENDANTS))), 1, None)
    return [Linked(*fields) for _, fields in islice(others, limit)]


def _problem(call: Call, slot: int, lapse: str) -> str:
    """Return what has happened to a source. One that is not to be kept was not called wrong."""
    return status_at(call.unguarded, slot) if lapse == "retracted" else lapse


def explain(call: Call, start: int, limit: int) -> list[Explained]:
    """Return a memory and its nearest sources."""
    view, staleness = call.context.view, Staleness(call, np.array([start]))
    nearest = _nearest(call, start, lambda slot: list(view.neighbours(slot, RESTS_ON, SOURCES)))
    found = {slot: Explained(*fields) for slot, fields in islice(nearest, limit)}
    problems = {cause.slot: cause.problem for cause in staleness.causes(start)}
    slots, rows = np.array(list(found), np.int64), list(found.values())
    evidence = Evidence(call)
    for slot, at, client, status, end, successor in read(call, slots, "at", "client", "status", "valid_to", "ended_by"):
        row = found[slot]
        row.at, row.client, row.ended_by = _if(DateTime, at), _if(str, client), _if(str, successor)
        row.problem = _problem(call, slot, lapse_of(call, status, end, successor)) or problems.get(slot)
        row.stale = slot in staleness.stale
        row.deleted_sources = _if(int, view.item(_NODE, slot, DELETED_SOURCES))
        if not (row.via and view.item(_NODE, slot, "hidden")):
            sessions = (view.item(_NODE, one, "id") for one in view.neighbours(slot, ("IN_SESSION",), Direction.OUT))
            row.speaker, row.session = _if(str, view.item(_NODE, slot, "speaker")), _if(str, next(sessions, None))
            row.location = location_at(view, slot, row.session)
        if row.via and not call.is_by_model:  # a model would repeat what was corrected
            row.content = evidence.quote(slot)
            row.said, row.now = evidence.compare(slot, row.via)
    links = view.expand(slots, ("FROM",), Direction.OUT)
    episodes = read(call, links.node, "raw", "text", "at", "speaker", "source")
    placed = zip(links.source_position.tolist(), episodes, strict=True)
    for place, (_, raw, text, at, speaker, source) in sorted(placed, key=lambda pair: not pair[1][1]):
        if isinstance(text, str) and len(shown := rows[place].episodes) < limit:
            if rows[place].via and not evidence.may_quote_raw(slots.item(place), text):
                continue
            shown.append(Episode(text, bool(raw), _if(DateTime, at), _if(str, speaker), _if(str, source)))
    links = view.expand(slots, ("DECIDED",), Direction.IN)
    for place, step in zip(links.source_position.tolist(), links.node.tolist(), strict=True):
        steps = _steps(call, step)
        if rows[place].via:
            steps = [one for one in steps if evidence.may_quote_raw(slots.item(place), _text_of(one))]
        rows[place].steps = [*rows[place].steps, *steps][-limit:]
    return rows


def _nearest(call: Call, start: int, follow: Callable[[int], list[int]]) -> Iterator[tuple[int, tuple[Any, ...]]]:
    """Yield the slot and the ``Linked`` fields of a memory, then of those it leads to in its space, nearest first."""
    view = call.context.view
    space, seen = view.item(_NODE, start, "space"), {start}
    queue: list[tuple[int, int, str | None]] = [(start, 0, None)]
    for slot, distance, via in queue:
        labels = view.node_labels(slot)
        if "Memory" in labels and view.item(_NODE, slot, "space") == space:
            id, content, source, trust = _shown(call, slot)
            type = next((label.lower() for label in labels if label != "Memory"), "observation")
            yield slot, (id, content, type, status_at(call, slot), source, trust, distance, via)
            for other in paced(sorted(follow(slot))):
                if other not in seen:
                    seen.add(other)
                    queue.append((other, distance + 1, id))


def _steps(call: Call, last: int) -> Iterator[Step]:
    """Yield the steps of a trace up to one of them. A step with several tool calls is repeated for each."""
    view = call.context.view
    for trace in view.neighbours(last, ("STEP",), Direction.IN):
        task, steps = view.item(_NODE, trace, "task"), view.neighbours(trace, ("STEP",), Direction.OUT)
        ordered = sorted(steps, key=lambda step: _if(int, view.item(_NODE, step, "number")) or 0)
        for step in checked(ordered[: ordered.index(last) + 1]):
            calls = [
                [view.item(_NODE, used, key) for key in ("tool", "arguments", "result", "ok")]
                for used in view.neighbours(step, ("CALL",), Direction.OUT)
            ]
            for *used, ok in calls or [[None] * 4]:
                texts: list[Any] = [_if(str, text) for text in (task, view.item(_NODE, step, "thought"), *used)]
                yield Step(*texts, ok=_if(bool, ok))


def _text_of(step: Step) -> str:
    return "\n".join(filter(None, (step.task, step.thought, step.arguments, step.result)))


def stale_memories(
    call: Call, types: Iterable[str], spaces: list[str] | None, since: DateTime | None, count: int
) -> list[Stale]:
    """Return the newest stale memories of some types that are current, in some spaces or in all."""
    view, found = call.context.view, list[Stale]()
    evidence = Evidence(call)
    typed = BitMap().union(*(view.nodes_with_label(type.capitalize()) for type in types))
    left: IntArray = np.array((typed & view.nodes_with_label("Memory")).to_array(), np.int64)[::-1]
    size = 4 * count if since is None else len(left)
    while len(left) and len(found) < count:  # in growing batches, since the newest often suffice
        batch, left, size = np.sort(left[:size]), left[size:], size * 32
        staleness = Staleness(call, batch, since)
        slots = np.array(sorted(staleness.stale.keys() & batch.tolist(), reverse=True), np.int64)
        for slot, own, status, end, at in read(call, slots, "space", "status", "valid_to", "at"):
            is_elsewhere = spaces is not None and (own or "") not in spaces
            if is_elsewhere or not is_in_use(call, status, end):
                continue
            because: list[Changed] = []
            for cause in islice(staleness.causes(slot), CAUSES_MAX):
                id, content, source, trust = _shown(call, cause.slot)
                if content and not call.is_by_model:
                    content = evidence.quote(cause.slot)
                successor = _if(str, view.item(_NODE, cause.slot, "ended_by"))
                problem = _problem(call, cause.slot, cause.problem)
                because.append(Changed(id, content, problem, successor, source, trust))
            id, content, source, trust = _shown(call, slot)
            found.append(Stale(id, content, _if(DateTime, at), source, trust, because, _if(str, own)))
            if len(found) == count:
                break
    return found


def mark_checked(call: Call, ids: list[str]) -> list[str]:
    """Accept the present states of the memories' sources, and return the ids of the memories that were stale."""
    slots = slots_of(call, ids)
    known = {id: slot for slot, id in read(call, slots, "id")}
    for id in ids:
        if id not in known:
            raise no_memory(call, id)
    staleness = Staleness(call, slots)
    for id, slot in known.items():
        add_marks(call, id, (cause.mark for cause in staleness.causes(slot)))
    checked_ids = [id for id, slot in known.items() if slot in staleness.stale]
    if checked_ids:
        call.rows(_CONFIRM, ids=checked_ids, now=call.now)
    return checked_ids


def _shown(call: Call, slot: int) -> tuple[str, str, str | None, int]:
    """Return a memory's id, the start of its text, its source and its trust."""
    view = call.context.view
    id, source, trust = [view.item(_NODE, slot, key) for key in ("id", "source", "trust")]
    content = view.item(_NODE, slot, "content") if view.node_is_live(slot) else ""  # a cause may be behind the guard
    return str(id), excerpt(str(content)), _if(str, source), level_of(trust)


def _if[T](kind: type[T], value: object) -> T | None:
    return value if isinstance(value, kind) else None
