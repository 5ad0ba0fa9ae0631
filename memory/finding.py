"""Run a recall query and fetch the properties of its hits."""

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
    """A recalled memory, represented by its best passage."""

    id: Annotated[str, "The memory's id."]
    content: Annotated[str, "The memory's text, or the matching passage of a long one."]
    score: Annotated[float, "Relevance; comparable only among the results of one question."]
    fit: Annotated[float, "How well the store covers the question, 0 to 1. Below 0.3, probably nothing is known."]
    why: Annotated[str, "Why the memory matched."]
    parts: Annotated[dict[str, float], "The components of the score."]
    type: Annotated[str, "The type of memory."]
    at: Annotated[DateTime | None, "When it was said."] = None
    speaker: Annotated[str | None, "Who said it."] = None
    session: Annotated[str | None, "The conversation it belongs to."] = None
    status: Annotated[str, "active, proposed or conflict if current; else ended, archived or retracted."] = "active"
    source: Annotated[str | None, "The source of the information."] = None
    trust: Annotated[int, "Reliability of the source, from 1 to 5."] = 3
    passage: Annotated[list[int], "Start and end offsets of `content`, if it is only part of the text."] = []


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
    """Return the selected memories most relevant to a question, best first; none if the fit is below ``fit_min``."""
    # Imported lazily: this loads NumPy, which code that only reads the declarations does not need.
    from .recall.ranking import recall

    check_period(selection)
    index = call.layer.indexes(call.context).of(call.context.view, selection.get("space"))
    filters = _filters(call, selection)
    if filters is None:
        return []
    recalled = recall(index, question, skip + count, filters, now=call.now, embed=_embed(call))
    return _shown(call, recalled, recalled.hits[skip:]) if recalled.fit >= fit_min else []


def pinned(call: Call, space: str | None) -> list[Found]:
    """Return the current pinned memories of a space."""
    nodes = [node for (node,) in call.rows(_PINNED, space=space, statuses=list(CURRENT))]
    from .recall.ranking import Hit, Recalled

    return _shown(call, Recalled(1.0, []), [Hit(node, slice(None), 0.0, {}, "pinned") for node in nodes])


def _filters(call: Call, selection: Mapping[str, Any]) -> Filters | None:
    """Convert a selection to index filters. Return None if it names an unknown session."""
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


def _embed(call: Call) -> Callable[[str], NDArray[Any] | None] | None:
    """Return a function that embeds a question, or None if no embedder is configured."""
    embedder = call.layer.embedder
    if embedder is None:
        return None

    def embed(text: str) -> NDArray[Any] | None:
        try:
            return embedder.embed_many([text])[0]
        except Exception:  # third-party code may raise anything; recall then ranks by words alone
            return None

    return embed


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
