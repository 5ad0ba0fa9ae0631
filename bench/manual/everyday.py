"""Measures whether a memory is found when a request shares few words with it, on PrefEval and LoCoMo-Plus.

PrefEval pairs a preference with a later request that it applies to. LoCoMo-Plus pairs a remark with a later one that
should bring it to mind. Half of each is used, chosen by a hash, so that the rest can check what was tuned on it.
"""

from __future__ import annotations

import json
import re
import time
from collections.abc import Iterable, Sequence
from hashlib import sha256
from statistics import fmean
from typing import Final, NamedTuple

import memoradb
from bench.parts import read_from_clone
from memoradb.memory.embed.choice import SHORT_NAMES, Choice

ENGLISH: Final = Choice(SHORT_NAMES["english"], "1110a243fdf4706b3f48f1d95db1a4f5529b4d41")
USERS: Final = 10
"""PrefEval's preferences are divided among this many users, so that each has two or three on a topic."""


class User(NamedTuple):
    """The contents of one database, and the prompts that are sent to it."""

    memories: list[str]
    requests: dict[str, str]
    """For some of the memories, the request that should find it."""
    unrelated_prompts: list[str]


class Percentages(NamedTuple):
    reminded: float
    in_context: float
    silent: float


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


def _embed(database: memoradb.Database, model: Choice) -> None:
    """Choose a model, and wait until searches use it."""
    parameters = {"model": model.model, "revision": model.revision}
    database.execute("CALL memory.reembed($model, {revision: $revision})", parameters)
    while True:
        ((is_ready, error),) = database.execute("CALL memory.embedder() YIELD ready, error RETURN ready, error").rows
        if error:
            raise SystemExit(f"Embedding failed: {error}")
        if is_ready:
            return
        time.sleep(0.1)


def _reminded_ids(database: memoradb.Database, prompt: str) -> list[str]:
    return database.execute("CALL memory.remind($prompt) YIELD ids RETURN ids", {"prompt": prompt}).value()


def percentages(users: Sequence[User], model: Choice | None) -> Percentages:
    """Measure how often ``remind`` and ``context`` return the memory, and ``remind`` nothing for other prompts."""
    reminded, in_context, silent = list[bool](), list[bool](), list[bool]()
    for user in users:
        with memoradb.open() as database:
            stored = database.memory.store_all([{"content": text} for text in user.memories])
            ids = {text: memory.id for text, memory in zip(user.memories, stored, strict=True)}
            if model:
                _embed(database, model)
            for text, request in user.requests.items():
                in_context.append(ids[text] in database.memory.context(request).ids)
                reminded.append(ids[text] in _reminded_ids(database, request))
            silent += [not _reminded_ids(database, prompt) for prompt in user.unrelated_prompts]
    return Percentages(*(round(100 * fmean(outcomes), 1) for outcomes in (reminded, in_context, silent)))
