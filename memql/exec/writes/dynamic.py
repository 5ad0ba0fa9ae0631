"""Write dynamic labels and types, with one call to storage for each distinct list of names in a batch."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.pieces import checked

from ...kernels.compile import Evaluator
from ..runtime.context import Context


def by_names(names: Evaluator, batch: Batch, context: Context) -> Iterator[tuple[tuple[str, ...], IntArray]]:
    """Yield each distinct list of names with the positions of its rows."""
    groups: dict[tuple[str, ...], list[int]] = {}
    for position, value in enumerate(checked(names(batch, context).values())):
        groups.setdefault(tuple(value), []).append(position)
    for key, positions in groups.items():
        context.check()
        yield key, np.array(positions, np.int64)
