"""``recall``, ``similar`` and ``context``: search memories."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Unpack

from memoradb.core.errors import ArgumentError

from ..call import Call
from ..graph.projects import Current, present_names
from ..graph.spaces import Further, Searched, searched
from ..ids import time_of_id
from ..model.lists import has_lists
from ..model.visibility import IS_ADMITTED
from ..operation import Limit, Range, Skip, operation
from ..outputs import Context, Found, Quote
from ..ranking.hits import find
from ..ranking.stages import recall_stages
from ..response import Given, Response, give
from ..search.opening import is_memory, opened
from ..search.similar import Similar, similar_to
from ..selection import Selection, spaces_of

_Question = Annotated[str | None, "What you want to know, in plain words. Omit it to list memories, stored ones first."]
_Branch = Annotated[
    str | None, "The git branch being worked on. Imported commits count as current only if in effect on it."
]
_Fit = Annotated[float, "Return no matches if `fit` is below this; 0 always returns the best ones.", Range(0, 1)]


@operation(stages=recall_stages)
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
    if call.is_by_model and question is not None:
        from ..ranking.listing import listed_types  # loads NumPy

        words = question.strip()
        if time_of_id(words) and is_memory(call, words):
            id = id or words
        elif not words or (types := listed_types(words)) == []:
            question = None
        elif types and find(call, None, 1, {**selection, "types": selection.get("types") or types}).result:
            question, selection["types"] = None, selection.get("types") or types
    missing = 0
    if id:
        names_spaces = selection.get("space") is not None or selection.get("spaces") is not None
        found = opened(call, id, spaces_of(call, selection) if names_spaces else None)[skip:]
        given = _given(call, found, None, {})
    else:
        chosen = {**selection, "current_project": current_project, "current_session": current_session}
        chosen["other_words"] = other_words
        extend = None
        if call.is_by_model:
            from ..threads.later_words import with_later_words  # loads NumPy

            extend = with_later_words
        page = find(call, question, limit, chosen, fit_min=min_fit, skip=skip, as_turns=True, extend=extend)
        found = page.result
        missing = page.missing
        given = _given(call, found, question, selection, has_sections=question is not None)
    if branch:
        from ..search.branches import Branch  # loads NumPy

        found = Branch(call, current_project, branch).marked(found)
    if call.is_by_model and found:
        from ..reminding.changes import note_recalled  # loads NumPy

        ids = [id for id, _ in given.texts]
        note_recalled(call, ids, current_session, spaces_of(call, selection), current_project or ())
    return Response(found, given, missing)


def _given(
    call: Call, found: list[Found], question: str | None, selection: Mapping[str, Any], *, has_sections: bool = True
) -> Given:
    """Add the sections of notes to the results, and record all that they quote as given."""
    quotes: list[Found | Quote] = []
    for memory in found:
        quotes += filter(None, (memory.in_reply_to, memory.reply, memory.follow_up))
    if has_sections and any(memory.heading for memory in found):
        from ..packing.sections import with_sections  # loads NumPy

        quotes += with_sections(call, found, question, selection)
    if has_lists(call.context.view):
        from ..packing.sections import with_lists  # loads NumPy

        quotes += with_lists(call, found, is_opened=has_sections and question is None)
    ids = {memory.id for memory in found}
    return Given.of([*found, *{quote.id: quote for quote in quotes if quote.id not in ids}.values()])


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
    words: Annotated[int, "Maximum length of the text in words.", Range(0)] = 500,
    min_fit: Annotated[
        float | None, "Give no matches below this `fit`: 0.25, unless the task names a speaker.", Range(0, 1)
    ] = None,
    current_project: Current = None,
    branch: _Branch = None,
    recent: Annotated[bool, "Fill unused room with the newest turns that `add` stored in one space."] = False,
    **selection: Unpack[Selection],
) -> Response[Context]:
    """Assemble the memories relevant to a task into one text within a word budget; empty if nothing is known."""
    from ..recipes.context import context_of  # loads NumPy

    placed = {**selection, "current_project": current_project, "branch": branch}
    return context_of(call, task, words, min_fit, placed, recent=recent)
