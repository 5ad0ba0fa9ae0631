"""Notes states of a database while they are the present, and asks for them with ``AS OF`` after it has moved."""

from __future__ import annotations

import random
from collections.abc import Sequence
from typing import Any, Final

from memoradb.server.client import connect

TEXT_BYTES: Final = 600_000
"""What each note rewrites, so that checkpoints are sent and the next owner leaves the past in the store."""

_STATE: Final = "MATCH (t:Text), (l:List) RETURN left(t.text, 20), l.key, l.values ORDER BY l.key"


class Pasts:
    """The noted states of one database with the lists of a ``Workload``."""

    def __init__(self, urls: Sequence[str], chance: random.Random) -> None:
        self._urls, self._chance = list(urls), chance
        self._states: dict[int | None, list[dict[str, Any]]] = {}
        self.asked = self.changed = 0

    def note(self) -> None:
        """Read the state within a write, whose number then names it."""
        text = self._chance.randbytes(TEXT_BYTES // 2).hex()
        with connect(self._urls) as client:
            result = client.execute(f"MERGE (n:Text) SET n.text = $text WITH n {_STATE}", {"text": text})
        self._states[result.summary.transaction] = result.to_dicts()

    def check(self) -> None:
        """Ask for each noted state, and count those that have changed."""
        with connect(self._urls, read="linearizable") as client:
            for number, state in self._states.items():
                self.asked += 1
                self.changed += client.execute(f"AS OF TRANSACTION {number} {_STATE}").to_dicts() != state
