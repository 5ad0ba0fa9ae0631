"""Per-statement execution options."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from typing import TYPE_CHECKING, Final, Literal, TypeAlias

from msgspec import Struct, structs

from memoradb.core.caller import OWNER, Caller
from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.core.origin import Origin
from memoradb.core.values import Value

from .result import RowSink, StatementResult

if TYPE_CHECKING:  # a client has options, and must not load the engine
    from memoradb.storage.view import GraphWriter

    from .exec.runtime.context import KernelUse

CommitMode: TypeAlias = Literal["wait", "submit", "refuse"]


class Options(Struct):
    """The options for executing one statement.

    Attributes:
        timeout_ms: the time limit, or None for no limit.
        batch_rows: the maximum number of rows in a batch.
        disabled_rules: rewrite rules, physical alternatives and kernels to disable (see ``rewrite.switches``). Such
            plans are not cached.
        kernels: when to use vectorised kernels: on large enough batches (``auto``), ``always``, or ``never`` (list
            columns and scalar semantics throughout). Results do not depend on it.
        as_of: a transaction number or time at which to read the graph, like AS OF in the text.
        origin: the principal and reason to record with the statement's changes.
        answer: encodes the result that is stored as the response to ``origin.request``.
        import_directory: the absolute path that LOAD CSV may read below; empty turns it off. None uses the engine's.
        commit: whether an auto-commit write waits for its commit, leaves that to the caller (``submit``), or raises
            ``NotLeader`` before it starts (``refuse``).
        caller: who runs the statement, which decides what it may do.
        has_own_spaces: in a transaction, the statement has the spaces of ``caller``, and not the transaction's.
        is_subquery: a procedure runs the statement on behalf of its caller. Its parameters and results are engine
            values, with references for elements, and it has no more rights than the caller.
        sink: takes the rows of a large read without procedures. Its result then has only their count.
        metadata: what a Bolt client has attached to the transaction, for ``tx.getMetaData``.
        check_write: gets the result of a write before that takes effect, and its changes if they are about to be
            committed. If it raises, the write is taken back.
        keeps_view: the result keeps the view that the statement has read, so that the caller can read more of it.
        is_direct: the caller prefers a procedure's typed result to rows. It gets one if the statement is an auto-commit
            ``CALL`` that only passes its parameters on, and the procedure runs in this process and offers that.
        is_interrupted: returns whether the statement should stop. Unlike ``cancellation``, it costs nothing if the
            statement is too brief to be stopped, and a client passes it on to its server.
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
    import_directory: str | None = None
    commit: CommitMode = "wait"
    caller: Caller = OWNER
    is_subquery: bool = False
    sink: RowSink | None = None
    metadata: Mapping[str, Value] | None = None
    check_write: Callable[[StatementResult, GraphWriter | None], None] | None = None
    keeps_view: bool = False
    is_interrupted: Callable[[], bool] = bool
    has_own_spaces: bool = False
    is_direct: bool = False

    def also_interrupted_if(self, condition: Callable[[], bool]) -> Options:
        """Return these options with a further reason to stop."""
        earlier = self.is_interrupted
        return structs.replace(self, is_interrupted=condition if earlier is bool else lambda: earlier() or condition())


PLAIN_OPTIONS: Final = Options()
"""The default options. This instance is shared and must not be modified."""
