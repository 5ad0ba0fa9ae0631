"""Read the items of an imported note that a search may give, in the order of the note."""

from __future__ import annotations

from functools import partial
from typing import Any, Final, NamedTuple

import numpy as np

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.concurrency.pieces import checked
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct
from memoradb.storage.view import Direction, Element, GraphView

from ..call import Call
from ..model.headings import SEPARATOR, heading_of, is_note, own_text
from ..model.visibility import are_admitted
from ..schema import EDITED_TO
from .corpus import Corpus
from .filters import Filter, have_lapsed, passing

_REPLACEMENTS_MAX: Final = 32
"""Steps that are followed from an item to what has replaced it."""
_READ: Final = ("id", "content", "key", "heading", "checked_at")


class Entry(NamedTuple):
    """An item of a note."""

    slot: int
    id: str
    path: tuple[str, ...]
    text: str
    """Its text without the path."""


def outline(call: Call, corpus: Corpus, filters: list[Filter], session: int, source: object) -> list[Entry]:
    """Return the current items of a session that pass the filters. A replacement stands in the place of its item.

    Files of one name share a session, so the items of another ``source`` are left out.
    """
    view = corpus.view
    members = _in_order(corpus, view.far_ends(np.array([session]), ("IN_SESSION",), Direction.IN))
    members = _of_one_file(corpus, members, source)
    places, slots = with_replacements(view, members)
    rows = passing(corpus.rows_of(slots)[1], [*filters, lambda rows: ~have_lapsed(corpus, call, rows)])
    is_given = is_in(slots, corpus.version.slots.take(rows)) & are_admitted(view, slots)
    places, slots = places.compress(is_given), slots.compress(is_given)

    name = view.item(Element.NODE, session, "id")
    columns: list[Any] = [view.property(Element.NODE, slots, key).values() for key in _READ]
    entries: list[Entry] = []
    for slot, original, id, content, key, stored, checked_at in checked(
        list(zip(slots.tolist(), members.take(places).tolist(), *columns, strict=True))
    ):
        if not (isinstance(id, str) and isinstance(content, str)):
            continue
        written = content
        if original != slot:
            written, key, stored = (view.item(Element.NODE, original, field) for field in ("content", "key", "heading"))
        heading = heading_of(written, name, key, stored)
        path = tuple(heading.split(SEPARATOR)) if heading else ()
        if checked_at and not stored and entries and path[:1] != entries[-1].path[:1] and len(path) < 2:
            heading, path = None, entries[-1].path  # an earlier release let a correction drop the path
        if path:
            entries.append(Entry(slot, id, path, own_text(content, heading)))
    return entries


def title_of(corpus: Corpus, slot: int, session: int) -> str:
    """Return the title of the note that a memory is an item of, or else an empty text."""
    item = partial(corpus.view.item, Element.NODE)
    if session < 0 or not (item(slot, "heading") or is_note(item(session, "id"))):  # this spares reading its text
        return ""
    heading = heading_of(item(slot, "content"), item(session, "id"), item(slot, "key"), item(slot, "heading"))
    return (heading or "").partition(SEPARATOR)[0]


def _of_one_file(corpus: Corpus, members: IntArray, source: object) -> IntArray:
    """Keep the items with an entry of ``sources``, or else those that an earlier release stored, which have none."""
    sources = corpus.view.property(Element.NODE, members, "sources").values()
    is_earlier = np.array([not isinstance(entries, list) for entries in sources], np.bool_)
    is_own = np.array([isinstance(entries, list) and source in entries for entries in sources], np.bool_)
    if not source:
        return members.compress(is_earlier)
    # A corrected list stays without an entry when its file is read again. Other earlier items are of another file.
    corrections = corpus.view.property(Element.NODE, members, "checked_at").values()
    is_corrected = np.array([at is not None for at in corrections], np.bool_)
    return members.compress(is_own | (is_earlier & is_corrected))


def _in_order(corpus: Corpus, members: IntArray) -> IntArray:
    """Sort items by their positions. Those of earlier releases have none, and were stored in order."""
    members = distinct(members)
    ids, positions = (corpus.view.property(Element.NODE, members, key).values() for key in ("id", "position"))
    numbers = np.array([position if type(position) is int else -1 for position in positions], np.int64)
    return members.take(np.lexsort((np.array(ids, np.str_), numbers)))


def with_replacements(view: GraphView, members: IntArray) -> tuple[IntArray, IntArray]:
    """Return the members and all that supersedes them: the ascending place of each one's member, and its slot.

    An edited paragraph is left out, since it has a place of its own, which may be in another note.
    """
    places, slots = [np.arange(len(members))], [members]
    while len(slots[-1]) and len(slots) <= _REPLACEMENTS_MAX:
        later = view.expand(slots[-1], ("SUPERSEDES",), Direction.IN)
        nodes, first = np.unique(later.node, return_index=True)
        replaced = slots[-1].take(later.source_position.take(first))
        is_new = ~is_in(nodes, np.concatenate(slots)) & ~_are_edits(view, replaced, nodes)
        places.append(places[-1].take(later.source_position.take(first)).compress(is_new))
        slots.append(nodes.compress(is_new))
    order = np.concatenate(places).argsort(kind="stable")
    return np.concatenate(places).take(order), np.concatenate(slots).take(order)


def _are_edits(view: GraphView, replaced: IntArray, successors: IntArray) -> BoolArray:
    """Return for each pair whether a source has put the second in the place of the first."""
    edits = view.property(Element.NODE, replaced, EDITED_TO).values()
    ids = view.property(Element.NODE, successors, "id").values()
    return np.array([isinstance(own, list) and id in own for own, id in zip(edits, ids, strict=True)], np.bool_)
