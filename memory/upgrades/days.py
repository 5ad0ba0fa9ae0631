"""Work out ``refers_to`` again. Releases before 0.4.0 put many a coming day into the past, and the first had no days.

The former days stay in ``own_refers_to``, since they are part of the claim that other machines know.
"""

from __future__ import annotations

from typing import Any, Final

from memoradb.core.temporal.datetimes import DateTime

from ..call import Call
from ..local_time import local, refers_to
from ..text.dates import conceivable

_READ: Final = """\
UNWIND $nodes AS node MATCH (m) WHERE id(m) = node
RETURN node, m.content, m.at, coalesce(m.refers_to, []), CASE WHEN m.revision IS NOT NULL THEN m.checked_at END"""
_SET: Final = """\
UNWIND $rows AS row MATCH (m) WHERE id(m) = row[0]
SET m.own_refers_to = coalesce(m.own_refers_to, m.refers_to, []) SET m.refers_to = row[1]"""


def upgrade(call: Call, nodes: list[int]) -> None:
    """Replace the days that a release has read from the text. Other values are a caller's, and stay."""
    rows: list[Any] = []
    memories: list[Any] = call.rows(_READ, nodes=nodes)
    for node, text, at, days, corrected in memories:
        if type(at) is not DateTime or not isinstance(days, list):  # plain MemQL may have written anything
            continue
        added = set(refers_to(text, corrected, call.zone) or ()).difference(refers_to(text, at, call.zone) or ())
        if not added.isdisjoint(map(str, days)):  # they count from the day of a correction
            continue
        if conceivable(text, local(at, call.zone).days).issuperset(map(str, days)):
            rows.append([node, refers_to(text, at, call.zone)])
    if rows:
        call.rows(_SET, rows=rows)
