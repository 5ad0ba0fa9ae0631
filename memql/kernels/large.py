"""The kernels whose fixed cost pays only from ``GROUPING_ROWS_MIN`` rows. The first such batch imports them.

Each gets at least one row, and at least one argument that is not constant.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final

from memoradb.core.columnar.columns import Column

from ..functions.registry import lookup
from . import list_functions, temporal_functions

GROUPS: Final[dict[str, Mapping[str, Callable[..., Column | None]]]] = {
    "list item": list_functions.ITEM,
    "list slice": list_functions.SLICE,
    "range": list_functions.RANGE,
    "temporal conversion": temporal_functions.CONVERSION,
    "temporal truncation": temporal_functions.TRUNCATION,
    "temporal arithmetic": temporal_functions.ARITHMETIC,
    "temporal difference": temporal_functions.DIFFERENCE,
}
"""The kernels by function, under the name that disables them in ``Context.kernels_off``."""


def find(name: str) -> tuple[str, Callable[..., Column | None]] | None:
    """Return the group and the kernel of a built-in function or of one of its aliases, or None."""
    wanted = lookup(name)
    for group, kernels in GROUPS.items():
        for other, kernel in kernels.items():
            if wanted and (definition := lookup(other)) and definition.evaluate is wanted.evaluate:
                return group, kernel
    return None
