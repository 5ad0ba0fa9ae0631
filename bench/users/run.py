"""Measures a chatbot's turn while many users take turns, each in a space of one database.

    python -m bench users [--users 1000] [--large 30000]

A turn is that of docs/memory/chatbot.md: ``context``, then ``add``. Times are processor time, and medians of five
alternating rounds. Every user has had one turn before. The texts are generated.
"""

from __future__ import annotations

import argparse
import random
import statistics
import time
from collections.abc import Sequence
from itertools import accumulate, cycle, islice
from typing import Final

import memoradb
from bench.report import ROUNDS, Row, publish
from memoradb.database import Database

FEW, MANY, LARGE_MESSAGES = 8, 1_000, 30_000
MESSAGES: Final = 18
"""The messages of one session, with which a user starts."""
TURNS: Final = 16
"""The turns of one round. More would let the histories of the few users outgrow those of the many."""
_SYLLABLES: Final = [consonant + vowel for consonant in "bdfgklmnprstv" for vowel in "aiou"]
_WORDS: Final = [first + second for first in _SYLLABLES for second in _SYLLABLES]
_WEIGHTS: Final = list(accumulate(1 / rank for rank in range(1, len(_WORDS) + 1)))


def sentence(rng: random.Random, words: int) -> str:
    """Return made-up words, with frequencies like those of a language."""
    return " ".join(rng.choices(_WORDS, cum_weights=_WEIGHTS, k=words))


def messages(rng: random.Random, count: int) -> list[dict[str, str]]:
    """Return a conversation between a user and an assistant."""
    return [{"role": role, "content": sentence(rng, 12)} for role in islice(cycle(("user", "assistant")), count)]


class Chatbot:
    """Some users of a database, who take turns in a fixed order."""

    def __init__(self, database: Database, users: Sequence[str]) -> None:
        self._database, self._random, self._users = database, random.Random(users[0]), cycle(users)
        self._histories = {user: messages(self._random, MESSAGES) for user in users}
        for user, history in self._histories.items():
            database.restricted(user).memory.add(history, session="monday")
        self.turn_ms(max(len(users), TURNS))

    def turn_ms(self, turns: int = TURNS) -> float:
        started = time.process_time()
        for user in islice(self._users, turns):
            memory, history = self._database.restricted(user).memory, self._histories[user]
            prompt, reply = messages(self._random, 2)
            memory.context(prompt["content"], recent=True)
            history += prompt, reply
            memory.add(history, session="monday")
        return 1e3 * (time.process_time() - started) / turns


def names(prefix: str, count: int) -> list[str]:
    return [f"{prefix}{number}" for number in range(count)]


def add_large_user(database: Database, count: int) -> Chatbot:
    chatbot, rng = Chatbot(database, ["large"]), random.Random(1)
    for session in range(count // 500):
        database.restricted("large").memory.add(messages(rng, 500), session=str(session))
    return chatbot


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--users", type=int, default=MANY)
    parser.add_argument("--large", type=int, default=LARGE_MESSAGES, help="the messages of the one large user")
    options = parser.parse_args()
    with memoradb.open() as small, memoradb.open() as crowded, memoradb.open() as skewed:
        reference = f"{FEW} users"
        chatbots = {
            reference: Chatbot(small, names("user", FEW)),
            f"{options.users:,} users": Chatbot(crowded, names("user", options.users)),
            f"{FEW} active users among those": Chatbot(crowded, names("active", FEW)),
            "100 users beside a large one": Chatbot(skewed, names("user", 100)),
            f"the large user, with {options.large:,} messages": add_large_user(skewed, options.large),
        }
        chatbots["100 users beside a large one"].turn_ms(100)
        rounds = [{name: chatbot.turn_ms() for name, chatbot in chatbots.items()} for _ in range(ROUNDS)]
    medians = {name: statistics.median(times[name] for times in rounds) for name in chatbots}
    reference_ms = medians.pop(reference)
    rows = [Row(name, median, reference_ms, reference, "ms") for name, median in medians.items()]
    publish("users", "A chatbot's turn", rows, write=(options.users, options.large) == (MANY, LARGE_MESSAGES))
