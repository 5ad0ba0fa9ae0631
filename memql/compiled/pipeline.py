"""The produce and consume scheme (Neumann 2011), in which a row stays in local variables from its scan to its use.

``produce`` writes the loops that yield an operator's rows, and *stays inside them*. What the caller writes next is
therefore run once for each row: it is the consumer. An operator that needs all its input first, such as a sort, closes
those loops with ``buffered``, and opens a new one with ``replayed``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Final, TypeAlias, TypeVar

from msgspec import Struct
from msgspec.structs import replace

from memoradb.storage.view import Element

from ..exec.runtime.operator import Operator
from ..exec.scans.node_scan import ArgumentScan
from .source import Source, Unsupported

_REFERENCES: Final = {Element.NODE: "NodeRef", Element.RELATIONSHIP: "RelationshipRef"}
_KEEP_WEIGHTS: Final = frozenset(
    ("Filter", "BoundNodes", "Project", "Limit", "Skip", "Sort", "Top", "Eager", "Once", "Memoize", "SetChoice")
)
_END_WEIGHTS: Final = frozenset(
    ("Distinct", "Aggregation", "ExpandWeights", "ProcedureCall", "Create", "Update", "Merge")
)
"""Operators that pass the weights of rows on, and those that drop or expand them. All others may fan out."""


class Local(Struct, frozen=True):
    """The Python code for a column. With an ``element`` it gives a slot, which is never null; otherwise any value."""

    code: str
    element: Element | None = None

    @property
    def value(self) -> str:
        """The code for it as a value of the language."""
        return self.code if self.element is None else f"{_REFERENCES[self.element]}({self.code})"

    @property
    def key(self) -> str:
        """The code for a key that equivalent values share."""
        if self.element is not None:
            return self.code
        key = f"equivalence_key({self.code})"
        if not self.code.isidentifier():
            return key
        return f"({self.code} if type({self.code}) in (int, str) else {key})"  # these are their own keys


Row: TypeAlias = dict[str, Local]


class Scope(Struct, frozen=True):
    """What an operator is given, and what its consumer needs."""

    argument: Row
    """The outer row of a subquery."""
    needs_order: bool = True
    """Whether the rows must come in the batch engine's order."""
    may_stop: bool = False
    """Whether the consumer may stop early, so that a hub or a common value is no reason to give up."""
    is_subquery: bool = False
    fans_out: bool = False
    """Whether a later operator can make several rows of one, before weights have become duplicates."""

    def whole(self, needs_order: bool) -> Scope:
        """Return the scope for the input of an operator that reads all of it."""
        return replace(self, needs_order=needs_order, may_stop=False)


Piece: TypeAlias = Callable[[Source, Any, Scope], Row]
_P = TypeVar("_P", bound=Piece)
_PIECES: Final[dict[str, Piece]] = {}


def piece(*operators: str) -> Callable[[_P], _P]:
    """Register the translation of some operators. They go by name, so that their modules need not be loaded."""

    def register(translate: _P) -> _P:
        _PIECES.update(dict.fromkeys(operators, translate))
        return translate

    return register


def produce(source: Source, operator: Operator, scope: Scope) -> Row:
    """Write the loops of ``operator``, and return the row that holds inside them."""
    translate = _PIECES.get(type(operator).__name__)
    if translate is None:
        raise Unsupported(f"its plan has the operator {operator.name}")
    if _only_counts(operator):
        return _repeated(source, operator, translate, scope) if scope.fans_out else translate(source, operator, scope)
    if type(operator).__name__ not in _KEEP_WEIGHTS:
        scope = replace(scope, fans_out=type(operator).__name__ not in _END_WEIGHTS)
    return translate(source, operator, scope)


def _only_counts(operator: Any) -> bool:
    """Return whether the batch engine gives an operator's input rows a weight, instead of repeating them."""
    match type(operator).__name__:
        case "Expand" | "ExpandInto" | "Fold":
            return not operator.makes_rows
        case "NodeScan":
            return operator.variable is None
        case "VarLengthExpand":
            return operator.relationship is None and (operator.target is None or operator.into)
        case _:
            return False


def _repeated(source: Source, operator: Any, translate: Piece, scope: Scope) -> Row:
    """A row of weight two fans out to a, a, b, b, but two rows fan out to a, b, a, b. So count before going on."""
    is_search = type(operator).__name__ == "VarLengthExpand"
    row = (one_row_if_ordered if is_search else produce)(source, operator.input, scope)
    with source.function("count") as count:
        total = source.let("total", "0")
        with source.block():
            translate(source, operator.with_fields(input=ArgumentScan()), Scope(row, needs_order=False))
            source.line(f"{total} += 1")
        source.line(f"return {total}")
    weight = source.let("weight", f"{count}()")
    order_differs_if(source, f"{weight} > 1", scope)
    source.enter_loop("_", f"range({weight})")
    return row


