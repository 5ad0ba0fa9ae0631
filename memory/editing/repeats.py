"""Make the messages that repeat a claim follow when it is taken back, in the same transaction.

``model.changing`` notes each withdrawal on the call, and ``layer`` has them followed when the operation ends.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final

from msgspec import Struct

from ..call import Call
from ..model.changing import Edit
from ..model.visibility import ADMITTED, HIDDEN
from ..model.withdrawals import REPEATS, STATED, How, Withdrawal
from ..operation import joined_notes
from ..search.repeats import repetitions

_EACH: Final = "MATCH (memory:Memory {id: $id}) UNWIND $nodes AS node MATCH (m:Memory) WHERE id(m) = node"
_REPEATS: Final = f"(m)-[:{REPEATS} {{after: $how}}]->(memory)"
_STATED: Final = f"(m)-[:{STATED}]->(memory)"
_MARKED: Final = f"MATCH (m:Memory {{status: 'active'}})-[:{REPEATS}|{STATED}]->(:Memory {{id: $id}}) RETURN id(m)"
_UNMARK: Final = f"MATCH (m:Memory {{id: $id}})-[link:{REPEATS}|{STATED}]->() WHERE m.hidden IS NULL DELETE link"
_RELEASE: Final = f"""\
MATCH (m:Memory)-[link:{REPEATS}]->(:Memory {{id: $id}}) WHERE link.after <> '{How.CORRECTED}'
WITH m, link, link.after = '{How.HIDDEN}' AS was_hidden DELETE link
WITH m, was_hidden WHERE was_hidden AND m.hidden AND NOT EXISTS {{ (m)-[:{REPEATS} {{after: '{How.HIDDEN}'}}]->() }}
RETURN id(m)"""


class Followed(Struct):
    """The messages that repeat what one memory said."""

    marked: list[str] = []
    protected: int = 0
    """The number of those that stay as they are, because they are locked or on hold."""


def follow_withdrawals(call: Call, results: Sequence[Any], note_on: Callable[[list[str]], str | None]) -> None:
    """Mark the repetitions of what a call has taken back, and say so in those of its results that name the memory.

    ``note_on`` says where else such texts are.
    """
    followed: dict[str, Followed] = {}
    for withdrawal in list(call.withdrawals):  # hiding a message is one too, but needs no search of its own
        if withdrawal.how is How.REVIVED:
            _release(call, withdrawal.id)
        else:
            _mark(call, withdrawal, followed.setdefault(withdrawal.id, Followed()))
    marked = {id for messages in followed.values() for id in messages.marked}
    texts = {gone.id: gone.text for gone in reversed(call.withdrawals) if gone.how is not How.REVIVED}
    for result in (result for result in results if hasattr(result, "repeats")):
        named = [getattr(result, "id", None), *getattr(result, "ids", ()), *getattr(result, "ended", ())]
        own = [followed[id] for id in dict.fromkeys(named) if id in followed]
        result.repeats = len({id for messages in own for id in messages.marked}) or None
        result.note = joined_notes(result.note, _note(result.repeats, sum(messages.protected for messages in own)))
        result.note = joined_notes(result.note, note_on([texts[id] for id in named if id in texts]))
        if hasattr(result, "same"):
            result.same = [other for other in result.same if other.id not in marked]


def _note(marked: int | None, protected: int) -> str | None:
    notes = [
        marked and f"Messages that repeat what it said ({marked:,}) are no longer given as current.",
        protected and f"Messages that repeat it and are locked or on hold ({protected:,}) are still given.",
    ]
    return " ".join(note for note in notes if note) or None


def _mark(call: Call, withdrawal: Withdrawal, followed: Followed) -> None:
    id, how = withdrawal.id, withdrawal.how
    if how is How.CORRECTED:  # a message that was put right itself no longer repeats anything
        call.rows(_UNMARK, id=id)
    linked, elsewhere = repetitions(call, withdrawal)
    if how is How.REPLACED:
        linked, elsewhere = [], [*linked, *elsewhere]
    elif how is How.HIDDEN:  # its earlier versions are not to be kept either
        marked: list[Any] = call.rows(_MARKED, id=id)
        linked = sorted({*linked, *(node for (node,) in marked)})
    _link(call, withdrawal, _STATED, elsewhere, followed)
    new = _link(call, withdrawal, _REPEATS, linked, followed)
    if new and how is How.HIDDEN:
        with Edit(call) as edit:
            edit.set({node: {"status": "retracted", **HIDDEN} for node in new}, keeps_version=True)


def _link(call: Call, withdrawal: Withdrawal, pattern: str, nodes: list[int], followed: Followed) -> list[int]:
    """Give a mark to the messages that lack it and may be changed, and return those."""
    given = {"id": withdrawal.id, "how": withdrawal.how.value}
    unmarked = f"{_EACH} AND NOT EXISTS {{ {pattern} }} RETURN node, m.id, coalesce(m.locked, m.held, false)"
    rows: list[Any] = call.rows(unmarked, nodes=nodes, **given) if nodes else []
    new = {node: id for node, id, is_protected in rows if not is_protected}
    followed.marked += new.values()
    followed.protected += len(rows) - len(new)
    if new:
        call.rows(f"{_EACH} CREATE {pattern}", nodes=list(new), **given)
    return list(new)


def _release(call: Call, id: str) -> None:
    """Take off the marks of a memory that holds again. Those of its corrections stay."""
    hidden: list[Any] = call.rows(_RELEASE, id=id)
    with Edit(call) as edit:
        shown = {node: {"status": "active", **ADMITTED} for (node,) in hidden}
        edit.set(shown, overrides_lock=True, keeps_version=True)
