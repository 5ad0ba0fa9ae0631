"""The state of one call of ``QueryEngine.execute``, which its steps share."""

from __future__ import annotations

from collections.abc import Mapping

from msgspec import Struct

from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.core.values import Value

from .activity import Statement
from .compiled.tier import Engines
from .options import Options
from .preparation import Prepared


class Execution(Struct):
    """A statement on its way from text to result. Times are on the monotonic clock."""

    text: str
    options: Options
    started_ns: int
    compiled_ns: int = 0
    given: Mapping[str, Value] = {}
    """The caller's parameters, without the literals that were lifted from the text."""
    prepared: Prepared | None = None
    """The latest plan for the present graph. A nested statement and one as of the past leave it unset."""
    statement: Statement | None = None
    """Its entry in ``Activity``. Brief compiled statements without limits, and nested ones, have none."""
    engines: Engines = Engines.BOTH
    has_set_token: bool = False
    outer: Cancellation | None = None
    """The thread's token before the statement has set its own."""
