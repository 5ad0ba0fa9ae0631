"""The ``cluster.*`` procedures, on which the command line and the HTTP routes are built."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import TYPE_CHECKING, Final

from memoradb.core import caller
from memoradb.core.errors import ArgumentError
from memoradb.memql.exec.runtime.context import Context
from memoradb.memql.procedures.registry import Procedure, Rows, make_procedure

from .messages import Action, Command

if TYPE_CHECKING:
    from .operator import Operator

_MEMBER: Final = [("member", "INTEGER")]
_COMMANDS: Final[dict[Action, tuple[list[tuple[str, str]], str]]] = {
    "transfer": ([("member", "INTEGER?")], "Hand leadership to a member, by default the most advanced."),
    "drain": (_MEMBER, "Move leadership and load balancers away from a member."),
    "resume": (_MEMBER, "Put a drained member back in service."),
    "remove": (_MEMBER, "Remove a member for good."),
    "replace": (_MEMBER, "Remove a member, provided that it is dead."),
    "finalize": ([], "Switch to the newest format, once all members understand it."),
}
_STATUS: Final = [
    ("cluster", "STRING"),
    ("member", "INTEGER"),
    ("leader", "INTEGER?"),
    ("term", "INTEGER?"),
    ("format", "INTEGER"),
    ("problem", "STRING?"),
    ("members", "LIST"),
]
_HASHES: Final = [("equal", "BOOLEAN"), ("position", "INTEGER"), ("members", "LIST")]


def procedures(operator: Operator) -> Iterator[Procedure]:
    """Yield a member's procedures."""

    def status(context: Context) -> Rows:
        yield operator.status(context.check)

    def verify(context: Context) -> Rows:
        yield operator.verify(context.check)

    def change_token(context: Context) -> Rows:
        yield {"message": operator.change_token(context.check).check().message}

    def command(action: Action, context: Context, member: int | None = None) -> Rows:
        if member is not None and member < 1:
            raise ArgumentError(f"There is no member {member}: members are numbered from 1.")
        outcome = operator.run(Command(action, member or 0), context.check).check()
        yield {"member": outcome.member or None, "message": outcome.message}

    make = partial(make_procedure, wants_context=True, action=caller.Action.OPERATE_CLUSTER)
    text = "Show who leads, who lags, or why nobody leads."
    yield make("cluster.status", [], _STATUS, status, description=text, action=caller.Action.WATCH_CLUSTER)
    yield make("cluster.verify", [], _HASHES, verify, description="Compare the members' state hashes.")
    text = "Replace the join token. `memoradb cluster token` prints the new one."
    yield make("cluster.changeToken", [], [("message", "STRING")], change_token, description=text)
    for action, (inputs, text) in _COMMANDS.items():
        outputs, optional = [("member", "INTEGER?"), ("message", "STRING")], int(action == "transfer")
        yield make(f"cluster.{action}", inputs, outputs, partial(command, action), description=text, optional=optional)
