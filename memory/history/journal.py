"""Read the log backwards, as a short digest of what each transaction did to memories."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import compress
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import numpy as np
from msgspec import Struct

from memoradb.core.numeric.array_sets import difference_of, is_in
from memoradb.core.origin import Origin
from memoradb.core.ram.cache import Cache, LruPolicy
from memoradb.memql.changes import seen_changes
from memoradb.storage.view import ERASURES, EXPUNGED, Element, GraphView

from ..activity.question_log import ITEMS_MAX, excerpt
from ..graph.retention import LAGS, TIME
from ..model.access import MODEL_PIN
from ..model.deleted import deleted_by
from ..model.errata import ERRATA
from ..model.former import FORMER
from ..model.visibility import BY_TOOL, HIDDEN
from ..schema import BOOKKEEPING, RENEWED
from ..storing.rejection import KEYS
from ..upgrading import is_upgrade
from .undo import id_of, undone_by

if TYPE_CHECKING:
    from memoradb.memql.past import Commit

    from ..call import Call

BLOCK: Final = 64
"""Log positions that are read and cached together."""
CACHE_BYTES: Final = 32 << 20
_ITEM_BYTES: Final = 400
"""The approximate size of a digest, and of each memory in it."""
_STORES: Final = ("memory.store", "memory.storeAll")
_HIDING: Final = ("status", *HIDDEN)

Seen: TypeAlias = set[int] | None
"""The ids of the nodes whose changes in a commit the caller sees, or None if it sees all."""


class Digest(Struct, frozen=True):
    """One transaction. ``kind`` is stored, changed, or None if it does not concern memories."""

    position: int
    transaction: int
    time_us: int
    origin: Origin
    kind: str | None
    memories: list[tuple[str, str | None]]
    """The ids of the first memories that it wrote, each with its new text, if any."""
    total: int
    effects: list[str]
    undoes: list[int]


class Journal:
    """The cached digests of one open database."""

    def __init__(self) -> None:
        self._blocks: Cache[int, list[Digest]] = Cache(LruPolicy(CACHE_BYTES))
        self._expunged: object = None
        """The number of expunged nodes of which the cached digests quote nothing."""
        self._undos: dict[int, int] = {}
        """The latest undo of each transaction, among those read."""
        self.clients: set[str] = set()
        """The clients that wrote memories, among the transactions read."""

    def newest(self, call: Call, upto: int) -> Iterator[Digest]:
        """Yield the retained transactions up to a log position, newest first."""
        assert call.context.past is not None, "memories are in a database"
        history, upto = call.context.past.history, min(upto, call.context.position)
        if (expunged := call.context.past.snapshot().notes.get(EXPUNGED)) != self._expunged:
            self._blocks = Cache(LruPolicy(CACHE_BYTES))
            self._expunged = expunged
        blocks = self._blocks  # a reader that began earlier must not fill the new cache
        horizon = history.horizon
        while upto > horizon:
            start = max((upto - 1) // BLOCK * BLOCK, horizon)  # on a cluster's member, the horizon can also move back
            block = blocks.get(start) or []
            after = block[-1].position if block else start
            if after < upto:
                block = block + [self._read(call.context.view, *one) for one in _commits(call, after, upto)]
                blocks.put(start, block, _ITEM_BYTES * sum(len(digest.memories) + 1 for digest in block))
            yield from (digest for digest in reversed(block) if digest.position <= upto)
            upto = start

    def is_undone(self, transaction: int) -> bool:
        """Return whether an undo that was read, and not itself undone, reverted a transaction."""
        undone = False
        while transaction in self._undos:
            transaction, undone = self._undos[transaction], not undone
        return undone

    def _read(self, view: GraphView, commit: Commit, seen: Seen) -> Digest:
        digest = _digest(view, commit, seen)
        for number in digest.undoes:
            self._undos[number] = max(digest.transaction, self._undos.get(number, 0))
        if digest.kind and digest.origin.principal:
            self.clients.add(digest.origin.principal)
        return digest


def _commits(call: Call, after: int, upto: int) -> Iterator[tuple[Commit, Seen]]:
    """Yield the commits of which the caller sees something."""
    past, spaces = call.context.past, call.context.caller.spaces
    assert past is not None
    if spaces is None:
        return ((commit, None) for commit in past.history.changes(after, upto))
    return (
        (commit, {id_of(one.start or one.element) for one in changes if one.kind == "node" or one.start})
        for commit, changes in seen_changes(past, after, upto, spaces)
    )


def _digest(view: GraphView, commit: Commit, seen: Seen) -> Digest:
    def are_seen(ids: Any) -> Any:
        return np.ones(len(ids), np.bool_) if seen is None else is_in(ids, list(seen))

    changes, origin = commit.changeset, commit.changeset.origin or Origin()
    if ERASURES in dict(changes.notes):  # its other writes only repair what stays, and nothing can be undone
        about = Origin(origin.principal, origin.tool)
        return Digest(commit.position, commit.transaction, commit.time_us, about, "changed", [], 0, ["erased"], [])
    if (deleted := deleted_by(changes)) is not None:  # the number is that of all spaces
        total = deleted if seen is None else 0
        return Digest(commit.position, commit.transaction, commit.time_us, origin, "changed", [], total, ["aged"], [])
    notes = dict(changes.notes).keys()
    if is_upgrade(changes) or (not changes.size and (EXPUNGED in notes or notes - {LAGS} == {TIME})):
        return Digest(commit.position, commit.transaction, commit.time_us, Origin(), None, [], 0, [], [])
    texts: dict[Any, Any] = {}
    effects: list[str] = []
    for new in changes.new_nodes:
        if "Memory" in new.labels and {"id", "content"} <= new.properties.keys():
            pairs = zip(map(str, new.properties["id"].values()), new.properties["content"].values(), strict=True)
            texts.update(pairs if seen is None else compress(pairs, are_seen(new.first_id + np.arange(new.count))))
    is_store = origin.tool in _STORES or (bool(texts) and origin.tool != "memory.update")

    hidden = _hidden_by(changes)

    def touch(ids: Any, key: str, values: Any = None) -> None:
        slots = view.slots_of_ids(Element.NODE, ids)
        rows = np.flatnonzero(slots >= 0 if seen is None else (slots >= 0) & are_seen(ids))
        rows = rows[view.has_label(slots[rows], "Memory")]
        names, contents = (view.property(Element.NODE, slots[rows], own).values() for own in ("id", "content"))
        given = values.take(rows).values() if values else [None] * len(rows)
        for node, id, content, value in zip(ids[rows].tolist(), names, contents, given, strict=True):
            if key in ("id", "content") or None not in (id, content):  # other programs use the label too
                texts[str(id)] = value if key == "content" else texts.get(str(id))
                if node in hidden and key in _HIDING:
                    effects.append("hidden")
                elif key != "hidden":  # a revival clears it
                    effects.append(_effect(key, value))

    for put in changes.properties:
        if (
            put.element is Element.NODE
            and put.key not in BOOKKEEPING
            and put.key not in RENEWED
            and put.key not in ("last", FORMER, ERRATA, MODEL_PIN, BY_TOOL, *KEYS)
        ):
            touch(put.ids, put.key, put.values)
    for label in changes.labels:
        touch(label.ids, "type")
    for links in changes.new_relationships:
        if links.first_id in changes.delete_relationships:  # a purge has emptied them
            continue
        if links.type == "FROM":
            ends = view.slots_of_ids(Element.NODE, links.targets).tolist()
            touch(links.sources[[end < 0 or not view.item(Element.NODE, end, "raw") for end in ends]], "repeated")
        elif not texts:
            touch(links.sources, "relationships")
    emptied = [np.arange(new.first_id, new.first_id + new.count) for new in changes.new_nodes if not new.labels]
    if are_seen(
        difference_of(changes.delete_nodes, np.concatenate(emptied)) if emptied else changes.delete_nodes
    ).any():
        effects.append("deleted")
    is_operation = (origin.tool or "").startswith("memory.") and (changes.size or changes.notes)
    return Digest(
        commit.position,
        commit.transaction,
        commit.time_us,
        Origin(origin.principal, origin.tool, origin.reason),
        ("stored" if is_store else "changed") if texts or effects or is_operation else None,
        [(id, None if texts[id] is None else excerpt(str(texts[id]))) for id in list(texts)[:ITEMS_MAX]],
        len(texts),
        list(dict.fromkeys(effects))[:ITEMS_MAX],
        undone_by(commit),
    )


def _hidden_by(changes: Any) -> set[int]:
    """Return the nodes that a commit hides. The status that it gives them does not mean that they are wrong."""
    nodes: set[int] = set()
    for put in changes.properties:
        if put.element is Element.NODE and put.key == "hidden":
            nodes.update(compress(put.ids.tolist(), put.values.values()))
    return nodes


def _effect(key: str, value: object) -> str:
    if key in ("pinned", "locked", "held"):
        return key if value else f"un{key}"
    return str(value) if key == "status" else key
