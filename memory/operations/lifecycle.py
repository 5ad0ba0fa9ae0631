"""``expire``, ``hold`` and ``lifecycle``: how long a memory lasts. Models get no tools for them.

A memory expires when its ``valid_to`` passes, which takes no write. A hold moves that time to ``held_expiry``.
"""

from __future__ import annotations

from typing import Annotated, Any

from msgspec import Struct

from memoradb.core.errors import ArgumentError
from memoradb.core.temporal.datetimes import DAY_NS, DateTime, at_instant

from ..call import Call
from ..editing.changes import set_end
from ..editing.stored_memory import StoredMemory, check_versions
from ..inputs import Moment
from ..local_time import has_passed
from ..model.changing import Edit
from ..operation import Range, operation
from ..operation_result import OperationResult
from .curate import Expected, Ids, Marked, Reason


class Expired(Marked):
    """The result of ``expire``."""

    note: Annotated[str | None, "The memories that are now stale."] = None


@operation(writes=True)
def expire(
    call: Call,
    ids: Ids,
    at: Annotated[Moment | None, "When they expire; by default now."] = None,
    *,
    days: Annotated[float | None, "Expire this many days from now instead.", Range(0, 365_000)] = None,
    never: Annotated[bool, "Remove the expiry instead."] = False,
    reason: Reason = None,
) -> Expired:
    """Set when memories stop being recalled, which is their `valid_to`. They stay in the store, and count as ended."""
    if (at is not None) + (days is not None) + never > 1:
        raise ArgumentError("`memory.expire` takes only one of `at`, `days` and `never`.")
    end: Any = None if never else at or at_instant(call.context.now_ns + round((days or 0) * DAY_NS), 0)
    memories = StoredMemory.all(call, dict.fromkeys(ids))
    Edit(call).check((memory.node for memory in memories), ends=True)
    for memory in memories:
        is_replaced = not memory.expiry and has_passed(memory.values.get("valid_to"), call.context.now_ns)
        if is_replaced or not memory.is_current_or_lapsed:
            raise ArgumentError(f"Memory `{memory.id}` is {memory.status}, so it has no expiry.")
    changed = [memory for memory in memories if memory.expiry != end]
    set_end(call, [(memory, {"valid_to": end, "ended_by": None}) for memory in changed])
    return Expired([memory.id for memory in changed])


@operation(writes=True)
def hold(
    call: Call,
    ids: Ids,
    *,
    held: Annotated[bool, "False releases the hold."] = True,
    expected: Expected = None,
    reason: Reason = None,
) -> Marked:
    """Keep memories from expiring, fading, and being removed or merged away.

    Unlike locked ones, they can be corrected and superseded. An expiry applies again after the release.
    """
    check_versions(call, ids, expected)
    changes: list[tuple[StoredMemory, dict[str, Any]]] = []
    for memory in StoredMemory.all(call, dict.fromkeys(ids)):
        if bool(memory.values.get("held")) == held:
            continue
        values: dict[str, Any] = {"held": held or None, "held_expiry": None}
        if (
            held
            and memory.is_current_or_lapsed
            and memory.expiry
            and not has_passed(memory.expiry, call.context.now_ns)
        ):
            values |= {"held_expiry": memory.expiry, "valid_to": None}
        elif memory.is_current_or_lapsed and isinstance(end := memory.values.get("held_expiry"), DateTime):
            values |= {"valid_to": end, "ended_by": None}
        changes.append((memory, values))
    set_end(call, changes, overrides_lock=True)
    return Marked([memory.id for memory, _ in changes])


class Life(OperationResult, Struct):
    """The result of ``lifecycle``."""

    strength: Annotated[float, "From 1 (fresh) towards 0 (faded). It only affects the order of recall's results."]
    held: Annotated[bool, "Whether it is on hold."]
    expires: Annotated[DateTime | None, "When it expires, or would without the hold."]
    expired: Annotated[bool, "Whether it has expired."]


@operation()
def lifecycle(call: Call, id: Annotated[str, "The memory's id."]) -> Life:
    """Read a memory's strength, hold and expiry."""
    from ..documents.reader import Documents  # loads NumPy
    from ..provenance.derivation import slots_of
    from ..ranking.fading import strengths

    memory = StoredMemory(call, id)
    strength = strengths(Documents(call.context.view).doc_values(slots_of(call, [id])), call.now.days).item(0)
    expires = memory.own_expiry
    return Life(
        round(strength, 3), bool(memory.values.get("held")), expires, has_passed(memory.expiry, call.now.utc_ns())
    )
