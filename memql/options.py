"""How to run one statement."""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Final

from msgspec import Struct

from memoradb.core.origin import Origin
from memoradb.core.values import Value

from .exec.runtime.context import Cancellation, KernelUse
from .result import StatementResult


class Options(Struct):
    """How to run one statement; what tests and protocols vary.

    ``timeout_ms`` None: no limit. ``disabled_rules``: what is left out of ``rewrite.switches``: rewrite rules, physical
    alternatives, kernels (such plans are not cached).
    ``batch_rows``: the most rows in a batch. ``kernels``: whether vectorised kernels run on batches that are large
    enough for them (``auto``), on every batch (``always``), or not at all (``never``: list columns and scalar
    semantics throughout); no result depends on it. ``as_of``: read the graph of then, as AS OF in the text does: a
    transaction's number, or a time. ``origin``: who asks, and why; kept with what the statement
    changes. ``answer``: makes of the result what is kept as the answer to ``origin.request``.
    """

    timeout_ms: int | None = None
    batch_rows: int | None = None
    disabled_rules: Collection[str] = ()
    cancellation: Cancellation | None = None
    memory_bytes_max: int | None = None
    disk_bytes_max: int | None = None
    read_only: bool = False
    kernels: KernelUse = "auto"
    as_of: Value = None
    origin: Origin | None = None
    answer: Callable[[StatementResult], bytes] | None = None


PLAIN_OPTIONS: Final = Options()
"""What most statements are run with; never changed."""
