"""The logical plan of a whole statement."""

from __future__ import annotations

from msgspec import Struct

from memoradb.core.caller import Action

from ..comparisons import TextComparisons
from ..notifications import Remark
from ..syntax.ast import StatementMode
from .expr import subqueries_in
from .nodes import Argument, LogicalNode, ProcedureCall, ProduceResults
from .restart import Restart


class LogicalPlan(Struct, frozen=True):
    """A bound statement. ``columns`` are the result names; ``statement_type`` is the drivers' r, w, rw or s."""

    root: LogicalNode
    columns: tuple[str, ...]
    mode: StatementMode
    read_only: bool
    parameters: frozenset[str]
    statement_type: str
    remarks: tuple[Remark, ...] = ()
    verbose: bool = False
    """Whether EXPLAIN or PROFILE also reports rejected alternatives and the reasons."""
    may_write: bool = False
    """Whether an otherwise read-only statement calls a procedure without a declared mode."""
    is_batched: bool = False
    """Whether the statement contains CALL { } IN TRANSACTIONS, or leaves its commits to procedures."""
    calls: frozenset[Action] = frozenset()
    """The actions of the procedures that it calls; empty only if it calls none."""
    reads_files: bool = False
    procedures: frozenset[str] = frozenset()
    """The names of the procedures in its CALL clauses."""
    restart: Restart = Restart.WHEN_USEFUL
    batch_restart: Restart = Restart.WHEN_USEFUL
    """The same for each of its transactions, if it ``is_batched``."""
    conditional_remarks: tuple[Remark, ...] = ()
    """The remarks whose ``condition`` has not been tested yet; see ``memql.conditions``."""
    text_comparisons: TextComparisons | None = None

    @property
    def sole_call(self) -> str | None:
        """The name of the procedure, if the statement does nothing but call one."""
        match self.root:
            case ProduceResults(input=ProcedureCall(input=Argument()) as call) if not subqueries_in(call.arguments):
                return call.procedure
        return None

    def writes(self, read_only: bool) -> bool:
        """Return whether the statement may write. With ``read_only``, procedures without a declared mode cannot."""
        return not self.read_only or (self.may_write and not read_only)
