"""A hash join whose build side runs once for each distinct value of the arguments that it reads."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray, node_column

from ...plan.printer import show_variable
from ..runtime.arguments import among_known, distinct_arguments
from ..runtime.context import Context
from ..runtime.operator import Frame, argument_frame
from .hash_join import HashJoin, Kept

_GROUP: Final = " group"
"""The temporary column with the number of each row's distinct argument. It is joined like the slot of a node."""


class KeptGroups(Kept):
    """The latest build side, and the distinct ``arguments`` for which it has the rows."""

    __slots__ = ("arguments",)

    def __init__(self) -> None:
        super().__init__()
        self.arguments: Batch | None = None


class SharedJoin(HashJoin):
    """Join each left row with the right rows for its values of the arguments ``shared``.

    The table serves later frames too, until one has a new value.
    """

    shared: tuple[str, ...] = ()

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        kept = context.kept(self, KeptGroups)
        groups, distinct = distinct_arguments(frame.argument.only(self.shared))
        if kept.half is not None:
            positions, known = among_known(kept.arguments, distinct)
            if known is kept.arguments:
                yield from self._met(self._probes(frame, positions.take(groups), context), kept.half, False, context)
                return
            kept.drop(context)
        kept.arguments = distinct
        found = context.batches(self.right, argument_frame(distinct, self.shared))
        right = self._hashed((batch.with_columns({_GROUP: node_column(batch.rows())}) for batch in found), 1, context)
        with context.spill() as spill:
            left = self._probes(frame, groups, context)
            yield from self._matched(left, right, False, context, spill, 0, kept if context.unchanging else None)

    def _probes(self, frame: Frame, groups: IntArray, context: Context) -> Iterator[Batch]:
        for batch in self._hashed(context.batches(self.left, frame), 0, context):
            yield batch.with_columns({_GROUP: node_column(groups.take(batch.rows()))})

    @property
    def _slot_names(self) -> tuple[str, ...]:
        return (_GROUP, *self.keys)

    @property
    def switches(self) -> tuple[str, ...]:
        return ("shared_join",)

    def describe(self) -> str:
        return f"{super().describe()}; once for each {', '.join(map(show_variable, self.shared))}"
