"""The files in which the hook keeps the prompts of unfinished turns, as far as erasing must know them.

``server.hook.waiting`` writes them. Each is a JSON list of one session's turns, in a folder beside the store.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator
from contextlib import suppress
from hashlib import blake2b
from typing import Any, NamedTuple

import msgspec

from memoradb.core.errors import ConfigurationError, StorageError
from memoradb.core.host.own_store import own_store
from memoradb.storage.disk.vfs import Vfs


class WaitingPrompt(NamedTuple):
    """A prompt whose turn has not ended."""

    file: str
    turn: str
    session: str
    text: str


def folder_of(store: str) -> str:
    """Return the folder for a store, given by its real path."""
    beside = store if os.access(os.path.dirname(store), os.W_OK) else own_store()
    return f"{beside}-waiting"


def file_name(store: str, remote: tuple[str, ...], space: str | None, session: str) -> str:
    """Return the name of a session's file."""
    return blake2b(ascii((store, remote, space, session)).encode(), digest_size=12).hexdigest()


def waiting_prompts(vfs: Vfs, store: str, spaces: Iterable[str] | None) -> Iterator[WaitingPrompt]:
    """Yield the prompts that wait for some spaces of a store, or for all."""
    try:
        folder = folder_of(store)
    except ConfigurationError:  # without a home directory, a hook has had no place either
        return
    homes: list[str | None] = list(spaces or ())
    if "" in homes:
        homes.append(None)
    for name in vfs.list(folder):
        for turn in _turns(vfs, f"{folder}/{name}"):
            session = turn["id"].partition(" ")[0]
            if spaces is None or any(name == file_name(store, (), home, session) for home in homes):
                for _, text, *_ in turn["messages"]:
                    yield WaitingPrompt(f"{folder}/{name}", turn["id"], session, text)


def drop_prompts(vfs: Vfs, prompts: Iterable[WaitingPrompt]) -> None:
    """Durably remove some prompts. Their turns go off the record, since the replies may repeat them."""
    for prompt in prompts:
        turns = _turns(vfs, prompt.file)
        for turn in turns:
            if turn["id"] == prompt.turn:
                turn |= {"messages": [], "is_off_record": True}
        vfs.write_atomically(prompt.file, msgspec.json.encode(turns))


def _turns(vfs: Vfs, file: str) -> list[dict[str, Any]]:
    with suppress(StorageError, msgspec.DecodeError):  # a hook may be writing or removing it
        return msgspec.json.decode(vfs.read(file), type=list[dict[str, Any]])
    return []
