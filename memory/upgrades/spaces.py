"""Give each space its own nodes, where an earlier release let all spaces share them. See ``graph.separating``.

This changes constraints, so it runs when a store first uses a space, and is not among ``upgrading.UPGRADES``.
"""

from __future__ import annotations

from typing import Any, Final

from ..call import Call
from ..graph.projects import LABEL
from ..graph.separating import IS_SPACED, log_id, separate

_PROJECTS: Final = f"""\
MATCH (p:{LABEL}) WHERE p.space IS NULL AND p.origin IS NOT NULL
MATCH (m:Memory {{project: p.project}}) WHERE {IS_SPACED} WITH DISTINCT p, m.space AS space
MERGE (own:{LABEL} {{origin: p.origin, space: space}}) ON CREATE SET own.project = p.project
WITH DISTINCT p WHERE NOT EXISTS {{ MATCH (m:Memory {{project: p.project}}) WHERE coalesce(m.space, '') = '' }}
DELETE p"""
_CHATS: Final = "MATCH (s:Session) WHERE s.id ENDS WITH ' in ' + s.space RETURN s.id, s.space"
_LOGS: Final = "UNWIND $rows AS row MATCH (l:MessageLog {id: row[0]}) SET l.space = row[1]"


def separate_all(call: Call) -> None:
    """Separate the nodes around memories, the names of projects and the logs of chats, in the caller's transaction."""
    separate(call)
    call.rows(_PROJECTS)
    chats: list[Any] = call.rows(_CHATS)
    call.rows(_LOGS, rows=[[log_id(id.removesuffix(f" in {space}"), space), space] for id, space in chats])