class Buffer(Struct, frozen=True):
    """A list of tuples. Each has ``leading`` computed values, and then the ``columns``."""

    name: str
    columns: Mapping[str, Element | None]
    leading: int = 0


def buffered(
    source: Source,
    operator: Operator,
    scope: Scope,
    leading: Callable[[Row], Sequence[str]] = lambda row: (),
    stop_at: str | None = None,
) -> Buffer:
    """Collect the rows of ``operator``, or with ``stop_at`` only that many, which must be at least one."""
    rows = source.let("rows", "[]")

    def collect() -> Buffer:
        row = produce(source, operator, scope)
        own = {name: local for name, local in row.items() if scope.argument.get(name) != local}
        values = leading(row)
        source.line(f"{rows}.append({tuple_of((*values, *(local.code for local in own.values())))})")
        return Buffer(rows, {name: local.element for name, local in own.items()}, len(values))

    if stop_at is None:
        with source.block():
            return collect()
    with source.function("first_rows") as first_rows:
        buffer = collect()
        source.line(f"if len({rows}) >= {stop_at}: return")
    source.line(f"if {stop_at}: {first_rows}()")
    return buffer


def replayed(source: Source, buffer: Buffer, outer: Row, rows: str | None = None) -> tuple[Row, list[str]]:
    """Loop over a buffer, or over the ``rows`` of it. Return the row, and the names of its leading values."""
    leading = [source.name("value") for _ in range(buffer.leading)]
    own = {name: new_local(source, element) for name, element in buffer.columns.items()}
    source.enter_loop(tuple_of((*leading, *(local.code for local in own.values()))), rows or buffer.name)
    return outer | own, leading


def order_differs_if(source: Source, condition: str, scope: Scope) -> None:
    """Give up if the rows may come in another order than in batches. If only a later sort can care, just tell that."""
    if scope.needs_order:
        source.give_up_if(condition)
    else:
        source.shuffled = source.hoisted("shuffled", "set()")
        source.line(f"if {condition}: {source.shuffled}.add(True)")


def one_row_if_ordered(source: Source, operator: Operator, scope: Scope) -> Row:
    """Produce the input of an operator that, in batches, interleaves the output of several rows."""
    if type(operator) is ArgumentScan:
        return scope.argument
    buffer = buffered(source, operator, replace(scope.whole(needs_order=False), fans_out=False))
    order_differs_if(source, f"len({buffer.name}) > 1", scope)
    return replayed(source, buffer, scope.argument)[0]


def loop(source: Source, targets: str, items: str, scope: Scope, count: str | None = None) -> None:
    """Loop over ``items`` within the budget of rows. ``count`` is their number, if ``len`` does not give it."""
    if scope.may_stop:
        source.enter_loop(targets, items)
        source.spend("1")
        return
    if count is None:
        items = source.let("found", items)
    source.spend(count or f"len({items})")
    source.enter_loop(targets, items)


def new_local(source: Source, element: Element | None) -> Local:
    """Return an unused variable."""
    return Local(source.name("value" if element is None else element.name.lower()), element)


def node_slot(source: Source, local: Local) -> str:
    """Go on only if a column is not null, and return the slot of its node."""
    if local.element is Element.NODE:
        return local.code
    source.enter(f"if {local.value} is not None")
    return source.let("node", f"support.slot_of_node({local.value})")


def has_label(source: Source, slot: str, label: str) -> str:
    """Return the code that tests a node for a label."""
    return f"{source.hoisted('has_label', 'view.label_reader({label})', label=label)}({slot})"


def with_labels(source: Source, slot: str, labels: Sequence[str]) -> Local:
    """Go on only if a node has all the labels."""
    if labels:
        source.enter(f"if {' and '.join(has_label(source, slot, label) for label in labels)}")
    return Local(slot, Element.NODE)


def bound(row: Row, *columns: tuple[str | None, Local]) -> Row:
    """Add columns to a row. The name None stands for one that nothing reads."""
    return row | {name: local for name, local in columns if name is not None}


def tuple_of(codes: Iterable[str]) -> str:
    """Return the code for a tuple of any length."""
    items = list(codes)
    return f"({items[0]},)" if len(items) == 1 else f"({', '.join(items)})"
