"""Search every version of the memory graph that the history retains, for one erasure.

Sets of nodes are bitmaps of their ids, and values are searched a piece of a column at a time. A ``Node`` is built only
when it is asked for, so an erasure pays for objects only where it finds something.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from functools import cached_property, partial
from itertools import chain, compress, islice
from types import NoneType
from typing import Any, Final

from pyroaring import BitMap64

from memoradb.core.columnar.columns import ConstantColumn, TypedColumn
from memoradb.core.concurrency.pieces import checked
from memoradb.core.temporal.columns import TemporalColumn
from memoradb.memql.past import History

from ..call import Call
from ..model.conversation import session_in
from ..model.former import FORMER, former_in
from ..schema import ITEM, REQUIRED
from ..text.whole_words import without_escapes
from .versions import KINDS, Link, Piece, Versions

_CODES: Final = frozenset(
    (
        *("id", "key", "keys", "left_out", "digests", "job", "last", "turn", "status", "source", "role", "client"),
        *("ended_by", "replaces", "checked", "revision", "retracted_text", "retracted_fact", "distilled", "judged"),
        *("refers_to", "own_refers_to", "imported_from", "copy_of", "holds_with", "sources", "removed"),
        *("message", "excluded", "follows", "kind", "inferred", "corrects", "own_voice", "space", "namespace"),
        *("source_id", "message_id", "model", "edited_to"),
    )
)
"""The properties that a search for a text would match by chance: ids, hashes, fixed words, and the names of spaces."""
_JSON: Final = frozenset(("metadata", "arguments", "value", "options"))
"""The properties that hold JSON texts."""
_SPACE_OPTION: Final = re.compile(r'"space": "(?:[^"\\]|\\.)*"')
_HASH: Final = re.compile(r"[0-9a-f]{16,}|^(?:split|import):|^(?=.*[a-z])(?=.+[A-Z])[\w-]{16}$", re.ASCII)
"""Finds the keys that the memory layer makes itself."""


class Node:
    """A node with all values that its properties have had, oldest first."""

    def __init__(self, past: Past, id: int, kind: str, values: dict[str, list[Any]]) -> None:
        self._past = past
        self.id = id
        self.kind = kind
        self.values = values
        self.is_deleted = id in past.deleted
        self.is_summary = id in past.summaries

    @cached_property
    def links(self) -> list[Link]:
        """Its relationships with the other nodes of the past."""
        return self._past.links_of(self.id)

    @property
    def is_shared(self) -> bool:
        """Whether it has been linked to a node of another program, or to one that the caller may not write."""
        return self._past.is_shared(self.id)

    def first(self, key: str) -> Any:
        """Return the first value of a property."""
        return self.values.get(key, (None,))[0]

    def last(self, key: str) -> Any:
        """Return the latest value of a property."""
        return self.values.get(key, (None,))[-1]

    @property
    def space(self) -> str:
        """The name of its space; empty for the default one."""
        return str(self.last("space") or "")

    @property
    def is_protected(self) -> bool:
        """Whether it is locked or on hold."""
        return bool(self.last("locked") or self.last("held"))

    def texts(self, *keys: str) -> list[str]:
        """Return the strings in all versions of some properties, or of all that hold words."""
        found: list[str] = []
        for key in keys:
            for value in self.values.get(key, ()):
                found += _strings_in(key, value)
        return found if keys else self._words()

    def _words(self) -> list[str]:
        found = [text for key in sorted(self.values.keys() - _CODES - {"session"}) for text in self.texts(key)]
        found += self.without_space("session")
        if self.kind == "Session":
            found += self.without_space("id")
        elif self.kind == "Memory":
            found += filter(_is_chosen, self.texts("key"))
        elif self.kind == ITEM:
            found += self.texts("key")
        return found

    def without_space(self, key: str) -> list[str]:
        """Return ``texts`` without the name of its space, which is a part of the id of a session."""
        names = self.texts(key)
        for space in self.texts("space"):
            names = [name.removesuffix(session_in("", space)).removeprefix(f"{space}/") for name in names]
        return names

    def ends(self, *types: str, outgoing: bool) -> list[Node]:
        """Return the nodes that relationships of these types have ever linked it to."""
        return self._past.nodes(self.end_ids(*types, outgoing=outgoing))

    def end_ids(self, *types: str, outgoing: bool) -> list[int]:
        """Return the ids of ``ends``, without building the nodes."""
        return [link.end for link in self.links if link.is_outgoing == outgoing and link.type in types]

    def neighbours(self) -> list[Node]:
        """Return all nodes that it has ever been linked to."""
        return self._past.nodes(link.end for link in self.links)


def _strings_in(key: str, value: object) -> Sequence[str]:
    if key in _JSON:
        texts = _strings_in("", value)
        if key == "options":  # a source's, which repeat the name of its space
            texts = [_SPACE_OPTION.sub("", text) for text in texts]
        return list(map(without_escapes, texts))
    if isinstance(value, str):
        return (value,)
    if key == FORMER:
        return former_in(value).texts
    if isinstance(value, list):
        return [item for item in value if isinstance(item, str)]
    return ()


def _strings_of(piece: Piece) -> tuple[list[int], list[Any]]:
    """Return two lists with a row for each string in some values: the node's id, and the string or None."""
    key, ids, column = piece
    is_null = isinstance(column, ConstantColumn) and column.value is None
    if is_null or isinstance(column, (TypedColumn, TemporalColumn)):
        return [], []
    values = column.values()
    if key not in _JSON and set(map(type, values)) <= {str, NoneType}:
        return ids, values
    owners: list[int] = []
    texts: list[str] = []
    for id, value in zip(ids, values, strict=True):
        for text in () if value is None else _strings_in(key, value):
            owners.append(id)
            texts.append(text)
    return owners, texts


