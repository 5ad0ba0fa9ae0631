"""``sources``, ``read_source`` and ``remove_source``: what came in together, and can go together."""

from __future__ import annotations

from typing import Annotated, Any, Final

from msgspec import Struct

from memoradb.core.temporal import DateTime

from ..call import Call
from ..operation import Limit, Range, Skip, Written, operation
from ..operation_result import OperationResult
from .curate import Reason

PAGE_ITEMS: Final = 50

SourceId = Annotated[str, "The id of a source, conversation or note, or a source's name or path if no other has that."]


class ImportedSource(OperationResult, Struct):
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


class SourceItem(OperationResult, Struct):
    """A memory of a source."""

    id: Annotated[str, "The memory's id."]
    content: Annotated[str, "Its text."]
    status: Annotated[str, "Its status, or `removed` if its source was."]
    at: Annotated[DateTime | None, "When it was said."]
    speaker: Annotated[str | None, "Who said it."]
    session: Annotated[str | None, "Its conversation or note."]
    heading: Annotated[str | None, "The headings above it in a note, with which its text starts."]


class RemovedSource(Written):
    """The result of ``remove_source``."""

    name: Annotated[str, "The source's name."]
    removed: Annotated[int, "Number of memories that were removed."] = 0
    kept: Annotated[int, "Number that stay because they were corrected, locked or put on hold."] = 0
    shared: Annotated[int, "Number that stay because another source has them too."] = 0
    resting: Annotated[int, "Number of other memories that rest on the removed ones. They stay."] = 0


@operation(rows="sources")
def sources(
    call: Call,
    *,
    space: Annotated[str | None, "Only those with memories in this space."] = None,
    within: Annotated[str | None, "A source. Lists its conversations or notes, which can be read and removed."] = None,
    search: Annotated[str | None, "Only those with these words in their title, or in one memory."] = None,
    limit: Annotated[int | None, "Maximum number of results.", Range(0)] = None,
    skip: Skip = 0,
) -> list[ImportedSource]:
    """List the imported files, folders and exports, and the captured sessions, newest first."""
    from ..transfer.sources import list_sources

    return list_sources(call, space, within, search, slice(skip, None if limit is None else skip + limit))


@operation()
def read_source(call: Call, id: SourceId, *, limit: Limit = PAGE_ITEMS, skip: Skip = 0) -> list[SourceItem]:
    """List the memories of a source, in the order in which it has them."""
    from ..transfer.sources import items_of

    return items_of(call, id, skip, limit)


@operation(writes=True, rearranges=True)
def remove_source(
    call: Call, id: SourceId, *, reason: Reason = None, dry_run: Annotated[bool, "Only count what would go."] = False
) -> RemovedSource:
    """Remove the memories of a source. They keep their history, and return if it is imported again."""
    from ..transfer.sources import remove

    return remove(call, id, dry_run)
