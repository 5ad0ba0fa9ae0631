"""The properties from which ``changed`` lists the changes. The document index tells it when they differ."""

from __future__ import annotations

from typing import Final

from ..schema import EDITED_TO
from .errata import ERRATA
from .former import CORRECTS, FORMER
from .reach import REACH

DECIDING: Final = ("status", FORMER, ERRATA, "valid_to")
"""Those that show whether a memory may have taken a claim back."""
OF_CHANGES: Final = (
    *DECIDING,
    *("project", REACH, "space", "id", "content", "ended_by", "removed", "withheld", "kind", CORRECTS),
    *("key", "sources", EDITED_TO),
)
