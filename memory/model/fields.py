"""The fields of a memory, declared once, each with what storing, masking, copying, syncing and showing do with it.

To add a field, add a line to ``Options``. Erasure, history, export and sync take every property as it comes.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from datetime import datetime
from enum import Flag, auto
from functools import cache
from typing import Annotated, Any, Final, TypeAlias, TypedDict, TypeVar, cast, get_args, get_type_hints

import msgspec

from memoradb.core.temporal.datetimes import DateTime

from ..fields import plain
from ..schema import Grade, MemoryType, Relation, Role, Source

T = TypeVar("T", bound=type)


class Use(Flag):
    """What is done with a field."""

    STORE = auto()
    """``store`` takes it, and writes it as the property of that name."""
    UPDATE = auto()
    """``update`` takes it, and the Markdown files of ``memory edit`` show it if it is a text."""
    SHOW = auto()
    """``get``, ``recent`` and ``inspect`` return it."""
    RECALL = auto()
    """``recall`` returns it."""
    REPLACE = auto()
    """A replacement inherits it, unless the caller gives another value."""
    SPLIT = auto()
    """A repetition that is split off inherits it."""
    SHARE = auto()
    """A copy in another space gets it."""
    MERGE = auto()
    """A memory that lacks it gains it from those that are merged into it."""
    TELL = auto()
    """It tells something: a model's correction of it waits under a policy, and an import brings a correction of it."""
    MASK = auto()
    """Secrets in it are masked."""
    NAME = auto()
    """Likewise, but a random word alone is no secret here, since it may be a program's id."""
    CLAIM = auto()
    """Sync edits it only together with the text. This is part of the sync format; see ``graph.said``."""


BY_DEFAULT: Final = ~(Use.NAME | Use.CLAIM)
_INPUT: Final = Use(0)
"""For an input that is no property, such as one that becomes a label or a relationship."""
_FIXED: Final = Use.STORE | Use.SHOW
_KEPT: Final = _FIXED | Use.UPDATE
_COPIED: Final = Use.REPLACE | Use.SPLIT | Use.SHARE
_OF_FACT: Final = Use.REPLACE | Use.SHARE | Use.CLAIM

Moment: TypeAlias = DateTime | datetime | str
"""The accepted forms of a time. All are converted to ``DateTime``."""


class Link(TypedDict):
    """A relation to another memory."""

    relation: Annotated[Relation | str, "How the new memory relates to the other one."]
    id: Annotated[str, "The other memory's id."]


class Step(TypedDict, total=False):
    """A step on the way to a memory."""

    thought: Annotated[str | None, "The reasoning."]
    tool: Annotated[str | None, "The tool that was called."]
    arguments: Annotated[dict[str, Any] | None, "Its arguments."]
    result: Annotated[str | None, "What it returned."]
    ok: Annotated[bool | None, "Whether it succeeded."]


