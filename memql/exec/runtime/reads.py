"""What an operator reads from the graph, which tells whether rows of a subquery that writes may run together.

Each operator declares this as ``Operator.reads``, and ``writes.footprints`` turns it into marks. Properties are not
listed: a row that has an element is taken to read every key that any expression of the subquery names.

By default, all elements that an operator adds to a row are marked. A join's table may outlive an attempt, so the marks
of the scan that filled it never count for those of its rows.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final, TypeAlias

from msgspec import Struct

from memoradb.core.values import Value
from memoradb.storage.view import Direction

from ...plan.expr import Expr

if TYPE_CHECKING:
    from .operator import Operator


class NodesByKey(Struct, frozen=True):
    """The nodes that an index has under ``values``, one for each of its keys. With ``many``, the value is a list."""

    index: str
    values: tuple[Expr, ...]
    many: bool = False


class NodesById(Struct, frozen=True):
    """The nodes whose ids ``ids_of`` finds in a value or, with ``many``, in a list."""

    value: Expr
    many: bool
    ids_of: Callable[[Sequence[Value]], Sequence[int]]


class NodesInIndex(Struct, frozen=True):
    """Any of the nodes that an index covers."""

    index: str


class NodesWithLabels(Struct, frozen=True):
    """Any of the nodes that have all of ``labels``."""

    labels: tuple[str, ...]


class LabelCheck(Struct, frozen=True):
    """Whether nodes have ``labels``. Those that lack one are never shown, and so are not marked."""

    labels: tuple[str, ...]


class Neighbourhood(Struct, frozen=True):
    """The relationships of the node in the column ``source``. Without ``types``, those of all types."""

    source: str
    types: tuple[str, ...]
    direction: Direction


class Connection(Struct, frozen=True):
    """The relationships between the nodes in two columns."""

    source: str
    target: str


Question: TypeAlias = NodesByKey | NodesById | NodesInIndex | NodesWithLabels | LabelCheck | Neighbourhood | Connection
"""A read whose answer a write can change, even if the answer is empty."""


class Reads(Struct, frozen=True):
    """The reads of one operator, without those of its children.

    Attributes:
        input: the child whose rows the operator extends, if it has one.
        questions: what it asks of the graph for each of those rows.
        marks_found: every element in a column that the operator adds is marked as read. Turn this off only where other
            marks cover those elements in every attempt. Rows that were kept from an earlier attempt have no such marks.
        unchanging: children whose rows the planner has proved that no write of the subquery changes. They leave no
            marks, so it makes no difference in which attempt they have run.
    """

    input: Operator | None = None
    questions: tuple[Question, ...] = ()
    marks_found: bool = True
    unchanging: tuple[Operator, ...] = ()


ONLY_ITS_ROWS: Final = Reads(marks_found=False)
"""For an operator that has only the elements which its children or its argument give it. Those are marked already."""


def declared_reads(operator: Operator) -> Reads | None:
    """Return the reads of an operator, or None if its rows must run singly.

    A declaration is not inherited, because a subclass may read more than its base.
    """
    return operator.reads if "reads" in vars(type(operator)) else None
