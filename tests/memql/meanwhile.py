"""Do something while a statement runs: at each of its checks, or in another thread."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from memoradb.core.clock import ManualClock
from memoradb.core.concurrency.cancellation import Cancellation


def elsewhere(work: Callable[..., Any], *arguments: Any, **named: Any) -> Any:
    pool = ThreadPoolExecutor(1)
    try:
        return pool.submit(work, *arguments, **named).result(30)
    finally:
        pool.shutdown(wait=False)


class Hook(Cancellation):
    """Calls a function at every check."""

    def __init__(self, function: Callable[[], object]) -> None:
        super().__init__(ManualClock())
        self._function = function

    def check(self) -> None:
        self._function()
