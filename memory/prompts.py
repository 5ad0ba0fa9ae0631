"""The prompts that hooks pass on: what to search for, and whether one was answered already."""

from __future__ import annotations

import re
import threading
from typing import Final

READ_MAX: Final = 20_000
"""Characters read of a prompt."""
SEARCHED_MAX: Final = 600
"""Characters of prose that are searched for."""
REPEAT_NS: Final = 10 * 10**9
"""Nanoseconds within which the same text in the same session is the same prompt."""
ANSWERED_MAX: Final = 1_000
"""Number of answered prompts that are kept."""

_FENCED: Final = re.compile(r"```.*?(?:```|\Z)", re.DOTALL)
_CODE: Final = re.compile(
    r"""^(?:\t|\ {4}|\$\ |>>>|//|\#include|Traceback|\ *File\ "|\w*(?:Error|Exception):|SELECT\ |\[?[\d-]{10}[T\ ]\d\d:)
    | ^(?:from\ \S+\ )?import\ \S+(?:$|,|\ as\ |\ from\ ) | ^(?:def|class)\ .*:$ | [{};]$
    | ^\ *(?:\w+\ )?[\w.\[\]]+\ [-+:]?=\  | ^\ *[\w.]+\(.*\)$ | ^\ *"[^"]*":""",
    re.VERBOSE,
)


def searches(prompt: str) -> list[str]:
    r"""Return a prompt's prose without pasted code and logs, and then its last question alone.

    >>> searches("It rains.\nx = tea(1)\nWhere is Ada?")
    ['It rains.\nWhere is Ada?', 'Where is Ada?']
    """
    lines = map(str.rstrip, _ends(_FENCED.sub("\n", prompt), READ_MAX).strip().splitlines())
    prose = _ends("\n".join(line for line in lines if line and not _CODE.search(line)), SEARCHED_MAX)
    questions = [sentence for sentence in re.split(r"(?<=[.!?])\s+|\n", prose) if sentence.endswith("?")]
    return list(dict.fromkeys([prose, *questions[-1:]]))


def _ends(text: str, length: int) -> str:
    """Cut the middle out of a long text. People write before or after what they paste."""
    return text if len(text) <= length else f"{text[: length // 2]}\n{text[-length // 2 :]}"


class Answered:
    """The latest prompts. Some clients run other clients' hooks as well as their own, so one can arrive twice."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._prompts: dict[int, tuple[str | None, int]] = {}

    def add(self, key: int, turn: str | None, now_ns: int) -> bool:
        """Record a prompt and return whether it is new: by its turn if the client names turns, or else by time."""
        with self._lock:
            if known := self._prompts.get(key):
                if turn == known[0] if turn and known[0] else abs(now_ns - known[1]) < REPEAT_NS:
                    return False
            self._prompts[key] = turn, now_ns
            if len(self._prompts) > ANSWERED_MAX:
                del self._prompts[next(iter(self._prompts))]
            return True