class Past:
    """The memory layer's nodes and LangGraph's items in the spaces that the caller may write, unless already erased."""

    def __init__(self, call: Call, history: History) -> None:
        versions = self._versions = Versions(call, history)
        self.deleted = versions.deleted
        self.summaries = versions.summaries
        self.reasons = versions.reasons
        self._nodes: dict[int, Node] = {}
        self._links: dict[int, list[Link]] = {}
        self._kinds = {kind: self._admit(call, kind) for kind in KINDS}
        self._admitted = self.ids()
        # Other programs have sessions too. Ours have held a memory.
        unproven = self._kinds["Session"] - self.having(self._kinds["Session"], "last")
        self.read_links(unproven)
        self._kinds["Session"] -= BitMap64(id for id in unproven if not self.links_of(id))

    @staticmethod
    def read(call: Call) -> Past:
        """Read all the history that is still on the disk."""
        assert call.context.past is not None, "memories are in a database"
        return call.context.past.history.read_whole(partial(Past, call))

    def _admit(self, call: Call, kind: str) -> BitMap64:
        """Return the nodes of a kind, without those of other programs, and those that the caller may not write."""
        ids = self._versions.kinds[kind]
        for key in KINDS[kind]:
            ids = self.having(ids, key)
        rights = call.context.caller.spaces
        return ids if rights is None else self.in_spaces(ids, rights.write)

    # --- by columns

    def ids(self, *kinds: str, spaces: Container[str] | None = None) -> BitMap64:
        """Return the ids of the nodes of some kinds, or of the memory layer, whose latest space is in ``spaces``."""
        ids = BitMap64().union(*(self._kinds[kind] for kind in kinds or REQUIRED))
        return ids if spaces is None else self.in_spaces(ids, spaces)

    def in_spaces(self, among: BitMap64, spaces: Container[str]) -> BitMap64:
        """Return those of some ids whose latest space is in ``spaces``."""
        return self.where(among, "space", lambda space: str(space or "") in spaces)

    def latest(self, among: BitMap64, key: str) -> Iterator[tuple[list[int], list[Any]]]:
        """Yield some ids in pieces, with the latest value of a property for each."""
        return ((piece.ids, piece.column.values()) for piece in self._versions.latest(among, key))

    def where(self, among: BitMap64, key: str, test: Callable[[Any], object]) -> BitMap64:
        """Return those of some ids whose latest value of a property, which may be None, passes a test."""
        found = BitMap64()
        for ids, values in self.latest(among, key):
            if set(map(type, values)) <= {str, NoneType}:
                found.update(compress(ids, map(set(filter(test, set(values))).__contains__, values)))
            else:
                found.update(compress(ids, map(test, values)))
        return found

    def having(self, among: BitMap64, key: str) -> BitMap64:
        """Return those of some ids that have ever had a property."""
        found = BitMap64()
        for _, ids, column in self._versions.every_value(among, [key]):
            nulls = column.nulls()
            found.update(ids if nulls is None else compress(ids, (~nulls).tolist()))
        return found

    def strings(self, among: BitMap64, key: str) -> Iterator[str]:
        """Yield the strings in all versions of a property of some nodes. Some may be repeated."""
        for piece in self._versions.every_value(among, [key]):
            yield from _distinct(_strings_of(piece)[1])

    def search(self, among: BitMap64, test: Callable[[str], object], *keys: str) -> BitMap64:
        """Return those of some ids for which one of ``Node.texts(*keys)`` passes a test."""
        found = BitMap64()
        if not among:
            return found
        if not keys:
            of_sessions = self.search(among & self._kinds["Session"], test, "id") | self.search(among, test, "session")
            found.update(node.id for node in self.nodes(of_sessions) if any(map(test, node.texts())))
            found |= self.search(among & self._with_chosen_keys, lambda key: _is_chosen(key) and test(key), "key")
            found |= self.search(among & self._kinds[ITEM], test, "key")
        for piece in self._versions.every_value(among, keys or self._versions.keys() - _CODES - {"session"}):
            owners, texts = _strings_of(piece)
            # Most properties repeat a few strings, and each is tested once.
            if passed := set(filter(test, checked(_distinct(texts)))):
                found.update(compress(owners, map(passed.__contains__, texts)))
        return found

    @cached_property
    def _with_chosen_keys(self) -> BitMap64:
        return self.search(self._kinds["Memory"], _is_chosen, "key")

    def links_of(self, id: int) -> list[Link]:
        """Return a node's relationships with the other nodes of the past."""
        return [link for link in self._all_links(id) if link.end in self._admitted]

    def is_shared(self, id: int) -> bool:
        """Return whether a node has been linked to one that is neither part of the past nor erased."""
        ends = BitMap64(link.end for link in self._all_links(id))
        return bool(ends - self._admitted - self._versions.erased)

    def outside_ends(self, id: int, type: str) -> set[int]:
        """Return the ids of the nodes that a node has pointed to by a type, even if they are not part of the past."""
        ends = (link.end for link in self._all_links(id) if link.is_outgoing and link.type == type)
        return {end for end in ends if end not in self._versions.erased}

    def _all_links(self, id: int) -> list[Link]:
        if id not in self._links:
            self.read_links([id])
        return self._links[id]

    def read_links(self, ids: Iterable[int]) -> None:
        """Read the relationships of some nodes ahead of their use, which is far quicker than one by one."""
        self._links |= self._versions.links_of(BitMap64(id for id in ids if id not in self._links))

    # --- as nodes

    def neighbours_of(self, nodes: Sequence[Node]) -> list[Node]:
        """Return all nodes that some have ever been linked to."""
        self.read_links(node.id for node in nodes)
        return self.nodes(dict.fromkeys(link.end for node in nodes for link in node.links))

    def of(self, *kinds: str, spaces: Container[str] | None = None) -> list[Node]:
        """Return the nodes of ``ids``. For memories and episodes, narrow the ids by their columns first."""
        return self.in_order(self.ids(*kinds, spaces=spaces))

    def in_order(self, ids: BitMap64, limit: int | None = None) -> list[Node]:
        """Return some nodes by kind, and the oldest of each kind first."""
        return self.nodes(islice(chain.from_iterable(ids & of_kind for of_kind in self._kinds.values()), limit))

    def nodes(self, ids: Iterable[int]) -> list[Node]:
        """Return the nodes with some ids of the past. Each id always gives the same object."""
        ids = list(ids)
        if new := [id for id in ids if id not in self._nodes]:
            self._build(BitMap64(new))
        return [self._nodes[id] for id in ids]

    def _build(self, ids: BitMap64) -> None:
        values = self._versions.values_of(ids)
        for kind, of_kind in self._versions.kinds.items():
            for id in ids & of_kind:
                self._nodes[id] = Node(self, id, kind, values[id])


def ids_of(nodes: Iterable[Node]) -> BitMap64:
    """Return the ids of some nodes."""
    return BitMap64(node.id for node in nodes)


def _distinct(texts: Iterable[Any]) -> set[str]:
    distinct = set(texts)
    distinct.discard(None)
    return distinct


def _is_chosen(key: str) -> bool:
    """Return whether a program may have chosen a memory's key, so that it can hold words."""
    return not _HASH.search(key)
