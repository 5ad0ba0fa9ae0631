"""``recall``, ``similar`` and ``context``: search memories."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Unpack

from msgspec.structs import replace

from memoradb.core.errors import ArgumentError
from memoradb.core.lazy_modules import LazyModule

from ..call import Call
from ..graph.projects import Current, present_names
from ..graph.spaces import Further, Searched, searched
from ..ids import time_of_id
from ..model.visibility import IS_ADMITTED
from ..operation import Limit, Range, Skip, operation
from ..outputs import Context, Found
from ..ranking.profiling import recall_stages
from ..response import Response, give
from ..search.similar import Similar, similar_to
from ..selecting.request import ContextRequest, SearchRequest
from ..selection import Selection, read_criteria

if TYPE_CHECKING:
    from ..search import opening, recalling
else:  # these load NumPy, which code that only reads the declarations does not need
    opening = LazyModule("memoradb.memory.search.opening")
    recalling = LazyModule("memoradb.memory.search.recalling")

_Question = Annotated[str | None, "What you want to know, in plain words. Omit it to list memories, stored ones first."]
_Branch = Annotated[
    str | None, "The git branch being worked on. Imported commits count as current only if in effect on it."
]
_Fit = Annotated[float, "Return no matches if `fit` is below this; 0 always returns the best ones.", Range(0, 1)]


@operation(stages=recall_stages, is_fresh=True)
def recall(
    call: Call,
    question: _Question = None,
    *,
    id: Annotated[str | None, "Instead of searching, read this memory whole, and then the messages around it."] = None,
    other_words: Annotated[
        str | list[str] | None, "About six further words that the answer might contain. They never lower `fit`."
    ] = None,
    limit: Limit = 10,
    skip: Skip = 0,
    min_fit: _Fit = 0.0,
    current_project: Current = None,
    current_session: Annotated[str | None, "The client's id of the asking session, which is left out."] = None,
    branch: _Branch = None,
    databases: Annotated[list[str] | None, "On a server with several databases: search these, and merge."] = None,
    **selection: Unpack[Selection],
) -> Response[list[Found]]:
    """Find the memories most relevant to a question, best first.

    A low `fit` means that the store knows nothing about the question. A high `fit` means that the topic is known; check
    whether the results contain the specific detail you need.
    """
    if databases is not None:  # a server that has several never lets it get here
        raise ArgumentError(
            "`databases` needs a server with several databases, and does not work in a statement of your own.",
            hint="Use it with the method, route or command `recall`, on `memoradb serve --databases`.",
        )
    if call.is_by_model and question and not id:  # it often passes an id as the question
        words = question.strip()
        if time_of_id(words) and opening.is_memory(call, words):
            id = words
    if id:
        spaces = searched(call, selection.get("space"), selection.get("spaces"))
        names_spaces = selection.get("space") is not None or selection.get("spaces") is not None
        response = recalling.recall_by_id(call, id, spaces if names_spaces else None, skip)
    else:
        request = SearchRequest(
            question=question,
            criteria=read_criteria(call, selection),
            limit=limit,
            skip=skip,
            fit_min=min_fit,
            other_words=str(other_words or ""),
            current_project=current_project or (),
            current_session=current_session,
        )
        spaces = request.criteria.spaces
        response = recalling.recall_memories(call, request)
    if branch:
        from ..search.branches import Branch  # few searches need git

        response = replace(response, result=Branch(call, current_project, branch).marked(response.result))
    if call.is_by_model and response.result and response.given:
        from ..reminding.changes import note_recalled  # only a model has a session

        ids = [given_id for given_id, _ in response.given.texts]
        note_recalled(call, ids, current_session, spaces, current_project or ())
    return response


@operation()
def similar(
    call: Call,
    to: Annotated[str, "A text, or the id of a memory."],
    *,
    limit: Limit = 10,
    space: Searched = None,
    spaces: Further = None,
    current_project: Annotated[list[str] | str | None, "Leave out the memories of other projects than this."] = None,
) -> Response[list[Similar]]:
    """Find memories like a text or another memory, in wording or with a model in meaning, most similar first."""
    from ..correcting.corrector import Corrector  # loads NumPy

    known = call.rows(f"MATCH (m:Memory {{id: $id}}) WHERE {IS_ADMITTED} RETURN m.content, m.space", id=to)
    text, own = known[0] if known else (to, space)
    within = searched(call, str(own or "") if known and space is None and spaces is None else space, spaces)
    projects = present_names(call, current_project, within) if current_project else None
    found = similar_to(call, text, within, limit + 1, projects)
    found = [memory for memory in found if memory.id != to]
    if call.is_by_model:  # a person who removes a memory is shown what says the same
        stays_out = Corrector(call).stays_out
        found = [memory for memory in found if not stays_out(memory.id, memory.content)]
    return give(found[:limit])


@operation(stages=recall_stages)
def context(
    call: Call,
    task: Annotated[str, "What you are about to do or answer."],
    *,
    words: Annotated[int, "Maximum length of the text in words.", Range(0)] = 1_000,
    min_fit: Annotated[
        float | None,
        "Give no matches below this `fit`. If omitted, it is 0.25, and good matches by words or speaker also pass.",
        Range(0, 1),
    ] = None,
    current_project: Current = None,
    branch: _Branch = None,
    recent: Annotated[bool, "Fill unused room with the newest turns that `add` stored in one space."] = False,
    cite: Annotated[bool, "Mark each imported memory with its file, and its lines, page or message."] = False,
    **selection: Unpack[Selection],
) -> Response[Context]:
    """Assemble the memories relevant to a task into one text within a word budget; empty if nothing is known."""
    from ..recipes.context import context_of  # loads NumPy

    request = ContextRequest(
        task=task,
        criteria=read_criteria(call, selection),
        words_max=words,
        fit_min=min_fit,
        current_project=current_project or (),
        branch=branch,
        wants_newest=recent,
        cites=cite,
    )
    return context_of(call, request)
