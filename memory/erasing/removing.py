"""Erase the chosen nodes, and repair those that stay.

Erasure removes whole elements. So a node that stays, but whose earlier versions tell of what goes, is *renewed*: it is
erased too, and created again with its present relationships and without those values.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import product
from typing import Any, Final

from memoradb.storage.erasure.scope import scope_note

from ..call import Call
from ..graph.checksums import line_mark
from ..graph.erased import PLACEHOLDER, Erased, Identity, Mark, by_id, ids_in, in_log, named_source, source_of
from ..graph.names import key_of
from ..model.changing import settle
from ..model.conversation import Kind
from ..model.headings import own_text
from ..schema import RESTS_ON
from ..storing.chats import PAGE, key_at, placeholder
from .choosing import DELETED, Choice
from .items import vectors_of
from .past import Node

_ERASE: Final = "CALL db.erase($elements, $reason) YIELD erasure RETURN erasure"
_READ: Final = """\
UNWIND $nodes AS node MATCH (n) WHERE id(n) = node
RETURN node, labels(n), properties(n),
  [(n)-[r]-() | [id(r), type(r), id(startNode(r)), id(endNode(r)), properties(r)]]"""
_CREATE: Final = "CREATE (n:$($labels)) SET n = $values RETURN id(n)"
_LINK: Final = """\
UNWIND $rows AS row MATCH (a) WHERE id(a) = row[1] MATCH (b) WHERE id(b) = row[2]
CREATE (a)-[r:$(row[0])]->(b) SET r = row[3]"""
_NEXT: Final = "UNWIND $nodes AS node MATCH (m)-[r:NEXT]-() WHERE id(m) = node RETURN id(startNode(r)), id(endNode(r))"
_LAST: Final = """\
MATCH (s:Session) WHERE s.last IN $ids
SET s.last = COLLECT { MATCH (s)<-[:IN_SESSION]-(m:Memory) RETURN max(m.id) }[0]"""
_FIX_ENDS: Final = "MATCH (old:Memory) WHERE old.ended_by IN $ids SET old.ended_by = null, old.own_valid_to = null"
"""What an erased memory had ended stays ended, as if that end had been given."""
_MERGES: Final = """\
UNWIND $nodes AS node MATCH (n)<-[:BASED_ON]-(m:Memory {learned: true, status: 'active'})
WHERE id(n) = node AND COUNT { (m)-[:SUPERSEDES]->() } > 1 RETURN DISTINCT m.id"""
_UNMERGE: Final = """\
MATCH (old:Memory {status: 'ended'}) WHERE old.ended_by IN $ids
SET old.status = 'active', old.valid_to = old.own_valid_to"""
"""A merged rule goes with any of its prompts. Its parts that rest on other prompts then apply again."""
_CAPPED: Final = f"""\
UNWIND $nodes AS node MATCH (n)<-[:{"|".join(RESTS_ON)}]-(m:Memory) WHERE id(n) = node AND m.own_trust > n.trust
RETURN DISTINCT m.id"""
_FIX_TRUST: Final = "UNWIND $ids AS id MATCH (m:Memory {id: id}) SET m.own_trust = null"


def remove(call: Call, choice: Choice, reason: str | None, erased: Erased | None = None) -> int:
    """Erase a choice in the caller's transaction, add its marks to ``erased``, and return the erasure's number."""
    memories, found = choice.memories(), list(_marks(choice))
    changes: dict[Node, dict[str, Any]] = {node: dict.fromkeys(keys) for node, keys in choice.stripped.items()}
    for node, values in (*_aliases(choice), *_documents(choice, found), *_logs(choice, found)):
        changes[node] = changes.get(node, {}) | values
    going = {node.id for node in choice.going}
    renewed = {node.id: values | {"synced": None} for node, values in changes.items() if node.id not in going}
    old: list[Any] = call.rows(_READ, nodes=list(renewed))
    following: dict[Any, Any] = {row[0]: row[1] for row in call.rows(_NEXT, nodes=[node.id for node in memories])}
    capped = [id for (id,) in call.rows(_CAPPED, nodes=[node.id for node in memories])]
    merges = {id for (id,) in call.rows(_MERGES, nodes=[node.id for node in memories])}

    touched = {node.space for node in (*choice.going, *changes)}
    vectors = vectors_of(choice.past, list(choice.going))
    number = _erase(call, choice, going | renewed.keys() | vectors, touched, reason)
    new = {id: call.rows(_CREATE, labels=labels, values=values | renewed[id])[0][0] for id, labels, values, _ in old}
    links = [*{id: link for *_, some in old for id, *link in some if going.isdisjoint(link[1:3])}.values()]
    for start in sorted(following.keys() - going):
        end = following[start]
        while end in going:
            end = following.pop(end, None)
        if end is not None:
            links.append(["NEXT", start, end, {}])
    call.rows(_LINK, rows=[[type, new.get(a, a), new.get(b, b), values] for type, a, b, values in links])

    ids = [node.last("id") for node in memories]
    call.rows(_LAST, ids=ids)
    if merges:
        call.rows(_UNMERGE, ids=[id for id in ids if id in merges])
    call.rows(_FIX_ENDS, ids=ids)
    call.rows(_FIX_TRUST, ids=capped)  # erasing a doubtful source must not raise the trust of what came of it
    facts = (node for node in memories if node.last("predicate") and not node.is_deleted)
    topics = [(n.last("subject"), n.last("predicate"), n.last("space"), n.last("project")) for n in facts]
    settle(call, topics=topics)
    (Erased(call) if erased is None else erased).add(found)
    return number


def remove_questions(call: Call, choice: Choice, reason: str | None) -> int:
    """Erase only questions or prompts. An empty node stands for them, so that every copy purges and a receipt tells."""
    rights = call.context.caller.spaces
    rows: list[Any] = call.rows("CREATE (n {space: $space}) RETURN id(n)", space=(rights and rights.home) or None)
    Erased(call).add(_marks(choice) if choice.marks else ())
    return _erase(call, choice, {rows[0][0]}, set(), reason)


def _erase(call: Call, choice: Choice, nodes: set[int], spaces: set[str], reason: str | None) -> int:
    assert call.context.past is not None, "memories are in a database"
    elements = [f"n:{call.context.past.uuid}:{id}" for id in sorted(nodes)]
    ((number,),) = call.rows(_ERASE, elements=elements, reason=reason)
    if number and choice.asked_in is not None:
        call.context.writer.put_note(*scope_note(number, spaces | choice.asked_in))
    return number


def _as_stored(node: Node) -> dict[str, Any]:
    """Return a memory as its source gave it, before any correction."""
    return {key: node.first(key) for key in ("content", "speaker", "space", "key")}


def _marks(choice: Choice) -> Iterator[Mark]:
    yield by_id(PLACEHOLDER)  # tells that the store has marks
    yield from choice.marks
    sources = {node.last("id"): node.last("name") for node in choice.past.of("MemorySource")}
    for node in (node for node, why in choice.going.items() if why != DELETED):
        if node.kind in ("Memory", "Episode", "Trace", "Step", "ToolCall", "Distillation"):
            for id in (id for id in node.texts("id") if id.split() == [id]):
                yield from (by_id(id), (ids_in(node.space), id))
        if node.kind == "Memory":
            yield from _marks_of_item(node, sources)
            yield from _marks_of_line(node)


def _marks_of_line(node: Node) -> Iterator[Mark]:
    """Yield the marks of a line of an instruction file, which its assistant may move to another."""
    if node.last("kind") == Kind.INSTRUCTIONS:
        lines = (own_text(text, node.last("heading") or "") for text in node.texts("content"))
        yield from filter(None, (line_mark(line, node.space) for line in lines))


def _marks_of_item(node: Node, source_names: Mapping[str, str]) -> Iterator[Mark]:
    """Yield the marks of a memory under each reading of its source, which may have changed its time and space."""
    sessions = [session.first("id") for session in node.ends("IN_SESSION", outgoing=True)]
    places = dict.fromkeys((*sessions, *node.texts("imported_from", "sources")))
    if not sessions:
        places |= dict.fromkeys(named_source(source_names[id]) for id in node.texts("sources") if id in source_names)
    forms = [_as_stored(node)]
    times = [node.first("at")]
    if "sources" in node.values:
        if "revision" not in node.values:
            forms.append({key: node.last(key) for key in forms[0]})
        forms.append(forms[0] | {"space": node.space})
        times = node.values.get("at", times)
    for form in forms:
        for at in times:
            yield from Identity.of(form, places, at).marks()


def _aliases(choice: Choice) -> Iterator[tuple[Node, dict[str, Any]]]:
    """Yield the entities that have had an erased name among their aliases, with the aliases that they keep."""
    names = {(node.last("key"), node.space) for node in choice.going if node.kind == "Entity"}
    for node in choice.past.in_order(choice.past.having(choice.past.ids("Entity"), "aliases")):
        lost = {one for one in node.texts("aliases") if (key_of(one), node.space) in names or choice.matches([one])}
        if lost:
            yield node, {"aliases": [one for one in node.last("aliases") or () if one not in lost] or None}


def _by_key(choice: Choice) -> dict[tuple[str, str], Node]:
    """Return the chosen memories by each key and space that they have had."""
    found: dict[tuple[str, str], Node] = {}
    for node in choice.memories():
        # An import may have moved it, and then its earlier session tells from where.
        spaces = {
            node.space,
            *(end.space for end in node.ends("IN_SESSION", outgoing=True) if "sources" in node.values),
        }
        found |= dict.fromkeys(product(node.texts("key"), spaces), node)
    return found


def _documents(choice: Choice, marks: list[Mark]) -> Iterator[tuple[Node, dict[str, Any]]]:
    """Yield the imported documents that have listed an erased key, which is a hash of its text. Add their marks."""
    erased = _by_key(choice)
    for node in choice.past.of("ImportedDocument", spaces={space for _, space in erased}):
        keys = {key for text in node.texts("keys", "left_out") for key in text.split() if (key, node.space) in erased}
        if keys:
            for key in sorted(keys):
                marks += Identity.of(_as_stored(erased[key, node.space]), [node.last("id")]).marks()
            pairs = [pair for pair in node.last("left_out") or () if keys.isdisjoint(pair.split())]
            kept = [PLACEHOLDER if key in keys else key for key in node.last("keys")]
            yield node, {"keys": kept, "left_out": pairs or None}
            if {*kept} <= {PLACEHOLDER}:
                choice.going[node] = "nothing else uses it"


def _logs(choice: Choice, marks: list[Mark]) -> Iterator[tuple[Node, dict[str, Any]]]:
    """Yield the pages of message logs with placeholders for the digests of erased messages. Add marks for those."""
    erased = _by_key(choice)
    spaces = {space for _, space in erased} | {node.space for node in choice.going}
    for node in sorted(choice.past.of("MessageLog", spaces=spaces), key=lambda node: node.last("page")):
        digests = str(node.last("digests")).split()
        for place, digest in enumerate(digests):
            number = node.last("page") * PAGE + place
            if memory := erased.get((key_at(number, digest), node.space)):
                digests[place] = placeholder(number, str(memory.first("content")))
                marks.append(in_log(node.last("id"), digests[place]))
            elif node in choice.going and ":" not in digest:
                digests[place] = placeholder(number, "")
        if node in choice.going:
            marks += ((source_of(node.last("id")), digest) for digest in digests)
        elif " ".join(digests) != node.last("digests"):
            yield node, {"digests": " ".join(digests)}
