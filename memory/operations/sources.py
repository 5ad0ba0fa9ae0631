"""``sources``, ``read_source`` and ``remove_source``: what came in together, and can go together."""

from __future__ import annotations

from typing import Annotated, Final

from ..call import Call
from ..operation import Limit, Range, Skip, operation
from ..outputs import ImportedSource, RemovedSource, SourceItem
from .curate import Reason

PAGE_ITEMS: Final = 50

SourceId = Annotated[str, "The id of a source, conversation or note, or a source's name or path if no other has that."]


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
def read_source(
    call: Call,
    id: SourceId,
    *,
    search: Annotated[str | None, "Only those with these words."] = None,
    ids: Annotated[list[str] | None, "Only those with these ids."] = None,
    limit: Limit = PAGE_ITEMS,
    skip: Skip = 0,
) -> list[SourceItem]:
    """List the memories of a source, in the order in which it has them."""
    from ..transfer.sources import items_of

    return items_of(call, id, skip, limit, search=search, ids=ids)


@operation(writes=True, rearranges=True)
def remove_source(
    call: Call,
    id: SourceId,
    *,
    reason: Reason = None,
    dry_run: Annotated[bool, "Only count what would go."] = False,
    expected: Annotated[list[str] | None, "The `ids` of a dry run. If any other would go, nothing is removed."] = None,
) -> RemovedSource:
    """Remove the memories of a source. They keep their history, and return if it is imported again."""
    from ..transfer.sources import remove

    return remove(call, id, dry_run, expected)
