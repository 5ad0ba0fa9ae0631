"""Per-statement execution state: graph view, parameters, clock, resource accounting and cancellation."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from copy import copy
from dataclasses import dataclass, field
from math import inf
from typing import TYPE_CHECKING, Any, Final, Literal, Protocol, TypeAlias, TypeVar, cast

from msgspec.structs import replace

from memoradb.core import limits
from memoradb.core.caller import OWNER, Action, Caller, refusal
from memoradb.core.clock import Clock
from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import Column, ListColumn, lift, lift_column
from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.core.concurrency.steps import ITEMS_MIN, StepSize
from memoradb.core.errors import MemoraDBError, QueryMemoryExceeded, ReadOnlyDatabase
from memoradb.core.origin import Origin
from memoradb.core.ram.footprint import batch_bytes
from memoradb.core.rng import Random
from memoradb.core.scalars.allocation import LEDGER, PROBE_BYTES, probe
from memoradb.core.spaces import Spaces
from memoradb.core.values import Value
from memoradb.storage.view import GraphView, GraphWriter

from ...functions.registry import FunctionRegistry
from ...kernels.per_string import Memo
from ...notifications import NotificationKind, RuntimeRemark
from .operator import Frame, Operator
from .spill import SYSTEM_FILES, Spill, TemporaryFiles

if TYPE_CHECKING:
    from ...options import Options
    from ...past import Past, Present
    from ...plan.nodes import NewNode, NewRelationship, UpdateItem
    from ...procedures.registry import Procedure, ProcedureRegistry
    from ...result import StatementResult
    from .calls import Engine, OwnTransaction
    from .profile import Profile


T = TypeVar("T")

__all__ = ["Cancellation", "Context", "Held", "KernelUse", "batch_bytes"]

KernelUse: TypeAlias = Literal["auto", "always", "never"]
"""When to use vectorised kernels; see ``Options.kernels``."""

_ROWS_MIN: Final[dict[KernelUse, tuple[int, int]]] = {
    "auto": (limits.KERNEL_ROWS_MIN, limits.GROUPING_ROWS_MIN),
    "always": (0, 0),
    "never": (1 << 62, 1 << 62),
}


def writer_of(view: GraphView) -> GraphWriter:
    """Return ``view`` as a writer; raise ReadOnlyDatabase if it is a snapshot."""
    if not view.is_writable:
        raise ReadOnlyDatabase("This statement runs on a snapshot, which cannot be written to.")
    return view  # pyright: ignore[reportReturnType]


class WorkingMemory(Protocol):
    """An operator's part of the database's memory; see ``storage.memory_limit``."""

    def resize(self, size: int) -> None: ...
    @property
    def room_bytes(self) -> float: ...


class StatementMemory(Protocol):
    """A statement's claim on the database's memory; see ``storage.memory_limit``."""

    def grow(self, size: int, unallocated: int) -> None: ...
    def release(self) -> None: ...


class Trace(Protocol):
    """Records what each row of an attempt touches; see ``writes.footprints``."""

    def batches(self, operator: Operator, frame: Frame) -> Iterator[Batch]: ...
    def updating(self, batch: Batch, items: Sequence[UpdateItem]) -> AbstractContextManager[None]: ...
    def created(self, batch: Batch, elements: Iterable[NewNode | NewRelationship]) -> None: ...
    def deleting(self, batch: Batch, columns: Iterable[Column]) -> None: ...


class Budget(Protocol):
    """Counts the work of a draft, and stops it; see ``optimize.draft_budget``."""

    def charged(self, operator: Operator, batches: Iterator[Batch]) -> Iterator[Batch]: ...


class Held:
    """The memory reservation of one operator activation, released when its ``with`` block exits."""

    __slots__ = ("_bytes", "_context", "_counter", "_working")

    def __init__(self, context: Context) -> None:
        self._context = context
        self._bytes = 0
        self._counter = None if context.profile is None else context.profile.running
        """The owning operator's profile counter, or None if profiling is off."""
        self._working: WorkingMemory | None = None

    def __enter__(self) -> Held:
        return self

    def __exit__(self, *_: object) -> None:
        self._context.release(self._bytes)
        self._working = None
        if self._counter is not None:
            self._counter.hold(-self._bytes)

    def add(self, bytes: int) -> None:
        """Grow the reservation; raise QueryMemoryExceeded if the statement exceeds its limit."""
        self._bytes += bytes
        if self._counter is not None:
            self._counter.hold(bytes)
        self._context.hold(bytes)

    def add_if_spare(self, bytes: int) -> bool:
        """Reserve ``bytes`` for a buffer that the operator can do without; return False if memory is short."""
        context = self._context
        if (self._bytes + bytes) * limits.SPILL_SHARE > context.memory_limit - context.held_bytes:
            return False
        self.add(bytes)
        return not self.crowded

    def keep_only(self, bytes: int) -> None:
        """Resize the reservation to ``bytes``; raise QueryMemoryExceeded if it grows past the limit."""
        more = bytes - self._bytes
        self._bytes = bytes
        if more < 0 and self._working is not None:
            self._working.resize(bytes)
        if self._counter is not None:
            self._counter.hold(more)
        self._context.hold(more)

    def passed_on(self) -> int:
        """Release the reservation and return its size, so that the caller can account for the memory instead."""
        bytes = self._bytes
        self.keep_only(0)
        return bytes

    @property
    def crowded(self) -> bool:
        """Whether the reservation exceeds its share of memory, so that the operator should spill.

        The share is a fraction of the memory not held by other operators, which lets several spilling operators
        coexist. That holds under the statement's limit, and among all statements under the database's.
        """
        context = self._context
        room: float = context.memory_limit - (context.held_bytes - self._bytes)
        if self._bytes > limits.SPILL_BYTES_MIN and context.working_memory is not None:
            if self._working is None:
                self._working = context.working_memory()
            self._working.resize(self._bytes)
            room = min(room, self._working.room_bytes)
        return self._bytes * limits.SPILL_SHARE > room


