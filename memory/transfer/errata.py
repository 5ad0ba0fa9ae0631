"""Bring the errata of an export to the memories that the store has already; see ``model.errata``."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, Final

from msgspec.structs import replace

from ..call import Call
from ..model.errata import ERRATA, NONE, Errata, errata_in
from ..model.former import FORMER, former_in

_READ: Final = f"""\
UNWIND $ids AS id MATCH (m:Memory {{id: id}}) RETURN id, m {{.content, .status, .revision, .{FORMER}, .{ERRATA}}}"""
_SET: Final = f"UNWIND $rows AS row MATCH (m:Memory {{id: row[0]}}) SET m.{ERRATA} = row[1]"


def add_errata(call: Call, exported: Mapping[str, Mapping[str, Any]], revised: Collection[str]) -> None:
    """Add to the errata of the memories with some ids, given their exported properties. Nothing is taken away.

    The store's own record of a memory wins, so an older export does not bring back a correction that was undone here.
    """
    arriving = {id: errata_in(theirs[ERRATA]) for id, theirs in exported.items() if ERRATA in theirs}
    if not arriving:
        return
    named = {*arriving}
    for errata in arriving.values():
        named.update(errata.denied_by, (repetition.id for repetition in errata.repeats))
    rows: list[Any] = call.rows(_READ, ids=sorted(named))
    stored: dict[str, Any] = dict(rows)
    complete = {id for id, memory in stored.items() if id not in revised and _has_own_record(memory)}
    changed: list[list[str]] = []
    for id, errata in arriving.items():
        ours = stored.get(id)
        if ours is None or ours["content"] != exported[id].get("content"):
            continue
        known = errata_in(ours[ERRATA])
        takes_changes = id not in complete and ours["status"] == exported[id].get("status")
        merged = _merged(known, errata.without(complete), takes_changes)
        if merged != known or (takes_changes and ours[ERRATA] is None):
            # Its text is the exported one, whatever was corrected here before.
            corrected_ns = former_in(ours[FORMER]).corrected_ns or merged.corrected_ns
            changed.append([id, replace(merged, corrected_ns=corrected_ns).stored()])
    changed = [row for row in changed if row[1] != stored[row[0]][ERRATA]]
    if changed:
        call.rows(_SET, rows=changed)


def _has_own_record(memory: Mapping[str, Any]) -> bool:
    """Return whether the store knows all that a memory has said. It does not if that came corrected from an export."""
    if errata_in(memory[ERRATA]).is_corrected:
        return False
    return memory[FORMER] is not None or memory["revision"] is None


def _merged(ours: Errata, theirs: Errata, takes_changes: bool) -> Errata:
    """Return the matches of both, and with ``takes_changes`` what the export says about the memory's own changes."""
    if theirs == NONE:
        return ours
    own = theirs if takes_changes and (theirs.corrected_ns or 0) >= (ours.corrected_ns or 0) else ours
    repeats = tuple(sorted({*ours.repeats, *theirs.repeats}))
    return replace(own, repeats=repeats, denied_by=tuple(sorted({*ours.denied_by, *theirs.denied_by})))
