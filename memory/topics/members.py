"""The one definition of a topic, from which its size, its list, its lines and the search follow.

A topic is a name, with the names that were joined to it. It has the current memories that are tagged with one of them,
were said by a person of that name, or mention it. Case and accents make no difference. Whether a name is a tag does not
change what counts as a mention, so tagging can only add memories.
"""

from __future__ import annotations

import re
from functools import cached_property
from typing import Any, Final

import numpy as np
from msgspec import Struct, field
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked, paced, slices
from memoradb.core.numeric.arrays import slots_of
from memoradb.memql.kernels.grouping import group_rows, rows_by_code
from memoradb.storage.graph.bitmaps import bitmap_of
from memoradb.storage.text.analysis import is_unspaced
from memoradb.storage.text.tokens import fold, normalized
from memoradb.storage.view import Direction, Element

from ..call import Call
from ..model.conversation import role_of
from ..model.status import has_status
from ..schema import CAPTURED
from ..selecting.corpus import MEMORY_TEXT, text_reader
from ..selecting.speakers import ROLES

PLURAL_FROM: Final = 3
"""Letters from which a name is also mentioned with an s at its end. "Al" is not mentioned by "als"."""

_NOT_CURRENT: Final = "MATCH (m:Memory) WHERE m.id IS NULL OR NOT coalesce({}, false) RETURN collect(id(m))"
"""Most memories are current, so the others are quicker to list."""
_TAGS: Final = """\
MATCH (t:(Concept|Entity)&!Memory) WHERE t.name IS :: STRING NOT NULL
RETURN id(t), t.name, t:Entity, t.aliases ORDER BY id(t)"""


def topic_key(name: str) -> str:
    """Return what the spellings of a name have in common.

    >>> topic_key(" Zoë  LUND")
    'zoe lund'
    """
    return " ".join(fold(normalized(name)).split())


def plurals(name: str) -> list[str]:
    """Return the plural that counts for a name, if it has one."""
    return [f"{name}s"] if len(name) >= PLURAL_FROM and name[-1].isalpha() else []


class Declared(Struct):
    """A topic that memories have as their speaker or as a tag."""

    name: str
    kind: str
    said: BitMap = field(default_factory=BitMap)
    tagged: BitMap = field(default_factory=BitMap)
    is_common: bool = False
    """Whether any of its tags is no proper name. Andreas is not the plural of Andrea."""


