"""Which properties are so long that reading them for a whole batch would take too much memory.

Reading decodes the strings, bytes and lists that are in files. Those in memory are shared, and cost a batch nothing.
"""

from __future__ import annotations

from collections.abc import Mapping
from weakref import ref

from memoradb.core import limits

from .graph_store import GraphStore


class LongValues:
    """Caches the sizes, which change only with a checkpoint. Any thread may use it."""

    _known: tuple[ref[GraphStore], int, Mapping[str, int]] | None = None

    def mean_bytes(self, store: GraphStore, checkpoints: int) -> Mapping[str, int]:
        """Return the mean size of a value, for each key of which a batch could exceed ``BATCH_BYTES``."""
        known = self._known
        if known is None or known[0]() is not store or known[1] != checkpoints:
            known = self._known = ref(store), checkpoints, _mean_bytes(store)
        return known[2]


def _mean_bytes(store: GraphStore) -> dict[str, int]:
    found: dict[str, int] = {}
    for columns in store.columns.values():
        for key, column in columns.copy().items():
            layout = vars(column).get("layout")  # only a small column has none until it is read
            if layout is not None and (size := layout.values.list_file_bytes) > limits.BATCH_BYTES:
                mean = size // max(1, len(column.owners))
                if mean * limits.BATCH_ROWS > limits.BATCH_BYTES:
                    found[key] = max(mean, found.get(key, 0))
    return found
