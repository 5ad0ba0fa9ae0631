"""``recall``, ``similar`` and ``context``: find what is remembered."""

from __future__ import annotations

from typing import Annotated, Unpack

from ..call import Call
from ..context import Context, context_of
from ..finding import Found, find
from ..operation import Limit, Range, Skip, operation
from ..selection import Selection
from ..similar import Similar, similar_to

_Question = Annotated[str, "What you want to know, in plain words, as you would ask a person."]
_Fit = Annotated[float, "Answer nothing where `fit` is below this; 0 answers the best there is.", Range(0, 1)]


@operation()
def recall(
    call: Call,
    question: _Question,
    *,
    limit: Limit = 10,
    skip: Skip = 0,
    min_fit: _Fit = 0.0,
    **selection: Unpack[Selection],
) -> list[Found]:
    """Find the memories that bear most on a question, best first.

    `fit` tells whether the store knows anything about it: where it is low, the answer is "nothing known". Whether a
    known topic lacks just the detail that was asked for, you have to judge.
    """
    return find(call, question, limit, selection, fit_min=min_fit, skip=skip)


@operation()
def similar(
    call: Call,
    to: Annotated[str, "A text, or the id of a memory."],
    *,
    limit: Limit = 10,
    space: Annotated[str | None, "The part of the store to look at; what belongs to none, if left out."] = None,
) -> list[Similar]:
    """Find the memories that say nearly the same as a text or a memory, the most similar first."""
    known = call.rows("MATCH (m:Memory {id: $id}) RETURN m.content, m.space", id=to)
    text, own = known[0] if known else (to, space)
    found = similar_to(call, text, own if space is None else space, limit + 1)
    return [memory for memory in found if memory.id != to][:limit]


@operation()
def context(
    call: Call,
    task: Annotated[str, "What you are about to do or answer."],
    *,
    words: Annotated[int, "How long the text may be.", Range(0)] = 500,
    min_fit: _Fit = 0.3,
    **selection: Unpack[Selection],
) -> Context:
    """Put together what matters for a task, as a text within a budget of words; empty where nothing is known."""
    return context_of(call, task, words, min_fit, selection)
