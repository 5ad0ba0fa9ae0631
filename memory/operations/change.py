"""``update``, ``approve``, ``forget`` and ``undo``: change memories. None is deleted; the history keeps old values."""

from __future__ import annotations

from typing import Annotated, Any, Final, TypedDict, Unpack

from msgspec import field

from memoradb.core.errors import ArgumentError

from ..activity.question_log import TURN_US, Period
from ..call import Call
from ..editing.changes import correct, credit, needs_approval, rejected_claims, replace, restated
from ..editing.foreign import check_voice, promotes_foreign
from ..editing.forgetting import forget_all
from ..editing.stored_memory import StoredMemory, check_versions
from ..graph.metadata import members_of
from ..inputs import Moment
from ..model.cues import tidied
from ..model.fields import Use, completed
from ..model.status import status_of
from ..operation import Repeats, Written, joined_notes, operation
from ..schema import FORGOTTEN, Choice, Forgetting, Grade, MemoryType, Mode, Role, Source
from ..search.similar import Similar
from ..storing.keeping_out import note_forgetting
from ..storing.withholding import WAITS_AS_FOREIGN
from ..text.secrets import Keep, Masked
from .curate import Expected
from .review import Decided, decide

_WHOLE_MESSAGE: Final = "The whole message is removed. If a part of it is still true, store that part."
_KEPT_OUT: Final = (
    "MemoraDB's hook will not capture this {}, and hides what it has of it when this turn ends. "
    "Memories that were stored {} stay, and so does the client's own history."
)
_EACH: Final = "UNWIND $ids AS id MATCH (m:Memory {id: id})"
_REMOVED: Final = {
    "archive": f"{_EACH} WHERE m.status IN ['archived', 'retracted'] RETURN id",
    "retract": f"{_EACH} WHERE m.status = 'retracted' RETURN id",
    "hide": f"{_EACH} WHERE m.hidden RETURN id",
}
"""For each mode of ``forget``, the memories that it would leave as they are."""
_EXTENTS: Final = {
    "turn": ("turn", "in other turns"),
    "previous": ("turn or the one before it", "in other turns"),
    "session": ("session", "on purpose"),
}


@completed(Use.UPDATE)
class Changes(TypedDict, total=False):
    """The fields that ``update`` can change. Omitted fields keep their values."""

    type: Annotated[MemoryType | str | None, "The type of memory."]
    speaker: Annotated[str | None, "Who said it."]
    role: Annotated[Role | str | None, "Whether a person or an assistant said it."]
    at: Annotated[Moment | None, "When it was said."]
    about: Annotated[list[str] | str | None, "The people, places and things it is about; replaces the old list."]
    concepts: Annotated[list[str] | str | None, "The topics it belongs to; replaces the old list."]
    importance: Annotated[Grade | int | str | None, "How important the memory is."]
    confidence: Annotated[Grade | int | str | None, "How certain the information is."]
    source: Annotated[Source | str | None, "The origin: how it came to be known."]
    trust: Annotated[Grade | int | str | None, "Reliability of its origin."]
    object: Annotated[str | None, "The value of a fact."]
    valid_from: Annotated[Moment | None, "When it became true."]
    valid_to: Annotated[Moment | None, "When it stopped being true."]
    pinned: Annotated[bool | None, "Whether to include it in every context."]
    locked: Annotated[bool | None, "Whether it is protected from changes. Assistants cannot unlock it."]
    review_by: Annotated[Moment | None, "When it is due for review."]
    metadata: Annotated[dict[str, Any] | None, "Own fields to set. Null removes a field; the others stay."]
    cues: Annotated[str | list[str] | None, "Further words to find it by, with commas; replaces the old ones."]


class Updated(Written):
    """The result of ``update``."""

    id: Annotated[str, "Id of the current memory; a new id in mode `changed`."]
    status: Annotated[str, "corrected, created (a replacement), conflict (of facts) or pending (approval)."]
    version: Annotated[int, "The memory's new version."]
    ended: Annotated[list[str], "Ids of the memories it superseded."] = field(default_factory=list)
    note: Annotated[str | None, "About its status, `metadata` or `cues`."] = None
    masked: Masked = None
    repeats: Repeats = None


