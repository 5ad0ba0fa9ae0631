"""Recover what corrected memories used to say, as far as the history reaches. Releases up to 0.4.0 kept only that.

Unlike the result of other upgrades, this one is synced, since the other machines may never have had those texts.
An export has no former texts either. What a correction of a message took back is then read from that message.
"""

from __future__ import annotations

from contextlib import suppress
from itertools import pairwise
from typing import Any, Final

from memoradb.core.errors import HistoryUnavailable
from memoradb.core.temporal.datetimes import DateTime
from memoradb.storage.view import Element

from ..call import Call
from ..model.errata import ERRATA, errata_in
from ..model.former import FORMER, former_in
from ..storing.corrections import taking_back

_READ: Final = f"""\
UNWIND $nodes AS node MATCH (m) WHERE id(m) = node
RETURN node, m {{.content, .revision, .corrects, .{FORMER}, .{ERRATA}}}"""
_SET: Final = f"UNWIND $rows AS row MATCH (m) WHERE id(m) = row[0] SET m.{FORMER} = row[1]"
_CORRECTED: Final = f"""\
MATCH (m)-[:BASED_ON]->(said:Memory)
WHERE id(m) = $node AND m.{FORMER} IS NULL AND said.id IN m.corrects RETURN said.content, m.at"""
_REARRANGING: Final = ("memory.merge", "memory.split", "memory.undo")


def upgrade(call: Call, nodes: list[int]) -> None:
    """Add the texts that corrections replaced, including one that the running transaction has brought."""
    rows: list[Any] = []
    memories: list[Any] = call.rows(_READ, nodes=nodes)
    for node, memory in memories:
        former = known = former_in(memory[FORMER])
        for said, at in call.rows(_CORRECTED, node=node) if memory["corrects"] else ():
            time_ns = at.utc_ns() if isinstance(at, DateTime) else call.context.now_ns
            time_ns = errata_in(memory[ERRATA]).corrected_ns or time_ns
            former = taking_back(former, str(said), str(memory["content"]), time_ns)
        states = [*_states(call, node), (memory, None, call.context.now_ns)]
        for (old, *_), (new, tool, time_ns) in pairwise(states):
            if old.get("revision") != new.get("revision") and tool not in _REARRANGING:
                former = former.corrected(old, str(new.get("content")), time_ns)
        if former != known:
            rows.append([node, former.stored(revision=memory["revision"])])
    if rows:
        call.rows(_SET, rows=rows)


def _states(call: Call, node: int) -> list[tuple[Any, str | None, int]]:
    """Return the properties, the tool and the time of each committed version of a memory."""
    history = call.state.engine.storage.history
    with suppress(HistoryUnavailable):  # a database in memory keeps no state before its latest changes
        return [
            (dict(version.properties), version.origin.tool if version.origin else None, version.time_us * 1_000)
            for version in history.element_history(Element.NODE, node, check=call.context.check)
        ]
    return []
