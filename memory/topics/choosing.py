"""List topics: those of the whole store, those near one, and those with a text in their name."""

from __future__ import annotations

from typing import Final

from memoradb.core.concurrency.pieces import paced

from . import ranking
from .members import Members, plurals, topic_key
from .words import words_in

WORDS_MAX: Final = 60
"""Number of names and words in a list. Speakers and tags have no limit."""
COMPARED_MAX: Final = 120
"""Number of a topic's neighbours that are ordered by their closeness to it. Rarer speakers and tags follow them."""


class Choice:
    """The topics of the whole store, or of the memories of the topic ``near``."""

    def __init__(self, members: Members, near: str | None) -> None:
        self._members = members
        self.centre = members.key(near) if near else None
        self.memories = members.current if self.centre is None else members.of(self.centre)
        self._words = words_in(members, self.memories)
        self._typed = {self.centre: near}

    def best(self) -> list[str]:
        """Return the keys of the topics that are worth showing, the best first."""
        members = self._members
        people, tags = ranking.declared(members, self.memories)
        keys = ranking.mixed(people, tags, self._occurring(ranking.telling(members, self._words)))
        if self.centre is None:
            return self._each_once(keys)
        mentioned = self._occurring([key for key in self._words if key in members.declared])
        # A name can be on the whole map although the centre's memories use it only once.
        names = self._occurring([key for key, word in self._words.items() if word.is_name])
        recurring = [key for key in names if len(members.of(key)) > 1]
        keys = self._each_once([*keys, *mentioned, *recurring])
        nearest = sorted(keys[:COMPARED_MAX], key=self._closeness, reverse=True)
        return nearest + keys[COMPARED_MAX:]

    def matching(self, search: str) -> list[str]:
        """Return the keys of the topics with a text in one of their names. The topic of that very name comes first."""
        members, text, exact = self._members, topic_key(search), self._members.key(search)
        self._typed[exact] = search

        def matches(key: str) -> bool:
            return any(text in name for name in members.names(key))

        sizes: dict[str, int] = {}
        for key, topic in paced(members.declared.items()):
            if matches(key):
                sizes[key] = len((topic.said | topic.tagged) & self.memories)
        words = ranking.most_first({key: word.uses for key, word in self._words.items() if matches(key)})
        keys = [*self._occurring([exact]), *ranking.most_first(sizes), *self._occurring(words)]
        return self._each_once(keys)

    def described(self, key: str) -> tuple[str, str]:
        """Return a topic's name and kind."""
        if declared := self._members.declared.get(key):
            return declared.name, declared.kind
        if word := self._words.get(key):
            tags = self._members.tags(key)
            return word.name, tags[0].kind if tags else "name" if word.is_name else "word"
        return (self._typed.get(key) or key).strip(), "word"

    def _each_once(self, keys: list[str]) -> list[str]:
        """Replace plurals with their singulars, and drop repetitions and the centre."""
        centre = self.centre and self._singular(self.centre)
        return [key for key in dict.fromkeys(map(self._singular, paced(keys))) if key != centre]

    def _singular(self, key: str) -> str:
        """Return "space" for "spaces", if that common noun or tag has all its memories. "news" stays as it is."""
        members, singular = self._members, key[:-1]
        if key not in plurals(singular) or (key in self._words and self._words[key].is_name):
            return key
        word, tag = self._words.get(singular), members.declared.get(singular)
        is_common = tag.is_common if tag else word is not None and word.is_noun and not word.is_name
        return singular if is_common and members.of(key) <= members.of(singular) else key

    def _closeness(self, key: str) -> float:
        """Rate a neighbour by its shared memories. Mere mentions count little if most of them are elsewhere."""
        memories = self._members.of(key)
        shared = memories.intersection_cardinality(self.memories)
        tagged = sum(tag.tagged.intersection_cardinality(self.memories) for tag in self._members.tags(key))
        return max(tagged, shared * (shared / len(memories)) ** 2)

    def _occurring(self, keys: list[str]) -> list[str]:
        return [key for key in keys[:WORDS_MAX] if self._members.of(key).intersect(self.memories)]
