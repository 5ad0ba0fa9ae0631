"""Store imported documents, so that importing them again adds only what is new.

An item is known if any memory of its space has its key, which survives corrections and retractions. A document that
can change has an ``ImportedDocument`` node with the keys of its last import. The memories of keys that it drops are
ended, and resume if the keys return. Memories that were updated in the store are left alone.

A document with ``revised`` but no ``id`` has edited texts under their former keys, which they replace.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import Any, Final, TypeAlias
from zlib import crc32

from memoradb.core.errors import ArgumentError

from .call import Call
from .changing import Known, link_names
from .facts import hold
from .operations.transfer import Imported
from .projects import placed
from .schema import CURRENT, FORGOTTEN, TRUST
from .storing import store_items
from .telling import Item

DOCUMENT_INDEX: Final = "CREATE INDEX memory_document IF NOT EXISTS FOR (d:ImportedDocument) ON (d.id)"
_DOCUMENTS: Final = "UNWIND $ids AS id MATCH (d:ImportedDocument {id: id}) RETURN id, properties(d)"
_RECORD: Final = "UNWIND $rows AS row MERGE (d:ImportedDocument {id: row.id}) SET d = row"
_HELD: Final = """\
UNWIND $keys AS key MATCH (m:Memory {key: key})
RETURN key, m.space, m.id, m.status,
  m.checked_at IS NULL AND m.ended_by IS NULL AND coalesce(m.locked, m.held) IS NULL"""
_EDITED: Final = """\
UNWIND $rows AS row MATCH (m:Memory {key: row[0]}) WHERE coalesce(m.space, '') = coalesce(row[1], '')
WITH row, collect(m.content <> row[2] AND m.status IN $wanted AND m.checked_at IS NULL AND m.locked IS NULL) AS each
WHERE NOT false IN each RETURN row[0], row[1]"""
_OWN: Final = """\
UNWIND $ids AS id MATCH (m:Memory {id: id}) WHERE m.source = 'external_tool' AND m.trust = $low
SET m.source = 'user_input', m.trust = $high, m.version = coalesce(m.version, 1) + 1 RETURN id"""
_TITLE: Final = "UNWIND $rows AS row MATCH (s:Session {id: row[0]}) SET s.title = row[1]"

_Key: TypeAlias = tuple[str, str | None]
"""A memory's key and space."""


def adopt_documents(call: Call, documents: Sequence[Any]) -> Imported:
    """Apply ``Document``s in the caller's transaction."""
    revisions = _Revisions(call, [document["id"] for document in documents if document["id"]])
    accepted = [document for document in documents if not document["id"] or revisions.accept(document)]
    items = {_key(item): item for document in accepted for item in document["items"]}
    held: dict[_Key, list[list[Any]]] = defaultdict(list)
    for key, space, *memory in call.rows(_HELD, keys=sorted({key for key, _ in (*items, *revisions.dropped)})):
        held[key, space].append(memory)

    edits = (item for one in accepted if one["revised"] and not one["id"] for item in one["items"])
    if rows := [[*_key(item), item["content"]] for item in edits if _key(item) in held]:
        for key, space in call.rows(_EDITED, rows=rows, wanted=[*CURRENT, "ended"]):
            held.pop((key, space), None)
    _credit_user(call, [one[0][0] for key, one in held.items() if items.get(key, {}).get("source") == "user_input"])

    new = [item for key, item in items.items() if key not in held]
    counts, changed, retagged = Imported(added=len(new)), dict[str, Any](), dict[str, Item]()
    for key, memories in held.items():
        id, status, is_untouched = max(memories)
        counts.forgotten += key in items and status in FORGOTTEN
        if len(memories) > 1 or not is_untouched:
            continue
        if key in items and status == "ended":
            changed[id] = {"status": "active"}
            counts.added += 1
        elif key not in items and key in revisions.dropped and status in CURRENT:
            changed[id] = {"status": "ended", "valid_to": call.now}
            counts.ended += 1
        if key in revisions.retagged:
            retagged[id] = items[key]
    counts.known = sum(len(document["items"]) for document in documents) - counts.added - counts.forgotten

    if new:
        rejected = sum(
            stored.status == "rejected"
            for stored in store_items(call, [placed(call, item) for item in new], with_similar=False)
        )
        counts.added, counts.forgotten = counts.added - rejected, counts.forgotten + rejected
        grown = (one for one in accepted if one["title"] and any(_key(item) not in held for item in one["items"]))
        call.rows(_TITLE, rows=[[one["items"][0].get("session"), one["title"]] for one in grown])
    hold(call, changed)
    for id, item in retagged.items():
        link_names(call, Known(call, id), {"concepts": list(item.get("concepts") or ())})
    revisions.write()
    return counts


def _credit_user(call: Call, ids: list[str]) -> None:
    """Give the user's trust to messages that an earlier import took for those of other people."""
    if ids and (rows := call.rows(_OWN, ids=ids, low=TRUST["external_tool"], high=TRUST["user_input"])):
        from .derivation import settle_trust, slots_of  # loads NumPy

        settle_trust(call, slots_of(call, [str(id) for (id,) in rows]))


def _key(item: Item) -> _Key:
    if not (key := item.get("key")):
        raise ArgumentError("Each item of `memory.adopt` needs a `key`.")
    return key, item.get("space")


class _Revisions:
    """Compares documents with their last import."""

    def __init__(self, call: Call, ids: list[str]) -> None:
        self._call = call
        self._stored: dict[str, Any] = {row[0]: row[1] for row in call.rows(_DOCUMENTS, ids=ids)}
        self._latest = dict(self._stored)
        self.dropped: set[_Key] = set()
        self.retagged: set[_Key] = set()
        """The items of documents whose concepts have changed."""

    def accept(self, document: Any) -> bool:
        """Record a revision, or return False if a newer one was imported."""
        last, revised = self._latest.get(document["id"], {}), document["revised"]
        if revised and "revised" in last and revised.utc_ns() < last["revised"].utc_ns():
            return False
        keys = list(map(_key, document["items"]))
        concepts = crc32(ascii([item.get("concepts") for item in document["items"]]).encode())
        if not keys or keys[0][1] == last.get("space"):
            self.dropped |= {(key, last.get("space")) for key in last.get("keys", ())}.difference(keys)
        if last.get("concepts", concepts) != concepts:
            self.retagged.update(keys)
        now = {"id": document["id"], "keys": [key for key, _ in keys], "concepts": concepts, "revised": revised}
        now["space"] = keys[0][1] if keys else None
        self._latest[document["id"]] = {name: value for name, value in now.items() if value is not None}
        return True

    def write(self) -> None:
        """Store the records that have changed."""
        if rows := [row for id, row in self._latest.items() if row != self._stored.get(id)]:
            self._call.rows(DOCUMENT_INDEX)
            self._call.rows(_RECORD, rows=rows)
