"""Filters shared by the read operations, and the record that listing operations return."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator, Mapping
from typing import Annotated, Any, Final, TypedDict

from memoradb.core.errors import ArgumentError

from .call import Call
from .fields import to_value
from .graph import metadata
from .graph.projects import meant_project, names_under_other_homes, present_name
from .graph.spaces import IN_SPACES, Further, Searched, searched
from .inputs import Moment
from .local_time import bound, local
from .model.fields import Use, named
from .model.status import has_status, status_of
from .model.visibility import IS_ADMITTED
from .model.withdrawals import REPEATS
from .outputs import Remembered
from .schema import CURRENT, Grade, MemoryType, Status


class Selection(TypedDict, total=False):
    """Filter options. A memory must satisfy all that are given."""

    types: Annotated[list[MemoryType] | list[str] | str | None, "Only memories of these types."]
    speaker: Annotated[str | None, "Only memories from this speaker."]
    session: Annotated[str | None, "Only memories from this session."]
    space: Searched
    spaces: Further
    project: Annotated[str | None, "Only memories of this project; empty for those that apply to all projects."]
    since: Annotated[Moment | None, "Only memories from this time or later."]
    until: Annotated[Moment | None, "Only memories from before this time."]
    importance: Annotated[Grade | int | str | None, "Minimum importance."]
    confidence: Annotated[Grade | int | str | None, "Minimum confidence."]
    statuses: Annotated[
        list[Status] | list[str] | str | None, "Only these statuses; by default active, proposed and conflict."
    ]
    metadata: Annotated[dict[str, Any] | None, "Only memories with these own fields. A list accepts any of its values."]


CONDITIONS: Final = {
    "speaker": "toLower(m.speaker) = toLower($speaker)",
    "session": "EXISTS { (m)-[:IN_SESSION]->(s:Session) WHERE s.id IN [$session, $session + ' in ' + m.space] }",
    "since": "m.at >= $since",
    "until": "m.at < $until",
    "importance": "m.importance >= $importance",
    "confidence": "m.confidence >= $confidence",
}
"""The MemQL predicate on ``m`` for each filter."""


_OWN: Final = named(Use.SHOW)
SHOWN: Final = f"""\
RETURN id(m), {textwrap.fill(", ".join(f"m.{name}" for name in _OWN), 100, subsequent_indent="  ")},
  [label IN labels(m) WHERE label <> 'Memory'] AS type,
  [(m)-[:IN_SESSION]->(s) | s.id] AS session, [(m)-[:ABOUT]->(e) | e.name] AS about,
  head([(m)-[:{REPEATS}]->(other) | other.id]) AS repeats"""
"""The RETURN clause that ``shown`` expects, for memories bound to ``m``."""


def spaces_of(call: Call, selection: Mapping[str, Any]) -> list[str]:
    """Return the spaces that a selection searches."""
    return searched(call, selection.get("space"), selection.get("spaces"))


def selected_project(call: Call, name: str, spaces: list[str]) -> str | None:
    """Return the project that the filter ``project`` selects. A model may give a short name."""
    present = present_name(call, name, spaces)
    return meant_project(call, present, spaces) if present and call.is_by_model else present


def condition_of(spaces: list[str]) -> str:
    """Return ``IN_SPACES`` in its fastest form for these spaces."""
    if spaces == [""]:
        return "(m.space IS NULL OR m.space = '')"
    return IN_SPACES if "" in spaces else "m.space IN $spaces"


def check_period(selection: Mapping[str, Any]) -> None:
    """Raise ``ArgumentError`` if the selected period ends before it begins."""
    since, until = selection.get("since"), selection.get("until")
    if since is not None and until is not None and until.utc_ns() < since.utc_ns():
        raise ArgumentError(f"`until`, {until}, is before `since`, {since}.")


def conditions(call: Call, selection: Selection) -> tuple[str, dict[str, Any]]:
    """Return a selection's WHERE condition on ``m``, and its parameters."""
    check_period(selection)
    given: dict[str, Any] = {name: value for name, value in selection.items() if value is not None}
    parts = [text for name, text in CONDITIONS.items() if name in given]
    parameters = {name: to_value(given[name]) for name in CONDITIONS if name in given}
    parameters |= {name: bound(given[name]) for name in ("since", "until") if name in given}
    if types := given.get("types"):
        parts.append(f"m:{'|'.join(sorted({type.capitalize() for type in types}))}")
    spaces = parameters["spaces"] = spaces_of(call, selection)
    parts.append(condition_of(spaces))
    if "project" in given:
        parts.append("coalesce(m.project, '') IN $project")
        project = selected_project(call, given["project"], spaces)
        parameters["project"] = [project or "", *names_under_other_homes(call, project)]
    if given.get("metadata"):
        parts.append(metadata.CONDITION)
        parameters["metadata"] = metadata.wanted(given["metadata"])
    if "statuses" in given:
        parts.append(IS_ADMITTED)
    return " AND ".join([has_status(call, given.get("statuses") or CURRENT), *parts]), parameters


def shown(call: Call, text: str, parameters: dict[str, Any]) -> Iterator[Remembered]:
    """Run a statement that ends in ``SHOWN`` and yield its memories."""
    for node, *own, labels, session, about, repeats in call.rows(text, **parameters):
        values = {name: value for name, value in zip(_OWN, own, strict=True) if value is not None}
        values["status"] = status_of(call, node)
        values["metadata"] = metadata.fields_of(values.get("metadata"))
        if "at" in values:
            values["at"] = local(values["at"], call.zone)
        values["repeats"] = repeats
        type = labels[0].lower() if labels else "observation"
        yield Remembered(**values, type=type, session=session[0] if session else None, about=about)
