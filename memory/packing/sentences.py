"""Leave out the sentences of a conversation that a model has had. Their lines stay, to show the order of the turns."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import groupby
from typing import Final

from msgspec.structs import replace

from ..memo import memoized
from ..model.typed import SENTENCE_END
from ..writing.lines import CUT, Line

QUOTED_BEFORE: Final = "quoted before"
PARTLY_QUOTED_BEFORE: Final = "partly quoted before"


def sentence_keys(line: Line) -> list[str]:
    """Return the keys under which the sentences of a message's line count as given."""
    return [_key(line, sentence) for sentence in _sentences(line.text) if sentence != CUT] if line.place else []


def without_repeats(part: Sequence[Line], was_given: Callable[[str], bool]) -> list[Line]:
    """Cut the given sentences out of some lines. A reply that says something new keeps the user's answer to it."""
    lines: list[Line] = []
    for line in part:
        is_answer = lines and lines[-1].text != CUT and (_role(lines[-1]), _role(line)) == ("assistant", "user")
        lines.append(line if is_answer or not any(map(was_given, sentence_keys(line))) else _rest(line, was_given))
    return lines


def _rest(line: Line, was_given: Callable[[str], bool]) -> Line:
    runs = groupby(_sentences(line.text), lambda sentence: sentence == CUT or was_given(_key(line, sentence)))
    text = " ".join(CUT if is_left_out else " ".join(run) for is_left_out, run in runs)
    return replace(line, text=text, marks=(*line.marks, QUOTED_BEFORE if text == CUT else PARTLY_QUOTED_BEFORE))


@memoized
def _sentences(text: str) -> list[str]:
    """Split a line's text into its sentences, and a ``CUT`` for each gap."""
    sentences: list[str] = []
    for passage in f" {text} ".split(f" {CUT} "):
        sentences += [*filter(None, map(str.strip, SENTENCE_END.split(passage))), CUT]
    return sentences[:-1]


def _key(line: Line, sentence: str) -> str:
    return f"{line.memory.id}\n{' '.join(sentence.split())}"


def _role(line: Line) -> str | None:
    return line.place.role if line.place else None
