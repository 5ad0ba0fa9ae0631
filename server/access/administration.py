"""Run a client's statement about users, roles or tokens on the database that holds the catalogue."""

from __future__ import annotations

from functools import partial

from msgspec import structs

from memoradb.core.caller import Caller, Need
from memoradb.core.errors import ConfigurationError
from memoradb.core.origin import Origin
from memoradb.memql.administration.changes import CALL
from memoradb.memql.administration.statements import admit, lowered, show
from memoradb.memql.result import StatementResult
from memoradb.memql.syntax.administration import Command

from ..endpoint import Endpoint
from ..options import RequestOptions
from ..request import Request
from ..running.scheduler import Task
from .authority import Identity, Password


async def administer(
    endpoint: Endpoint, caller: Caller, identity: Identity | None, command: Command, request: Request, task: Task
) -> StatementResult:
    """Check the caller's right to a command, and run it."""
    system, authority, user = endpoint.system, endpoint.authority, identity and identity.user
    if system is not endpoint:  # a bookmark is a position in the log of the other database
        request = structs.replace(request, options=structs.replace(request.options, bookmark=0, after=None))
    is_plain = request.transaction is None and request.as_of is None
    has_password = bool(user and identity and not identity.token and request.options.spaces is None)
    admit(command, caller, request.read_only, is_plain, has_password)
    if command.kind.startswith("show"):
        await system.route.freshen(request.options, task)
        return show(command, authority.catalogue, caller, user)
    if identity is None and not caller.is_local and not command.kind.endswith("_quota"):
        raise ConfigurationError(
            "The first user turns authentication on, which would lock this client out.",
            hint="Run this with --data on the server's machine, or with a token from `memoradb token add`.",
        )
    if command.kind == "change_password" and identity and user:
        await authority.login(Password(identity.name, command.fields["old_password"]), caller.address)
        command = structs.replace(command, fields=command.fields | {"replaces": user.password})
    now_ns = system.core.database.query_engine.clock.now_ns()
    parameters, answer = await endpoint.workers.run(task, partial(lowered, command, caller, now_ns))
    # ``admit`` has decided. Users change their own passwords and tokens without the right to call the procedure.
    trusted = structs.replace(caller, is_read_only=False, lacks=Need.NOTHING, spaces=None)
    origin = request.origin and Origin(request=request.origin.request)
    call = Request(CALL, parameters, origin=origin, options=request.options)
    result = answer(await system.route.run(trusted, call, task, lambda called: called))
    if system is endpoint:
        own_write = RequestOptions(bookmark=system.core.bookmark, hold_ms=request.options.hold_ms)
        await system.route.freshen(own_write, task)  # so that this member enforces what it has confirmed
    else:
        result.summary.position = None
    return result