class Members:
    """The topics of one view. Memories are given as slots, and topics as the results of ``key``."""

    def __init__(self, call: Call) -> None:
        self.view = call.context.view
        self.reader = text_reader(self.view, call.state, MEMORY_TEXT)
        self.current = self._read_current(call)
        self.slots = slots_of(self.current)
        self.genres = np.zeros(len(self.slots), np.int64)
        """For each of those slots, a number for its kind of text: who speaks, and whether in a project."""
        self.declared: dict[str, Declared] = {}
        self._joined: dict[str, list[str]] = {}
        self._found: dict[str, BitMap] = {}
        tags: list[Any] = call.rows(_TAGS)
        for _, name, _, aliases in paced(tags):
            if isinstance(aliases, list):
                self._join([name, *(alias for alias in aliases if isinstance(alias, str))])
        self._read_speakers()
        self._read_tags(tags)

    def key(self, name: str) -> str:
        """Return the key of the topic that has this name."""
        return self.names(topic_key(name))[0]

    def names(self, key: str) -> list[str]:
        """Return the ``topic_key`` of each name of a topic."""
        return self._joined.get(key, [key])

    def of(self, key: str) -> BitMap:
        """Return a topic's memories. Do not modify them."""
        if key not in self._found:
            mentions = BitMap.union(*map(self._mentioning, self.names(key)))
            self._found[key] = mentions.union(self.said(key), *(tag.tagged for tag in self.tags(key)))
        return self._found[key]

    def said(self, key: str) -> BitMap:
        """Return the memories that a topic has as their speaker."""
        return self.declared[key].said if key in self.declared else BitMap()

    def tags(self, key: str) -> list[Declared]:
        """Return a topic's tag and that of its plural."""
        found = [self.declared[key]] if key in self.declared else []
        for plural in plurals(key):
            tag = self.declared.get(plural)
            if tag and tag.is_common:
                found.append(tag)
        return found

    @cached_property
    def conversations(self) -> IntArray:
        """For each of ``slots``, the slot of its session, or else its own."""
        found = self.slots.copy()
        sessions = self.view.expand(self.slots, ["IN_SESSION"], Direction.OUT)
        found[sessions.source_position] = sessions.node
        return found

    def conversations_of(self, memories: IntArray) -> IntArray:
        """Return the ``conversations`` of some current memories."""
        return self.conversations[self.slots.searchsorted(memories)]

    def _join(self, names: list[str]) -> None:
        keys = sorted({key for name in names for key in self.names(topic_key(name))})
        self._joined.update(dict.fromkeys(keys, keys))

    def _slots(self, nodes: list[int]) -> IntArray:
        return self.view.slots_of_ids(Element.NODE, np.array(nodes, np.int64))

    def _read_current(self, call: Call) -> BitMap:
        # The index knows which nodes have a text. Asking the graph would load all texts.
        with_text = bitmap_of(self.reader.version.slots.take(self.reader.corpus().rows()))
        others: Any = call.rows(_NOT_CURRENT.format(has_status(call)))[0][0]
        return (with_text & self.view.nodes_with_label("Memory")) - bitmap_of(self._slots(others))

    def _read_speakers(self) -> None:
        if not self.current:
            return
        current = self.slots
        columns: list[Any] = [self.view.property(Element.NODE, current, key) for key in ("speaker", "role", "project")]
        codes, _ = group_rows(columns, None, len(current))
        groups, _ = rows_by_code(codes)
        genres: dict[tuple[str, bool], int] = {}
        for rows in checked(groups):
            speaker, role, project = (column.item(int(rows[0])) for column in columns)
            slots = current[rows]
            if not (isinstance(speaker, str) and speaker.strip()):
                voice = "none"
            elif role_of(speaker, role) == "assistant":
                voice = "assistant"
            elif speaker.casefold() in ROLES:
                voice = "user"
            else:
                voice = "person"
                self.declared.setdefault(self.key(speaker), Declared(speaker, "person")).said |= bitmap_of(slots)
            self.genres[rows] = genres.setdefault((voice, project is not None), len(genres))

    def _read_tags(self, tags: list[Any]) -> None:
        links = self.view.expand(self._slots([node for node, *_ in tags]), ["ABOUT"], Direction.IN)
        starts = links.source_position.searchsorted(np.arange(len(tags) + 1)).tolist()
        for place, (_, name, is_entity, _) in enumerate(paced(tags)):
            memories = bitmap_of(links.node[starts[place] : starts[place + 1]]) & self.current
            if memories and name != CAPTURED:
                new = Declared(name, "entity" if is_entity else "concept")
                topic = self.declared.setdefault(self.key(name), new)
                topic.tagged |= memories
                topic.is_common |= not is_entity or name.islower()

    def _mentioning(self, name: str) -> BitMap:
        """Return the memories whose text has a name. One of stop words only, such as "Will", is never mentioned."""
        check_cancelled()
        reader, corpus = self.reader, self.reader.corpus()
        terms = reader.settings.analyze.phrase(name)
        if not terms:
            return BitMap()
        # Stems would give Tim every "time". They serve only while an earlier release's index gets its written words.
        if name.isalnum() and not is_unspaced(name) and not reader.version.written.is_lacking:
            rows = reader.rows_with_words([name, *plurals(name)])
        else:
            rows = (corpus.phrase(terms, [0]) if len(terms) > 1 else corpus.postings(terms)[0]).rows
        found = bitmap_of(reader.version.slots.take(corpus.among(rows))) & self.current
        return found if name.isalnum() else self._spelling_out(name, found)

    def _spelling_out(self, name: str, candidates: BitMap) -> BitMap:
        """Check a name such as "C++" or "Plan A" in the texts, since the index has no signs or stop words."""
        written = r"[\s_-]+".join(map(re.escape, name.split()))
        pattern = re.compile(written + ("s?(?![a-z0-9])" if name[-1].isascii() and name[-1].isalnum() else ""))
        found = BitMap()
        for slots in slices(list(candidates), 256):
            texts = self.view.property(Element.NODE, np.array(slots), "content").values()
            for slot, text in zip(slots, map(str, texts), strict=True):
                if pattern.search(text.lower()) or (not text.isascii() and pattern.search(topic_key(text))):
                    found.add(slot)
        return found
