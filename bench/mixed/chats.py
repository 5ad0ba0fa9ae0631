"""The users of a chatbot on a server, each with a space. A turn is that of docs/memory/chatbot.md."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager
from random import Random
from typing import Any, Final
from weakref import WeakKeyDictionary

import memoradb
from bench.users.run import MESSAGES, messages, names

from .servers import TOKEN, Memora
from .workload import Client, Operation, Parameters

CONTEXT: Final = Operation(50, "context")
ADD: Final = Operation(50, "add")


class Chats:
    """Each client asks for the ``context`` of a random user's prompt, and then adds the prompt and a reply."""

    def __init__(self, server: Memora, users: int) -> None:
        self._server, self._users = server, names("user", users)
        self._unanswered: WeakKeyDictionary[Random, Parameters] = WeakKeyDictionary()
        """The turn that waits for its ``add``, by the generator of its client."""
        rng = Random(1)
        with self.client() as ask:
            for user in self._users:
                turn = {"user": user, "messages": messages(rng, MESSAGES)}
                ask(ADD, turn)
                ask(CONTEXT, turn)

    def request(self, rng: Random) -> tuple[Operation, Parameters]:
        if turn := self._unanswered.pop(rng, None):
            return ADD, turn
        turn = self._unanswered[rng] = {"user": rng.choice(self._users), "messages": messages(rng, 2)}
        return CONTEXT, turn

    @contextmanager
    def client(self) -> Generator[Client]:
        def ask(operation: Operation, turn: Parameters) -> Any:
            memory = database.restricted(turn["user"]).memory
            if operation is ADD:
                return memory.add(turn["messages"], session="monday")
            return memory.context(turn["messages"][0]["content"], recent=True)

        with memoradb.connect(self._server.url, token=TOKEN) as database:
            yield ask
