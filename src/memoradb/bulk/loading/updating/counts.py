"""What an update reports."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Updated:
    """What an update has done besides adding elements, or in a dry run what it would do."""

    changed_nodes: int = 0
    deleted_nodes: int = 0
    changed_relationships: int = 0
    deleted_relationships: int = 0
    overwritten_edits: int | None = None
    """The values that others have set and that the update replaces. Only a dry run counts them, from the history."""
    stale_vectors: int = 0
    """The vectors that others have added to nodes whose text changes. They stay."""
