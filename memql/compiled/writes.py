"""The pieces for CREATE, SET, REMOVE, MERGE, DELETE and FOREACH.

Each reads all its input, then writes, and only then passes rows on: the order that the language defines. A single row
is written by scalar code. Several go to the batch operator, which writes them by column.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING

from memoradb.storage.view import Element

from ..exec.scans.node_scan import ArgumentScan
from ..plan.expr import NULL
from ..plan.nodes import NewNode, NewRelationship, SetLabelsItem, SetPropertiesItem, SetPropertyItem, UpdateItem
from .expressions import local, value
from .pipeline import Buffer, Local, Row, Scope, buffered, piece, replayed, tuple_of
from .source import Source, Unsupported

if TYPE_CHECKING:
    from ..exec.subqueries.apply import Foreach
    from ..exec.writes.merge import Merge
    from ..exec.writes.update import Create, Delete, Update


def _written(
    source: Source,
    operator: Create | Update | Merge | Foreach,
    scope: Scope,
    new: dict[str, Element],
    write_row: Callable[[Row, Callable[[Row], None]], None] | None,
    takes_several: bool,
    condition: str = "",
) -> Row:
    """Write for all input rows. ``write_row`` translates the case of one row, and passes its output to a callback."""
    if scope.is_subquery:
        raise Unsupported("it has a subquery that writes")
    rows = buffered(source, operator.input, scope.whole(needs_order=True))
    if not takes_several:
        source.give_up_if(f"len({rows.name}) > 1")
    done = Buffer(source.let("written", "[]"), {**rows.columns, **new})

    def pass_on(row: Row) -> None:
        source.line(f"{done.name}.append({tuple_of(row[name].code for name in done.columns)})")

    if write_row is not None:
        with source.block():
            source.enter(f"if len({rows.name}) == 1{condition}")
            source.is_writing = True
            write_row(replayed(source, rows, {})[0], pass_on)
            source.is_writing = False
    with source.block():
        source.enter(f"{'if' if write_row is None else 'elif'} {rows.name}")
        alone = source.constant("operator", operator.with_fields(input=ArgumentScan()))
        columns = f"{source.constant('columns', rows.columns)}, {source.constant('columns', done.columns)}"
        source.line(f"{done.name} = effects.in_batch(run, {alone}, {rows.name}, {columns})")
        source.spend(f"max(0, len({done.name}) - len({rows.name}))")
    return replayed(source, done, {})[0]


def _creates_in_row_order(operator: Create | Merge) -> bool:
    """Return whether new elements get their ids in the order of the rows, however those are cut into batches."""
    kinds = operator.nodes, operator.relationships
    return all(len(new) <= 1 and not any(element.dynamic for element in new) for new in kinds)


def _elements(operator: Create | Merge) -> dict[str, Element]:
    nodes = {node.variable: Element.NODE for node in operator.nodes}
    return nodes | {relationship.variable: Element.RELATIONSHIP for relationship in operator.relationships}


@piece("Create")
def _create(source: Source, operator: Create, scope: Scope) -> Row:
    def write_row(row: Row, pass_on: Callable[[Row], None]) -> None:
        pass_on(_created(source, (*operator.nodes, *operator.relationships), row))

    return _written(source, operator, scope, _elements(operator), write_row, _creates_in_row_order(operator))


def _created(source: Source, elements: Iterable[NewNode | NewRelationship], row: Row) -> Row:
    for new in elements:
        properties = value(source, new.properties or NULL, row)
        if isinstance(new, NewNode):
            labels = _names(source, new.labels, new, row)
            made = Local(source.let("node", f"effects.create_node(view, {labels}, {properties})"), Element.NODE)
        else:
            type = _names(source, () if new.dynamic else (new.type,), new, row)
            arguments = f"{type}, {_end_slot(row[new.source])}, {_end_slot(row[new.target])}, {properties}"
            slot = source.let("relationship", f"effects.create_relationship(view, {arguments})")
            made = Local(slot, Element.RELATIONSHIP)
        row = row | {new.variable: made}
    return row


def _end_slot(node: Local) -> str:
    return node.code if node.element is Element.NODE else f"support.slot_of_node({node.value})"


def _names(source: Source, fixed: tuple[str, ...], owner: NewNode | NewRelationship | SetLabelsItem, row: Row) -> str:
    """Return the code for some labels or a type, including those that are computed."""
    names = source.constant("names", fixed)
    return names if owner.dynamic is None else f"effects.with_names({names}, {value(source, owner.dynamic, row)})"


@piece("Update")
def _update(source: Source, operator: Update, scope: Scope) -> Row:
    def write_row(row: Row, pass_on: Callable[[Row], None]) -> None:
        _apply_items(source, operator.items, row)
        pass_on(row)

    return _written(source, operator, scope, {}, write_row, takes_several=True)


def _apply_items(source: Source, items: Sequence[UpdateItem], row: Row) -> None:
    """Apply SET and REMOVE items in order. Simultaneous ones are all evaluated before the first is written."""
    pending: list[str] = []
    for item, following in zip(items, (*items[1:], None), strict=False):
        target = source.let("target", value(source, item.target, row))
        match item:
            case SetPropertyItem():
                key, new = (source.let("value", value(source, part, row)) for part in (item.key, item.value))
                pending.append(f"effects.set_property(view, {target}, {key}, {new})")
            case SetPropertiesItem():
                function = "add_properties" if item.merge else "replace_properties"
                pending.append(f"effects.{function}(view, {target}, {value(source, item.value, row)})")
            case SetLabelsItem():
                labels = _names(source, item.labels, item, row)
                pending.append(f"effects.set_labels(view, {target}, {labels}, remove={bool(item.remove)})")
        if not (isinstance(following, SetPropertyItem) and following.simultaneous):
            while pending:
                source.line(pending.pop(0))


@piece("Merge")
def _merge(source: Source, operator: Merge, scope: Scope) -> Row:
    new = _elements(operator)

    def write_row(row: Row, pass_on: Callable[[Row], None]) -> None:
        for expr, _ in operator.non_null:
            source.give_up_if(f"effects.is_missing({value(source, expr, row)})")
        argument = {name: row[name] for name in operator.arguments}
        matches = buffered(source, operator.match, Scope(argument, is_subquery=True))
        if operator.seek is not None:  # at a hub, the batch engine finds them in another order
            source.give_up_if(f"len({matches.name}) > 1")
        with source.block():
            found, _ = replayed(source, matches, {})
            if any(found[name].element is not element for name, element in new.items()):
                raise Unsupported("its MERGE finds elements by a subquery")
            matched = row | {name: found[name] for name in new}
            _apply_items(source, operator.on_match, matched)
            pass_on(matched)
        source.enter(f"if not {matches.name}")
        created = _created(source, (*operator.nodes, *operator.relationships), row)
        _apply_items(source, operator.on_create, created)
        pass_on(created)

    # The batch operator tells a read set just which relationships it looks for, and so avoids false conflicts.
    condition = " and reads_of(view) is None" if operator.relationships else ""
    return _written(source, operator, scope, new, write_row, _creates_in_row_order(operator), condition)


@piece("Foreach")
def _foreach(source: Source, operator: Foreach, scope: Scope) -> Row:
    """Its body runs for many rows as a rule, so only the rest of the statement is compiled."""
    source.needs_ledger = True
    return _written(source, operator, scope, {}, None, takes_several=False)


@piece("Delete")
def _delete(source: Source, operator: Delete, scope: Scope) -> Row:
    only_relationships = False

    def targets(row: Row) -> list[str]:
        nonlocal only_relationships
        found = [local(source, target, row) for target in operator.targets]
        only_relationships = all(target.element is Element.RELATIONSHIP for target in found)
        return [f"[{', '.join(target.code if only_relationships else target.value for target in found)}]"]

    rows = buffered(source, operator.input, scope.whole(scope.needs_order), targets)
    if only_relationships:
        source.line(f"effects.delete_relationships(view, [slot for row in {rows.name} for slot in row[0]])")
    else:
        source.needs_ledger = True  # a node can have any number of relationships
        source.line(f"effects.delete(run, [row[0] for row in {rows.name}], detach={bool(operator.detach)})")
    return replayed(source, rows, scope.argument)[0]
