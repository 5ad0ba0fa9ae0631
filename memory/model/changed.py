"""List the memories that have taken a claim back. A correction shows in ``former``, and all else in the status."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any, Final, Literal, NamedTuple

import numpy as np
from msgspec import Struct
from msgspec.structs import replace
from pyroaring import BitMap

from memoradb.core.numeric.arrays import slots_of
from memoradb.core.temporal.datetimes import DateTime
from memoradb.storage.overlay.recorder import Recorder
from memoradb.storage.view import Element

from ..cache import note_reads
from ..call import Call
from ..documents.reader import Documents, Stamp
from ..graph.membership import entries_of, source_in
from ..graph.metadata import CONDITION, wanted
from ..schema import CURRENT, EDITED_TO
from .change_keys import DECIDING, OF_CHANGES
from .conversation import Kind
from .errata import ERRATA, NONE, errata_in
from .former import CORRECTS, FORMER, Former, Secret, former_in
from .keys import KEY_PREFIX
from .reach import REACH, Reach, reach_of
from .status import may_lapse, status_then, would_lapse

_SELECTED: Final = f"UNWIND $nodes AS node MATCH (m:Memory) WHERE id(m) = node AND {CONDITION} RETURN m.id"


class Change(Struct, frozen=True):
    """The present state of a memory that has taken something back."""

    slot: int
    id: str
    kind: Literal["corrected", "replaced", "outdated", "wrong", "withheld"]
    """Only a corrected memory is current. Nothing of a withheld one may be shown."""
    content: str
    texts: tuple[str, ...]
    """What no longer holds, oldest first. It is for matching only: never give it to a model."""
    secrets: tuple[Secret, ...]
    time_ns: int | None
    """When it last changed, if that is known."""
    successor: str | None
    """The id of the memory that replaced or absorbed it, which may have changed too."""
    space: str
    reach: Reach
    is_of_message: bool
    """Whether it corrects a message. Which of its words that takes back is a guess, so no message is left out."""
    kept: str | None = None
    """If an export has left out some of its former texts, the sentences that they share with the present one."""
    dropped_by: frozenset[str] | None = None
    """If it ended because an imported document no longer has its text, the ids of its sources."""
    edited_to: tuple[str, ...] = ()
    """The ids of the paragraphs that such a document has put in its place."""

    @property
    def is_withheld(self) -> bool:
        """Whether it was not to be kept, or waits for approval."""
        return self.kind == "withheld"

    @property
    def earlier_texts(self) -> tuple[str, ...]:
        """What is known of its earlier texts, to tell which sentences are new."""
        return self.texts if self.kept is None else (*self.texts, self.kept)


class _Listed(NamedTuple):
    """A list of changes, and what it was made from."""

    stamp: Stamp | None = None
    memories: BitMap | None = None
    lapsed: object = None
    changes: tuple[Change, ...] = ()


class _Known:
    last = _Listed()


def changes(call: Call) -> tuple[Change, ...]:
    """Return the changes in the spaces that the caller may read. It is the same object as long as they are the same."""
    return call.unguarded.once(_list_changes)


def _list_changes(call: Call) -> tuple[Change, ...]:
    view = call.context.view
    documents = Documents(view)
    if isinstance(view, Recorder):
        note_reads(view, DECIDING, slots_of(view.nodes_with_label("Memory")))
    if not (memories := documents.having("has_changed")) or not (
        memories := memories - view.nodes_with_label("Summary")
    ):
        return ()
    if isinstance(view, Recorder):
        note_reads(view, OF_CHANGES, slots_of(memories))
    known, stamp = call.state.cache(_Known), documents.stamp
    last, lapsed = known.last, may_lapse(view) and would_lapse(call, slots_of(memories)).tobytes()
    if last.memories == memories and last.lapsed == lapsed and documents.are_as_at(last.stamp, memories):
        if stamp != last.stamp:  # the index remembers only recent commits
            known.last = _Listed(stamp, memories, lapsed, last.changes)
        return last.changes
    slots = slots_of(memories)
    columns = [view.property(Element.NODE, slots, key).values() for key in OF_CHANGES]
    found: list[Change] = []
    for slot, *values in zip(slots.tolist(), *columns, strict=True):
        if change := _change(slot, dict(zip(OF_CHANGES, values, strict=True)), call.context.now_ns):
            found.append(change)
    result = last.changes if tuple(found) == last.changes else tuple(found)
    if stamp is not None:
        known.last = _Listed(stamp, memories, lapsed, result)
    return result


def may_need_corrections(call: Call) -> bool:
    """Return whether any text may need a correction. Errata may also be about a memory that is not in this store."""
    return bool(changes(call)) or ERRATA in call.unguarded.context.view.property_keys()


def _change(slot: int, memory: dict[str, Any], now_ns: int) -> Change | None:
    id, content, space, successor = (
        memory[key] if isinstance(memory[key], str) else None  # plain MemQL may have written anything
        for key in ("id", "content", "space", "ended_by")
    )
    if id is None or content is None:
        return None
    errata = NONE if memory[CORRECTS] == [] else errata_in(memory[ERRATA])  # that correction was undone
    former = errata.completing(former_in(memory[FORMER]))
    end = memory["valid_to"]
    kept = None
    if errata.is_corrected:
        kept = "" if errata.is_edited(former) else "\n".join(content[start:stop] for start, stop in errata.kept)
    status = status_then(memory["status"], end, now_ns)
    texts, time_ns = [text for text in former.texts if text != content], former.corrected_ns
    if memory["withheld"]:
        kind, content, successor = "withheld", "", None
        if memory[CORRECTS]:  # until it is approved, the message holds
            texts = []
            kept = None
        elif kept:
            kept = ""
    elif status in CURRENT:
        kind, successor = "corrected", None
    elif status == "retracted":
        kind, successor, time_ns = "wrong", None, former.removed_ns
        if former.is_disputed and memory[CORRECTS] != []:  # an undone correction lacks ``former`` after an export
            texts.append(content)
    elif status == "ended" and memory["kind"] == Kind.COMMIT and not (successor or former != Former()):
        return None  # git has taken it back, and the revert or amended commit that repeats its subject is current
    else:
        kind = "replaced" if successor else "outdated"
        # A replaced memory may be archived too. Unlike a merged one, it then has an end or a time of removal.
        is_merged = successor is not None and former.removed_ns is None
        if status == "ended" or (successor and isinstance(end, DateTime) and end.utc_ns() <= now_ns):
            time_ns = end.utc_ns() if isinstance(end, DateTime) else None
            texts.append(content)
        elif not (is_merged or memory["removed"]):  # neither merging nor removing a source disputes a text
            time_ns = former.removed_ns
            texts.append(content)
    if not (texts or former.secrets or kept is not None):
        return None
    place = space or "", reach_of(memory["project"], memory[REACH], space)
    is_of_message = bool(memory[CORRECTS])
    change = Change(
        slot, id, kind, content, tuple(texts), former.secrets, time_ns, successor, *place, is_of_message, kept
    )
    edited_to = tuple(map(str, memory[EDITED_TO])) if isinstance(memory[EDITED_TO], list) else ()
    if (
        memory["status"] == "ended"
        and str(memory["key"]).startswith(KEY_PREFIX)
        and memory["ended_by"] in (None, *edited_to)
    ):
        return replace(change, dropped_by=frozenset(map(source_in, entries_of(memory))), edited_to=edited_to)
    return change


def with_metadata(call: Call, slots: Collection[int], metadata: Any) -> set[Any]:
    """Return the ids of those changed memories that a filter on metadata selects."""
    nodes = call.context.view.ids(Element.NODE, np.array(list(slots), np.int64)).tolist()
    return {id for (id,) in call.rows(_SELECTED, nodes=nodes, metadata=wanted(metadata))}
