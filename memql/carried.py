"""Keep references to nodes and relationships valid when rows pass from one transaction to the next."""

from __future__ import annotations

from collections.abc import Generator, Iterable
from contextlib import contextmanager

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import ConstantColumn, Kind, StringColumn, TypedColumn, lift
from memoradb.core.concurrency.pieces import checked
from memoradb.core.values import NodeRef, Path, PathRef, RelationshipRef, Value
from memoradb.storage.overlay import Overlay
from memoradb.storage.view import Element, GraphView


def referenced(batches: Iterable[Batch]) -> dict[Element, BitMap]:
    """Return the slots of the elements in ``batches``, including those in paths, lists and maps."""
    nodes, relationships = BitMap(), BitMap()

    def visit(values: list[Value]) -> None:
        for value in checked(values):
            if isinstance(value, (NodeRef, RelationshipRef)):
                (nodes if isinstance(value, NodeRef) else relationships).add(value.slot)
            elif isinstance(value, PathRef):
                nodes.update(value.nodes)
                relationships.update(value.relationships)
            elif isinstance(value, Path):  # only its nodes are stored
                visit(list(value.nodes))
            elif isinstance(value, (list, dict)):
                visit(value if isinstance(value, list) else list(value.values()))

    for column in (column for batch in batches for column in batch.columns.values()):
        if isinstance(column, TypedColumn):
            if column.kind in (Kind.NODE, Kind.RELATIONSHIP):
                slots = column.data if column.mask is None else column.data[~column.mask]
                (nodes if column.kind == Kind.NODE else relationships).update(slots.tolist())
        elif not isinstance(column, StringColumn):
            visit([column.value] if isinstance(column, ConstantColumn) else column.values())
    return {Element.NODE: nodes, Element.RELATIONSHIP: relationships}


@contextmanager
def earlier_deletions(overlay: Overlay, slots: dict[Element, BitMap]) -> Generator[None]:
    """Make those ``slots`` that an earlier transaction deleted behave as if this one had, without logging them."""
    changes, base = overlay.changes, overlay.base
    gone = {
        Element.NODE: slots[Element.NODE] - base.nodes(),
        Element.RELATIONSHIP: BitMap(
            s for s in checked(slots[Element.RELATIONSHIP].to_array()) if not base.relationship_is_live(s)
        ),
    }
    for element, dead in gone.items():
        changes.bury(element, dead)
    yield
    for element, dead in gone.items():
        changes.bury(element, changes.dead[element] - dead)


def settled(batches: list[Batch], names: tuple[str, ...], overlay: Overlay, committed: GraphView) -> list[Batch]:
    """Replace the provisional slots of new elements in the columns ``names`` with their committed slots."""
    if not names:
        return batches
    nodes, relationships = (_moves(element, overlay, committed) for element in (Element.NODE, Element.RELATIONSHIP))
    if not nodes and not relationships:
        return batches

    def moved(value: Value) -> Value:
        if isinstance(value, (NodeRef, RelationshipRef)):
            slot = (nodes if isinstance(value, NodeRef) else relationships).get(value.slot, value.slot)
            return None if slot < 0 else type(value)(slot)
        if isinstance(value, PathRef):
            on = tuple(nodes.get(slot, slot) for slot in value.nodes)
            along = tuple(relationships.get(slot, slot) for slot in value.relationships)
            return None if min(on + along) < 0 else PathRef(on, along)
        if isinstance(value, Path):
            on = tuple(map(moved, value.nodes))
            return None if None in on else Path(on, value.relationships)
        if isinstance(value, list):
            return [moved(item) for item in value]
        return {key: moved(item) for key, item in value.items()} if isinstance(value, dict) else value

    return [
        b.with_columns({name: lift([moved(v) for v in b.columns[name].values()]) for name in names}) for b in batches
    ]


def _moves(element: Element, overlay: Overlay, committed: GraphView) -> dict[int, int]:
    """Map each provisional slot that changed at commit to its new slot, or to -1 if the element is gone."""
    chunks = overlay.changes.chunks(element)
    before = np.arange(chunks.base, chunks.top)
    after = committed.slots_of_ids(element, overlay.ids(element, before))
    changed = before != after
    return dict(zip(before[changed].tolist(), after[changed].tolist(), strict=True))
