"""Read from the log which claims a transaction has corrected, replaced or removed."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import ArgumentError
from memoradb.memql.changes import changes_of
from memoradb.memql.procedures.history import past_of
from memoradb.storage.view import Element

from ..call import Call
from ..model.former import FORMER, former_in
from ..model.withdrawals import How, Withdrawal, withdrawal_by
from .undo import id_of


def taken_back_by(call: Call, number: int) -> set[Withdrawal]:
    """Return the withdrawals of a transaction, except hiding.

    Raises:
        ArgumentError, HistoryUnavailable: the transaction does not exist or is no longer retained.
    """
    states = list(_states(call, number))
    successors = {after["id"]: after["content"] for before, after in states if not before}
    found = set[Withdrawal]()
    for before, after in states:
        id, text, was = after["id"], after["content"], defaultdict[str, Any](type(None), before)
        corrected = set(former_in(after.get(FORMER)).texts).difference(former_in(was[FORMER]).texts)
        found.update(Withdrawal(id, How.CORRECTED, old, text) for old in corrected)
        changed = {name: value for name, value in after.items() if value != was[name]}
        if before and changed.get("ended_by") in successors:
            found.add(Withdrawal(id, How.REPLACED, text, successors[changed["ended_by"]]))
        elif before and (gone := withdrawal_by(was, changed)) and gone.how in (How.CORRECTED, How.REMOVED):
            found.add(gone)
    return found


def _states(call: Call, number: int) -> Iterator[tuple[dict[str, Any], dict[str, Any]]]:
    """Yield the properties of each memory before and after a transaction. A new one had none."""
    history = past_of(call.context).history
    commit = history.commit_at(history.position_of_transaction(number))
    if commit is None or commit.transaction != number:
        raise ArgumentError(f"There is no transaction {number}.")
    for change in checked(changes_of(commit.changeset, "")):
        if change.kind == "node" and change.change != "deleted":
            node, position = id_of(change.element), commit.position
            versions = list(history.element_history(Element.NODE, node, position, check_cancelled, position - 1))
            *before, after = [{}, *(dict(version.properties) for version in versions)]
            if type(after.get("id")) is type(after.get("content")) is str and "Memory" in versions[-1].labels:
                yield before[-1], after
