"""The filters of the read operations, each with its type, its description and its meaning.

The third part of each annotation makes a ``Condition`` from the caller's value. Operations apply whatever conditions
they get, so a new filter needs only its line here. In ``CommonFilters``, it reaches every operation that has filters.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import cache, partial
from typing import Annotated, Any, Final, TypedDict, get_args, get_type_hints

from .call import Call
from .graph.spaces import Further, Searched, searched
from .inputs import Moment
from .local_time import check_period
from .schema import Grade, MemoryType, Source, Status
from .selecting.conditions import (
    About,
    AtLeast,
    Condition,
    HasMetadata,
    HasType,
    InProject,
    InSession,
    SaidBy,
    Since,
    Until,
    equal_to,
    of_one_type,
    said_by_or_nobody,
)
from .selecting.request import Criteria


class CommonFilters(TypedDict, total=False):
    """The filters of every operation that has any. A memory must satisfy all that are given."""

    session: Annotated[str | None, "Only memories from this session.", InSession]
    since: Annotated[Moment | None, "Only memories from this time or later.", Since]
    until: Annotated[Moment | None, "Only memories from before this time.", Until]


class Selection(CommonFilters, total=False):
    """The filters of ``recall``, ``context``, ``recent`` and ``concepts``, which read some spaces."""

    types: Annotated[list[MemoryType] | list[str] | str | None, "Only memories of these types.", HasType]
    speaker: Annotated[str | None, "Only memories from this speaker.", SaidBy]
    space: Searched
    spaces: Further
    project: Annotated[
        str | None, "Only memories of this project; empty for those that apply to all projects.", InProject
    ]
    importance: Annotated[Grade | int | str | None, "Minimum importance.", partial(AtLeast, "importance")]
    confidence: Annotated[Grade | int | str | None, "Minimum confidence.", partial(AtLeast, "confidence")]
    statuses: Annotated[
        list[Status] | list[str] | str | None, "Only these statuses; by default active, proposed and conflict."
    ]
    metadata: Annotated[
        dict[str, Any] | None, "Only memories with these own fields. A list accepts any of its values.", HasMetadata
    ]


class BrowseFilters(CommonFilters, total=False):
    """The filters of ``browse``, which reads all spaces."""

    client: Annotated[str | None, "Only those that this client stored; empty for an unknown one.", equal_to("client")]
    source: Annotated[str | None, "Only those of this origin; empty for none.", equal_to("source")]
    space: Annotated[str | None, "Only those of this space; empty for none.", equal_to("space")]
    project: Annotated[str | None, "Only those of this project; empty for those that apply to all projects.", InProject]
    trust: Annotated[Grade | int | str | None, "Only those with exactly this trust.", equal_to("trust")]
    type: Annotated[MemoryType | str | None, "Only those of this type.", of_one_type]
    about: Annotated[str | None, "Only those about this topic, person or thing.", About]
    speaker: Annotated[str | None, "Only those of this speaker; empty for none.", said_by_or_nobody]


class StatisticsFilters(CommonFilters, total=False):
    """The filters of ``statistics``, which reads all spaces. They apply to its ``total`` and ``groups``."""

    source: Annotated[Source | str | None, "Only this origin.", equal_to("source")]
    space: Annotated[str | None, "Only this space.", equal_to("space")]


_OF_CORPUS: Final = ("space", "spaces", "statuses")
"""The filters of ``Selection`` that are no conditions: they choose the corpus, and so affect the scores."""


def read_criteria(call: Call, selection: Selection) -> Criteria:
    """Convert the filters that a caller has given to a read of some spaces."""
    spaces = searched(call, selection.get("space"), selection.get("spaces"))
    return Criteria(
        spaces=spaces,
        main_space=selection.get("space"),
        statuses=tuple(selection.get("statuses") or ()),
        conditions=read_conditions(call, Selection, selection, spaces),
    )


def read_conditions(
    call: Call, declared: type, given: Mapping[str, Any], spaces: list[str] | None = None
) -> tuple[Condition, ...]:
    """Return a condition for each given filter. An empty list or map counts as not given.

    ``declared`` is the class of this module that the operation takes. Names are looked up in ``spaces``, or in all.

    Raises:
        ArgumentError: the period ends before it begins, or a model names an unknown project.
    """
    check_period(given.get("since"), given.get("until"))
    conditions: list[Condition] = []
    for name, make_condition in meanings_in(declared).items():
        value = given.get(name)
        if value is not None and value not in ([], {}):
            conditions.append(make_condition(value).resolve(call, spaces))
    return tuple(conditions)


@cache
def meanings_in(declared: type) -> dict[str, Callable[[Any], Condition]]:
    """Map the name of each filter in a class of this module to the function that makes its condition."""
    meanings: dict[str, Callable[[Any], Condition]] = {}
    for name, hint in get_type_hints(declared, include_extras=True).items():
        _type, _description, *meaning = get_args(hint)
        if meaning:
            meanings[name] = meaning[0]
        else:
            assert declared is Selection and name in _OF_CORPUS, f"the filter `{name}` declares no condition"
    return meanings
