"""Let the sessions of an import share a commit, with the same result as if each were stored before the next is read.

Only a session's new messages wait, with its place in the source. The next session asks ``Unwritten`` whether they could
change what it stores: it may be a fork, or a further run of a scheduled prompt. If so, they are written first, and the
store answers. They are also written before any write that hides, corrects or links.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cache, cached_property
from typing import Any

from memoradb.core.host.repository import place_of
from memoradb.memory.attribute import HasMemory
from memoradb.memory.operations.transfer import erased_among
from memoradb.memory.text.contact_details import details_in
from memoradb.memory.text.redacting import HIDDEN


class Unwritten:
    """What the sessions of one batch will write, and what all of them need to know of the store.

    ``write`` stores the batch. By default nothing waits.
    """

    def __init__(self, database: HasMemory, space: str | None, write: Callable[[], None] = lambda: None) -> None:
        self._database = database
        self._space = space
        self.write = write
        self.place_of = cache(place_of)
        self.clear()

    def clear(self) -> None:
        """Begin the next batch."""
        self.sessions: set[str] = set()
        self.keys: set[str] = set()
        self.texts: set[str] = set()
        """Those of the new messages, and of the stored ones, which the import may bring back or move."""
        self.prompts: dict[str, set[str] | None] = {}
        """The typed ones among them, with their long words once ``Recurring`` has needed those."""
        self.details: set[str] = set()
        """Their numbers and addresses, if the space has hidden memories. A message that repeats one is hidden too."""
        self.known = _Known(self._database, self._space)

    def add(self, session: str, keys: Iterable[str], texts: list[str], prompts: Iterable[str]) -> None:
        """Note a session that waits."""
        self.sessions.add(session)
        self.keys.update(keys)
        self.texts.update(texts)
        self.prompts |= dict.fromkeys(prompts)
        if self.known.hidden:
            self.details.update(*map(details_in, texts))


class _Known:
    """What is read from the store once for a batch."""

    def __init__(self, database: HasMemory, space: str | None) -> None:
        self._database = database
        self._space = space

    @cached_property
    def hidden(self) -> list[Any]:
        """The rows of ``HIDDEN``."""
        return list(self._database.execute(HIDDEN, {"space": self._space}).rows)

    @cached_property
    def has_retention(self) -> bool:
        return bool(self._database.memory.retention())

    @cached_property
    def has_erased(self) -> bool:
        return self._database.memory.run(erased_among, {"items": []}).has_erased
