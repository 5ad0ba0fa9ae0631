"""The operators that answer a pattern from sets of nodes."""

from __future__ import annotations

from collections.abc import Iterator

from pyroaring import BitMap

from memoradb.core.columnar.batch import Batch

from ...plan.printer import show_variable
from ..runtime.context import Context
from ..runtime.operator import Frame, Operator
from .evaluation import SetEvaluation, SetQuery
from .expression import show_set, stars_in


class NodeSet(Operator):
    """Emit the matches of a set expression, or with ``is_counted`` only their number, as weights.

    It runs only below the ``SetChoice`` of its query. Its children are the plans that find the anchors.
    """

    query: SetQuery
    is_counted: bool

    def evaluation(self, context: Context) -> SetEvaluation:
        """Take the evaluation that the ``SetChoice`` has prepared."""
        return context.kept(self.query, list[SetEvaluation]).pop()

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        yield from self.evaluation(context).batches(self.is_counted)

    @property
    def children(self) -> tuple[Operator, ...]:
        return tuple(star.anchors for star in stars_in(self.query.star))

    @property
    def adjacency(self) -> str:
        return "bitmaps"

    def describe(self) -> str:
        centre = ("distinct " if self.query.is_distinct else "") + show_variable(self.query.centre)
        return f"{'count ' if self.is_counted else ''}{centre} in {show_set(self.query.star, False)}"


class SetChoice(Operator):
    """Run ``by_sets``, which starts at the ``NodeSet`` of ``query``, if the real degrees favour it over ``input``."""

    input: Operator
    by_sets: Operator
    query: SetQuery

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        if frame.n == 1 and context.unchanging:
            with context.held() as memory:
                evaluation = SetEvaluation(self.query, context, memory)
                if evaluation.prepare(frame.argument):
                    context.kept(self.query, list[SetEvaluation]).append(evaluation)
                    yield from context.batches(self.by_sets, frame)
                    return
        yield from context.batches(self.input, frame)

    def members(self, argument: Batch, context: Context, other_ns: float) -> BitMap | None:
        """Return the centres as a bitmap, if sets alone find them and that takes less than ``other_ns``."""
        if not isinstance(self.by_sets, NodeSet):
            return None
        with context.held() as memory:
            evaluation = SetEvaluation(self.query, context, memory)
            if not evaluation.prepare(argument, other_ns):
                return None
            members = evaluation.members()
        if context.profile is not None:
            context.profile.passed_whole((self, self.by_sets), len(members))
        return members

    @property
    def switches(self) -> tuple[str, ...]:
        return ("node_sets",)

    def describe(self) -> str:
        return "the second plan if the degrees favour bitmaps"
