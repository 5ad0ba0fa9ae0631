"""Read the results of mem0's ``get_all``, and the export of its OpenMemory server."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import MAXYEAR, timedelta
from typing import Any, Final

from msgspec import Struct, convert

from memoradb.memory.model.conversation import session_in
from memoradb.memory.transfer.declarations import Document

from ..advice import Advice, Step
from .documents import Reading
from .mem0_users import results_in

_OWN_SPACES: Final = "users of mem0, who each have a space of their name"
_ONE_SPACE: Final = "users of mem0 who share the space that you named; without it, each gets one"
_ALONE: Final = "the one user of mem0, in the default space"
_NO_USER: Final = "memories of mem0 without a user, in the default space"
_UNCLEAR: Final = "relations of mem0 whose user is unclear; export one result of get_all for each user"
_IDS: Final = ("agent_id", "app_id", "actor_id")


class _Memory(Struct):
    id: str | int | None = None
    memory: str | None = None
    content: str | None = None
    state: str | None = None
    user_id: str | int | None = None
    agent_id: str | None = None
    app_id: str | None = None
    actor_id: str | None = None
    expiration_date: Any = None
    role: str | None = None
    run_id: str | None = None
    categories: list[str] | None = None
    metadata: Any = None
    created_at: Any = None
    updated_at: Any = None


class _Relation(Struct):
    source: str
    relationship: str
    target: str


def results(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield what one or more results of ``get_all`` have."""
    for result in results_in(record):
        reading.mem0_users.of_result = set()
        for found in result["results"]:
            yield from memory(found, reading)
        for found in convert(result.get("relations") or [], list[dict[str, Any]]):
            yield from relation(found, reading)


def memory(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield a memory. Its user is the speaker, because mem0's texts omit their subject."""
    found = convert(record, _Memory)
    if found.state not in (None, "active"):
        reading.report.skipped.add("memories that were deleted, archived or paused")
        return
    user = "" if found.user_id is None else str(found.user_id)
    space = _space_of(user, reading)
    owner, at = str(found.user_id or found.agent_id or ""), reading.time(found.updated_at or found.created_at)
    id, session = ("mem0", found.id, owner), found.run_id and f"mem0/{found.run_id}"
    text = found.memory or found.content or ""
    metadata = found.metadata if isinstance(found.metadata, dict) else {"metadata": found.metadata}
    metadata = metadata | {name: getattr(found, name) for name in _IDS if getattr(found, name)}
    options: dict[str, Any] = {"speaker": owner, "about": [owner], "concepts": found.categories}
    if found.role == "assistant":
        options |= {"speaker": "assistant", "role": "assistant", "source": "llm_inference", "about": []}
    metadata["mem0_id"] = found.id
    options["metadata"] = {name: value for name, value in metadata.items() if value is not None}
    options["session"] = session_in(found.run_id, space) if found.run_id and space else session
    if (last_day := reading.time(found.expiration_date)) and last_day.year < MAXYEAR:
        options["valid_to"] = last_day + timedelta(days=1)
        if at and options["valid_to"] <= at:
            options["valid_from"] = last_day
    yield _in_space(reading.document([reading.item(id, text, at, **options)], id=found.id and id, revised=at), space)


def relation(record: Any, reading: Reading) -> Iterator[Document]:
    """Yield a relation of mem0's graph as a fact."""
    found = convert({"target": record.get("destination")} | record, _Relation)
    text = f"{found.source} {found.relationship} {found.target}".replace("_", " ")
    fact = {"subject": found.source, "predicate": found.relationship, "object": found.target}
    users, space = reading.mem0_users, None
    users.result_in = None
    if not reading.space and users.are_several(reading.encoding):
        named = {found.source.removeprefix("user_id:_")}
        owners = users.of_result if len(users.of_result) == 1 else users.of_result & named
        if not owners:
            reading.report.failed.add(_UNCLEAR, reading.place)
            return
        (space,) = owners
    yield _in_space(reading.document([reading.item("mem0", text, about=[found.target], **fact)]), space)


def _space_of(user: str, reading: Reading) -> str | None:
    """Return the user's own space, if the import has several users and names no space. Report each user once."""
    users, warnings = reading.mem0_users, reading.report.warnings
    if users.result_in != reading.origin:
        users.of_result, users.result_in = set(), reading.origin
    users.of_result.add(user)
    is_new = bool(user) and user not in users.met
    if is_new:
        users.met.add(user)
    if not users.are_several(reading.encoding):
        if is_new and not reading.space:
            warnings.add(_ALONE, user, advice=Advice(Step.NAME_SPACE))
        return None
    if is_new:
        warnings.add(_ONE_SPACE if reading.space else _OWN_SPACES, user)
    elif not (user or reading.space):
        warnings.add(_NO_USER, reading.place)
    return None if reading.space else user


def _in_space(document: Document, space: str | None) -> Document:
    if space:
        for item in document["items"]:
            item["space"] = space
        document["moved_from"] = ""
    return document
