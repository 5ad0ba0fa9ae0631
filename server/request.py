"""What every protocol decodes to, and the interface of what runs it."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping, Sequence
from enum import Enum
from typing import Any, Final, Literal, Protocol, TypeAlias, TypeVar

from msgspec import Struct, structs

from memoradb.core.caller import Caller
from memoradb.core.origin import Origin
from memoradb.core.values import Value
from memoradb.memql.result import StatementResult
from memoradb.storage.history import Answered
from memoradb.storage.transactions.transaction import Committed

from .options import DEFAULT_OPTIONS, RequestOptions, ServerStatus
from .running.disk_waits import Pending
from .running.scheduler import Task
from .running.short_statements import Usage
from .running.streaming import ResultStream
from .running.transactions import Owner

T = TypeVar("T")


class _Declined(Enum):
    NOT_NOW = "not now"


NOT_NOW: Final = _Declined.NOT_NOW
"""The answer of a synchronous attempt that has had no effect. The request must take the asynchronous way."""
NotNow: TypeAlias = Literal[_Declined.NOT_NOW]


class Request(Struct, frozen=True):
    """A statement, or without a text the begin or commit of its ``transaction``."""

    text: str = ""
    parameters: Mapping[str, Any] | None = None
    transaction: Hashable = None
    """The client's name for an explicit transaction."""
    timeout_ms: int | None = None
    read_only: bool = False
    as_of: Value = None
    origin: Origin | None = None
    """What the client wants recorded with a write. With a request id, the write happens once."""
    options: RequestOptions = DEFAULT_OPTIONS
    isolation: str = "serializable"
    idle_ms: int | None = None
    """The longest pause between the statements of the transaction that begins."""
    owner: Owner = Owner(None, None, None)
    """Whose transaction it is. The session sets this."""
    stream: ResultStream[Any] | None = None
    """Takes the rows if there are many."""
    metadata: Mapping[str, Value] | None = None
    """See ``Options.metadata``."""
    keeps_view: bool = False
    """See ``Options.keeps_view``."""

    @property
    def has_id(self) -> bool:
        """Whether the client has named the request, so that it can send it again."""
        return bool(self.options.key or (self.origin and self.origin.request is not None))


def signed(caller: Caller, claimed: Origin | None, so_far: Origin | None = None) -> Origin:
    """Return the origin to record. Only a caller without a token may choose its principal."""
    origin = so_far or caller.origin
    if claimed is None:
        return origin
    if claimed.principal is claimed.tool is claimed.reason is None:
        return structs.replace(origin, request=claimed.request or origin.request)
    principal = None if caller.token else claimed.principal
    return origin.updated(structs.replace(claimed, principal=principal, answer=None))


class Route(Protocol):
    """Runs the requests that a session has admitted: here, or in a cluster. Use it on the endpoint's loop."""

    commits_alone: bool
    """Whether an auto-commit write needs only this process and its disk, so that ``try_run`` may be given one."""

    def try_run(
        self, caller: Caller, request: Request, task: Task, usage: Usage, present: Callable[[StatementResult], T]
    ) -> T | Pending[T] | NotNow:
        """Run a short statement on the loop, unless that needs any other wait than for the disk."""
        ...

    async def run(self, caller: Caller, request: Request, task: Task, present: Callable[[StatementResult], T]) -> T:
        """Run a statement and return ``present`` of its result. Both run in a worker unless known to be short."""
        ...

    async def begin(self, caller: Caller, request: Request, task: Task) -> None:
        """Begin a transaction. Raises like ``OpenTransactions.begin``."""
        ...

    async def commit(self, caller: Caller, request: Request, task: Task) -> Committed:
        """Commit a transaction, which ends even if this fails. A repeated commit returns the first one's outcome."""
        ...

    async def freshen(self, options: RequestOptions, task: Task, position: int = 0) -> None:
        """Wait until reads in this process satisfy a read level, and include ``position`` if the log has it."""
        ...

    async def outcome(self, request_id: str, options: RequestOptions, task: Task) -> Answered | None:
        """Return the commit of a request that is no longer under way, if it has one."""
        ...

    def check_writes_here(self) -> None:
        """Raise ``NotLeader`` unless this process can commit, as an import needs."""
        ...

    def status(self) -> ServerStatus:
        """Return what an answer says about this server."""
        ...

    def bolt_addresses(self, database: str) -> tuple[list[str], str]:
        """Return the Bolt addresses of the servers that clients should use, and of the one that commits, if known."""
        ...

    def health(self) -> dict[str, object]:
        """Describe this server's role. Clients should use it unless it has a ``state`` other than ``ok``."""
        ...

    def metrics(self) -> Mapping[str, float]: ...

    def close(self) -> None: ...


class OwnerRoute(Route, Protocol):
    """The route to the server of a fleet that owns a database."""

    async def call(
        self, caller: Caller, name: str, arguments: Sequence[Any], options: RequestOptions, task: Task, writes: bool
    ) -> list[Any]:
        """Run a function that is marked ``at_owner``. If it ``writes``, all attempts have one idempotency key."""
        ...
