"""Answer ``recall``: run its search, read the results, and add the sections and lists that they are part of."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ..call import Call
from ..model.lists import has_lists
from ..outputs import Found, Quote
from ..packing.sections import with_lists, with_sections
from ..ranking.hits import load_results
from ..ranking.listing import listed_types
from ..ranking.searching import Pipeline, Recalled, run_search
from ..response import Given, Response
from ..selecting.request import SearchRequest
from .opening import open_memory
from .pipelines import FOR_RECALL, SINGLE_MEMORIES

STANDARD_HITS: Final = 10
"""The best results, which tell on every page of a recall how good a missing match must be."""


def recall_memories(call: Call, request: SearchRequest) -> Response[list[Found]]:
    """Return one page of the results of a search, with the count of the good matches beyond it."""
    if call.is_by_model:
        request = _interpret_question(call, request)
    found, recalled = _read_page(call, request, FOR_RECALL)
    quoted: list[Found] = []
    if request.question is not None:
        quoted += with_sections(call, found, request.question, request.criteria)
    if has_lists(call.context.view):
        quoted += with_lists(call, found, is_opened=False)
    missing = _count_missing(recalled) if len(found) == request.limit else 0
    return Response(found, _record_given(found, quoted), missing)


def recall_by_id(call: Call, id: str, spaces: list[str] | None, skip: int) -> Response[list[Found]]:
    """Return a whole memory with its note or list, and then the messages around it; see ``opening``."""
    found = open_memory(call, id, spaces)[skip:]
    quoted = with_sections(call, found, question=None, criteria=None)
    if has_lists(call.context.view):
        quoted += with_lists(call, found, is_opened=True)
    return Response(found, _record_given(found, quoted), missing=0)


def find_memories(call: Call, request: SearchRequest) -> list[Found]:
    """Return the single memories that are most relevant to a question, without their turns and sections."""
    found, _ = _read_page(call, request, SINGLE_MEMORIES)
    return found


def _interpret_question(call: Call, request: SearchRequest) -> SearchRequest:
    """Turn a question that names no topic, such as "List all decisions", into a listing."""
    if request.question is None:
        return request
    words = request.question.strip()
    types = listed_types(words) if words else []
    if types is None:
        return request
    listing = request.as_listing(types)
    if types and not find_memories(call, SearchRequest(question=None, criteria=listing.criteria, limit=1)):
        return request  # no memory has such a type, but a text may have the word
    return listing


def _read_page(call: Call, request: SearchRequest, pipeline: Pipeline) -> tuple[list[Found], Recalled]:
    """Run a search, and read the results after ``skip``. There are none if the fit is too low."""
    lap = call.context.profile and call.context.profile.stopwatch()
    recalled = run_search(call, request, pipeline, lap)
    found: list[Found] = []
    if recalled.fit >= request.fit_min:
        found = load_results(call, recalled.fit, recalled.add_reasons(recalled.hits[request.skip :]))
    if lap:
        lap("ReadMemories", len(found))
    return found, recalled


def _count_missing(recalled: Recalled) -> int:
    """Count the good matches that neither this page nor an earlier one quotes."""
    if recalled.missing is None:
        return 0
    quoted_ids: set[str] = set()
    for hit in recalled.hits:
        quoted_ids |= {quote.id for quote in (hit.passage, hit.in_reply_to, hit.reply, hit.follow_up) if quote}
    return recalled.missing.count(quoted_ids, judged_by=STANDARD_HITS)


def _record_given(found: list[Found], in_sections: Sequence[Found]) -> Given:
    """Return the results, and then each other memory that they quote."""
    quotes: list[Found | Quote] = []
    for memory in found:
        quotes += filter(None, (memory.in_reply_to, memory.reply, memory.follow_up))
    quotes += in_sections
    result_ids = {memory.id for memory in found}
    others = {quote.id: quote for quote in quotes if quote.id not in result_ids}
    return Given.of([*found, *others.values()])
