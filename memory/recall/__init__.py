"""Search over memories: an in-memory passage index and the ranking formula. Start with ``ranking``.

- Text analysis: ``words``, ``passages`` and ``patterns``.
- Query analysis: ``question``, ``dates`` and ``speakers``.
- The index: ``index``, built on ``postings`` and ``vectors``. ``reading`` loads it from the graph and ``following``
  keeps it up to date.
- Retrieval: ``search`` computes BM25, ``filters`` restricts the hits and ``why`` explains them.
"""

from .filters import Filters
from .following import RecallIndexes
from .index import Memory, RecallIndex
from .ranking import Hit, Recalled, Weights, recall

__all__ = ["Filters", "Hit", "Memory", "RecallIndex", "RecallIndexes", "Recalled", "Weights", "recall"]
