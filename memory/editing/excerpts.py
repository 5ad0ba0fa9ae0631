"""Keep a model from replacing a long text by its correction of the one passage that recall has shown it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import ArgumentError

from ..call import Call
from ..model.visibility import text_of
from .stored_memory import StoredMemory

KEPT_MIN: Final = 0.8
"""A new text with less than this share of a long text's length may be an excerpt."""
SHARED_MIN: Final = 0.6
"""A text with this share of its and a passage's words in common is a version of that passage."""


def check_update(call: Call, memory: StoredMemory, content: str | None, expected: int | None) -> str | None:
    """Raise ``ArgumentError`` if a model shortens a long text without ``expected``. With it, return a note."""
    old = str(memory.values.get("content"))
    if not call.is_by_model or content is None or not _loses_passages(old, content):
        return None
    if expected is None:
        raise _refusal(memory.id, old, content, f" To shorten it on purpose, pass `expected`: {memory.version}.")
    return f"The text had {len(old):,} characters, and now has {len(content):,}. The history keeps the old one."


def check_superseding(call: Call, item: Mapping[str, Any]) -> None:
    """Raise ``ArgumentError`` if an item supersedes a long text by a version of one of its passages."""
    from memoradb.storage.text.passages import passages  # only now, since clients load this module

    from ..storing.corrections import messages_among

    for id in item.get("supersedes") or ():
        old, new = text_of(call, id), item["content"]
        if _loses_passages(old, new) and not messages_among(call, [id]):  # a message stays whole
            words = set(new.split())
            for start, stop in checked(passages(old)):
                others = set(old[start:stop].split())
                if len(words & others) >= SHARED_MIN * len(words | others):
                    raise _refusal(id, old, new, " To shorten it on purpose, use update_memory.")


def _loses_passages(old: str, new: str) -> bool:
    from memoradb.storage.text.passages import passages

    lengths = [stop - start for start, stop in passages(old)]
    return len(lengths) > 1 and len(new) < max(KEPT_MIN * len(old), (max(lengths) + len(old)) / 2)


def _refusal(id: str, old: str, new: str, otherwise: str) -> ArgumentError:
    return ArgumentError(
        f"Memory `{id}` has {len(old):,} characters and the new text only {len(new):,}, so the rest would be lost.",
        hint=f"Read all of it, by recall_memories with `id`, and send the whole text.{otherwise}",
    )
