"""Fill a budget: first the best matches, then the user's later words on them, and then the rest.

A *part* is some lines that are given together or not at all, such as a reply and the start of its answer.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import zip_longest
from typing import Final, TypeVar

from msgspec.structs import replace

from ..call import Call
from ..model.conversation import Part
from ..model.typed import is_typed
from ..provenance.derivation import read, slots_of
from ..recall.messages import Messages
from ..threads.excerpts import around, shortened
from .hits import Found
from .lines import CUT, Line

LINE_BYTES_MAX: Final = 1_150
"""The length up to which a record comes whole although only a passage matched. The hook cuts a longer line."""
PARTIAL: Final = "partial"

_Item = TypeVar("_Item")


def lines_of(call: Call, memories: Sequence[Found]) -> list[Line]:
    """Return a line for each memory. A passage of a message is marked as cut, and one of a record as partial too."""
    slots = slots_of(call, (memory.id for memory in memories))
    messages = Messages(call, call.context.view, slots)
    texts = ((id, str(content)) for _, id, content in read(call, slots, "id", "content"))
    flags = zip(messages.are().tolist(), messages.are(Part.PROMPT).tolist(), strict=True)
    known = {id: (text, *own) for (id, text), own in zip(texts, flags, strict=True)}
    lines: list[Line] = []
    for memory in memories:
        whole, is_message, is_prompt = known.get(memory.id, (memory.content, False, False))
        marks = ("perhaps pasted",) if is_prompt and not is_typed(memory.content, whole) else ()
        if not memory.passage or (not is_message and len(whole.encode()) <= LINE_BYTES_MAX):
            lines.append(Line(memory, whole if memory.passage else memory.content, marks))
            continue
        start, stop = memory.passage
        before, after = (CUT if rest.strip() else "" for rest in (whole[:start], whole[stop:]))
        text = f"{before} {memory.content.strip()} {after}".strip()
        lines.append(Line(memory, text, marks if is_message else (PARTIAL,)))
    return lines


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
