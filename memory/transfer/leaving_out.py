"""Find what an export of memories leaves out because it was not to be kept, and the marks that stand for it.

That is each hidden memory, each message that is off the record, and all that no model is given for their sake.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from pyroaring import BitMap

from memoradb.core.concurrency.pieces import checked
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.spaces import SpaceSet
from memoradb.storage.graph.bitmaps import bitmap_of
from memoradb.storage.view import Direction, Element, GraphView

from ..call import Call
from ..model.access import Access, Restriction
from ..model.authors import WRITTEN_BY
from ..model.conversation import Exclusion
from ..model.lineage import RUNS, surroundings
from ..model.restrictions import are_lifted, are_old_messages, have_value, with_heirs
from ..model.withdrawals import REPEATS
from ..selecting.messages import Messages
from ..storing.unwanted import Unwanted, id_mark, list_for, place_marks, text_mark
from .declarations import Marks

_NODE: Final = Element.NODE
_WITH_OWN_IDS: Final = frozenset(("Memory", "Episode", "Trace", "Step", "ToolCall"))
"""The labels of the nodes whose ids tell nothing. That of a session is a name."""
_OF_RUNS: Final = ("id", "job", "task", "session", "space", "model")
"""The texts of a run of distilling that cannot quote a memory."""


def unwanted_memories(call: Call) -> BitMap:
    """Return the slots of the memories that are left out. What a person's pin gives to models stays in."""
    view = call.context.view
    slots = slots_of(view.nodes_with_label("Memory"))
    hidden = slots.compress(have_value(view, slots, "hidden", True))
    private = bitmap_of(slots.compress(have_value(view, slots, "excluded", Exclusion.PRIVATE.value)))
    if len(old := slots.compress(are_old_messages(view, slots))):
        private |= bitmap_of(old.compress(Messages(call, view, old).are_inferred_private()))
    replaced = bitmap_of(view.expand(hidden, (REPEATS,), Direction.IN).node)
    unless_pinned = slots_of(
        with_heirs(view, Restriction.EXCLUDED, private) | with_heirs(view, Restriction.UNCORRECTED, replaced)
    )
    unpinned = unless_pinned.compress(~are_lifted(view, unless_pinned, Access.IF_PERSON_PINNED))
    return with_heirs(view, Restriction.WITHHELD, bitmap_of(hidden)) | bitmap_of(unpinned)


def with_quoting_nodes(view: GraphView, memories: BitMap) -> BitMap:
    """Add the raw texts and traces of some memories, and the sessions, names and documents that have no others."""
    nodes = memories | (surroundings(view, memories) - view.nodes_with_label("Memory"))
    keys = set(map(str, view.property(_NODE, slots_of(memories), "key").values()))
    for document in view.nodes_with_label("ImportedDocument") if memories else ():
        listed = view.item(_NODE, document, "keys")
        if isinstance(listed, list) and listed and keys.issuperset(map(str, listed)):
            nodes.add(document)
    return nodes


def quoting_properties(view: GraphView, memories: BitMap) -> Iterator[tuple[int, dict[str, Any]]]:
    """Yield the id of each node that stays but may quote one of some memories, with nulls for those properties."""
    for session in bitmap_of(view.expand(slots_of(memories), ("IN_SESSION",), Direction.OUT).node):
        yield view.id_of(_NODE, session), {"title": None}
    for run in view.nodes_with_label(RUNS) if memories else ():
        values = view.properties(_NODE, run)
        texts = [name for name, value in values.items() if isinstance(value, str | list) and name not in _OF_RUNS]
        yield view.id_of(_NODE, run), {name: "failed" if name == "error" else None for name in texts}


def with_authors(call: Call, changes: list[Any]) -> list[Any]:
    """Add the author of each memory of another person to the changes of an export, which does not name machines."""
    if not call.authors.may_occur:
        return changes
    view = call.context.view
    slots = slots_of(view.nodes_with_label("Memory"))
    authors = call.authors.of(view, slots)
    are_others = authors.astype(bool)
    by_node: dict[int, dict[str, Any]] = dict(changes)
    for node, author in zip(view.ids(_NODE, slots.compress(are_others)).tolist(), authors[are_others], strict=True):
        by_node[node] = by_node.get(node, {}) | {WRITTEN_BY: author}
    return list(by_node.items())


def marks_for(call: Call, nodes: BitMap, spaces: SpaceSet) -> Iterator[Marks]:
    """Yield the marks of those of some nodes that are in some spaces, and then those that the store has itself."""
    view = call.context.view
    for slot in checked(list(nodes)):
        values: Any = view.properties(_NODE, slot)
        space = str(values.get("space") or "")
        if _WITH_OWN_IDS.isdisjoint(view.node_labels(slot)) or space not in spaces:
            continue
        marks = [id_mark(values), *place_marks(values)]
        # A message may be a mere "yes", so its text counts only if a person has hidden that very message.
        if "retracted_text" in values or ("message" not in values and view.neighbours(slot, (REPEATS,), Direction.OUT)):
            marks.append(text_mark(values))
        stub = {name: values[name] for name in ("id", "version", "space", "hidden", "message") if name in values}
        yield Marks(name=list_for(space), marks=marks, node=stub)
    for name, marks in Unwanted(call).lists(spaces).items():
        yield Marks(name=name, marks=marks, node={})
