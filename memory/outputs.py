"""The result classes that an operation shares with the code below it.

This module loads neither NumPy nor the engine, so both can import it at the top. A result class that only its
operation uses stands beside that operation. ``results`` exports all of them to programs.
"""

from __future__ import annotations

from typing import Annotated, Any

import msgspec

from memoradb.core.temporal.datetimes import DateTime

from .model.fields import Use, completed
from .operation import AuthorName, FirstSpeaker, StaleMark, Written
from .operation_result import OperationResult
from .text.secrets import Masked

# --- reads


class Quote(OperationResult, msgspec.Struct):
    """A message next to a recalled one."""

    id: Annotated[str, "The message's id."]
    content: Annotated[str, "Its text, or a passage of a long one."]
    passage: Annotated[list[int], "Start and end offsets of `content`, if it is only part of the text."] = []


class LaterQuote(OperationResult, msgspec.Struct):
    """Later words."""

    id: Annotated[str, "The memory's id."]
    content: Annotated[str, "An excerpt."]
    at: Annotated[DateTime | None, "When it was said."] = None
    trust: Annotated[int, "From 1 to 5."] = 3
    note: Annotated[str | None, "`answered then` for a prompt of work, which no longer waits."] = None


class Location(OperationResult, msgspec.Struct):
    """Where an imported memory stands in its source."""

    source_id: Annotated[str, "The id of the source, which `sources` lists."]
    path: Annotated[str | None, "The file's path in the source."] = None
    heading: Annotated[str | None, "The title and the headings above it."] = None
    lines: Annotated[list[int], "Its first and last line, from 1. None if the file no longer has it."] = []
    page: Annotated[int | None, "Its page in a PDF."] = None
    message_id: Annotated[str | None, "The id that its app gave the message, or a commit's hash."] = None


Located = Annotated[Location | None, "Where it stands in the source that it was imported from."]


class SectionItem(OperationResult, msgspec.Struct):
    """A memory in a section of a note."""

    id: Annotated[str, "The memory's id."]
    content: Annotated[str, "Its text, without the heading path."]
    number: Annotated[int, "Its place in the section, from 1."]
    heading: Annotated[str | None, "The heading that begins here."] = None
    trust: Annotated[int | None, "Its trust, unless that is the result's."] = None
    outdated_by: Annotated[str | None, "Id of a later memory that perhaps makes it outdated."] = None
    stale: StaleMark = None
    lines: Annotated[list[int], "Its first and last line in the note."] = []


class Section(OperationResult, msgspec.Struct):
    """A list or section of a note."""

    heading: Annotated[str, "Its heading path."]
    items: Annotated[list[SectionItem], "Its items, in the note's order."]
    left_out: Annotated[int, "Number of items that are not given. Recall an item's `id` to read on from it."]


@completed(Use.RECALL)
class Found(OperationResult, msgspec.Struct):
    """A recalled memory, represented by its best passage."""

    id: Annotated[str, "The memory's id."]
    content: Annotated[str, "The memory's text, or the matching passage of a long one."]
    score: Annotated[float, "Relevance; comparable only among the results of one question."]
    fit: Annotated[float, "How well the store covers the question, 0 to 1. Below 0.3, probably nothing is known."]
    why: Annotated[str, "Why the memory matched."]
    parts: Annotated[dict[str, float], "The components of the score."]
    type: Annotated[str, "The type of memory."]
    at: Annotated[DateTime | None, "When it was said."] = None
    speaker: Annotated[str | None, "Who said it."] = None
    session: Annotated[str | None, "The conversation it belongs to."] = None
    status: Annotated[str, "active, proposed or conflict if current; else ended, archived, retracted, hidden."] = (
        "active"
    )
    source: Annotated[str | None, "The origin: how it came to be known."] = None
    trust: Annotated[int, "Reliability of its origin, from 1 to 5."] = 3
    passage: Annotated[list[int], "Start and end offsets of `content`, if it is only part of the text."] = []
    project: Annotated[str | None, "The project it belongs to; none if it applies to all projects."] = None
    match: Annotated[float, "How well this memory covers the question, from 0 to `fit`."] = 0.0
    metadata: Annotated[dict[str, Any], "Its own fields."] = {}
    outdated_by: Annotated[str | None, "Id of a later memory that perhaps makes this one outdated."] = None
    refers_to: Annotated[list[str], "The days that its text names, as 2026-03-10 or 2026-03-16/2026-03-22."] = []
    space: Annotated[str | None, "Its space, unless that is the default one."] = None
    database: Annotated[str | None, "Its database, if several were searched."] = None
    in_reply_to: Annotated[Quote | None, "In a chat with an assistant, the prompt that it answers."] = None
    reply: Annotated[Quote | None, "In such a chat, what the other side said next."] = None
    cues: Annotated[str | None, "Further words by which it is found."] = None
    followed_by: Annotated[
        str | None, "Id of a later memory that may be on the same subject, and is put beside it."
    ] = None
    heading: Annotated[str | None, "For an item of a note, its title and headings."] = None
    section: Annotated[Section | None, "The list or section around it, unless a better result has that."] = None
    valid_from: Annotated[DateTime | None, "When it begins to hold, if that is still to come."] = None
    follow_up: Annotated[Quote | None, "For a prompt, the user's answer to the `reply`."] = None
    repeats: Annotated[str | None, "Id of the memory whose corrected or removed claim this message repeats."] = None
    successor: Annotated[Quote | None, "What holds now in place of something that this turn says."] = None
    corrected: Annotated[str | None, "The day of its last correction, or else of the one in `successor`."] = None
    stale: StaleMark = None
    times: Annotated[int, "How often this text was said. Only for a model are equal messages one result."] = 1
    days: Annotated[list[str], "The days of those messages, or of many the first and the last, with a slash."] = []
    ended_on: Annotated[str | None, "If changes were asked for, the day on which it was replaced or removed."] = None
    later_deleted: Annotated[
        str | None, "The day of later words that may have updated it, and that a rule of retention has deleted."
    ] = None
    later_words: Annotated[list[LaterQuote] | None, "For a model, what was said later and perhaps changes it."] = None
    author: AuthorName = None
    first_speaker: FirstSpeaker = None
    location: Located = None


