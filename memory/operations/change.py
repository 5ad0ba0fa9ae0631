"""``update``, ``forget`` and ``undo``: change what is remembered. Nothing is deleted, and the history has what was."""

from __future__ import annotations

from typing import Annotated, TypedDict, Unpack

from msgspec import field

from memoradb.core.errors import ArgumentError

from ..call import Call
from ..changing import Known, correct, forget_one, replace
from ..operation import Written, operation
from ..schema import Forgetting, Grade, MemoryType, Mode, Role, Source
from ..telling import Moment


class Changes(TypedDict, total=False):
    """What can be said anew of a memory; all else stays."""

    type: Annotated[MemoryType | str | None, "What kind of memory it is."]
    speaker: Annotated[str | None, "Who said it."]
    role: Annotated[Role | str | None, "Whether a person or an assistant said it."]
    at: Annotated[Moment | None, "When it was said."]
    about: Annotated[list[str] | str | None, "The people, places and things that it is about: all of them."]
    concepts: Annotated[list[str] | str | None, "The topics that it belongs to: all of them."]
    importance: Annotated[Grade | int | str | None, "How much it matters."]
    confidence: Annotated[Grade | int | str | None, "How sure it is."]
    source: Annotated[Source | str | None, "Where it comes from."]
    trust: Annotated[Grade | int | str | None, "How far it can be relied on."]
    object: Annotated[str | None, "Of a fact: the value."]
    valid_from: Annotated[Moment | None, "Since when it is true."]
    valid_to: Annotated[Moment | None, "Until when it was true."]
    pinned: Annotated[bool | None, "Whether it belongs into every context."]
    locked: Annotated[bool | None, "Whether it is protected from changes until it is unlocked."]
    review_by: Annotated[Moment | None, "When somebody should look at it again."]


class Updated(Written):
    """What became of a memory."""

    id: Annotated[str, "The id of the memory that holds now: a new one, if what it says has changed."]
    status: Annotated[str, "corrected; created, if a new memory took its place; or conflict, if two cannot both hold."]
    version: Annotated[int, "Its version now."]
    ended: Annotated[list[str], "Memories that no longer hold because of it."] = field(default_factory=list)


@operation(writes=True)
def update(
    call: Call,
    id: Annotated[str, "The memory's id."],
    content: Annotated[str | None, "The new text."] = None,
    *,
    mode: Annotated[Mode | str, "correct, if it was wrong; changed, if it was right and is no longer so."] = "correct",
    expected: Annotated[int | None, "The version that you know; refused if somebody has changed it since."] = None,
    reason: Annotated[str | None, "Why; kept in the history."] = None,
    **changes: Unpack[Changes],
) -> Updated:
    """Correct a memory, or replace it by what holds now.

    A correction keeps its id. What has changed becomes a new memory, and the old one ends.
    """
    given = {name: value for name, value in {"content": content, **changes}.items() if value is not None}
    known = Known(call, id)
    if mode == "correct" and not given:
        raise ArgumentError("`memory.update` needs a new `content` or another field to change.")
    known.check(expected, unlocks=given.get("locked") is False)
    if mode == "correct":
        correct(call, known, given)
        return Updated(id, "corrected", known.version + 1)
    stored = replace(call, known, given)
    return Updated(stored.id, stored.status, 1, stored.ended)


class Forgotten(Written):
    """A memory that is no longer told."""

    id: Annotated[str, "Its id."]
    status: Annotated[str, "retracted or archived."]
    restored: Annotated[list[str], "Memories that hold again, since it had ended them."] = field(default_factory=list)


@operation(writes=True)
def forget(
    call: Call,
    ids: Annotated[list[str] | str, "The memories' ids."],
    mode: Annotated[
        Forgetting | str, "retract, if it is wrong; archive, if it is right but no longer needed."
    ] = "retract",
    reason: Annotated[str | None, "Why; kept in the history."] = None,
) -> list[Forgotten]:
    """Stop telling memories: all of them or, where one is refused, none.

    They stay in the store and its history. What a retracted memory had ended holds again.
    """
    status = "retracted" if mode == "retract" else "archived"
    return [Forgotten(id, *forget_one(call, id, status)) for id in dict.fromkeys(ids)]


class Undone(Written):
    """What was taken back."""

    undone: Annotated[int, "The number of the change that was taken back."]
    ids: Annotated[list[str], "The memories that it had changed, as they were before; new ones are retracted."]


@operation(writes=True)
def undo(
    call: Call,
    number: Annotated[int, "The number of the change, which the operation that made it answered as `transaction`."],
    reason: Annotated[str | None, "Why; kept in the history."] = None,
) -> Undone:
    """Take back what one operation did.

    It is refused where something later stands on it: then that has to be undone first.
    """
    from ..undoing import undo_transaction  # reads the log, which brings NumPy

    return Undone(number, undo_transaction(call, number))
