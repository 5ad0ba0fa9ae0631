"""``summarise``: propose a summary that quotes the memories of a session or topic."""

from __future__ import annotations

from itertools import compress
from typing import Annotated, Any, Final

from memoradb.core.errors import ArgumentError
from memoradb.core.values import Element

from ..call import Call
from ..editing.forgetting import forget_all
from ..graph.names import named_nodes
from ..graph.spaces import written
from ..inputs import Item
from ..local_time import local
from ..model.access import Audience
from ..model.conversation import speaker_for
from ..model.status import has_status, status_then
from ..model.visibility import IS_ADMITTED
from ..operation import Range, Written, operation
from ..schema import CURRENT, IS_MEMORY, level_of
from ..storing.items import store_items
from ..text.normalising import fold
from .curate import Reason

SOURCES_MAX: Final = 1_000
"""The newest memories that are considered."""
TEXT_MAX: Final = 500_000
"""Their characters in total. A memory that does not fit after the newer ones is left out."""

_SESSION: Final = "MATCH (n:Session {id: $name})<-[:IN_SESSION]-(m:Memory)"
_TOPIC: Final = "UNWIND $nodes AS node MATCH (n) WHERE id(n) = node\nMATCH (n)<-[:ABOUT]-(m:Memory)"
_SOURCES: Final = f"""\
  AND NOT m:Summary AND {IS_MEMORY} AND m.at IS NOT NULL AND coalesce(m.space, '') = coalesce($space, '')
WITH m, min(coalesce(n.title, n.name, n.id)) AS title ORDER BY m.at DESC, m.id DESC LIMIT {SOURCES_MAX}
RETURN m {{.id, .at, .speaker, .importance, .project, title, node: id(m)}}"""
_EARLIER: Final = f"""\
MATCH (m:Memory {{key: $key}}) WHERE coalesce(m.space, '') = coalesce($space, '')
  AND (m.status IN {[*CURRENT, "pending"]} OR m.status = 'archived' AND {IS_ADMITTED})
RETURN m.id, m.status, m.valid_to, m.content, coalesce(m.extract, m.content) = $content"""


class Summarised(Written):
    """The result of ``summarise``."""

    id: Annotated[str, "The summary's id."]
    status: Annotated[str, "pending (waits in `review`), unchanged (already approved) or rejected (retracted before)."]
    content: Annotated[str, "Its text."]
    sources: Annotated[list[str], "Ids of the memories that it quotes."]


@operation(writes=True, rearranges=True)
def summarise(
    call: Call,
    *,
    session: Annotated[str | None, "The session to summarise."] = None,
    topic: Annotated[str | None, "The topic, person or thing to summarise."] = None,
    space: Annotated[str | None, "The space of the memories and of the summary."] = None,
    sentences: Annotated[int, "Maximum number of quotations.", Range(1, 50)] = 5,
    reason: Reason = None,
) -> Summarised:
    """Propose a summary of a session or topic, made of dated quotations from its active memories.

    It is recalled once a person keeps it, and until a quoted memory changes. The memories stay as they are.
    If a language model is chosen, it rewrites the proposal in the background.
    """
    from ..provenance.derivation import slots_of  # loads NumPy
    from ..provenance.staleness import is_stale

    if bool(session) == bool(topic):
        raise ArgumentError("`memory.summarise` needs either a `session` or a `topic`.")
    space = written(call, space)
    quoted = _quotations(call.guarded, session, topic, space, sentences)
    (first, _), (last, _) = quoted[0], quoted[-1]
    lines = [f"Summary of {last['title']}, {' to '.join(dict.fromkeys((first['day'], last['day'])))}"]
    lines += [f"{one['day']} {one['speaker'] or ''}".strip() + f": {sentence}" for one, sentence in quoted]
    content, sources = "\n".join(lines), list(dict.fromkeys(one["id"] for one, _ in quoted))
    key = f"summary:topic:{fold(last['title'])}" if topic else f"summary:session:{session}"
    earlier: list[str] = []
    for id, status, valid_to, text, is_same in call.rows(_EARLIER, key=key, space=space, content=content):
        is_in_use = status_then(status, valid_to, call.context.now_ns) in (*CURRENT, "pending")
        if is_same and is_in_use and not is_stale(call, slots_of(call, [id]).item(0)):
            return Summarised(id, "pending" if status == "pending" else "unchanged", str(text), sources)
        if status == "pending":
            forget_all(call, [id], "archived")
        else:
            earlier.append(id)
    item = Item(content=content, type="summary", source="computed", trust=5, key=key, space=space, at=last["at"])
    # A summary that quotes several projects is offered in none of them.
    item["project"] = " + ".join(sorted({str(one["project"]) for one, _ in quoted if one["project"]})) or None
    item["based_on"], item["supersedes"] = sources, earlier
    (stored,) = store_items(call, [item], with_similar=False, withhold=True)
    return Summarised(stored.id, stored.status, content, sources)


def _quotations(
    call: Call, session: str | None, topic: str | None, space: str | None, count: int
) -> list[tuple[dict[str, Any], str]]:
    """Return the chosen sentences, oldest first, each after the properties of its memory."""
    import numpy as np

    from ..search.key_sentences import extract  # loads NumPy
    from ..selecting.gate import Gate

    match, nodes = (_TOPIC, named_nodes(call, topic, [space or ""])) if topic else (_SESSION, [])
    view, memories, room = call.context.view, list[Any](), TEXT_MAX
    statement = f"{match}\nWHERE {has_status(call, ['active'])}\n{_SOURCES}"
    rows: list[Any] = call.rows(statement, name=session, nodes=nodes, space=space)
    slots = view.slots_of_ids(Element.NODE, np.array([one["node"] for (one,) in rows], np.int64))
    admitted = Gate(call, Audience.DERIVED).admits(slots)
    for (one,), slot in compress(zip(rows, slots.tolist(), strict=True), admitted):
        if isinstance(one["speaker"], str):
            one["speaker"] = speaker_for(one["speaker"], call.authors.of_one(view, slot))
        text = str(view.item(Element.NODE, slot, "content"))
        if len(text) <= room:
            memories.insert(0, one | {"text": text, "day": str(local(one["at"], call.zone)).partition("T")[0]})
            room -= len(text)
    chosen = extract(call, space, [(one["text"], level_of(one["importance"])) for one in memories], count)
    if not chosen:
        raise ArgumentError(
            f"`{session or topic}` has no active memory to quote.", hint="If it is in a space, give `space`."
        )
    return [(memories[place], sentence) for place, sentence in chosen]
