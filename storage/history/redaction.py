"""Log payloads without erased elements.

An erased element is created empty and deleted in the same changeset, so all ids and slots stay. Its later deletion
stays too. Any mixture of original and redacted records then replays to the same final state, so neither a crash between
two segments nor a member that receives either form needs special handling.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence, Set

import numpy as np
from msgspec.structs import replace
from pyroaring import BitMap64

from memoradb.core.columnar.columns import BoolArray, Column, IntArray
from memoradb.core.encoding.payloads import contents
from memoradb.core.numeric.array_sets import union_of
from memoradb.core.origin import FINGERPRINT, PARTIAL_ANSWER, Origin

from ..changeset import Changeset, NewNodes, NewRelationships, decode, encode
from ..changeset.origin import decode_origin, encode_origin, join, split
from ..view import ERASURES, Element, Erased, GraphView


def redacted(payload: bytes, erased: Erased) -> bytes | None:
    """Return the contents that replace a payload's, or None if it holds nothing of the erased elements.

    Every record loses its stored answer and the hash of its parameters, since these may quote any element. It keeps its
    request's id, so a retry is still recognised.
    """
    encoded_origin, body = split(payload)
    origin, is_touched = decode_origin(encoded_origin), _touches(decode(body, values=False), erased)
    kept = origin and Origin(
        origin.principal,
        origin.tool,
        None if is_touched else origin.reason,
        origin.request and origin.request.partition(FINGERPRINT)[0],
        PARTIAL_ANSWER if origin.answer == PARTIAL_ANSWER else None,
    )
    if is_touched:
        body = encode(without(decode(body), erased))
    elif kept == origin:
        return None
    new = body if kept is None else join(encode_origin(kept), body)
    return None if new == contents(payload) else new


def with_deleted(erased: Erased, payload: bytes, later: GraphView) -> Erased:
    """Return those elements of a payload that are erased, or that a later state no longer has."""
    changeset = decode(split(payload)[1], values=False)
    gone: dict[Element, frozenset[int]] = {}
    for element in Element:
        ids = [id for some in _named(changeset, element) for id in some]
        slots = later.slots_of_ids(element, np.array(ids, np.int64)).tolist()
        known = _of(erased, element)
        gone[element] = frozenset(id for id, slot in zip(ids, slots, strict=True) if slot < 0 or id in known)
    return Erased(gone[Element.NODE], gone[Element.RELATIONSHIP])


def erased_among(changeset: Changeset, gone: Mapping[Element, BitMap64]) -> Erased:
    """Return those of many ids that a changeset names."""
    found: dict[Element, set[int]] = {Element.NODE: set(), Element.RELATIONSHIP: set()}
    for element, ids in found.items():
        for named in _named(changeset, element):
            if named:
                ids.update(gone[element] & BitMap64(named))
    return Erased(frozenset(found[Element.NODE]), frozenset(found[Element.RELATIONSHIP]))


def _named(changeset: Changeset, element: Element) -> Iterator[Sequence[int]]:
    """Yield the ids of the nodes, or of the relationships, that a changeset creates, changes or deletes."""
    yield from (put.ids.tolist() for put in changeset.properties if put.element is element)
    if element is Element.NODE:
        yield from map(_range, changeset.new_nodes)
        yield from (put.ids.tolist() for put in changeset.labels)
        yield changeset.delete_nodes.tolist()
    else:
        yield from map(_range, changeset.new_relationships)
        yield changeset.delete_relationships.tolist()


def _touches(changeset: Changeset, erased: Erased) -> bool:
    named = ((_of(erased, element), ids) for element in Element for ids in _named(changeset, element))
    return any(not gone.isdisjoint(ids) for gone, ids in named) or any(name == ERASURES for name, _ in changeset.notes)


def without(changeset: Changeset, erased: Erased) -> Changeset:
    """Return the changeset in which erased elements are created empty, deleted at once, and never changed."""
    nodes, relationships = erased.nodes, erased.relationships
    return replace(
        changeset,
        new_nodes=tuple(
            NewNodes(id, len(rows), () if values is None else new.labels, values or {})
            for new in changeset.new_nodes
            for id, rows, values in _runs(new, nodes)
        ),
        new_relationships=tuple(
            NewRelationships(id, new.type, new.sources[rows], new.targets[rows], values or {})
            for new in changeset.new_relationships
            for id, rows, values in _runs(new, relationships)
        ),
        properties=tuple(
            replace(put, ids=put.ids[rows], values=put.values.take(rows))
            for put in changeset.properties
            if len(rows := np.flatnonzero(~_among(put.ids.tolist(), _of(erased, put.element))))
        ),
        labels=tuple(
            replace(put, ids=ids) for put in changeset.labels if len(ids := put.ids[~_among(put.ids.tolist(), nodes)])
        ),
        delete_relationships=_deleted(changeset.delete_relationships, changeset.new_relationships, relationships),
        delete_nodes=_deleted(changeset.delete_nodes, changeset.new_nodes, nodes),
    )


def _runs(
    new: NewNodes | NewRelationships, gone: Set[int]
) -> Iterator[tuple[int, IntArray, Mapping[str, Column] | None]]:
    """Split new elements into runs. Yield the first id, the rows and the properties of each, None if it is erased."""
    is_gone = _among(_range(new), gone)
    for rows in np.split(np.arange(new.count), np.flatnonzero(np.diff(is_gone)) + 1):
        values = None if is_gone[rows[0]] else {key: held.take(rows) for key, held in new.properties.items()}
        yield new.first_id + int(rows[0]), rows, values


def _deleted(ids: IntArray, created: Sequence[NewNodes | NewRelationships], gone: frozenset[int]) -> IntArray:
    return union_of(ids, np.array([id for new in created for id in gone.intersection(_range(new))], np.int64))


def _among(ids: Sequence[int], gone: Set[int]) -> BoolArray:
    return np.fromiter(map(gone.__contains__, ids), np.bool_, len(ids))


def _range(new: NewNodes | NewRelationships) -> range:
    return range(new.first_id, new.first_id + new.count)


def _of(erased: Erased, element: Element) -> frozenset[int]:
    return erased.nodes if element is Element.NODE else erased.relationships
