"""Print the results of the operations on sources."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final

from memoradb.memory.model.headings import own_text
from memoradb.memory.operations.sources import PAGE_ITEMS
from memoradb.memory.outputs import ImportedSource, RemovedSource, SourceItem

from .memory_output import say
from .words import status_word


def _show_sources(sources: Sequence[ImportedSource], inputs: dict[str, Any]) -> None:
    if not sources and (inputs.get("search") or inputs.get("within")):
        say("Nothing matches.")
    elif not sources:
        say("There are no sources. `memoradb memory import PATH` adds one.")
    for source in sources:
        say(f"{source.id}  {source.name}", bold=True)
        if inputs.get("within") and source.title not in ("", source.name):
            say(source.title, "  ")
        details = [f"{source.memories:,} in use"]
        if source.removed:
            details.append(f"{source.removed:,} removed")
        if source.others:
            details.append(f"{source.others:,} replaced, wrong or waiting")
        if source.at:
            details.append(f"{'begun' if inputs.get('within') else 'imported'} {str(source.at)[:10]}")
        for name, value in ({"space": source.space} | source.options).items():
            if value:
                details.append(f"{name}: {' and '.join(value) if isinstance(value, list) else value}")
        say(", ".join(details), "  ")
        if source.path:
            say(source.path, "  ")


def _show_items(items: Sequence[SourceItem], inputs: dict[str, Any]) -> None:
    title = None
    for item in items:
        if title != (title := item.heading or item.session) and title:
            say(title, bold=True)
        speaker = f"{str(item.at)[:16].replace('T', ' ')} {item.speaker}: " if item.speaker else ""
        status = "" if item.status == "active" else f", {status_word(item.status)}"
        say(f"{speaker}{own_text(item.content, item.heading)}  ({item.id}{status})", "  ")
    if len(items) == (inputs.get("limit") or PAGE_ITEMS):
        say(f"For more, add --skip {(inputs.get('skip') or 0) + len(items)}.")


def _show_removed(result: RemovedSource, inputs: dict[str, Any]) -> None:
    verb = "would be" if inputs.get("dry_run") else "were"
    say(f"Memories of {result.name} that {verb} removed: {result.removed:,}. Importing it again brings them back.")
    for count, why in (
        (result.kept, "Kept because they were corrected, locked or put on hold"),
        (result.shared, "Kept because another source has them too"),
        (result.resting, "Other memories that rest on the removed ones, and stay"),
    ):
        if count:
            say(f"{why}: {count:,}")


SOURCE_VIEWS: Final[dict[str, Callable[[Any, dict[str, Any]], None]]] = {
    "sources": _show_sources,
    "readSource": _show_items,
    "removeSource": _show_removed,
}
"""The function that prints each operation's result, given its inputs."""
