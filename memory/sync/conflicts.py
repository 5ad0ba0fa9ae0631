"""Make concurrent edits safe, or show them to a person.

Only the first store that meets two edits finds them concurrent. What it does about them travels like any other edit.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from hashlib import blake2b
from typing import Any, Final

from memoradb.core.serde import decode

from ..call import Call
from ..graph.names import key_of
from ..graph.said import LIVES
from ..schema import CURRENT
from ..storing.rejection import KEYS, retraction
from .nodes import Node, Nodes, name_of, parts
from .records import BORN, CLAIM, Cell, Name, Record, Vector, entries, winners

DEFAULT_RANK: Final = -16
"""Added to the rank of what a store writes for a copy, so that any person's edit beats it."""

_NOT_COPIED: Final = ("pinned", "locked", "held", "held_expiry", "reviewed")
_PAIRS: Final = """\
UNWIND $ids AS id MATCH (a:Memory) WHERE id(a) = id MATCH (b:Memory {key: a.key})
WHERE b <> a AND coalesce(a.space, '') = coalesce(b.space, '') AND coalesce(a.project, '') = coalesce(b.project, '')
RETURN id, id(b)
UNION
UNWIND $ids AS id MATCH (a:Memory)-[:CONTRADICTS]-(b:Memory) WHERE id(a) = id AND (a.copy_of = b.id OR b.copy_of = a.id)
RETURN id, id(b)
UNION
UNWIND $ids AS id MATCH (a:Memory)-[:SUPERSEDES]-(b:Memory)
WHERE id(a) = id AND a.content = b.content AND 'retracted' IN [a.status, b.status] RETURN id, id(b)"""
"""Memories of one key, conflict copies, and duplicates that were merged, which may since have changed their project."""
_SUCCESSORS: Final = """\
UNWIND $ids AS id MATCH (a:Memory)-[:SUPERSEDES]->(old:Memory)<-[:SUPERSEDES]-(b:Memory)
WHERE id(a) = id AND b <> a AND old.status <> 'archived' RETURN id, id(b), old.id, coalesce(old.space, '')"""
_HEADS: Final = f"""\
MATCH (m:Memory)-[:SUPERSEDES*0..32]->(old) WHERE id(old) = $id AND m.status IN {list(CURRENT)} RETURN DISTINCT id(m)"""
_PAIR: Final = "UNWIND $rows AS row MATCH (a) WHERE id(a) = row[0] MATCH (b) WHERE id(b) = row[1]"
_DISPUTE: Final = f"""\
{_PAIR} AND a.content <> b.content AND NOT EXISTS {{ (a)-[:CONTRADICTS]-(b) }}
CREATE (a)-[:CONTRADICTS]->(b) SET a.reviewed = CASE WHEN b.reviewed THEN false ELSE a.reviewed END RETURN id(a)"""
_ABSORB: Final = f"""\
{_PAIR} SET b.status = 'archived', a.pinned = coalesce(a.pinned, b.pinned) MERGE (a)-[:SUPERSEDES]->(b)"""
_SPELLED: Final = """\
UNWIND $ids AS id MATCH (n)-[r:ABOUT]-() WHERE id(n) = id WITH startNode(r) AS m, endNode(r) AS e
WHERE e:Entity AND m.subject <> e.name RETURN DISTINCT id(m), m.subject, e.name"""
_SET: Final = "UNWIND $rows AS row MATCH (m) WHERE id(m) = row[0] SET m += row[1]"


def rank_of(cell: Cell, value: Any) -> int:
    """Return what decides between concurrent values before their times do."""
    if cell != CLAIM or value.get("life") not in LIVES:
        return 0
    return len(LIVES) if value.get("hidden") else LIVES.index(value["life"])


def copies(name: Name, record: Record, machines: Mapping[str, str]) -> Iterator[tuple[Name, dict[Cell, Any]]]:
    """Yield a new memory for each text that has lost a memory's id. Every store computes the same id for it."""
    *losers, winner = entries(record, CLAIM)
    losers = [one for one in losers if one.value != winner.value and one.rank >= 0]
    if not losers or (named := parts(name))[0] != "Memory":
        return
    (_, id, space), kept = named, _claim(winner.value)
    texts = [_text(kept)]
    for loser in losers:
        claim = _claim(loser.value)
        if _text(claim) in texts:
            continue
        texts.append(_text(claim))
        own = id[:10] + blake2b(ascii((id, loser.store, loser.number)).encode(), digest_size=3).hexdigest()
        cells = {
            cell: decode(entry.value)
            for cell, entry in winners(record).items()
            if (cell[0] == "ABOUT" if cell[1] else cell[0] not in _NOT_COPIED)
        }
        changes = _behind(kept, claim, claim["life"])
        claim |= {"id": own, "copy_of": id, "life": changes.pop("status", claim["life"])} | changes
        cells |= {BORN: None, CLAIM: claim, ("reviewed", b""): False, ("CONTRADICTS", name): [{}]}
        cells["edited_on", b""] = [machines.get(one.store, one.store) for one in (loser, winner)]
        yield name_of("Memory", own, space), cells


