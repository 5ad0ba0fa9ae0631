"""The procedures behind SHOW TRANSACTIONS and TERMINATE TRANSACTIONS."""

from __future__ import annotations

from dataclasses import asdict
from typing import TYPE_CHECKING

from memoradb.core.errors import TypeMismatch
from memoradb.core.semantics import type_name
from memoradb.core.temporal.duration import Duration
from memoradb.core.values import Value

from ..past import time_of
from .registry import Rows, procedure

if TYPE_CHECKING:
    from ..exec.runtime.context import Context


@procedure(
    "dbms.listTransactions",
    inputs=[("ids", "LIST?")],
    outputs=[
        ("database", "STRING"),
        ("transactionId", "STRING"),
        ("username", "STRING"),
        ("principal", "STRING?"),
        ("currentQuery", "STRING"),
        ("startTime", "STRING"),
        ("status", "STRING"),
        ("elapsedTime", "DURATION"),
        ("currentQueryElapsedTime", "DURATION?"),
    ],
    optional=1,
    further=("protocol", "clientAddress", "currentQueryStartTime", "metaData", "parameters", "currentQueryProgress"),
)
def _list(context: Context, ids: Value = None) -> Rows:
    """List the open transactions and running statements, like SHOW TRANSACTIONS."""
    assert context.engine is not None
    visible = context.engine.transactions()
    now, wall = context.clock.monotonic_ns(), context.clock.now_ns()
    for id in visible if ids is None else filter(visible.__contains__, _ids(ids, context)):
        active = visible[id]
        began, elapsed = active.query_began_ns, now - active.began_ns
        yield {
            "database": context.engine.name,
            "transactionId": id,
            "username": active.principal or "",
            "principal": active.principal,
            "currentQuery": active.query,
            "startTime": _time(wall - elapsed),
            "status": active.status,
            "elapsedTime": _duration(elapsed),
            "currentQueryElapsedTime": None if began is None else _duration(now - began),
            "protocol": active.caller and (active.caller.protocol or "embedded"),
            "clientAddress": active.caller and active.caller.address,
            "currentQueryStartTime": None if began is None else _time(wall - now + began),
            "metaData": {key: text for key in ("tool", "reason") if (text := getattr(active.origin, key, None))},
            "parameters": {},  # they may hold secrets, or memories of spaces that the viewer cannot read
            "currentQueryProgress": active.progress and asdict(active.progress),
        }


@procedure("tx.getMetaData", inputs=[], outputs=[("metadata", "MAP")])
def _metadata(context: Context) -> Rows:
    """Return the metadata that a Bolt client has attached to the transaction."""
    yield {"metadata": dict((context.options and context.options.metadata) or {})}


@procedure("tx.awaitTurn", inputs=[("turn", "INTEGER")])
def _await_turn(context: Context, turn: Value) -> Rows:
    """As a transaction's whole first statement, wait for the `turn` of a WriteConflict, and take the snapshot then."""
    assert context.engine is not None
    if isinstance(turn, int):
        context.engine.ask_for_turn(turn)
    return iter(())


@procedure("tx.savepoint", inputs=[("name", "STRING")])
def _savepoint(context: Context, name: Value) -> Rows:
    """Mark the state of the transaction at the end of this statement, for `tx.rollbackTo`."""
    assert context.engine is not None
    context.engine.ask_for_savepoint(str(name), rolls_back=False)
    return iter(())


@procedure("tx.rollbackTo", inputs=[("name", "STRING")])
def _roll_back_to(context: Context, name: Value) -> Rows:
    """Undo all that the transaction has written since a savepoint. The transaction stays open."""
    assert context.engine is not None
    context.engine.ask_for_savepoint(str(name), rolls_back=True)
    return iter(())


@procedure(
    "dbms.killTransactions",
    inputs=[("ids", "LIST")],
    outputs=[("transactionId", "STRING"), ("username", "STRING?"), ("message", "STRING")],
)
def _terminate(context: Context, ids: Value) -> Rows:
    """Stop transactions and roll them back, like TERMINATE TRANSACTIONS."""
    assert context.engine is not None
    visible = context.engine.transactions()
    for id in _ids(ids, context):
        context.check()
        if (active := visible.get(id)) is None:
            yield {"transactionId": id, "username": None, "message": "Transaction not found."}
        else:
            for stop in active.stops:
                stop()
            yield {"transactionId": id, "username": active.principal or "", "message": "Transaction terminated."}


def _ids(given: list[Value], context: Context) -> list[str]:
    """Return the distinct ids in a list of ids and lists of ids."""
    ids: dict[str, None] = {}
    for item in given:
        for id in item if type(item) is list else (item,):
            context.check()
            if type(id) is not str:
                raise TypeMismatch(
                    f"A transaction id is a STRING, not {type_name(id)}.", hint="SHOW TRANSACTIONS lists them."
                )
            ids[id] = None
    return list(ids)


def _time(ns: int) -> str:
    return str(time_of(ns // 1_000_000 * 1_000))


def _duration(ns: int) -> Duration:
    return Duration(0, 0, *divmod(ns, 1_000_000_000))