class Context(OperationResult, msgspec.Struct):
    """The result of ``context``: a text for a model's prompt."""

    text: Annotated[str, "The assembled text; empty if nothing is known."]
    ids: Annotated[list[str], "Ids of the included memories."]
    words: Annotated[int, "Length of the text in words."]
    left_out: Annotated[int, "Number of matching memories that did not fit the budget."]
    fit: Annotated[float, "How well the store covers the task, from 0 to 1."]
    missing: Annotated[int, "About how many of those match as well as the given ones. The text then says so."] = 0


@completed(Use.SHOW)
class Remembered(OperationResult, msgspec.Struct):
    """A memory as returned by ``get``, ``recent`` and ``concepts``."""

    id: Annotated[str, "The memory's id."]
    content: Annotated[str, "The memory's text."]
    type: Annotated[str, "The type of memory."]
    at: Annotated[DateTime | None, "When it was said."] = None
    speaker: Annotated[str | None, "Who said it."] = None
    role: Annotated[str | None, "Whether a person or an assistant said it."] = None
    session: Annotated[str | None, "The conversation it belongs to."] = None
    space: Annotated[str | None, "The space it belongs to."] = None
    about: Annotated[list[str], "The people, things and topics it is about."] = []
    status: Annotated[str, "active, proposed or conflict if current; else ended, archived, retracted, hidden."] = (
        "active"
    )
    importance: Annotated[int, "Importance, from 1 to 5."] = 3
    confidence: Annotated[int, "Certainty, from 1 to 5."] = 3
    source: Annotated[str | None, "The origin: how it came to be known."] = None
    trust: Annotated[int, "Reliability of its origin, from 1 to 5."] = 3
    subject: Annotated[str | None, "The subject of a fact."] = None
    predicate: Annotated[str | None, "The predicate of a fact."] = None
    object: Annotated[str | None, "The value of a fact."] = None
    valid_from: Annotated[DateTime | None, "When it became true."] = None
    valid_to: Annotated[DateTime | None, "When it stopped being true."] = None
    version: Annotated[int, "The value for `expected` of `update`."] = 1
    project: Annotated[str | None, "The project it belongs to."] = None
    metadata: Annotated[dict[str, Any], "Its own fields."] = {}
    refers_to: Annotated[list[str], "The days that its text names, as 2026-03-10 or 2026-03-16/2026-03-22."] = []
    pinned: Annotated[bool, "Whether it is included in every context."] = False
    cues: Annotated[str | None, "Further words by which it is found."] = None
    personal: Annotated[bool, "Whether it is private, as health is."] = False
    repeats: Annotated[str | None, "Id of the memory whose corrected or removed claim this message repeats."] = None
    stale: StaleMark = None
    author: AuthorName = None
    first_speaker: FirstSpeaker = None
    location: Located = None
    model: Annotated[str | None, "For an imported reply, the model that wrote it."] = None


# --- chats and imported sources


class Added(Written):
    """The result of ``add``."""

    ids: Annotated[list[str], "Ids of the new memories."]
    known: Annotated[int, "Number of messages that were stored or forgotten before."]
    session: Annotated[str, "The session's full name, which includes the space."]
    masked: Masked = None
    too_old: Annotated[int | None, "Number of messages that a rule of retention kept out."] = None


class ImportedSource(OperationResult, msgspec.Struct):
    """A file, folder, export, upload or captured session, or one conversation or note in it."""

    id: Annotated[str, "Its id."]
    name: Annotated[str, "Its name."]
    path: Annotated[str | None, "Where this machine read it, if that is known."]
    space: Annotated[str | None, "The space of its memories, if they share one."]
    options: Annotated[dict[str, Any], "The options that it was read with."]
    at: Annotated[DateTime | None, "When it was first imported here, if that is known; with `within`, when it began."]
    memories: Annotated[int, "Number of its current memories."]
    removed: Annotated[int, "Number of those that were removed, and return if it is imported again."]
    others: Annotated[int, "Number of those that have ended, were forgotten or wait for approval."]
    title: Annotated[str, "Its title in the web UI."] = ""


class SourceItem(OperationResult, msgspec.Struct):
    """A memory of a source."""

    id: Annotated[str, "The memory's id."]
    content: Annotated[str, "Its text."]
    status: Annotated[str, "Its status, or `removed` if its source was."]
    at: Annotated[DateTime | None, "When it was said."]
    speaker: Annotated[str | None, "Who said it."]
    session: Annotated[str | None, "Its conversation or note."]
    heading: Annotated[str | None, "The headings above it in a note, with which its text starts."]
    source: Annotated[str | None, "The origin: how it came to be known."] = None
    author: AuthorName = None
    first_speaker: FirstSpeaker = None


class RemovedSource(Written):
    """The result of ``remove_source``."""

    name: Annotated[str, "The source's name."]
    removed: Annotated[int, "Number of memories that were removed."] = 0
    kept: Annotated[int, "Number that stay because they were corrected, locked or put on hold."] = 0
    shared: Annotated[int, "Number that stay because another source has them too."] = 0
    resting: Annotated[int, "Number of other memories that rest on the removed ones. They stay."] = 0
    ids: Annotated[list[str] | None, "Ids of the memories that would be removed; only in a dry run."] = None
