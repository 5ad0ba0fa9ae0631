"""Make the lines of memories, and cut them to fit.

A *part* is some lines that are given together or not at all, such as a reply and the start of its answer.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import zip_longest
from typing import Final, TypeVar

from msgspec.structs import replace

from memoradb.storage.view import Element

from ..call import Call
from ..model.conversation import Part
from ..model.typed import is_typed, without_context
from ..provenance.derivation import read, slots_of
from ..ranking.hits import Found
from ..selecting.messages import Messages
from ..writing.excerpts import around, shortened
from ..writing.lines import CUT, PARTIAL, Line, Place

LINE_BYTES_MAX: Final = 1_150
"""The length up to which a record comes whole although only a passage matched. The hook cuts a longer line."""

_Item = TypeVar("_Item")


def lines_of(call: Call, memories: Sequence[Found], whole_bytes_max: int = LINE_BYTES_MAX) -> list[Line]:
    """Return a line for each memory. A record comes whole up to ``whole_bytes_max``, though only a passage matched."""
    if not memories:
        return []
    view = call.context.view
    slots = slots_of(call, (memory.id for memory in memories))
    messages = Messages(call, view, slots)
    are_messages, are_prompts, before = messages.are(), messages.are(Part.PROMPT), messages.before()
    rows = list(read(call, slots, "id", "content", "role"))
    numbers = {id: number for number, (_, id, _, _) in enumerate(rows)}
    lines: list[Line] = []
    for memory in memories:
        number = numbers[memory.id]
        slot, _, whole, role = rows[number]
        marks: list[str] = []
        own = without_context(whole) if are_prompts[number] else whole
        is_with_context = own not in ("", whole) and memory.content.strip() not in own
        if are_prompts[number] and not is_typed(own if is_with_context else memory.content, whole):
            marks.append("perhaps pasted")
        if role and (memory.speaker or "").casefold() == ("user" if role == "assistant" else "assistant"):
            marks.append(f"role={role}")  # the name would pass for the other role
        text, place = memory.content, None
        if are_messages[number]:
            follows = str(view.item(Element.NODE, before.item(number), "id")) if before[number] >= 0 else None
            text = shortened(own, len(memory.content)) if is_with_context else _marked_passage(memory, whole)
            place = Place(memory.at, slot, follows)
        elif memory.passage and len(whole.encode()) <= whole_bytes_max:
            text = whole
        elif memory.passage:
            text = _marked_passage(memory, whole)
            marks.append(PARTIAL)
        lines.append(Line(memory, text, tuple(marks), place=place))
    return lines


def _marked_passage(memory: Found, whole: str) -> str:
    if not memory.passage:
        return memory.content
    start, stop = memory.passage
    before, after = (CUT if rest.strip() else "" for rest in (whole[:start], whole[stop:]))
    return f"{before} {memory.content.strip()} {after}".strip()


def cut_to_fit(
    part: Sequence[Line], fits: Callable[[Sequence[Line]], bool], weight: Callable[[str], float] = lambda _: 0.0
) -> list[Line]:
    """Cut the texts of a part as little as ``fits`` needs. The first keeps the sentence with the greatest ``weight``.

    Return nothing if not even a few characters of each fit.
    """
    if fits(part):
        return list(part)

    def cut(length: int) -> list[Line]:
        first, *further = part
        texts = [around(first.text, length, weight), *(shortened(line.text, length) for line in further)]
        return [replace(line, text=text) for line, text in zip(part, texts, strict=True)]

    best: list[Line] = []
    fitting, too_long = 0, max(len(line.text) for line in part)
    while too_long - fitting > 1:
        length = (fitting + too_long) // 2
        if fits(lines := cut(length)):
            best, fitting = lines, length
        else:
            too_long = length
    return best


def in_turns(ranked: Iterable[Iterable[_Item]]) -> Iterator[_Item]:
    """Yield the first item of each of some lists, then the second of each, and so on."""
    for turn in zip_longest(*ranked):
        yield from (item for item in turn if item is not None)
