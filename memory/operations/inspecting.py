"""``get``, ``inspect`` and ``history``: everything about one memory."""

from __future__ import annotations

from bisect import bisect_left
from typing import Annotated, Any, Final

from msgspec import Struct

from memoradb.core.temporal.datetimes import DateTime

from ..call import Call
from ..editing.splitting import Wording, wordings_of
from ..model.deleted import CITED_PROMPT, FROM_ARCHIVE
from ..model.errata import ERRATA
from ..model.fields import Use, named
from ..model.former import FORMER
from ..model.location import location_at
from ..model.visibility import BY_TOOL, HIDDEN, no_memory
from ..operation import AuthorName, FirstSpeaker, Limit, operation
from ..operation_result import OperationResult
from ..outputs import Located, Remembered
from ..response import Given, Response
from ..schema import BOOKKEEPING, EDITED_TO, IS_MEMORY, RENEWED
from ..search.remembered import SHOWN, load_remembered
from ..search.similar import similar_to
from ..storing.rejection import KEYS
from ..upgrading import TOOL, is_upgrade
from .listing import EXCERPT, LISTED, Listed, listed, with_values

_AROUND_MAX: Final = 20
"""Maximum topics, and linked memories, of one memory."""
_CHANGE_MAX: Final = 3_000
"""Maximum characters of a text in a revision."""
_HIDDEN: Final = BOOKKEEPING | {
    *RENEWED,
    EDITED_TO,
    "key",
    "sources",
    "readmitted",
    "kept",
    "undecided",
    "distilled_up_to",
    "revision",
    "own_refers_to",
    "own_voice",
    "own_trust",
    "own_valid_to",
    CITED_PROMPT,
    FROM_ARCHIVE,
    FORMER,
    ERRATA,
    *KEYS,
    *HIDDEN,
    BY_TOOL,
}
_DETAILS: Final = (
    *(name for name in named(Use.STORE | Use.SHOW) if name not in (*Listed.__struct_fields__, "metadata")),
    *("ended_by", "distilled", "received_from", "sources", "model"),
)
"""The fields that a list does not show, and where the memory came from."""
_VOICES: Final = """\
UNWIND $ids AS id MATCH (m:Memory {id: id}) RETURN id, toStringOrNull(m.speaker), toStringOrNull(m.source)"""
_BY_ID: Final = f"MATCH (m:Memory {{id: $id}}) WHERE {IS_MEMORY}"
_ONE: Final = f"""\
MATCH (m:Memory {{id: $id}}) WHERE {IS_MEMORY}
OPTIONAL MATCH (m)-[:IN_SESSION]->(s)
RETURN coalesce(toStringOrNull(m.content), '') AS text, s.id AS session, s.title AS title,
  COLLECT {{ MATCH (m)-[:ABOUT]->(n) WHERE n.name IS NOT NULL RETURN DISTINCT n.name LIMIT {_AROUND_MAX} }} AS about,
  m {{.{", .".join(_DETAILS)}}} AS details,
  {LISTED}
LIMIT 1"""
_EARLIER, _LATER = (
    f"MATCH p = (:Memory {{id: $id}}){step}(m:Memory) WHERE {IS_MEMORY}\n"
    f"WITH m ORDER BY length(p) LIMIT 3\nRETURN {LISTED}"
    for step in ("<-[:NEXT*1..3]-", "-[:NEXT*1..3]->")
)
_BESIDE: Final = f"""\
MATCH (own:Memory {{id: $id}}) UNWIND range(id(own) - 3, id(own) + 3) AS node
MATCH (m:Memory) WHERE id(m) = node AND own.sources[0] IN m.sources AND {IS_MEMORY}
WITH m ORDER BY id(m)
RETURN {LISTED}"""
"""The rules of a file such as AGENTS.md have no links to each other, but were stored one after the other."""
_LINKED: Final = f"""\
MATCH (:Memory {{id: $id}})-[r:!NEXT]-(m:Memory) WHERE {IS_MEMORY}
WITH r, m ORDER BY id(r) DESC LIMIT {_AROUND_MAX}
RETURN toLower(type(r)), startNode(r) = m, {LISTED}"""
_SIMILAR: Final = f"UNWIND $ids AS other MATCH (m:Memory {{id: other}})\nRETURN {LISTED}"
_HISTORY: Final = """\
MATCH (m:Memory {id: $id})
CALL db.history(m) YIELD change, transaction, time, principal, tool, reason, before, after, labels, properties
RETURN change, transaction, time, principal, tool, reason, before, after, labels, properties {.status, .hidden}"""

