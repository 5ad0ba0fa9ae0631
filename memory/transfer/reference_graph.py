"""The knowledge graph of MCP's reference memory server, stored as ordinary memories.

    entity        Ada is a person      a fact
    observation   Ada: Likes tea       a memory about Ada
    relation      Ada works at Acme    a fact about both

That server compares names exactly and keeps duplicates within one call, whereas ``Entity`` nodes ignore case. So a
memory's place in the graph is in its key, which survives updates: a JSON list that ends in a number for duplicates.

As with that server, each call reads the whole graph, and replies have no size limit. Unlike there, deleting fails for
a locked memory, and a subscription to the resource ends when the store's holder changes. An observation such as "Ran
today" is also new if it was last added on another day.

Deleting is these tools' only way to forget, so it hides. It is also their way to edit, so what they have hidden
themselves does not keep them from adding the same or a similar text.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable
from hashlib import blake2b
from itertools import count
from typing import Any, Final, TypeAlias

from msgspec import DecodeError, Struct, field
from msgspec.json import Decoder

from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import EntityNotFound

from ..call import Call
from ..graph.facts import GRAPH_PREFIX
from ..graph.spaces import written
from ..inputs import Item
from ..local_time import days_meant
from ..model.changing import Edit
from ..model.status import has_status
from ..model.visibility import ADMITTED, BY_TOOL
from ..model.withdrawals import REPEATS, How, Withdrawal
from ..schema import CURRENT
from ..storing.items import store_items
from ..storing.rejection import KEYS

_MEMORIES: Final = """\
MATCH (m:Memory) WHERE m.key STARTS WITH $prefix AND {in_statuses} AND coalesce(m.space, '') = $space
RETURN m.id, m.key, m.content, m.object, m.at ORDER BY m.id"""
_DELETED: Final = f"""\
MATCH (m:Memory) WHERE m.key STARTS WITH $prefix
  AND (m.status = 'retracted' OR EXISTS {{ (m)-[:{REPEATS} {{after: '{How.HIDDEN}'}}]->() }})
RETURN m.id"""
"""The deleted memories, and their earlier versions, which are withheld with them."""
_HIDDEN_BY_TOOL: Final = f"""\
MATCH (m:Memory) WHERE m.key STARTS WITH $prefix AND m.hidden AND m.{BY_TOOL} AND coalesce(m.space, '') = $space
RETURN m.id, id(m), m.content"""
_ABSORB: Final = "MATCH (m:Memory {id: $id}), (old:Memory {id: $old}) CREATE (m)-[:SUPERSEDES]->(old)"


class Entity(Struct, rename="camel"):
    """A named thing and what is known about it."""

    name: str
    entity_type: str
    observations: list[str]


class Relation(Struct, rename="camel", frozen=True):
    """A directed link between two names, which need not be those of entities."""

    start: str = field(name="from")
    to: str
    relation_type: str


class Addition(Struct, rename="camel"):
    """Observations to add to an entity."""

    entity_name: str
    contents: list[str]


class Deletion(Struct, rename="camel"):
    """Observations to remove from an entity."""

    entity_name: str
    observations: list[str]


# --- memories

Owner: TypeAlias = tuple[str, str, int]
"""Identifies an entity: its name, its first type, and its number among duplicates."""

_KEY: Final = Decoder(tuple[str, str, str, int, str, int])
"""Kind, name, type, the entity's number, an observation's hash or a relation's end, and their number."""


def entity_item(owner: Owner) -> Item:
    """Return the memory that declares an entity."""
    name, type, _ = owner
    key = _key("entity", *owner, "", 0)
    if name.strip() and not type.strip():
        return Item(content=name.strip(), key=key, about=[name])
    return _fact(key, name, "is a", type)


def observation_item(owner: Owner, text: str, number: int = 0) -> Item:
    """Return the memory of an observation. It starts with the entity's name, so that it can be recalled alone."""
    digest = blake2b(text.encode(errors="replace"), digest_size=12).hexdigest()
    return Item(content=f"{owner[0]}: {text}", key=_key("observation", *owner, digest, number), about=[owner[0]])


def relation_item(relation: Relation, number: int = 0) -> Item:
    """Return the memory of a relation."""
    key = _key("relation", relation.start, relation.relation_type, 0, relation.to, number)
    return {**_fact(key, relation.start, relation.relation_type, relation.to), "about": [relation.to]}


