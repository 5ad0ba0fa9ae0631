"""``erase``: remove memories from the store and its history. Models can neither call it nor get a tool for it."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Annotated, Final, cast

import msgspec
from msgspec import Struct

from memoradb.core.caller import Action
from memoradb.core.errors import ArgumentError

from ..activity.question_log import QuestionLog, excerpt
from ..call import Call
from ..model.changing import check_hold
from ..operation import operation

if TYPE_CHECKING:
    from ..erasing.past import Node

LISTED_MAX: Final = 100
UNREACHED: Final = (
    "Erasing cannot reach exports, backups until they next run, the files that were imported, the "
    "assistants' own transcripts, statement logs, or what was sent to a model."
)


class Affected(Struct):
    """A memory that an erasure concerns."""

    id: Annotated[str, "The memory's id."]
    why: Annotated[str, "How it is related to the selection."]
    content: Annotated[str | None, "The start of its latest text; only in a dry run."] = None
    space: Annotated[str | None, "Its space; only in a dry run."] = None


class Erasure(Struct):
    """The result of ``erase``."""

    erasure: Annotated[int | None, "Its number in `db.erasures`; none after a dry run, or if only questions went."]
    total: Annotated[int, "Number of memories that go."]
    memories: Annotated[list[Affected], "The first 100 of them."]
    others: Annotated[dict[str, int], "Number of other things that go, by kind."]
    related: Annotated[list[Affected], "Up to 100 memories that stay, but rest on these or may say the same."]
    notes: Annotated[list[str], "What erasing does not reach."]


_KINDS: Final = {
    "Episode": "wordings",
    "Trace": "traces",
    "Entity": "names",
    "Concept": "topics",
    "Session": "sessions",
    "Predicate": "predicates",
    "MemoryProject": "projects",
    "ImportedDocument": "records of imported files",
    "MemorySource": "sources",
    "Distillation": "records of distilling",
}


@operation(writes=True, action=Action.ERASE)
def erase(
    call: Call,
    ids: Annotated[list[str] | str | None, "Ids of memories, also of deleted ones."] = None,
    *,
    text: Annotated[str | None, "Whatever has contained this text, ignoring case. It is not recorded."] = None,
    about: Annotated[str | None, "The memories about this person, thing or topic."] = None,
    session: Annotated[str | None, "The memories of this session."] = None,
    space: Annotated[str | None, "Only in this space. Alone, it selects the whole space."] = None,
    reason: Annotated[str | None, "The reason, which the receipt keeps."] = None,
    dry_run: Annotated[bool, "Only show what would go."] = False,
) -> Erasure:
    """Erase memories for good, from the store and its history, with all that came of them. This cannot be undone.

    A memory must satisfy all given conditions. Without `space`, `ids` and `text` apply to all spaces, and `about` and
    `session` to the default one. The files are purged in the background; `db.awaitErasures` waits for that.
    """
    from ..erasing.choosing import Choice  # loads NumPy
    from ..erasing.past import Past
    from ..erasing.removing import remove

    words = [one for one in (text, about, session) if one is not None]
    if not (ids or words or space) or (ids is not None and not ids) or not all(one.strip() for one in words):
        raise ArgumentError("The selection is empty.", hint="Give `ids`, `text`, `about`, `session` or `space`.")
    if (overlay := call.context.overlay) and overlay.counters.contains_updates:  # the history lacks these changes
        raise ArgumentError("`memory.erase` must come before any other write of its transaction.")
    choice = Choice(Past(call), text)
    if choice.matches([reason or ""]):
        raise ArgumentError("The `reason` contains the text to erase, and the receipt would keep it.")
    choice.select(call, list(ids) if ids else None, about, session, space)
    memories = choice.memories()
    for node in memories:
        check_hold(node.last("id"), node.last("held") and not node.is_deleted)

    others = Counter(_KINDS[node.kind] for node in choice.going if node.kind in _KINDS)
    others["titles, aliases and paths"] = len(choice.stripped)
    if text:
        asked = (msgspec.json.encode((one.inputs, one.given, one.reply)) for one in call.layer.question_log.newest())
        others["recorded questions"] = sum(choice.matches([line.decode()]) for line in asked)
    notes, gone = [UNREACHED], {node.id for node in (*choice.going, *choice.stripped)}
    for number, why, written in choice.past.reasons if call.context.caller.spaces is None else ():
        if gone.isdisjoint(written) and choice.matches([why]):
            notes.append(f"The reason of transaction {number} keeps the text until a memory that it changed is erased.")
    is_whole_space = not (ids or words)  # a user who said nothing yet can still close their account
    if not (dry_run or gone or others.total() or is_whole_space):
        raise ArgumentError("Nothing matches the selection, so nothing was erased.", hint=" ".join(notes[1:]) or None)

    def listed(whys: dict[Node, str]) -> list[Affected]:
        # The log keeps the answer to a request, so only a dry run, which commits nothing, has texts.
        first = [(node, why) for node, why in whys.items() if node.kind == "Memory"][:LISTED_MAX]
        if not dry_run:
            return [Affected(str(node.last("id")), why) for node, why in first]
        return [Affected(str(n.last("id")), why, excerpt(str(n.last("content"))), n.space or None) for n, why in first]

    going, related = listed(choice.going), listed(choice.related())
    erasure = remove(call, choice, reason) if gone and not dry_run else None
    if others.total() and not (gone or dry_run):  # no purge follows that would do this
        cast("QuestionLog", call.layer.seen_by(None).question_log).blank()
    return Erasure(erasure, len(memories), going, +others, related, notes)