_Id = Annotated[str, "The memory's id."]


@operation()
def get(call: Call, id: _Id) -> Response[Remembered]:
    """Read one memory of any space or status by its id."""
    found = list(load_remembered(call, f"{_BY_ID}\n{SHOWN}", {"id": id}))
    if not found:
        raise no_memory(call, id)
    return Response(found[0], Given.of(found))


class Neighbour(OperationResult, Struct):
    """A memory that is linked to another one, or worded like it."""

    memory: Annotated[Listed, "The neighbour."]
    relation: Annotated[str | None, "The relationship type; null if only the wording is similar."] = None
    incoming: Annotated[bool, "Whether the relationship starts at the neighbour."] = False


class Inspected(OperationResult, Struct):
    """The result of ``inspect``."""

    memory: Annotated[Listed, "The memory, as `browse` lists it."]
    text: Annotated[str, "Its whole text."]
    session: Annotated[str | None, "The conversation it belongs to."]
    title: Annotated[str | None, "That conversation's title."]
    about: Annotated[list[str], "Up to 20 people, things and topics it is about."]
    details: Annotated[dict[str, Any], "Its fact, validity, importance, confidence, distilling run and machine."]
    conversation: Annotated[list[Listed], "The memory, and up to three before and after it."]
    neighbours: Annotated[list[Neighbour], "The 20 memories linked to it last, then similar ones."]
    memql: Annotated[str, "The statement that reads the memory."]
    wordings: Annotated[list[Wording], "The last 20 texts that were merged into it or repeated it."] = []
    location: Located = None


@operation()
def inspect(call: Call, id: _Id) -> Inspected:
    """Read one memory of any space or status, with its conversation and neighbours."""
    rows = call.rows(_ONE, id=id)
    if not rows:
        raise no_memory(call, id)
    text, session, title, about, details, *own = rows[0]
    memory = listed(call, own)
    if session is None and memory.heading and details["sources"]:
        around = call.rows(_BESIDE, id=id)
    else:
        around = [*reversed(call.rows(_EARLIER, id=id)), own, *call.rows(_LATER, id=id)]
    conversation = [listed(call, row) for row in around]
    neighbours = [
        Neighbour(listed(call, row), relation, incoming) for relation, incoming, *row in call.rows(_LINKED, id=id)
    ]
    known = {id, *(neighbour.memory.id for neighbour in neighbours)}
    from ..correcting.corrector import Corrector, slot_of  # loads NumPy

    repeated = {correction.changed.id for correction in Corrector(call).check(id, text).corrections} - known
    neighbours += [Neighbour(listed(call, row), "repeats") for row in call.rows(_SIMILAR, ids=sorted(repeated))]
    known |= repeated
    similar = [other.id for other in similar_to(call, text, memory.space, 5, None) if other.id not in known]
    neighbours += [Neighbour(listed(call, row)) for row in call.rows(_SIMILAR, ids=similar)]
    memql = with_values(call, _ONE, {"id": id})
    wordings = wordings_of(call, id)[-_AROUND_MAX:]
    location = location_at(call.context.view, slot_of(call.context.view, id), session)
    return Inspected(memory, text, session, title, about, details, conversation, neighbours, memql, wordings, location)


