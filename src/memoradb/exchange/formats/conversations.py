"""Turn a tree of messages into sessions. Editing a prompt or regenerating an answer starts a branch."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from msgspec import Struct

from memoradb.memory.text.off_record import PRIVATE_MARK, is_off_record
from memoradb.memory.transfer.declarations import Document

from ..advice import Advice, Step
from .documents import Reading

MACHINERY: Final = "system messages, reasoning and tool calls"
NOT_TEXT: Final = "images, audio and attached files"
MISREAD: Final = "misread"
"""The option of a turn with the text that earlier releases stored for it, if that was another."""
PERSON: Final = {"role": "person", "source": "user_input"}
USER: Final = PERSON | {"speaker": "user"}
"""The options for what a chatbot's user said. The speaker is the one that ``add`` gives."""


def assistant(name: str | None) -> dict[str, Any]:
    """Return the options for what an assistant said."""
    return {"role": "assistant", "source": "llm_inference", "speaker": name}


class Turn(Struct):
    """A node of the tree."""

    parent: str | None
    said: list[dict[str, Any]]
    """The content and options of each memory that it yields."""


def _answers_off_record(turns: Mapping[str, Turn], id: str, first: Mapping[str, Any]) -> bool:
    """Return whether a branch begins with another answer to a prompt that is off the record."""
    if first.get("role") != "assistant":
        return False
    for _ in turns:  # a damaged tree may have a cycle
        if (id := turns[id].parent or "") not in turns:
            break
        if prompts := [one["content"] for one in turns[id].said if one.get("role") == "person"]:
            return any(is_off_record(prompt, True) for prompt in prompts)
    return False


def _document(reading: Reading, name: str, session: str, title: str | None, said: list[tuple[str, Any]]) -> Document:
    items: list[dict[str, Any]] = []
    earlier: dict[str, Any] = {}
    for id, options in said:
        misread = options.pop(MISREAD, None)
        location = {"message_id": reading.valid(id), "model": reading.valid(options.pop("model", None))}
        items.append(reading.item((name, id), session=session, location=location, **options))
        if misread and options["content"]:
            former = reading.item((name, id), misread, project=options.get("project"))
            earlier[items[-1]["key"]] = {"key": former["key"], "content": former["content"]}
    document = reading.document(items, title=title)
    if earlier:
        document["earlier"] = earlier
    return document


def sessions(
    reading: Reading, name: str, title: str | None, turns: Mapping[str, Turn], current: str | None
) -> Iterator[Document]:
    """Yield the branch that ends at ``current``, or else at the last leaf, and then the others if they are wanted."""
    parents, left = {turn.parent for turn in turns.values()}, dict(turns)
    ends = sorted(turns, key=lambda id: (id == current, id not in parents))
    main: list[str] = []
    branches = {name: main}
    for end in reversed(ends):
        id, path = end, list[str]()
        while id in left:
            path.append(id)
            id = left.pop(id).parent
        path.reverse()
        if id not in turns or id in path:  # it leaves no other branch: the main one, or a piece cut off by a gap
            main[:0] = path
        elif path:
            branches[f"{name}/{path[0]}"] = path
    for session, path in branches.items():
        said = [(id, one) for id in path for one in turns[id].said]
        if path is not main and reading.branches and said and _answers_off_record(turns, path[0], said[0][1]):
            said.insert(0, (path[0], {"content": PRIVATE_MARK, **assistant(None)}))
        if path is main or reading.branches:
            yield _document(reading, name, session, title, said)
        else:
            reading.report.skipped.add(
                "messages on abandoned branches", count=len(said), advice=Advice(Step.INCLUDE_BRANCHES)
            )