@dataclass(slots=True)
class Context:
    """The state of one execution of a statement. Not shared between threads."""

    view: GraphView
    parameters: Mapping[str, Value]
    clock: Clock
    now_ns: int
    random: Random
    functions: FunctionRegistry
    procedures: ProcedureRegistry
    past: Past | None = None
    """Access to the graph's history, used by the history procedures."""
    position: int = 0
    """The log position of the last commit visible in the view."""
    batch_rows: int | None = None
    cancellation: Cancellation | None = None
    memory_bytes_max: int | None = None
    profile: Profile | None = None
    kernels: KernelUse = "auto"
    unchanging: bool = False
    """Whether the statement is read-only, so that the view cannot change during execution."""
    kernels_off: frozenset[str] = frozenset()
    """The operators and functions whose kernels are disabled; used by tests."""
    kernel_rows_min: int = field(default=0, init=False, repr=False)
    """The minimum batch size, in rows, for vectorised kernels; smaller batches are evaluated row by row."""
    grouping_rows_min: int = field(default=0, init=False, repr=False)
    """The minimum batch size, in rows, for vectorised grouping, sorting and set lookups."""
    temporary_files: TemporaryFiles = SYSTEM_FILES
    """The factory for spill files."""
    disk_bytes_max: int | None = None
    working_memory: Callable[[], WorkingMemory] | None = None
    """Gives an operator that can spill its part of the database's memory."""
    statement_memory: Callable[[], StatementMemory] | None = None
    """Gives the statement its claim on the database's memory, once it has used up its allowance."""
    engine: Engine | None = None
    """The engine that runs the nested statements of procedures; see ``memql.nested``."""
    options: Options | None = None
    """The statement's execution options."""
    overlay: GraphWriter | None = None
    """The transaction's write overlay, or None if the statement has no transaction."""
    procedure: Procedure | None = field(default=None, init=False)
    """The procedure that is currently running."""
    own: OwnTransaction | None = field(default=None, init=False)
    """The implicit transaction started by a procedure's first write; it ends with the statement."""
    commit: Callable[[Callable[[Context], Any], list[Batch]], Any] | None = field(default=None, init=False)
    """Runs work on some rows in a transaction of its own, if the statement's procedures commit; see ``batched``."""
    notifications: dict[tuple[NotificationKind, str], RuntimeRemark] = field(default_factory=dict, repr=False)
    """The first notification of each kind and subject at run time; shared by the contexts of one statement."""
    is_nested: bool = False
    """Whether a procedure has issued the statement."""
    output_rows: Mapping[Operator, int] | None = field(default=None, init=False, repr=False)
    """The smaller batches into which the output of some operators is cut; see ``batch_size``."""
    step_sizes: dict[Operator, StepSize] | None = field(default=None, init=False, repr=False)
    """The sizes to which the output of operators is cut while other clients wait. All runs of a plan share them."""
    parameter_columns: frozenset[str] = field(default=frozenset(), init=False, repr=False)
    """The columns that hold only parts of the parameters. They have no graph elements, and their memory is the
    caller's, so operators need not look into them."""
    may_change_parameters: bool = field(default=False, init=False, repr=False)
    """Whether a row may write to an element that later rows read through a parameter."""
    trace: Trace | None = field(default=None, init=False, repr=False)
    """Set while rows run in waves."""
    budget: Budget | None = field(default=None, init=False, repr=False)
    """Set while a draft runs."""
    rows_passed: float = field(default=0, init=False, repr=False)
    """The rows that operators have passed on under a token. Infinite after weights, which are not worth summing."""
    _held_bytes: int = field(default=0, repr=False)
    _claim: StatementMemory | None = field(default=None, init=False, repr=False)
    claimed_bytes: int = field(default=0, init=False, repr=False)
    """What it may hold without calling ``claim``."""
    _disk_bytes: int = field(default=0, init=False, repr=False)
    _spills: tuple[Spill, ...] = field(default=(), init=False, repr=False)
    memo: Memo = field(default_factory=Memo, init=False, repr=False)
    """A cache that kernels and operators use across batches; see ``kernels.per_string``."""

    def __post_init__(self) -> None:
        self.kernel_rows_min, self.grouping_rows_min = _ROWS_MIN[self.kernels]
        self.claimed_bytes = max(limits.STATEMENT_ALLOWANCE_BYTES, self._held_bytes)
        if self.cancellation is not None:
            self.memo.check = self.cancellation.check

    def notify(
        self, kind: NotificationKind, description: str, subject: str = "", is_likely_mistake: bool = False
    ) -> None:
        """Add a notification to the statement's summary, unless its run has given one of this kind and subject."""
        self.notifications.setdefault((kind, subject), RuntimeRemark(kind, description, is_likely_mistake))

    def advise(self, hint: str) -> None:
        """Say how to ask more cheaply, in case the statement runs into its time limit."""
        if self.cancellation is not None:
            self.cancellation.advise(hint)

    # --- procedures

    def execute(self, text: str, parameters: Mapping[str, Value] | None = None) -> StatementResult:
        """Run a nested statement on behalf of a procedure.

        The nested statement shares the calling statement's view, uncommitted changes and limits. Its writes commit with
        the caller and count in the caller's summary. If it fails, it changes nothing and the procedure may continue.

        Raises:
            MemQLError: the statement writes, but the procedure or its caller is read-only.
        """
        assert self.engine is not None, "the statement was run by a query engine"
        return self.engine.execute(text, parameters, caller=self)

    def guarded(self, spaces: Spaces) -> Context:
        """Return a read-only context with what a caller with ``spaces`` sees, without this transaction's changes."""
        assert self.options is not None and self.past is not None, "the statement was run by a query engine"
        context = copy(self)
        if self.is_past:
            context.view = self.past.history.at(self.position, spaces)
        else:
            committed = self.view if self.overlay is None else self.overlay.base  # pyright: ignore[reportAttributeAccessIssue]
            context.view = cast("Present", committed).guarded(spaces)
        context.overlay = context.own = None
        context.unchanging = True
        context.options = replace(self.options, read_only=True, caller=replace(self.caller, spaces=spaces))
        return context

    @property
    def caller(self) -> Caller:
        """Who runs the statement."""
        return OWNER if self.options is None else self.options.caller

    def refusal(self, action: Action) -> MemoraDBError | None:
        """Return why the statement may not do something, or None if it may."""
        return refusal(self.caller, action, self.options is not None and self.options.read_only)

    def origin(self, *, tool: str | None = None, reason: str | None = None) -> None:
        """Record the tool and reason for the calling statement's transaction; see ``core.origin``."""
        self.put_origin(Origin(tool=tool, reason=reason))

    def put_origin(self, origin: Origin) -> None:
        """Update the origin of the calling statement's transaction. Fields unset in ``origin`` are kept."""
        overlay = self.overlay if self.own is None else self.own.overlay
        if overlay is not None:
            overlay.put_origin(origin)
        elif self.options is not None:  # save it for a transaction that a later write may start
            before = self.options.origin
            self.options = replace(self.options, origin=origin if before is None else before.updated(origin))

    def kept(self, owner: object, make: Callable[[], T]) -> T:
        """Return the state cached for the plan node ``owner``, calling ``make`` on first use.

        Statements that write get fresh state on every call, because cached results could be stale.
        """
        if not self.unchanging:
            return make()
        found = self.memo.get(id(owner))
        if found is None:
            found = self.memo[id(owner)] = make()
        return found

    def lifted(self, items: list[Value]) -> Column:
        """Build a column from ``items``, typed if the values allow it and kernels are enabled."""
        return ListColumn(items) if self.kernels == "never" else lift(items)

    def typed(self, column: Column) -> Column:
        """Convert a list column to a typed column if its values allow it and it is long enough for kernels."""
        if not isinstance(column, ListColumn) or len(column) < self.grouping_rows_min:
            return column
        return lift_column(column)

    def plain(self, column: Column) -> Column:
        """Return ``column``, converted to a list column if kernels are disabled."""
        return ListColumn(column.values()) if self.kernels == "never" else column

    @property
    def is_past(self) -> bool:
        """Whether the statement reads a historical state (AS OF)."""
        return self.options is not None and self.options.as_of is not None

    @property
    def rows_max(self) -> int:
        """The maximum number of rows in a batch."""
        return self.batch_rows or limits.BATCH_ROWS

    @property
    def expand_rows_max(self) -> int:
        """The maximum number of rows that one expansion step may produce."""
        return self.batch_rows or limits.EXPAND_ROWS_MAX

    @property
    def writer(self) -> GraphWriter:
        """The view as a writer. Raises ReadOnlyDatabase on a snapshot."""
        return writer_of(self.view)

    def check(self) -> None:
        """Raise if the statement was cancelled or its deadline has passed."""
        if self.cancellation is not None:
            self.cancellation.check()

    @property
    def memory_limit(self) -> int:
        """The statement's memory limit, in bytes."""
        return self.memory_bytes_max or limits.QUERY_MEMORY_BYTES

    def hold(self, bytes: int) -> None:
        """Charge memory to the statement; raise QueryMemoryExceeded if it exceeds the limit."""
        self._held_bytes += bytes
        if self.profile is not None:
            self.profile.held(self._held_bytes)
        limit = self.memory_bytes_max or limits.QUERY_MEMORY_BYTES
        if self._held_bytes > limit and bytes > 0:
            raise QueryMemoryExceeded(
                f"The statement needs more than {limit:,} bytes.",
                limit="QUERY_MEMORY_BYTES",
                value=limit,
                hint="Return fewer rows, or aggregate or limit earlier.",
            )
        if self._held_bytes > self.claimed_bytes and bytes > 0:
            self.claim(self._held_bytes, bytes)
        if bytes > 0 and (ledger := LEDGER.get()) is not None and ledger.bytes:
            ledger.require(0)
        if self._held_bytes % PROBE_BYTES < bytes:  # it has crossed a multiple
            probe()

    def claim(self, total: int, unallocated: int) -> None:
        """Count the statement's ``total`` bytes against the database's limit, or raise QueryMemoryExceeded."""
        total += total >> 5  # so that a growing statement asks only now and then
        if self.statement_memory is not None:
            self._claim = self._claim or self.statement_memory()
            self._claim.grow(total - limits.STATEMENT_ALLOWANCE_BYTES, unallocated)
        self.claimed_bytes = total

    def release(self, bytes: int) -> None:
        """Release memory that was charged with ``hold``."""
        self._held_bytes -= bytes

    def held(self) -> Held:
        """Create a memory reservation, for use as ``with context.held() as memory``."""
        return Held(self)

    def free_later(self, lists: list[list[Value]]) -> None:
        """Hand long lists to the ledger, which frees them gradually once they are unused."""
        if lists and (ledger := LEDGER.get()) is not None:
            ledger.sweep()
            for items in lists:
                ledger.add(items, 8 * len(items))
            ledger.share(lists, lists)

    def spill(self) -> Spill:
        """Create a spill file, for use in a ``with`` block. It is closed at the latest with the statement."""
        found = Spill(self.temporary_files, self)
        self._spills += (found,)
        return found

    def write_to_disk(self, bytes: int) -> None:
        """Charge spill space to the statement; raise QueryMemoryExceeded if it exceeds the disk limit."""
        limit = self.disk_bytes_max or limits.QUERY_DISK_BYTES
        if self._disk_bytes + bytes > limit:
            raise QueryMemoryExceeded(
                f"The statement needs more than {limit:,} bytes of temporary files.",
                limit="QUERY_DISK_BYTES",
                value=limit,
                hint="Sort, group or join fewer rows, or limit earlier.",
            )
        self._disk_bytes += bytes
        if self.profile is not None:
            self.profile.on_disk(self._disk_bytes)

    def forget_on_disk(self, bytes: int) -> None:
        """Release spill space that was charged with ``write_to_disk``."""
        self._disk_bytes -= bytes

    @property
    def disk_bytes(self) -> int:
        """The current size of the statement's spill files, in bytes."""
        return self._disk_bytes

    def close(self) -> None:
        """Delete the spill files and roll back an unfinished implicit transaction.

        Operators cannot be relied on to close their files, because a traceback can keep their generators alive.
        """
        for spill in self._spills:
            spill.close()
        self._spills = ()
        if self._claim is not None:
            self._claim.release()
        if self.own is not None:
            self.own.rollback()  # a no-op after a commit

    @property
    def held_bytes(self) -> int:
        """The memory currently charged to the statement, in bytes."""
        return self._held_bytes

    def batches(self, operator: Operator, frame: Frame) -> Iterator[Batch]:
        """Run ``operator`` with cancellation checks and profiling. Operators must run their children this way."""
        batches = operator.run(frame, self) if self.trace is None else self.trace.batches(operator, frame)
        if self.output_rows and (rows := self.output_rows.get(operator)):
            batches = (batch.slice(start, start + rows) for batch in batches for start in range(0, batch.length, rows))
        if self.budget is not None:
            batches = self.budget.charged(operator, batches)
        if self.profile is not None:
            return self.profile.watch(operator, self._checked(operator, batches), frame.n)
        return batches if self.cancellation is None else self._checked(operator, batches)

    def _checked(self, operator: Operator, batches: Iterator[Batch]) -> Iterator[Batch]:
        token = self.cancellation
        check = (token or self).check
        for batch in batches:
            check()
            self.rows_passed += batch.length if batch.weight is None else inf
            if batch.length <= ITEMS_MIN or token is None or token.step_timer is None or self.step_sizes is None:
                yield batch
                continue
            size = self.step_sizes.get(operator) or self.step_sizes.setdefault(operator, StepSize())
            for part in size.ranges(batch.length, batch.length, token):
                yield batch if part.stop - part.start == batch.length else batch.slice(part.start, part.stop)
