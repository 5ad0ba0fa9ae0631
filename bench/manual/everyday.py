"""Measures whether a memory is found when a request shares few words with it, on PrefEval and LoCoMo-Plus.

PrefEval pairs a preference with a later request that it applies to. LoCoMo-Plus pairs a remark with a later one that
should bring it to mind. Half of each is used, chosen by a hash, so that the rest can check what was tuned on it.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from hashlib import sha256
from statistics import fmean
from typing import Final, NamedTuple

import memoradb
from bench.memory.sessions import CHAT_WAYS, HOME, OPENING, PROMPTS, begin, daily
from bench.memory.vectors import CachedModel, await_vectors
from bench.parts import read_from_clone
from memoradb.memory.embed.choice import SHORT_NAMES, Choice

from .pages import Table

ENGLISH: Final = Choice(SHORT_NAMES["english"], "1110a243fdf4706b3f48f1d95db1a4f5529b4d41")
USERS: Final = 10
"""PrefEval's preferences are divided among this many users, so that each has two or three on a topic."""
WAYS: Final = ("stored", *CHAT_WAYS)
REPLY: Final = "Understood."
"""What the assistant answers in a chat. It repeats nothing, so only the user's words can match."""
_MEASURES: Final = (
    "In the briefing, %",
    "By a first prompt, %",
    "By a later prompt, %",
    "Silent at a first prompt, %",
    "Silent at a later prompt, %",
    "`context` has it, %",
)


class User(NamedTuple):
    """The contents of one database, and the prompts that are sent to it."""

    memories: list[str]
    requests: dict[str, str]
    """For some of the memories, the request that should find it."""
    unrelated_prompts: list[str]


def _by_hash(texts: Iterable[str]) -> list[str]:
    return sorted(set(texts), key=lambda text: sha256(text.encode()).digest())


def _development_half(keys: Iterable[str]) -> list[str]:
    ordered = _by_hash(keys)
    return ordered[: len(ordered) // 2]


def _unrelated_prompts(prefeval_clone: str) -> list[str]:
    """Load real prompts on other topics, which PrefEval took from LMSYS-Chat-1M."""
    chats = json.loads(read_from_clone(prefeval_clone, "benchmark_dataset/filtered_inter_turns.json"))
    kept = _development_half(chat["conversation_id"] for chat in chats)
    messages = (message for chat in chats if chat["conversation_id"] in kept for message in chat["conversation"])
    prompts = (message["content"].strip() for message in messages if message["role"] == "user")
    return _by_hash(prompt for prompt in prompts if 20 <= len(prompt) <= 600)


def _remarks(locomo_plus_clone: str) -> dict[str, str]:
    """Load each remark with the later one that should find it."""
    later = {}
    for pair in json.loads(read_from_clone(locomo_plus_clone, "data/locomo_plus.json")):
        line = pair["cue_dialogue"].strip().splitlines()[0].removeprefix("A:").strip()
        later[line] = pair["trigger_query"].removeprefix("A:").strip()
    # Some lines also have the reply of speaker B.
    return {re.split(r"(?:\\n|\s)B:", line)[0].strip(): later[line] for line in _development_half(later)}


def _preferences(prefeval_clone: str) -> list[tuple[str, str]]:
    """Load each preference with its request, ordered by topic."""
    folder, requests, topics = "benchmark_dataset/explicit_preference/", dict[str, str](), dict[str, str]()
    for name in read_from_clone(prefeval_clone, folder).decode().split():
        if name.endswith(".json"):
            for pair in json.loads(read_from_clone(prefeval_clone, folder + name)):
                requests[pair["preference"]] = pair["question"]
                topics[pair["preference"]] = name.removesuffix(".json")
    return [(text, requests[text]) for text in sorted(_development_half(requests), key=topics.__getitem__)]


def load_users(prefeval_clone: str, locomo_plus_clone: str) -> dict[str, list[User]]:
    """Return the users of each data set. Those of PrefEval also get all remarks of LoCoMo-Plus, as distractors."""
    preferences, remarks = _preferences(prefeval_clone), _remarks(locomo_plus_clone)
    unrelated = _unrelated_prompts(prefeval_clone)
    users = []
    for number in range(USERS):
        requests = dict(preferences[number::USERS])
        users.append(User(_by_hash([*requests, *remarks]), requests, unrelated[number::USERS]))
    return {"PrefEval": users, "LoCoMo-Plus": [User(_by_hash(remarks), remarks, unrelated)]}


def fill(database: memoradb.Database, memories: Sequence[str], way: str) -> None:
    """Store each text as a memory, or as a chat of one turn outside any project."""
    dated = zip(memories, daily(len(memories)), strict=True)
    if way == "stored":
        database.memory.store_all([{"content": text, "at": at} for text, at in dated])
        return
    for text, at in dated:
        CHAT_WAYS[way](database, HOME, [text, REPLY], at)


def has(text: str, memory: str) -> bool:
    """Return whether a text quotes all of a memory. Only letters and digits count, since quoting escapes others."""
    return re.sub(r"\W", "", memory) in re.sub(r"\\n|\W", "", text)


def outcomes(database: memoradb.Database, user: User) -> Iterator[tuple[str, bool]]:
    """Send each prompt in sessions of its own, and yield the results under their headings."""
    for position, is_later in PROMPTS.items():
        for memory, request in user.requests.items():
            session = begin(database, HOME, is_later)
            if not is_later:
                yield "In the briefing, %", has(session.text, memory)
            session.remind(request)
            yield f"By a {position} prompt, %", has(session.text, memory)
        for prompt in user.unrelated_prompts:
            yield f"Silent at a {position} prompt, %", not begin(database, HOME, is_later).remind(prompt)
    for memory, request in user.requests.items():
        yield "`context` has it, %", has(database.memory.context(request).text, memory)


def percentages(users: Sequence[User], way: str, model: CachedModel | None) -> list[float]:
    """Return each of the ``_MEASURES``, with one database for each user."""
    results = defaultdict[str, list[bool]](list)
    for user in users:
        if model:  # a search goes by words alone if its vector comes late
            model([OPENING, *user.requests.values(), *user.unrelated_prompts])
        with memoradb.open(None, embedder=model) as database:
            fill(database, user.memories, way)
            if model:
                await_vectors(database)
            for measure, outcome in outcomes(database, user):
                results[measure].append(outcome)
    return [round(100 * fmean(results[measure]), 1) for measure in _MEASURES]


def table(data_sets: dict[str, list[User]], english: CachedModel, ways: Sequence[str] = WAYS) -> Table:
    """Measure each data set and way, without an embedding model and with one."""
    rows: Table = [["Data set", "Embedding model", "It was", *_MEASURES]]
    for data_set, users in data_sets.items():
        for name, model in (("none", None), ("English", english)):
            rows += [[data_set, name, way, *percentages(users, way, model)] for way in ways]
    return rows
