"""``statistics``: how many memories there are, and what became of those of each period, source or session."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Annotated, Any, Final, Unpack

import msgspec

from memoradb.core.concurrency.pieces import paced
from memoradb.core.temporal.datetimes import Date, DateTime, at_instant

from ..call import Call
from ..fields import Choice
from ..model.status import has_lapsed
from ..model.stored_values import as_fields_of
from ..operation import Limit, operation
from ..operation_result import OperationResult
from ..response import Given, Response
from ..schema import CURRENT, IS_MEMORY
from ..selecting.conditions import Condition, Predicate, all_of
from ..selection import StatisticsFilters, read_conditions

_PERIODS: Final = ("day", "week", "month")
_GROUPS: Final = {"source": "m.source", "client": "m.client", "session": "s.id", "space": "m.space"}
_QUARTER_HOUR: Final = f"(m.at.epochSeconds - 449.5) * {1 / 900} + 6e15 - 6e15"
"""The days of every time zone consist of these, and converting each memory's time to a zone is slow.

It equals ``floor(seconds / 900.0)``, which has no kernel. Floats near 6e15 are whole numbers, so the addition rounds.
"""
_KINDS: Final = """\
MATCH (m:Memory) WHERE m.status IS NOT NULL RETURN labels(m), m.status, m.space, m.hidden, count(*), {}"""
_NAMED: Final = {"Session": ("last", "id"), "Entity": ("key", "key"), "Concept": ("key", "key")}
"""For each label, a property that the nodes of other programs lack, and the one that holds the name."""
_COUNT: Final = "MATCH (n:{}) WHERE n.{} IS NOT NULL RETURN count({})"
_NAME: Final = "DISTINCT CASE WHEN n:Memory THEN id(n) ELSE n.{} END"
"""A name counts once, in however many spaces it has a node."""
_FIRST: Final = """\
MATCH (m:Memory) WHERE m.at IS NOT NULL AND m.status IS NOT NULL
WITH m.at AS at ORDER BY at {} LIMIT 1 RETURN max(at)"""
_DISPUTED: Final = "MATCH (m:Memory)-[:CONTRADICTS]-(:Memory) RETURN collect(DISTINCT id(m))"
_USED: Final = "UNWIND $ids AS id MATCH (m:Memory {id: id}) RETURN collect(id(m))"
_FATES: Final = """\
count(*) AS learned, id(m) IN $used AS used, m.revision IS NOT NULL AS corrected,
  id(m) IN $disputed AS disputed, m.status AS status, m.hidden AS hidden, id(m) IN $printed AS printed"""


class Grouping(Choice):
    """What ``statistics`` groups by."""

    NAMES = (*_PERIODS, *_GROUPS)


class Group(OperationResult, msgspec.Struct):
    """The memories that were said in a period or came from an origin, and what has become of them until now."""

    name: Annotated[str | None, "The origin, or the period's first day."]
    learned: int = 0
    used: int = 0
    never_recalled: int = 0
    corrected: int = 0
    contradicted: int = 0
    replaced: int = 0
    retracted: int = 0
    terminal_only: int = 0
    sent: int = 0
    pending: int = 0
    hidden: int = 0


class Statistics(OperationResult, msgspec.Struct):
    """The result of ``statistics``."""

    memories: Annotated[int, "Number of current memories."]
    types: Annotated[dict[str, int], "Number of current memories by type."]
    statuses: Annotated[dict[str, int], "Number of memories by status, including those no longer current."]
    sessions: Annotated[int, "Number of conversations."]
    entities: Annotated[int, "Number of people, places and things."]
    concepts: Annotated[int, "Number of topics."]
    spaces: Annotated[list[str], "Names of the spaces in use."]
    oldest: Annotated[DateTime | None, "Time of the oldest memory."] = None
    newest: Annotated[DateTime | None, "Time of the newest memory."] = None
    total: Annotated[Group | None, "With `by` or a filter: the sum of all groups."] = None
    groups: Annotated[list[Group], "Periods, newest first; or origins, largest first."] = []
    recorded_since: Annotated[DateTime | None, "The oldest recorded question. Earlier use is unknown."] = None


@operation()
def statistics(
    call: Call,
    by: Annotated[Grouping | str | None, "What to group by."] = None,
    *,
    zone: Annotated[str | None, "The time zone of the periods; by default the store's."] = None,
    limit: Limit = 30,
    **filters: Unpack[StatisticsFilters],
) -> Response[Statistics]:
    """Count the memories, sessions and topics in all spaces.

    With `by` or a filter, also count those learned, used, never recalled, corrected and contradicted.
    """
    rows = call.rows(_KINDS.format(has_lapsed(call)))
    types: Counter[str] = Counter()
    statuses: Counter[str] = Counter()
    for labels, status, _, is_hidden, count, is_lapsed in rows:
        if is_hidden:
            status = "hidden"
        statuses["ended" if is_lapsed else str(status)] += count
        if status in CURRENT and not is_lapsed:
            types.update({label.lower(): count for label in labels if label != "Memory"})
    spaces = {row[2] for row in rows if isinstance(row[2], str)}
    sessions, entities, concepts = (
        call.rows(_COUNT.format(label, own, _NAME.format(key) if spaces else "n"))[0][0]
        for label, (own, key) in _NAMED.items()
    )
    oldest, newest = (call.rows(_FIRST.format(order))[0][0] for order in ("ASC", "DESC"))
    found = Statistics(
        memories=sum(statuses[status] for status in CURRENT),
        types=dict(types),
        statuses=dict(statuses),
        sessions=sessions,
        entities=entities,
        concepts=concepts,
        spaces=sorted(spaces),
        **as_fields_of(Statistics, {"oldest": oldest, "newest": newest}),
    )
    conditions = read_conditions(call, StatisticsFilters, filters)
    if conditions or by:
        found.total, groups = _count_groups(call, by, zone or call.zone or "Z", conditions)
        found.groups = groups[:limit]
        first = call.state.question_log.oldest()
        found.recorded_since = at_instant(first.time_us * 1_000, 0) if first else None
    return Response(found, Given())


def _count_groups(call: Call, by: str | None, zone: str, conditions: Sequence[Condition]) -> tuple[Group, list[Group]]:
    """Return the total, and the groups: periods newest first, others largest first."""
    # These are all that `browse` lists. The guard keeps the withheld ones from a model.
    is_counted = Predicate(IS_MEMORY, {})
    where, parameters = all_of([is_counted, *(condition.predicate(call) for condition in conditions)])
    given = call.state.question_log.given()
    parameters["used"] = call.rows(_USED, ids=sorted(given.to_anyone))[0][0]
    parameters["printed"] = call.rows(_USED, ids=sorted(given.to_anyone - given.to_assistants))[0][0]
    key = _QUARTER_HOUR if by in _PERIODS else _GROUPS.get(by or "", "null")
    ((now,),) = call.rows("RETURN datetime({timezone: $zone})", zone=zone)
    lines = [
        f"MATCH (m:Memory) WHERE {where}",
        *["OPTIONAL MATCH (m)-[:IN_SESSION]->(s)"] * (by == "session"),
        f"RETURN {key}, {_FATES}",
    ]
    total = Group(None)
    groups: dict[Any, Group] = {}
    rows = call.rows("\n".join(lines), **parameters, disputed=call.rows(_DISPUTED)[0][0])
    for value, count, is_used, is_corrected, is_disputed, status, is_hidden, is_printed in paced(rows):
        name = None if value in (None, "") else str(value)
        if value is not None and by in _PERIODS:
            name = _find_first_day(by, at_instant(int(value) * 900 * 10**9, now.zone or now.offset))
        for group in (total, groups.setdefault(name, Group(name))):
            group.learned += count
            group.used += count * is_used
            group.terminal_only += count * is_printed
            group.sent += count * (is_used and not is_printed)
            group.never_recalled += count * (not is_used)
            group.corrected += count * is_corrected
            group.contradicted += count * (is_disputed or status == "conflict")
            group.replaced += count * (status == "ended")
            group.retracted += count * (status == "retracted" and not is_hidden)
            group.pending += count * (status == "pending")
            group.hidden += count * bool(is_hidden)
    ordered = sorted(groups.values() if by else (), key=lambda group: group.name or "")
    return total, ordered[::-1] if by in _PERIODS else sorted(ordered, key=lambda group: -group.learned)


def _find_first_day(period: str, time: DateTime) -> str:
    """Return the date on which the day, week or month of a time begins. Weeks begin on Monday."""
    past = time.day - 1 if period == "month" else (time.days + 3) % 7 if period == "week" else 0
    return str(Date(time.days - past))