@operation(writes=True)
def update(
    call: Call,
    id: Annotated[str, "The memory's id."],
    content: Annotated[str | None, "The new text."] = None,
    *,
    mode: Annotated[Mode | str, "`correct` if it was wrong; `changed` if it was true but no longer is."] = "correct",
    expected: Annotated[int | None, "Fail unless the memory is current at this version."] = None,
    reason: Annotated[str | None, "The reason for the change, recorded in the history."] = None,
    permits: Annotated[
        bool | None, "As for `store`. If omitted, a model's edit of a learned rule needs review."
    ] = None,
    keep_secrets: Keep = False,
    **changes: Unpack[Changes],
) -> Updated:
    """Correct a memory, or replace one that is out of date.

    A correction keeps the id. With mode `changed`, a new memory is created and the old one ends.
    """
    given: dict[str, Any] = {
        name: value for name, value in {"content": content, **changes}.items() if value is not None
    }
    memory = StoredMemory(call, id)
    if mode == "correct" and not given:
        raise ArgumentError("`memory.update` needs a new `content` or another field to change.")
    overrides_lock = "locked" in given and not call.is_by_model
    memory.check(expected, overrides_lock)
    from ..distilling.permissions import rewrites_rule, why_it_waits  # these load NumPy
    from ..editing.excerpts import check_update
    from ..storing.corrections import messages_among

    stays = call.is_by_model and bool(messages_among(call, [id]))
    is_correction = stays and content not in (None, memory.values["content"])
    note = None if stays else check_update(call, memory, content, expected)
    if "metadata" in given:
        given["metadata"], problem = members_of(given["metadata"], memory.values.get("metadata"))
        note = joined_notes(note, problem)
    if "cues" in given:
        given["cues"], problem = tidied(given["cues"])
        note = joined_notes(note, problem)
    is_promoted = promotes_foreign(call, memory, given)
    permission = why_it_waits(permits, must_declare=rewrites_rule(call, [id], content)) if content else None
    waits = is_promoted or bool(permission) or needs_approval(call, memory, given)
    note = joined_notes(note, WAITS_AS_FOREIGN if is_promoted else permission)
    if is_correction:
        stored = replace(call, memory, given, waits)
        status = "corrected" if mode == "correct" and stored.status != "pending" else stored.status
        version = StoredMemory(call, stored.id).version if stored.status == "reinforced" else 1
        return Updated(stored.id, status, version, stored.ended, joined_notes(note, stored.note))
    if stays:
        check_voice(memory, given, waits)
    if mode == "correct" and waits:  # the old version stays in use meanwhile
        given = restated(call, memory) | given
    elif mode == "correct":
        overrules = not call.is_by_model and (call.is_by_window or call.client != memory.values.get("client"))
        if overrules:
            given = given | rejected_claims(memory, given) | credit(call, memory, given)
        correct(call, memory, given, overrides_lock=overrides_lock)
        if (status := status_of(call, memory.node)) in (*FORGOTTEN, "hidden"):
            note = f"It stays {status}, and is not recalled until it is revived. {note or ''}".strip()
        elif status == "ended":
            note = f"It is ended, and recalled only among ended memories. {note or ''}".strip()
        return Updated(id, "corrected", memory.version + 1, note=note)
    stored = replace(call, memory, given, waits)
    return Updated(stored.id, stored.status, 1, stored.ended, note)


@operation(writes=True)
def approve(
    call: Call,
    id: Annotated[str, "The memory's id."],
    content: Annotated[str | None, "The corrected text, if it needs one."] = None,
    *,
    object: Annotated[str | None, "The corrected value of a fact."] = None,
    expected: Annotated[int | None, "Fail unless the memory is at this version."] = None,
    reason: Annotated[str | None, "The reason for the change, recorded in the history."] = None,
    keep_secrets: Keep = False,
) -> Decided:
    """Keep a memory, as `decide` does, and correct it in the same transaction. Models get no tool for this."""
    if given := {name: value for name, value in {"content": content, "object": object}.items() if value is not None}:
        memory = StoredMemory(call, id)
        memory.check(expected, overrides_lock=False)
        correct(call, memory, given | rejected_claims(memory, given) | credit(call, memory, given))
        expected = memory.version + 1
    return decide.function(call, [id], "keep", expected=None if expected is None else [expected])


