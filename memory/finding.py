"""What a question finds, with all that is to be shown of it."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Annotated, Any, Final

import msgspec

from memoradb.core.temporal import DateTime

from .call import Call
from .schema import CURRENT
from .selection import check_period

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from .recall.filters import Filters
    from .recall.ranking import Hit, Recalled


class Found(msgspec.Struct):
    """A memory that a question finds, by its best passage."""

    id: Annotated[str, "Its id."]
    content: Annotated[str, "Its text or, of a long one, the passage that was found."]
    score: Annotated[float, "How much it bears on the question: compare it with the others, not with other questions."]
    fit: Annotated[float, "How much of the question the store knows of, 0 to 1: below 0.3 it is probably nothing."]
    why: Annotated[str, "Why it was found."]
    parts: Annotated[dict[str, float], "What makes up the score."]
    type: Annotated[str, "What kind of memory it is."]
    at: Annotated[DateTime | None, "When it was said."] = None
    speaker: Annotated[str | None, "Who said it."] = None
    session: Annotated[str | None, "The conversation that it belongs to."] = None
    status: Annotated[str, "Whether it still holds."] = "active"
    source: Annotated[str | None, "Where it comes from."] = None
    trust: Annotated[int, "How far it can be relied on, from 1 to 5."] = 3
    passage: Annotated[list[int], "Where a passage begins and ends in the memory's text, if it is not all of it."] = []


_SHOWN: Final = """\
MATCH (m:Memory) WHERE id(m) IN $nodes
RETURN id(m), m.id, m.content, [label IN labels(m) WHERE label <> 'Memory'], m.at, m.speaker,
  [(m)-[:IN_SESSION]->(s) | s.id], m.status, m.source, m.trust"""
_PINNED: Final = """\
MATCH (m:Memory) WHERE m.pinned AND m.status IN $statuses AND coalesce(m.space, '') = coalesce($space, '')
RETURN id(m)"""
_SESSION: Final = "MATCH (s:Session {id: $session}) RETURN id(s)"


def find(
    call: Call, question: str, count: int, selection: Mapping[str, Any], *, fit_min: float = 0.0, skip: int = 0
) -> list[Found]:
    """The memories of a selection that bear most on a question, best first; none where the store knows too little."""
    # Imported here: declarations are read where nothing is searched, and this brings NumPy.
    from .recall.ranking import recall

    check_period(selection)
    index = call.layer.indexes(call.context).of(call.context.view, selection.get("space"))
    filters = _filters(call, selection)
    if filters is None:
        return []
    recalled = recall(index, question, skip + count, filters, now=call.now, embed=_embed(call))
    return _shown(call, recalled, recalled.hits[skip:]) if recalled.fit >= fit_min else []


def pinned(call: Call, space: str | None) -> list[Found]:
    """What belongs into every context."""
    nodes = [node for (node,) in call.rows(_PINNED, space=space, statuses=list(CURRENT))]
    from .recall.ranking import Hit, Recalled

    return _shown(call, Recalled(1.0, []), [Hit(node, slice(None), 0.0, {}, "pinned") for node in nodes])


def _filters(call: Call, selection: Mapping[str, Any]) -> Filters | None:
    """A selection's conditions; None where it names a session that there is none of."""
    from .recall.filters import Filters

    session = selection.get("session")
    node = None
    if session is not None:
        found = call.rows(_SESSION, session=session)
        if not found:
            return None
        ((node,),) = found
    types = selection.get("types")
    return Filters(
        types=[type.capitalize() for type in types] if types else None,
        speaker=selection.get("speaker"),
        session=node,
        since=selection.get("since"),
        until=selection.get("until"),
        statuses=tuple(map(str, selection.get("statuses") or CURRENT)),
        importance_min=selection.get("importance"),
        confidence_min=selection.get("confidence"),
    )


def _embed(call: Call) -> Callable[[str], NDArray[Any]] | None:
    """What makes a question's vector, where somebody gave an embedder."""
    embedder = call.layer.embedder
    return None if embedder is None else lambda text: embedder.embed_many([text])[0]


def _shown(call: Call, recalled: Recalled, hits: list[Hit]) -> list[Found]:
    known = {row[0]: row[1:] for row in call.rows(_SHOWN, nodes=[hit.memory for hit in hits])} if hits else {}
    found: list[Found] = []
    for hit in hits:
        id, content, labels, at, speaker, sessions, status, source, trust = known[hit.memory]
        passage = content[hit.passage]
        found.append(
            Found(
                id=id,
                content=passage,
                score=round(hit.score, 3),
                fit=round(recalled.fit, 3),
                why=hit.why,
                parts={name: round(part, 3) for name, part in hit.parts.items()},
                type=labels[0].lower() if labels else "observation",
                at=at,
                speaker=speaker,
                session=sessions[0] if sessions else None,
                status=status or "active",
                source=source,
                trust=trust or 3,
                passage=[] if len(passage) == len(content) else [hit.passage.start, hit.passage.stop],
            )
        )
    return found
