"""The inputs of ``store`` and ``store_all``."""

from __future__ import annotations

from datetime import datetime
from typing import Annotated, Any, TypeAlias, TypedDict

from memoradb.core.temporal import DateTime

from .schema import Grade, MemoryType, Relation, Role, Source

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
    """The optional fields of a new memory."""

    type: Annotated[MemoryType | str | None, "The type of memory; by default observation, or fact with `subject`."]
    speaker: Annotated[str | None, "Who said it."]
    role: Annotated[Role | str | None, "Whether a person or an assistant said it."]
    session: Annotated[str | None, "A name for the conversation; use the same one for all its memories."]
    at: Annotated[Moment | None, "When it was said; defaults to now."]
    about: Annotated[list[str] | str | None, "Names of the people, places and things it is about."]
    concepts: Annotated[list[str] | str | None, "The topics it belongs to."]
    importance: Annotated[Grade | int | str | None, "How important the memory is."]
    confidence: Annotated[Grade | int | str | None, "How certain the information is."]
    source: Annotated[Source | str | None, "The source of the information."]
    trust: Annotated[Grade | int | str | None, "Reliability of the source; the default depends on `source`."]
    space: Annotated[str | None, "A namespace, such as a user. Searches must name it to find the memory."]
    project: Annotated[str | None, "The project it belongs to; without one, it holds everywhere."]
    everywhere: Annotated[bool | None, "Whether it also holds outside this project, as facts about the user do."]
    supersedes: Annotated[list[str] | str | None, "Ids of outdated memories that this one replaces."]
    based_on: Annotated[list[str] | str | None, "Ids of the memories that this decision or conclusion rests on."]
    episode: Annotated[str | None, "The raw text that it was taken from."]
    task: Annotated[str | None, "The task during which it was learned or decided."]
    steps: Annotated[list[Step] | list[dict[str, Any]] | None, "The steps and tool calls that led to it."]
    relates: Annotated[list[Link] | list[dict[str, str]] | None, "Relations to other memories."]
    subject: Annotated[str | None, "The subject of a fact, such as Ada. Requires `predicate` and `object`."]
    predicate: Annotated[str | None, "The predicate of a fact, such as lives_in."]
    object: Annotated[str | None, "The value of a fact, such as Paris."]
    functional: Annotated[
        bool | None, "Whether a new value of this predicate ends the subject's old one. Applies to later facts too."
    ]
    valid_from: Annotated[Moment | None, "When it became true; defaults to when it was said."]
    valid_to: Annotated[Moment | None, "When it stopped being true; omit if it still is."]
    proposed: Annotated[bool | None, "Whether it is a guess for the user to confirm."]
    key: Annotated[str | None, "Your own key for the memory. A new text with the same key replaces the old one."]
    reason: Annotated[str | None, "The reason for storing it, recorded in the history."]
    metadata: Annotated[dict[str, Any] | None, "Your own fields, such as a ticket number. Searches can filter by them."]


class Item(Options):
    """One item of ``store_all``."""

    content: Annotated[str, "The text to remember."]