class KeptOut(Choice):
    """How much of the current conversation ``forget`` keeps out of capture."""

    NAMES = ("turn", "previous", "session")


class Forgotten(Written):
    """The result of ``forget`` for one memory."""

    id: Annotated[str, "The memory's id."]
    status: Annotated[str, "hidden, retracted or archived; kept_out, with an empty id, for `keep_out`."]
    restored: Annotated[list[str], "Ids of memories that are current again."] = field(default_factory=list)
    same: Annotated[list[Similar], "After `hide`, other memories that may say the same."] = field(default_factory=list)
    note: Annotated[str | None, "What `keep_out` does, or what became of the messages that repeat it."] = None
    repeats: Repeats = None
    withheld_with: Annotated[list[str], "After `hide`, ids of what is withheld too."] = field(default_factory=list)
    unchanged: Annotated[bool | None, "True if it had been removed in this way already."] = None


@operation(writes=True)
def forget(
    call: Call,
    ids: Annotated[list[str] | str | None, "Ids of the memories to remove."] = None,
    mode: Annotated[
        Forgetting | str,
        "`hide` if it must not be kept; `retract` if it is wrong; `archive` if it is outdated or not needed.",
    ] = "hide",
    reason: Annotated[str | None, "The reason for the change, recorded in the history."] = None,
    *,
    keep_out: Annotated[KeptOut | str | None, "Do not remember this turn, the previous too, or the session."] = None,
    expected: Expected = None,
) -> list[Forgotten]:
    """Remove memories, so that they are no longer recalled. If one fails, none is changed.

    They stay in the store and its history. One that must not be kept is withheld from every model until a person
    revives it. A wrong one is quoted as wrong, and any memory it replaced is restored. Neither is stored again.
    """
    if ids is None and keep_out is None:
        raise ArgumentError("`memory.forget` needs `ids`, or `keep_out`.")
    call.forgets = True
    check_versions(call, ids or [], expected)
    unchanged = {id for (id,) in call.rows(_REMOVED[str(mode)], ids=list(ids))} if ids else set[str]()
    forgotten = _forget(call, ids, mode) if ids else []
    for memory in forgotten:
        if memory.id in unchanged:
            memory.unchanged = True
    if keep_out or (call.is_by_model and mode == "hide"):
        note_forgetting(call, str(keep_out or "turn"), is_private=bool(keep_out))
        log, now_us = call.state.question_log, call.context.now_ns // 1_000
        log.withhold([Period(log.turn_start(now_us), now_us + TURN_US)], call.context.caller.spaces)
    if keep_out:
        forgotten.append(Forgotten("", "kept_out", note=_KEPT_OUT.format(*_EXTENTS[keep_out])))
    return forgotten


def _forget(call: Call, ids: list[str] | str, mode: Forgetting | str) -> list[Forgotten]:
    if mode == "hide":
        from ..editing.hiding import hide_all  # loads NumPy

        hidden = hide_all(call, ids)
        return [Forgotten(id, "hidden", same=same, withheld_with=copies) for id, (same, copies) in hidden.items()]
    status = "retracted" if mode == "retract" else "archived"
    outcomes = forget_all(call, ids, status)
    notes: dict[str, str] = {}
    if call.is_by_model:
        from ..storing.corrections import messages_among  # loads NumPy

        notes = dict.fromkeys(messages_among(call.guarded, outcomes), _WHOLE_MESSAGE)
    return [Forgotten(id, *outcome, note=notes.get(id)) for id, outcome in outcomes.items()]


class Undone(Written):
    """The result of ``undo``."""

    undone: Annotated[int, "Number of the reverted transaction."]
    ids: Annotated[list[str], "Ids of the affected memories: changed ones are restored, new ones retracted."]
    note: Annotated[str | None, "The memories that are now stale."] = None


@operation(writes=True, rearranges=True)
def undo(
    call: Call,
    number: Annotated[int, "The `transaction` number returned by the operation to undo."],
    reason: Annotated[str | None, "The reason for the change, recorded in the history."] = None,
) -> Undone:
    """Undo the changes of one earlier operation.

    This fails if a later change depends on it; undo the later change first.
    """
    from ..editing.repeats import release_revived  # these load NumPy
    from ..history.undo import undo_transactions

    ids = undo_transactions(call, [number])
    release_revived(call)
    return Undone(number, ids)