class Attribution(Struct):
    """A row of ``authors``."""

    id: Annotated[str, "The memory's id."]
    speaker: Annotated[str | None, "Who said it."]
    source: Annotated[str | None, "The origin: how it came to be known."]
    author: AuthorName = None
    first_speaker: FirstSpeaker = None


@operation(is_internal=True)
def authors(call: Call, ids: Annotated[list[str], "The ids of some memories."]) -> list[Attribution]:
    """Tell whose words some memories have, as the results of other operations do."""
    rows: list[Any] = call.rows(_VOICES, ids=ids)
    return [Attribution(*row) for row in rows]


class Revision(OperationResult, Struct):
    """One transaction's change to a memory."""

    change: Annotated[str, "created, changed, or kept for the start of the retained history."]
    transaction: Annotated[int | None, "The number for `undo`."]
    at: Annotated[DateTime | None, "When it was made."]
    client: Annotated[str | None, "Who made it."]
    tool: Annotated[str | None, "The operation."]
    reason: Annotated[str | None, "Why it was made."]
    before: Annotated[dict[str, Any], "The old values of the changed properties."]
    after: Annotated[dict[str, Any], "Their new values."]


class History(OperationResult, Struct):
    """The result of ``history``."""

    revisions: Annotated[list[Revision], "The changes, newest first. Long texts are cut to the part that changed."]
    total: Annotated[int, "Number of all revisions."]
    memql: Annotated[str, "The statement that reads the history."]


@operation()
def history(call: Call, id: _Id, *, limit: Limit = 20) -> History:
    """List how a memory changed, by whom, when and why."""
    rows = call.rows(_HISTORY, id=id)
    if not rows:
        raise no_memory(call, id)
    revisions: list[Revision] = []
    earlier_type = earlier_status = None
    for change, transaction, at, client, tool, reason, old, new, labels, state in rows:
        before, after = ({k: v for k, v in one.items() if k not in _HIDDEN} for one in (old, new))
        status = state and ("hidden" if state["hidden"] else state["status"])
        if status != earlier_status and "hidden" in (status, earlier_status):
            after["status"] = status
            if earlier_status:
                before["status"] = earlier_status
        earlier_status = status
        type = next((label.lower() for label in labels if label != "Memory"), None)
        if type != earlier_type:
            before["type"], after["type"], earlier_type = earlier_type, type, type
        if tool == TOOL and _is_upgrade(call, transaction):
            continue
        if before or after or "version" in new:  # a change of topics shows only in the version
            revisions.append(Revision(change, transaction, at, client, tool, reason, before, after))
    newest = revisions[::-1][:limit]
    for revision in newest:
        _cut_texts([values for values in (revision.before, revision.after) if isinstance(values.get("content"), str)])
    return History(newest, len(revisions), with_values(call, _HISTORY, {"id": id}))


def _is_upgrade(call: Call, transaction: int) -> bool:
    """Look at the commit itself, since any caller can name a tool."""
    log = call.state.engine.storage.history
    commit = log.commit_at(log.position_of_transaction(transaction))
    return commit is not None and is_upgrade(commit.changeset)


def _shared_start(one: str, other: str) -> int:
    """Return the length of the longest common prefix."""
    return bisect_left(range(len(one)), True, key=lambda last: not other.startswith(one[: last + 1]))


def _cut_texts(versions: list[dict[str, Any]]) -> None:
    """Shorten each ``content`` to the part in which they differ, with some text around it."""
    texts: list[str] = [values["content"] for values in versions]
    start = same_end = 0
    if len(texts) == 2:
        same_start = _shared_start(*texts)
        same_end = _shared_start(*(text[same_start:][::-1] for text in texts))
        start = max(0, same_start - EXCERPT)
    for values, text in zip(versions, texts, strict=True):
        end = min(len(text) - same_end + EXCERPT, start + _CHANGE_MAX)
        values["content"] = "…" * (start > 0) + text[start:end] + "…" * (end < len(text))