class Options(TypedDict, total=False):
    """The optional inputs of ``store``. One that names no ``Use`` is a property with all of ``BY_DEFAULT``."""

    type: Annotated[
        MemoryType | str | None, "The type of memory; by default observation, or fact with `subject`.", _INPUT
    ]
    speaker: Annotated[
        str | None, "Who said it.", _KEPT | Use.REPLACE | Use.SHARE | Use.RECALL | Use.TELL | Use.NAME | Use.CLAIM
    ]
    role: Annotated[Role | str | None, "Whether a person or an assistant said it.", _KEPT | _COPIED | Use.CLAIM]
    session: Annotated[str | None, "A name for the conversation; use the same one for all its memories.", _INPUT]
    at: Annotated[Moment | None, "When it was said; defaults to now.", _KEPT | Use.SHARE | Use.RECALL | Use.CLAIM]
    about: Annotated[list[str] | str | None, "Names of the people, places and things it is about.", Use.NAME]
    concepts: Annotated[list[str] | str | None, "The topics it belongs to.", Use.NAME]
    importance: Annotated[Grade | int | str | None, "How important the memory is.", _KEPT | _COPIED]
    confidence: Annotated[Grade | int | str | None, "How certain the information is.", _KEPT | _COPIED]
    source: Annotated[Source | str | None, "The origin: how it came to be known.", _KEPT | Use.RECALL]
    trust: Annotated[
        Grade | int | str | None, "Reliability of its origin; the default depends on `source`.", _KEPT | Use.RECALL
    ]
    space: Annotated[
        str | None,
        "A namespace, such as a user. Searches must name it to find the memory.",
        _FIXED | Use.REPLACE | Use.SPLIT | Use.RECALL | Use.CLAIM,
    ]
    project: Annotated[
        str | None, "The project it belongs to; without one, it applies to all.", _FIXED | _COPIED | Use.RECALL
    ]
    everywhere: Annotated[bool | None, "Whether it applies to all projects, as facts about the user do.", _INPUT]
    supersedes: Annotated[list[str] | str | None, "Ids of outdated memories that this one replaces.", _INPUT]
    based_on: Annotated[
        list[str] | str | None, "Ids of the memories that this decision or conclusion rests on.", _INPUT
    ]
    episode: Annotated[str | None, "The raw text that it was taken from.", Use.MASK]
    task: Annotated[str | None, "The task during which it was learned or decided.", Use.MASK]
    steps: Annotated[list[Step] | list[dict[str, Any]] | None, "The steps and tool calls that led to it.", Use.MASK]
    relates: Annotated[list[Link] | list[dict[str, str]] | None, "Relations to other memories.", _INPUT]
    subject: Annotated[
        str | None,
        "The subject of a fact, such as Ada. Requires `predicate` and `object`.",
        _FIXED | _OF_FACT | Use.NAME,
    ]
    predicate: Annotated[str | None, "The predicate of a fact, such as lives_in.", _FIXED | _OF_FACT | Use.NAME]
    object: Annotated[str | None, "The value of a fact, such as Paris.", _KEPT | _OF_FACT | Use.TELL | Use.MASK]
    functional: Annotated[
        bool | None,
        "Whether a new value of this predicate ends the subject's old one. Applies to later facts too.",
        Use.CLAIM,
    ]
    valid_from: Annotated[
        Moment | None, "When it became true; defaults to when it was said.", _KEPT | Use.SHARE | Use.TELL | Use.CLAIM
    ]
    valid_to: Annotated[Moment | None, "When it stopped being true; omit if it still is.", _KEPT]
    proposed: Annotated[bool | None, "Whether it is a guess for the user to confirm.", _INPUT]
    key: Annotated[
        str | None, "Your own key for the memory. A new text with the same key replaces the old one.", Use.CLAIM
    ]
    reason: Annotated[str | None, "The reason for storing it, recorded in the history.", Use.MASK]
    metadata: Annotated[
        dict[str, Any] | None,
        "Your own fields, such as a ticket number. Searches can filter by them.",
        _KEPT | _COPIED | Use.RECALL | Use.NAME,
    ]
    cues: Annotated[
        str | list[str] | None,
        "About ten further words to find it by, with commas: synonyms, its category, occasions when it will matter.",
        BY_DEFAULT & ~(Use.REPLACE | Use.SPLIT),  # only the same text inherits them; see ``cues``
    ]
    pinned: Annotated[bool | None, "Whether to include it in every context.", _KEPT | Use.REPLACE | Use.MERGE]
    personal: Annotated[
        bool | None,
        "Whether it is private, as health is. In a git repository, the briefing then has it only if it is pinned.",
        _KEPT | _COPIED | Use.MERGE,
    ]
    permits: Annotated[
        bool | None, "Whether it lets an assistant push, deploy, delete, send or pay unasked. It then waits.", _INPUT
    ]


class Item(Options):
    """One item of ``store_all``."""

    content: Annotated[str, "The text to remember.", Use.STORE | Use.SHOW | Use.SHARE | Use.TELL | Use.MASK | Use.CLAIM]


_OTHERS: Final = {
    "id": Use.SHOW | Use.CLAIM,
    "version": Use.SHOW,
    "refers_to": Use.SHOW | Use.CLAIM,
    "locked": Use.UPDATE | Use.REPLACE,
    "review_by": Use.UPDATE | Use.REPLACE | Use.MERGE,
    "reach": Use.SPLIT,
    "revision": Use.CLAIM,
    "copy_of": Use.CLAIM,
    "retracted_text": Use.CLAIM,
    "retracted_fact": Use.CLAIM,
    "withheld": Use.CLAIM,
    "hidden": Use.CLAIM,
    "replaces": Use.CLAIM,
}
"""The properties that ``store`` does not take. Those with no use, such as the derived ones, are left out."""
_DECLARED: Final = get_type_hints(Item, include_extras=True)
_USES: Final = {name: (*get_args(hint), BY_DEFAULT)[2] for name, hint in _DECLARED.items()} | _OTHERS


@cache
def named(uses: Use, without: Use = _INPUT) -> tuple[str, ...]:
    """Return the names of the fields that have all of ``uses``, and none of ``without``.

    >>> named(Use.REPLACE, without=Use.STORE)
    ('locked', 'review_by')
    """
    return tuple(name for name, own in _USES.items() if uses in own and not without & own)


def taken(memory: Mapping[str, Any], uses: Use, without: Use = _INPUT) -> dict[str, Any]:
    """Return the values that a memory has for the ``named`` fields."""
    return {name: memory[name] for name in named(uses, without) if memory.get(name) is not None}


def type_of(name: str) -> Any:
    """Return the type to which ``store`` converts an input."""
    return plain(_DECLARED[name])[0]


def completed(use: Use) -> Callable[[T], T]:
    """Return a decorator that appends the ``named`` fields that a result or a ``TypedDict`` of inputs lacks.

    A class spells out a field only to give it a description of its own, a static type or its released place.
    """

    def complete(kind: Any) -> Any:
        missing = {name: _DECLARED[name] for name in named(use) if name not in kind.__annotations__}
        if not missing:
            return kind
        if issubclass(kind, msgspec.Struct):
            further = [(name, hint, None) for name, hint in missing.items()]
            namespace = {"__doc__": kind.__doc__}
            return msgspec.defstruct(kind.__name__, further, bases=(kind,), module=kind.__module__, namespace=namespace)
        hints = get_type_hints(kind, include_extras=True) | missing
        return cast("Any", TypedDict)(kind.__name__, hints, total=False)

    return complete
