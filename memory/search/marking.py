"""Attach corrections and stale marks to the results of any operation. A text gets them from ``packing.footer``."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from msgspec import Struct
from msgspec.structs import asdict, force_setattr

from ..call import Call
from ..correcting.corrector import NOW_TRUE, Correction, Corrector, slot_of
from ..model.changed import may_need_corrections
from ..outputs import Found, LaterQuote, Quote, SectionItem
from ..provenance.stale_index import StaleIndex
from ..writing.footnotes import STALE, changed_text, line_of, with_corrections

LEFT_OUT: Final = "[left out: it has text that was taken back]"
_TURN: Final = ("in_reply_to", "reply", "follow_up")


def correct_results(
    call: Call, results: Sequence[Any], *, question: str | None, metadata: Mapping[str, Any] | None
) -> list[tuple[str, str]]:
    """Attach corrections to each memory in the results of any operation.

    They go into ``repeats``, ``successor`` and ``outdated_by``. Without a ``successor``, a model gets them in the text.

    Returns:
        The id and text of each ``successor``.
    """
    if results and type(results[0]) is Found:  # a recall need not search its results
        quoting = results
    else:
        quoting = [result for result in _find_quoting(results) if call.is_by_model or hasattr(result, "repeats")]
    if not quoting or not may_need_corrections(call):
        return []
    corrector = Corrector.shared(call, question, metadata)
    successors: list[tuple[str, str]] = []
    for result in quoting:
        field = _find_text_field(result)
        text = getattr(result, field)
        checked = corrector.check(result.id, text)
        if checked.repeated and hasattr(result, "repeats"):
            result.repeats = checked.repeated[0].changed.id
        if call.is_by_model and checked.is_denied:
            force_setattr(result, field, LEFT_OUT)
        elif isinstance(result, Found):
            _set_successor(corrector, result, is_person=call.is_by_window)
            if result.successor:
                successors.append((result.successor.id, result.successor.content))
        elif call.is_by_model:
            force_setattr(result, field, with_corrections(result.id, text, checked.corrections))
    return successors


def mark_stale(call: Call, results: Sequence[Any], metadata: Mapping[str, Any] | None) -> list[tuple[str, str]]:
    """Set ``stale`` of each stale memory in the results of any operation. Without it, a model gets it in the text.

    Returns:
        The id and text of each changed source that a mark quotes.
    """
    index = StaleIndex(call)
    view = call.unguarded.context.view
    memories = list(_find_quoting(results))
    for found in [memory for memory in memories if isinstance(memory, Found)]:
        memories += _find_quoting([found.section, found.later_words, *(getattr(found, name) for name in _TURN)])
    if not (stale := [memory for memory in memories if slot_of(view, memory.id) in index]):
        return []
    corrector = Corrector(call, metadata=metadata)
    sources: list[tuple[str, str]] = []
    for memory in stale:
        if getattr(memory, "stale", None) or hasattr(memory, "because"):  # `why` and `stale` say it themselves
            continue
        evidence = corrector.changed_evidence(memory.id) or []
        mark = with_corrections(memory.id, STALE, evidence)
        if hasattr(memory, "stale"):
            memory.stale = mark
        elif call.is_by_model:
            field = _find_text_field(memory)
            force_setattr(memory, field, f"{getattr(memory, field)}\n{mark}")
        else:
            continue
        sources += [(source.id, source.text) for source in evidence]
    return sources


def _set_successor(corrector: Corrector, memory: Found, *, is_person: bool) -> None:
    """Put the corrections of a result, and of all that it quotes, into its ``successor``."""
    quotes: list[Found | Quote | LaterQuote | SectionItem] = [memory]
    for name in _TURN:
        if quote := getattr(memory, name):
            quotes.append(quote)
            if not is_person and corrector.stays_out(quote.id, quote.content):
                setattr(memory, name, None)
    if later_words := memory.later_words:
        memory.later_words = [quote for quote in later_words if not corrector.stays_out(quote.id, quote.content)]
        quotes += memory.later_words
    if section := memory.section:
        section.items = [item for item in section.items if not corrector.check(item.id, item.content).is_denied]
        quotes += section.items
    found: dict[str, Correction] = {}
    for quote in quotes:
        for correction in corrector.check(quote.id, quote.content).corrections:
            found.setdefault(correction.id, correction)
            if isinstance(quote, SectionItem):
                quote.outdated_by = quote.outdated_by or correction.id
    memory.corrected = corrector.corrected_on(memory.id) or None
    if found:
        first, *further = found.values()
        memory.corrected = memory.corrected or first.day or None
        text = changed_text(first) if first.verdict == NOW_TRUE and not first.is_stale else line_of(first, memory.id)
        memory.successor = Quote(first.id, with_corrections(memory.id, text, further))


def _find_quoting(results: Any) -> Iterator[Any]:
    """Yield the results, at any depth, that have an id and a text. A ``Found`` stands for all that it quotes."""
    for result in results:
        if isinstance(result, list):
            yield from _find_quoting(result)
        elif isinstance(result, Struct):
            if isinstance(getattr(result, "id", None), str) and _find_text_field(result):
                yield result
            if not hasattr(result, "repeats"):
                yield from _find_quoting(asdict(result).values())


def _find_text_field(result: Struct) -> str:
    for name in ("content", "text", "fact"):
        if isinstance(getattr(result, name, None), str):
            return name
    return ""
