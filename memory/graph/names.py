"""The names that stand for one entity.

Joined names keep their own ``Entity`` nodes and relationships, and each node lists all the others in ``aliases``. So a
split loses nothing, and there are no chains to follow. "User" and "the user" are always one, and "I" is the speaker.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final

from ..call import Call
from ..text.normalising import fold
from .spaces import around, in_space

USER: Final = ("user", "the user")
SELF: Final = ("i", "me", "myself")
"""The keys of the names for the speaker. Only facts of earlier releases have one as their subject."""

_ENTITIES: Final = "UNWIND $keys AS key MATCH (e:Entity {{key: key}}) WHERE {} RETURN key, e.name, e.aliases"
_SPACES: Final = "MATCH (e:Entity) WHERE e.key IN $keys RETURN DISTINCT coalesce(e.space, '') AS space ORDER BY space"
_IS_HERE: Final = "($spaces IS NULL OR coalesce(n.space, '') IN $spaces)"
_ENTITY_NODES: Final = f"MATCH (n:Entity {{key: $key}}) WHERE {_IS_HERE} RETURN id(n)"
_CONCEPT_NODES: Final = f"MATCH (n:Concept {{key: $key}}) WHERE {_IS_HERE} RETURN id(n)"
_ALIAS_NODES: Final = f"""\
MATCH (n:Entity) WHERE any(alias IN n.aliases WHERE toLower(alias) = $key) AND {_IS_HERE} RETURN id(n)"""


def key_of(name: str) -> str:
    """Return the ``key`` of the entity with this name."""
    return fold(name) or name


def speaker_of(speaker: str | None, role: str | None) -> str:
    """Return the name of the one who says "I"."""
    if speaker and key_of(speaker) not in SELF:
        return speaker
    return "assistant" if role == "assistant" else USER[0]


def spaces_naming(call: Call, *names: str) -> list[str]:
    """Return the spaces that have an entity for one of these names."""
    keys = [key_of(name) for name in names]
    keys += USER if {*keys} & {*USER, *SELF} else ()
    return [space for (space,) in call.rows(_SPACES, keys=keys) if isinstance(space, str)]


class Names:
    """Looks up the names of one space, each once. It does not see later writes."""

    def __init__(self, call: Call, space: object) -> None:
        self._call, self._space = call, around(call, space)
        self._entities: dict[str, tuple[str, list[str]] | None] = {}
        self._user: str | None = None

    def look_up(self, names: Iterable[str]) -> None:
        """Read the entities of some names with one statement."""
        if keys := [key for key in dict.fromkeys(map(key_of, names)) if key not in self._entities]:
            self._entities |= dict.fromkeys(keys)
            statement = _ENTITIES.format(in_space("e", self._space))
            for key, spelled, aliases in self._call.rows(statement, keys=keys, space=self._space):
                listed = aliases if isinstance(aliases, list) else []
                self._entities[str(key)] = str(spelled), [alias for alias in listed if isinstance(alias, str)]

    def entity(self, name: str) -> tuple[str, list[str]] | None:
        """Return the stored spelling of a name and its aliases, or None if no entity has it."""
        if (key := key_of(name)) not in self._entities:
            self.look_up([name])
        return self._entities[key]

    def same(self, name: str) -> list[str]:
        """Return a name and all others for the same entity, as they are stored."""
        found, waiting = dict[str, str](), [name]
        for one in waiting:
            if (key := key_of(one)) not in found:
                found[key], aliases = self.entity(one) or (one, [])
                waiting += [*aliases, *(USER if key in USER else ())]
        return list(found.values())

    def meant(self, name: str, said: Mapping[str, Any]) -> str:
        """Return the name to store: the speaker's for "I", and for the user the spelling that came first."""
        if key_of(name) in SELF and name != "ME":  # which is rather an abbreviation
            name = speaker_of(said.get("speaker"), said.get("role"))
        if key_of(name) not in USER or self.entity(name):
            return name
        self._user = self._user or next(filter(self.entity, USER), name)
        return self._user

    def resolved(self, item: Mapping[str, Any]) -> Any:
        """Return an item of ``store`` with the names that are meant in ``subject`` and ``about``."""
        if subject := item.get("subject"):
            item = {**item, "subject": self.meant(subject, item)}
        if about := item.get("about"):
            item = {**item, "about": [name and self.meant(name, item) for name in about]}
        return item

    def subjects(self, name: str) -> dict[str, Any]:
        """Return the parameters of ``IS_OF_SUBJECT`` for the facts of a subject."""
        names = self.same(name)
        selves = [found[0] for found in map(self.entity, SELF) if found and found[0] not in (*names, "ME")]
        return {"subjects": [*names, *selves], "selves": selves, "speakers": [name.lower() for name in names]}


def names_by_space(call: Call) -> Callable[[Any], Names]:
    """Return a function that gives the same ``Names`` for each mention of a space."""
    known: dict[str, Names] = {}  # setting up `functools.cache` would cost each write more than it saves

    def names_in(space: object) -> Names:
        if (name := around(call, space)) not in known:
            known[name] = Names(call, name)
        return known[name]

    return names_in


SPEAKER: Final = f"""\
CASE WHEN NOT toLower(coalesce(m.speaker, '')) IN {["", *SELF]} THEN m.speaker
  WHEN m.role = 'assistant' THEN 'assistant' ELSE 'user' END"""
"""``speaker_of`` in MemQL."""
IS_OF_SUBJECT: Final = f"m.subject IN $subjects AND (NOT m.subject IN $selves OR toLower({SPEAKER}) IN $speakers)"
"""The MemQL predicate on ``m`` for the facts of one subject under any of its names."""


def named_nodes(call: Call, name: str, spaces: list[str] | None = None) -> list[int]:
    """Return the node ids of entities and concepts with this name or a joined one or, failing that, alias."""
    spaces, found = spaces and list(dict.fromkeys(around(call, space) for space in spaces)), list[int]()
    for space in spaces_naming(call, name) if spaces is None else spaces:
        names = Names(call, space)
        keys = [key_of(one) for one in names.same(name if names.entity(name) else names.meant(name, {}))]
        found += [id for key in keys for (id,) in call.rows(_ENTITY_NODES, key=key, spaces=[space])]
    found += [id for (id,) in call.rows(_CONCEPT_NODES, key=key_of(name), spaces=spaces)]
    return found or [id for (id,) in call.rows(_ALIAS_NODES, key=name.lower(), spaces=spaces)]
