"""The syntax by which a column's name carries a type or a keyword, as in ``born:date`` and ``:ID(Person)``.

A reader needs it to tell a header from data. ``mapping.header`` gives the keywords their meaning.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from .text_values import TYPES

ANNOTATED_NAME: Final = re.compile(
    r"(?P<name>.*?)(?::(?P<type>[A-Za-z_]+)(?P<array>\[\])?(?:\((?P<space>[^()]*)\))?(?:\{(?P<options>[^{}]*)\})?\s*)?",
    re.DOTALL,
)
KEYWORDS: Final = frozenset(("ID", "LABEL", "START_ID", "END_ID", "TYPE", "IGNORE"))
TYPE_ALIASES: Final = {"bool": "boolean", "integer": "long"}
NEPTUNE_NAMES: Final = {"~id": ":ID", "~label": ":LABEL", "~from": ":START_ID", "~to": ":END_ID"}


def is_annotated(columns: Sequence[str]) -> bool:
    """Return whether any column has a keyword or a type."""
    for name in columns:
        found = ANNOTATED_NAME.fullmatch(name.strip())
        type = (found["type"] or "").lower() if found else ""
        if type in TYPES or type in TYPE_ALIASES or type.upper() in KEYWORDS or name in NEPTUNE_NAMES:
            return True
    return False


def is_apoc(columns: Sequence[str]) -> bool:
    """Return whether ``apoc.export.csv`` wrote the header. Exports may have properties with the same names."""
    names = {name.partition(":")[0] for name in columns}
    return "" not in names and (names >= {"_id", "_labels"} or names >= {"_start", "_end", "_type"})
