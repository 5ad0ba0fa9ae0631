"""Stream a result as ROWS frames."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from memoradb.core.values import Value

from ..formats.messages import for_peer
from ..formats.wire_results import run_frames
from ..running.scheduler import Task
from ..running.streaming import ResultStream
from ..transport.runs import checked
from ..transport.traffic import Payload


class RowFrames(ResultStream[Payload]):
    """The rows of one request, paced by the connection's socket."""

    sending: asyncio.Future[None] | None = None
    """The latest write. It outlives a result that ends, because a frame must be whole."""

    def __init__(self, task: Task, number: int, packs_lists: bool, write: Callable[[Payload], Awaitable[None]]) -> None:
        super().__init__(task)
        self._number, self._packs_lists, self._write = number, packs_lists, write

    def encode(self, run: list[list[Value]], is_light: bool) -> Payload:
        frames = run_frames(self._number, run, is_light)
        return for_peer(self._packs_lists, lambda: checked(frames, is_owed=is_light or self.has_committed))

    async def send(self, part: Payload) -> None:
        self.sending = asyncio.ensure_future(self._write(part))
        await asyncio.shield(self.sending)
