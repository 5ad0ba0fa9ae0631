"""What to enter in ``memoradb shell`` to repeat the run that an oracle has made."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, NamedTuple

from ..strategies.queries import Query
from .outcomes import Outcome

SHOW_GRAPH: Final = "MATCH (n) OPTIONAL MATCH (n)-[r]->(m) RETURN n, r, m"


@dataclass(frozen=True)
class Steps:
    """The statements and shell commands around a case's graph and query, without their final semicolons."""

    before: tuple[str, ...] = ()
    after: tuple[str, ...] = ()
    before_graph: tuple[str, ...] = ()


class Variant(NamedTuple):
    """A run that must give the query's result. It has no ``steps`` if it needs an option that the shell lacks."""

    what: str
    outcome: Outcome
    steps: Steps | None = None


def respelled(query: Query, text: str) -> Steps | None:
    """Return the steps that run another spelling after the query, on the same graph."""
    if not query.writes:
        return Steps(after=(text,))
    if "IN TRANSACTIONS" in query.text:  # it cannot be rolled back
        return None
    return Steps((":begin",), (":rollback", text, SHOW_GRAPH))
