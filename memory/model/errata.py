"""What corrections meant for a text in the store that exported it. Its property ``errata`` has this.

An export has no ``former``, so the store that imports it cannot match texts with what memories used to say. The
exporting store matches them instead, and writes down the result: ids, times and offsets, but no text and no checksum.
Readers treat such a match like one of their own, so the line that follows a text has its memory's present state.

The property is synced, undone and erased with its node, and each export computes it again. Release 0.8.0 keeps it
without reading it. So errata that restrict a text wait for the store's latest format, and sync in a later one.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING, Final

import msgspec
from msgspec.structs import replace

from memoradb.core.values import Element

from .former import FORMER, Former, codes_taken_out, former_in

if TYPE_CHECKING:
    from memoradb.storage.view import GraphView

ERRATA: Final = "errata"
ELSEWHERE: Final = ""
"""Stands for the id of a memory in a space that was not exported."""


class Repetition(msgspec.Struct, frozen=True, order=True, omit_defaults=True):
    """A text's match with a former text of the memory ``id``."""

    id: str
    span: tuple[int, ...] = ()
    """The start and end of the part that matches, if the text is long."""
    is_stated: bool = False
    """Whether it states the claim. Otherwise it only shares its subject."""
    is_bare: bool = False
    """Whether it says nothing else."""
    needs_question: bool = False
    """Whether it matches only as the answer to a question on that subject."""


class Errata(msgspec.Struct, frozen=True, omit_defaults=True):
    """The property ``errata``, which is a JSON object. The names of the fields are the stored format."""

    repeats: tuple[Repetition, ...] = ()
    denied_by: tuple[str, ...] = ()
    """The memories that lost a secret which this text still has, or for whose sake it was withheld."""
    is_corrected: bool = False
    """Whether it has former texts, which the export has left out."""
    lost_secret: bool = False
    """Whether a correction took a secret out of it."""
    kept: tuple[tuple[int, int], ...] = ()
    """The start and end of each sentence that all former texts had too."""
    corrected_ns: int | None = None
    removed_ns: int | None = None
    is_disputed: bool = True
    """These three are the fields of ``Former``."""

    def stored(self) -> str:
        """Return the value of the property."""
        return msgspec.json.encode(self).decode()

    @property
    def restricts(self) -> bool:
        """Whether a reader that ignores them would give the text without a correction, or despite a secret."""
        return bool(self.repeats or self.denied_by)

    def is_edited(self, former: Former) -> bool:
        """Return whether the text was corrected after the import, so that the offsets are those of another."""
        return former.corrected_ns not in (None, self.corrected_ns)

    def denies(self, content: object, former: Former) -> bool:
        """Return whether no model may read the text. The secret is unknown, so taking any out of it ends that."""
        if not (self.denied_by and self.is_edited(former)):
            return bool(self.denied_by)
        return not (former.secrets or any(codes_taken_out(old, str(content)) for old in former.texts))

    def completing(self, former: Former) -> Former:
        """Return a memory's ``former``, with the times of the changes that were made before its export."""
        if former.corrected_ns is None:
            former = replace(former, corrected_ns=self.corrected_ns)
        if former.removed_ns is None and former.is_disputed:
            former = replace(former, removed_ns=self.removed_ns, is_disputed=self.is_disputed)
        return former

    def without(self, ids: Collection[str]) -> Errata:
        """Leave out what concerns some other memories."""
        repeats = tuple(repetition for repetition in self.repeats if repetition.id not in ids)
        return replace(self, repeats=repeats, denied_by=tuple(id for id in self.denied_by if id not in ids))


NONE: Final = Errata()
_DECODER: Final = msgspec.json.Decoder(Errata)


def errata_in(value: object) -> Errata:
    """Decode the property. Plain MemQL may have written anything there.

    >>> errata_in(Errata(denied_by=("0abc",)).stored()).denied_by, errata_in("[7") == NONE
    (('0abc',), True)
    """
    if not isinstance(value, str):
        return NONE
    try:
        return _DECODER.decode(value)
    except msgspec.DecodeError:
        return NONE


def errata_at(view: GraphView, slot: int) -> Errata:
    """Read the errata of one node."""
    return errata_in(view.item(Element.NODE, slot, ERRATA))


def former_at(view: GraphView, slot: int) -> Former:
    """Read the ``former`` of one memory, with the times that its export has brought."""
    return errata_at(view, slot).completing(former_in(view.item(Element.NODE, slot, FORMER)))


def is_denied_at(view: GraphView, slot: int) -> bool:
    """Return whether its errata keep a node from models."""
    errata = errata_at(view, slot)
    if not errata.denied_by:
        return False
    return errata.denies(view.item(Element.NODE, slot, "content"), former_in(view.item(Element.NODE, slot, FORMER)))
