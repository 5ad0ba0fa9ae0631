"""What the operators for a repeated relationship have in common."""

from __future__ import annotations

from collections.abc import Iterator

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray
from memoradb.storage.view import Direction

from ...plan.expr import Expr
from ...plan.pattern import hop_ends
from ...plan.printer import show
from ..runtime.context import Context
from ..runtime.operator import ColumnUse, Frame, Operator
from ..runtime.traversal import arrow, with_nodes
from .gathering import gathered
from .hops import Hops, HopTest


class Repetition(Operator):
    """Follow ``low`` to ``high`` hops from ``source``; ``relationship`` and ``target`` are None if nothing reads them.

    If ``into`` is set, ``target`` is already bound. The hops must differ from the relationships in the columns
    ``unique``. ``backwards`` means that the pattern is traversed against its written order. With ``length_only``,
    the column ``relationship`` gets the number of hops instead of their list.
    """

    input: Operator
    source: str
    relationship: str | None
    target: str | None
    types: tuple[str, ...]
    direction: Direction
    low: int
    high: int | None
    hop_variable: str = " hop"
    hop_predicate: Expr | None = None
    unique: tuple[str, ...] = ()
    target_labels: tuple[str, ...] = ()
    into: bool = False
    backwards: bool = False
    length_only: bool = False
    _test: HopTest | None = None

    def __post_init__(self) -> None:
        if self.hop_predicate is not None:
            self._test = HopTest(self.hop_predicate, self.hop_variable, hop_ends(self.hop_variable))

    @property
    def column_use(self) -> ColumnUse | None:
        reads = (self.source, *self.unique, *(() if self._test is None else self._test.reads))
        if self.into:
            return ColumnUse.of((*reads, self.target), (self.relationship,))
        return ColumnUse.of(reads, (self.relationship, self.target))

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        bound = (self.target,) if self.into and self.target is not None else ()
        for batch in self.input_batches(frame, context):
            batch, (sources, *ends) = with_nodes(batch, self.source, *bound)
            if not batch.length or (self.high is not None and self.high < self.low):
                continue
            hops = Hops(self.types or None, self.direction, batch, context, self._test, self.backwards, self.unique)
            yield from gathered(self.matches(hops, sources, ends[0] if ends else None, frame), frame, context)

    def input_batches(self, frame: Frame, context: Context) -> Iterator[Batch]:
        """Run the input."""
        return context.batches(self.input, frame)

    def matches(self, hops: Hops, sources: IntArray, targets: IntArray | None, frame: Frame) -> Iterator[Batch]:
        """Yield the output for the rows of ``hops.batch``, in batches of any size."""
        raise NotImplementedError

    def describe(self) -> str:
        length = f"*{self.low}..{'' if self.high is None else self.high}"
        if self.hop_predicate is not None:
            length += f" WHERE {show(self.hop_predicate)}"
        text = arrow(
            self.source, self.relationship, self.target, self.types, self.direction, self.target_labels, length
        )
        return f"{text}  length" if self.length_only and self.relationship is not None else text
