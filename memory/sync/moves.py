"""Let a retraction or correction follow a memory that another store has moved to another space meanwhile.

The space is part of a name, so a move travels as a deletion and a new node with the same id.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from ..call import Call
from ..model.cues import with_stale_vectors, without_old_cues
from ..model.visibility import HIDDEN
from ..storing.rejection import retraction

_READ: Final = """\
UNWIND $ids AS id MATCH (m:Memory {id: id}) WHERE m.synced IS NOT NULL
RETURN m {node: id(m), .id, .content, .subject, .predicate, .object, .revision, .cues, .cued}"""
_SET: Final = "UNWIND $rows AS row MATCH (m) WHERE id(m) = row[0] SET m += row[1]"


def follow_moves(call: Call, claims: Mapping[str, Mapping[str, Any]]) -> set[int]:
    """Apply claims that have lost their node to the memories with their ids. Return the nodes that change."""
    moved: list[Any] = call.rows(_READ, ids=sorted(claims)) if claims else []
    rows: list[Any] = []
    for (memory,) in moved:
        claim = claims[memory["id"]]
        changes: dict[str, Any] = {}
        if claim.get("revision") and not memory["revision"]:
            changes |= {key: claim.get(key) for key in ("content", "object", "refers_to", "revision")}
            changes["own_refers_to"] = None
        if claim["life"] == "retracted":
            changes |= retraction(memory | changes) | (HIDDEN if claim.get("hidden") else {})
        if changes:
            rows.append([memory["node"], with_stale_vectors(without_old_cues(memory, changes))])
    if rows:
        call.rows(_SET, rows=rows)
    return {node for node, _ in rows}
