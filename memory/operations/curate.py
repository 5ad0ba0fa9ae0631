"""``merge``, ``split``, ``pin``, ``lock`` and ``revive``: changes that people make. Models get no tools for them."""

from __future__ import annotations

from typing import Annotated

from memoradb.core.errors import ArgumentError

from ..call import Call
from ..editing.changes import merge_into, set_flag
from ..editing.reviving import revive_all
from ..editing.splitting import split_off, wordings_of
from ..editing.stored_memory import StoredMemory, check_versions
from ..operation import Written, operation
from ..text.secrets import Keep, Masked

Ids = Annotated[list[str] | str, "Ids of the memories."]
Reason = Annotated[str | None, "The reason for the change, recorded in the history."]
Expected = Annotated[list[int] | None, "Fail unless the memories are at these versions."]


class Merged(Written):
    """The result of ``merge``."""

    id: Annotated[str, "Id of the memory that remains."]
    merged: Annotated[list[str], "Ids of the memories that were merged into it."]
    masked: Masked = None
    note: Annotated[str | None, "The memories that are now stale."] = None


@operation(writes=True, rearranges=True)
def merge(
    call: Call,
    ids: Annotated[list[str], "Ids of two or more current memories of one project. The first one remains."],
    content: Annotated[str | None, "The merged text; by default that of the first memory."] = None,
    *,
    expected: Expected = None,
    reason: Reason = None,
    keep_secrets: Keep = False,
) -> Merged:
    """Merge memories into the first one, and remove the others as outdated.

    It gains their topics, pins, highest importance and latest expiry, and the fields that it lacks.
    With a new text, it gets their lowest trust.
    """
    if len(set(ids)) < max(2, len(ids)):
        raise ArgumentError("`memory.merge` needs two or more different `ids`.")
    memories = read_current(call, ids, expected)
    if len({memory.values.get("space") for memory in memories}) > 1:
        raise ArgumentError("Memories of different spaces cannot be merged.")
    if len({memory.values.get("project") or None for memory in memories}) > 1:
        hint = "`move` puts them into one project, or applies them to all projects."
        raise ArgumentError("Memories of different projects cannot be merged.", hint=hint)
    for memory in memories:
        if not memory.is_current:
            raise ArgumentError(f"Memory `{memory.id}` is {memory.status}, so it cannot be merged.")
    merge_into(call, memories[0], memories[1:], content)
    return Merged(ids[0], ids[1:])


class Split(Written):
    """The result of ``split``."""

    ids: Annotated[list[str], "Ids of the memories that now stand alone."]


@operation(writes=True, rearranges=True)
def split(
    call: Call,
    id: Annotated[str, "The memory's id."],
    parts: Annotated[list[str] | str | None, "Ids of `wordings` from `inspect`; by default all."] = None,
    *,
    expected: Annotated[int | None, "Fail unless the memory is current at this version."] = None,
    reason: Reason = None,
) -> Split:
    """Separate what was merged into a memory or counted as a repetition of it.

    Merged memories return with their ids, and a merged text reverts to the original. Repetitions become new memories.
    """
    memory, wordings = StoredMemory(call, id), {wording.id: wording for wording in wordings_of(call, id)}
    memory.check(expected, overrides_lock=False)
    chosen = dict.fromkeys(wordings if parts is None else parts)
    if unknown := chosen.keys() - wordings.keys():
        raise ArgumentError(f"`{min(unknown)}` is not a wording of memory `{id}`.", hint="`inspect` lists them.")
    if not chosen:
        raise ArgumentError(f"There is nothing to split off memory `{id}`: no merged memory and no repetition.")
    return Split(split_off(call, memory, [wordings[part] for part in chosen]))


def read_current(
    call: Call, ids: list[str], expected: list[int] | None, *, pending: bool = False
) -> list[StoredMemory]:
    """Read memories, or raise ``ArgumentError`` unless all are current or ``pending``, at the ``expected`` versions."""
    memories = StoredMemory.all(call, ids)
    for memory in memories:
        if not memory.is_current_or_lapsed and not (pending and memory.values["status"] == "pending"):
            raise ArgumentError(
                f"Memory `{memory.id}` is {memory.values['status']}, so it cannot be merged or decided on."
            )
    check_versions(call, ids, expected)
    return memories


class Marked(Written):
    """The result of ``pin``, ``lock`` and ``revive``."""

    ids: Annotated[list[str], "Ids of the memories that were not in this state already."]


@operation(writes=True)
def pin(
    call: Call,
    ids: Ids,
    *,
    pinned: Annotated[bool, "False unpins."] = True,
    expected: Expected = None,
    reason: Reason = None,
) -> Marked:
    """Include memories in the briefing at each session's start, and in every result of `context`."""
    check_versions(call, ids, expected)
    return Marked(set_flag(call, ids, "pinned", pinned))


@operation(writes=True)
def lock(
    call: Call,
    ids: Ids,
    *,
    locked: Annotated[bool, "False unlocks."] = True,
    expected: Expected = None,
    reason: Reason = None,
) -> Marked:
    """Protect memories from being changed, superseded or removed. No MCP tool can remove a lock.

    A later fact does not end a locked one, but is stored as a conflict.
    """
    check_versions(call, ids, expected)
    return Marked(set_flag(call, ids, "locked", locked))


@operation(writes=True)
def revive(call: Call, ids: Ids, *, expected: Expected = None, reason: Reason = None) -> Marked:
    """Bring removed, expired or superseded memories back into use."""
    check_versions(call, ids, expected)
    return Marked(revive_all(call, ids))