def _key(*parts: str | int) -> str:
    return GRAPH_PREFIX + json.dumps(parts, ensure_ascii=False, separators=(",", ":"))


def _fact(key: str, subject: str, predicate: str, value: str) -> Item:
    text = " ".join(part.strip() or "?" for part in (subject, predicate.replace("_", " "), value))
    if subject and predicate and value:
        return Item(content=text, key=key, subject=subject, predicate=predicate, object=value)
    return Item(content=text, key=key)


# --- the graph


class _Held(Struct):
    """The memories of one entity: the ids of those that declare it, and its observations by id."""

    type: str
    ids: list[str] = []
    observations: dict[str, str] = {}


class Graph:
    """The current graph, loaded for one read or change."""

    def __init__(self, call: Call, statuses: Iterable[str] = CURRENT) -> None:
        self._call = call
        self._keys: set[str | None] = set()
        self._entities: dict[Owner, _Held] = {}
        self._relations: dict[str, Relation] = {}
        self._times: dict[str, object] = {}
        """When each observation was made, by its id."""
        self._new: list[Item] = []
        self._deleted: list[str] = []
        home = rights.home if (rights := call.context.caller.spaces) else ""
        rows = call.rows(_MEMORIES.format(in_statuses=has_status(call, statuses)), prefix=GRAPH_PREFIX, space=home)
        for id, key, content, value, at in checked(rows):
            try:
                kind, name, type, number, end, _ = _KEY.decode(key.removeprefix(GRAPH_PREFIX))
            except DecodeError:  # callers of ``store`` may choose any key
                continue
            self._keys.add(key)
            if kind == "relation":
                self._relations[id] = Relation(name, value or end, type)
                continue
            held = self._entities.setdefault((name, type, number), _Held(type))
            if kind == "entity":
                held.type = value or type
                held.ids.append(id)
            else:
                held.observations[id] = content.removeprefix(f"{name}: ")
                self._times[id] = at
        self._named = {owner[0]: owner for owner in reversed(self._entities)}
        """The first entity of each name."""

    def read(self, query: str | None, names: Iterable[str] | None) -> tuple[list[Entity], list[Relation]]:
        """Return the matching entities and the relations that touch them or, without a filter, everything."""
        found = [Entity(name, held.type, [*held.observations.values()]) for (name, *_), held in self._entities.items()]
        if query is None and names is None:
            return found, list(self._relations.values())
        if names is not None:
            names = set(names)
            found = [entity for entity in found if entity.name in names]
        if query is not None:
            query = query.lower()
            found = [e for e in found if any(query in t.lower() for t in (e.name, e.entity_type, *e.observations))]
        return found, list(self._touching({entity.name for entity in found}).values())

    def correct(self) -> None:
        """Add corrections as further observations. The others keep their texts, by which they are deleted."""
        from ..correcting.corrector import Corrector  # these load NumPy
        from ..search.marking import LEFT_OUT
        from ..writing.footnotes import line_of

        corrector = Corrector(self._call)
        if not corrector.has_changes:
            return
        # As with the reference server, what was deleted from the graph is gone from it.
        deleted = {id for (id,) in self._call.unguarded.rows(_DELETED, prefix=GRAPH_PREFIX)}
        for (name, *_), held in checked(list(self._entities.items())):
            for id, text in list(held.observations.items()):
                found = corrector.check(id, f"{name}: {text}")
                if found.is_denied:
                    held.observations[id] = LEFT_OUT
                for correction in found.repeated:
                    if correction.id not in deleted:
                        held.observations.setdefault(correction.id, line_of(correction, id))

    def observations_of(self, names: set[str]) -> list[tuple[str, str | None]]:
        """Return the id and text of the memories that hold the observations of the named entities."""
        named = ((name, held) for (name, _, _), held in self._entities.items() if name in names)
        return [(id, f"{name}: {text}") for name, held in named for id, text in held.observations.items()]

    def create_entities(self, entities: list[Entity]) -> list[Entity]:
        """Add and return the entities with new names."""
        new = [entity for entity in entities if entity.name not in self._named]
        for entity in new:
            number = self._add(lambda *owner: entity_item(owner), entity.name, entity.entity_type)
            for text in entity.observations:
                self._add(observation_item, (entity.name, entity.entity_type, number), text)
        return new

    def create_relations(self, relations: list[Relation]) -> list[Relation]:
        """Add and return the new relations."""
        known = set(self._relations.values())
        new = [relation for relation in relations if relation not in known]
        for relation in new:
            self._add(relation_item, relation)
        return new

    def add_observations(self, additions: list[Addition]) -> list[dict[str, Any]]:
        """Add and return the new observations, or raise ``EntityNotFound``."""
        results: list[dict[str, Any]] = []
        texts: dict[Owner, set[str]] = {}
        for addition in additions:
            if (owner := self._named.get(addition.entity_name)) is None:
                raise EntityNotFound(f"Entity with name {addition.entity_name} not found")
            if owner not in texts:
                texts[owner] = self._observed(owner)
            known = texts[owner]
            new = [text for text in addition.contents if text not in known]
            known.update(new)
            for text in new:
                self._add(observation_item, owner, text)
            results.append({"entityName": addition.entity_name, "addedObservations": new})
        return results

    def _observed(self, owner: Owner) -> set[str]:
        """Return the observations of an entity that would mean the same days if they were made now."""
        now, zone = self._call.now, self._call.zone
        known: set[str] = set()
        for id, text in checked(list(self._entities[owner].observations.items())):
            if days_meant(text, self._times[id], zone) == days_meant(text, now, zone):
                known.add(text)
        return known

    def delete_entities(self, names: list[str]) -> None:
        """Delete entities with their observations and relations."""
        unwanted = set(names)
        for (name, *_), held in self._entities.items():
            if name in unwanted:
                self._deleted.extend((*held.ids, *held.observations))
        self._deleted.extend(self._touching(unwanted))

    def delete_observations(self, deletions: list[Deletion]) -> None:
        """Delete observations."""
        for deletion in deletions:
            if owner := self._named.get(deletion.entity_name):
                unwanted = set(deletion.observations)
                self._deleted.extend(id for id, text in self._entities[owner].observations.items() if text in unwanted)

    def delete_relations(self, relations: list[Relation]) -> None:
        """Delete relations."""
        unwanted = set(relations)
        self._deleted.extend(id for id, relation in self._relations.items() if relation in unwanted)

    def write(self) -> None:
        """Hide the deleted memories, and store the added ones."""
        from ..editing.hiding import hide_all  # loads NumPy

        if self._deleted:
            self._call.forgets = True
            hide_all(self._call, self._deleted, by_tool=True)
        if self._new:
            self._store()

    def _store(self) -> None:
        call, space = self._call, written(self._call, None)
        rows: list[Any] = call.rows(_HIDDEN_BY_TOOL, prefix=GRAPH_PREFIX, space=space or "")
        items = [Item(**{**item, "space": space}) for item in self._new]
        stored = store_items(call, items, with_similar=False, deliberate=True, despite={id for id, *_ in rows})
        created = {item["content"]: new.id for item, new in zip(items, stored, strict=True) if new.status == "created"}
        # An item that is added again goes to the end of its list, so a new memory absorbs the old one.
        with Edit(call) as edit:
            for id, node, text in rows:
                if successor := created.get(text):
                    absorbed = {"status": "archived", "ended_by": successor, **ADMITTED, **dict.fromkeys(KEYS)}
                    edit.set({node: absorbed}, overrides_lock=True, keeps_version=True)
                    call.rows(_ABSORB, id=successor, old=id)
                    call.withdrawals.append(Withdrawal(id, How.REVIVED, text))

    def _touching(self, names: set[str]) -> dict[str, Relation]:
        return {id: link for id, link in self._relations.items() if link.start in names or link.to in names}

    def _add(self, make: Callable[..., Item], *parts: Any) -> int:
        """Plan ``make(*parts, number)`` with the lowest number that gives an unused key, and return that number."""
        self._call.context.check()
        number, item = next((n, item) for n in count() if (item := make(*parts, n)).get("key") not in self._keys)
        self._keys.add(item.get("key"))
        self._new.append(item)
        return number


CHANGES: Final[dict[str, tuple[Any, Callable[[Graph, Any], Any]]]] = {
    "create_entities": (list[Entity], Graph.create_entities),
    "create_relations": (list[Relation], Graph.create_relations),
    "add_observations": (list[Addition], Graph.add_observations),
    "delete_entities": (list[str], Graph.delete_entities),
    "delete_observations": (list[Deletion], Graph.delete_observations),
    "delete_relations": (list[Relation], Graph.delete_relations),
}
"""The input type and method of each change."""
