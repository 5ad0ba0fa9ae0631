"""Ask the holder of a store as the hook does, without starting a process."""

from __future__ import annotations

from contextlib import closing
from typing import Final

from memoradb.server.hook import RECEIPT
from memoradb.sharing.quick_client import Receipt, knock

SECONDS: Final = 60


def delivered(store: str, request: bytes) -> bytes | None:
    """Return the reply to an event, and confirm it, so that the holder does not say it again."""
    with closing(Receipt()) as receipt:
        reply = knock(store, "hook", request, SECONDS, receipt)
        receipt.send(RECEIPT, SECONDS)
    return reply
