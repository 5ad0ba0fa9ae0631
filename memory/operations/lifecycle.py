"""``expire``, ``hold`` and ``lifecycle``: how long a memory lasts. Models get no tools for them.

A memory expires when its ``valid_to`` passes, which takes no write. A hold moves that time to ``held_expiry``.
"""

from __future__ import annotations

from typing import Annotated, Any

from msgspec import Struct

from memoradb.core.errors import ArgumentError
from memoradb.core.temporal import DAY_NS, DateTime, at_instant

from ..call import Call
from ..editing.changes import Known, set_end
from ..graph.writes import check_hold
from ..inputs import Moment
from ..local_time import has_passed
from ..operation import Range, operation
from .curate import Ids, Marked, Reason


@operation(writes=True)
def expire(
    call: Call,
    ids: Ids,
    at: Annotated[Moment | None, "When they expire; by default now."] = None,
    *,
    days: Annotated[float | None, "Expire this many days from now instead.", Range(0, 365_000)] = None,
    never: Annotated[bool, "Remove the expiry instead."] = False,
    reason: Reason = None,
) -> Marked:
    """Set when memories stop being recalled, which is their `valid_to`. They stay in the store, and count as ended."""
    if (at is not None) + (days is not None) + never > 1:
        raise ArgumentError("`memory.expire` takes only one of `at`, `days` and `never`.")
    end: Any = None if never else at or at_instant(call.context.now_ns + round((days or 0) * DAY_NS), 0)
    memories = [Known(call, id) for id in dict.fromkeys(ids)]
    for known in memories:
        known.check(None, overrides_lock=False)
        check_hold(known.id, known.values.get("held"))
        is_replaced = not known.expiry and has_passed(known.values.get("valid_to"), call.context.now_ns)
        if is_replaced or not known.is_current:
            status = "ended" if known.is_current else known.values["status"]
            raise ArgumentError(f"Memory `{known.id}` is {status}, so it has no expiry.")
    changed = [known for known in memories if known.expiry != end]
    set_end(call, [(known, {"valid_to": end, "ended_by": None}) for known in changed])
    return Marked([known.id for known in changed])


@operation(writes=True)
def hold(call: Call, ids: Ids, *, held: Annotated[bool, "False releases."] = True, reason: Reason = None) -> Marked:
    """Keep memories from expiring, fading, and being archived, retracted or merged away.

    Unlike locked ones, they can be corrected and superseded. An expiry applies again after the release.
    """
    changes: list[tuple[Known, dict[str, Any]]] = []
    for known in (Known(call, id) for id in dict.fromkeys(ids)):
        if bool(known.values.get("held")) == held:
            continue
        values: dict[str, Any] = {"held": held or None, "held_expiry": None}
        if held and known.is_current and known.expiry and not has_passed(known.expiry, call.context.now_ns):
            values |= {"held_expiry": known.expiry, "valid_to": None}
        elif known.is_current and isinstance(end := known.values.get("held_expiry"), DateTime):
            values |= {"valid_to": end, "ended_by": None}
        changes.append((known, values))
    set_end(call, changes)
    return Marked([known.id for known, _ in changes])


class Life(Struct):
    """The result of ``lifecycle``."""

    strength: Annotated[float, "From 1 (fresh) towards 0 (faded). It only affects the order of recall's results."]
    held: Annotated[bool, "Whether it is on hold."]
    expires: Annotated[DateTime | None, "When it expires, or would without the hold."]
    expired: Annotated[bool, "Whether it has expired."]


@operation()
def lifecycle(call: Call, id: Annotated[str, "The memory's id."]) -> Life:
    """Read a memory's strength, hold and expiry."""
    from ..provenance.derivation import slots_of  # loads NumPy
    from ..recall.fading import strengths

    known = Known(call, id)
    strength = strengths(call.context.view, slots_of(call, [id]), call.now.days).item(0)
    expires = known.expiry or known.values.get("held_expiry")
    return Life(
        round(strength, 3), bool(known.values.get("held")), expires, has_passed(known.expiry, call.now.utc_ns())
    )