def respell(call: Call, ids: list[int]) -> set[int]:
    """Give facts their subject's one spelling, where two stores had created it as "anna" and "Anna"."""
    found: list[Any] = call.rows(_SPELLED, ids=ids)
    rows = [[id, {"subject": name}] for id, subject, name in found if key_of(str(subject)) == key_of(str(name))]
    if rows:
        call.rows(_SET, rows=rows)
    return {row[0] for row in rows}


def _claim(value: bytes) -> Any:
    return decode(value)


def _text(memory: Mapping[str, Any]) -> tuple[Any, Any]:
    return memory.get("content"), memory.get("object")


def _behind(original: Mapping[str, Any], copy: Mapping[str, Any], status: str) -> dict[str, Any]:
    """Return the properties that take a concurrent edit of a retracted memory out of use, until a person decides."""
    if original.get("hidden") and not copy.get("hidden"):
        return retraction(copy) | {"withheld": True, "hidden": True}
    is_retracted = original.get("life", original.get("status")) == "retracted"
    return {"status": "pending", "withheld": True} if is_retracted and status in CURRENT else {}


class Repairs:
    """Compares the memories that a round brought with those that their authors had not seen."""

    def __init__(self, call: Call, nodes: Nodes, arrived: Mapping[tuple[Name, Cell], Vector]) -> None:
        """``arrived`` has each new claim and ``SUPERSEDES``, with the vector of the segment that brought it."""
        self._call, self._nodes, self._arrived = call, nodes, arrived
        self.changed: set[int] = set()
        self.conflicts = 0

    def run(self, ids: Mapping[Name, int]) -> None:
        """Archive duplicates, let retractions reach them, and link rivals for the review."""
        claims = sorted({ids[name] for name, cell in self._arrived if cell == CLAIM and name in ids})
        replacing = sorted({ids[name] for name, cell in self._arrived if cell != CLAIM and name in ids})
        pairs: list[Any] = self._call.rows(_PAIRS, ids=claims) if claims else []
        forks: list[Any] = self._call.rows(_SUCCESSORS, ids=replacing) if replacing else []
        found = {node.id: node for node in self._nodes.read({id for row in (*pairs, *forks) for id in row[:2]})}
        known = [(found[a], found[b], *rest) for a, b, *rest in (*pairs, *forks) if a in found and b in found]
        concurrent = (sorted(row, key=_id) for row in known if len(row) == 2 and self._are_concurrent(*row, CLAIM))
        disputes = self._same_key(sorted(concurrent, key=lambda pair: [*map(_id, pair)]))
        for a, b, *old in known:
            if old and self._are_concurrent(a, b, ("SUPERSEDES", name_of("Memory", *old))):
                heads: list[list[Any]] = [self._call.rows(_HEADS, id=node.id) for node in (a, b)]
                disputes |= {(max(x, y), min(x, y)) for (x,) in heads[0] for (y,) in heads[1]}
        linked: list[Any] = self._call.rows(_DISPUTE, rows=[*map(list, sorted(disputes))]) if disputes else []
        self.changed.update(id for (id,) in linked)
        self.conflicts += len(linked)

    def _are_concurrent(self, a: Node, b: Node, cell: Cell) -> bool:
        def has_seen(node: Node, other: Node) -> bool:
            seen, values = self._arrived.get((node.name, cell)), entries(other.record, cell)
            return seen is not None and any(one.is_in(seen) and one.value == values[-1].value for one in values)

        return (a.name, cell) in self._arrived and not has_seen(a, b) and not has_seen(b, a)

    def _same_key(self, pairs: list[list[Node]]) -> set[tuple[int, int]]:
        rows: list[Any] = []
        for a, b in (ordered for pair in pairs for ordered in (pair, pair[::-1])):
            ours, theirs, values = a.values, b.values, dict[str, Any]()
            if theirs.get("copy_of") == ours["id"]:
                values = _behind(ours, theirs, theirs.get("status", "active"))
            elif ours.get("status") == "retracted" and _text(ours) == _text(theirs):
                values = retraction(theirs) | _behind(ours, theirs, "retracted")
            if any(theirs.get(key) != value for key, value in values.items() if key not in KEYS):
                theirs |= values
                rows.append([b.id, values])
        absorbed, disputes = list[list[int]](), set[tuple[int, int]]()
        for a, b in pairs:
            if a.values.get("status") in CURRENT and b.values.get("status") in CURRENT:
                if _text(a.values) != _text(b.values):
                    disputes.add((max(a.id, b.id), min(a.id, b.id)))
                elif not (b.values.get("locked") or b.values.get("held")):
                    b.values["status"] = "archived"
                    absorbed.append([a.id, b.id])
        for statement, some in ((_SET, rows), (_ABSORB, absorbed)):
            if some:
                self._call.rows(statement, rows=some)
        self.changed.update([row[0] for row in rows], *absorbed)
        return disputes


def _id(node: Node) -> str:
    return node.values["id"]
