"""Find the part of a transcript that the user has taken back by going back to an earlier prompt.

Clients only append, so a rewind leaves the abandoned turns in the file:

===========  ==================================================================
Claude Code  the next prompt's ``parentUuid`` names an earlier record
Gemini CLI   ``{$rewindTo}`` names the first message that is removed
Codex        ``thread_rolled_back`` has the number of prompts that are removed
===========  ==================================================================

Links are not followed from record to record. Parallel calls, hooks and compaction branch the tree without any rewind,
and a damaged file may have a circle. Only the position of a prompt's parent in the file counts.
"""

from __future__ import annotations

from bisect import bisect_right
from typing import Any, NamedTuple

from memoradb.clients.reading.records import text_at, value_at


class Point(NamedTuple):
    """A message at which a rewind may cut the conversation."""

    record: int
    """The number of its record."""
    turn: int
    message: int
    """Its position in its turn."""
    is_typed: bool


class _Branch(NamedTuple):
    """What one rewind has taken back."""

    points: list[Point]
    end: int
    """The number of the record that rewinds."""


class Rewinds:
    """Takes the records in the order of the file."""

    def __init__(self) -> None:
        self.reaches_back = False
        """Whether a rewind names something before the first record, so that only the whole file tells what it took."""
        self._number = 0
        self._numbers: dict[str, int] = {}
        """For each id, the number of the record after which its children go on."""
        self._live: list[Point] = []
        self._branches: list[_Branch] = []
        self._is_shared = False
        """Whether the session runs in two terminals, whose turns alternate in the file."""
        self._root: Any = None
        """The latest record without a parent."""
        self._is_linked = False
        """Whether the latest record had a parent. Some writers give none to any."""

    def take(self, record: Any, is_prompt: bool) -> None:
        """Take the next record. ``is_prompt`` says that it begins a turn."""
        self._number += 1
        if record.get("isSidechain"):  # a subagent's records are a tree of their own
            return
        if "parentUuid" in record and text_at(record, "uuid"):
            self._take_linked(record, is_prompt)
        elif target := text_at(record, "$rewindTo"):
            self._go_back_before(target)
        elif value_at(record, "payload.type") == "thread_rolled_back":
            self._drop_prompts(value_at(record, "payload.num_turns"))
        elif id := text_at(record, "id"):
            self._numbers.setdefault(id, self._number)

    def add_point(self, turn: int, message: int, is_typed: bool) -> None:
        """Note that the latest record begins a turn, or has a prompt that was sent during one."""
        self._live.append(Point(self._number, turn, message, is_typed))

    def drop_message(self, turn: int, message: int) -> None:
        """Move the points of the current turn, which has lost the message at a position."""
        for place in reversed(range(len(self._live))):
            point = self._live[place]
            if point.turn != turn or point.message <= message:
                break
            self._live[place] = point._replace(message=point.message - 1)

    def abandoned(self) -> list[Point]:
        """Return the points from which on their turns were taken back."""
        return [point for branch in self._branches for point in branch.points]

    def _take_linked(self, record: Any, is_prompt: bool) -> None:
        id, parent = text_at(record, "uuid"), text_at(record, "parentUuid")
        is_copy = id in self._numbers  # resuming may write the history again
        if is_prompt and not is_copy and self._number > 1:
            self._follow(record, parent)
        # The client's additions may come between a rewind and its prompt.
        is_addition = (record.get("isMeta") and not is_prompt) or "attachment" in record
        is_said = value_at(record, "attachment.type") == "queued_command"
        stands_for_parent = is_addition and not is_said
        self.reaches_back |= bool(stands_for_parent and parent and parent not in self._numbers)
        self._numbers[id] = self._numbers.get(parent, self._number) if stands_for_parent else self._number
        self._is_linked = bool(parent)
        if not parent:
            self._root = record

    def _follow(self, prompt: Any, parent: str) -> None:
        if parent in self._numbers:
            self._go_back_to(self._numbers[parent])
        elif parent or (self._is_linked and self._root is None):
            self.reaches_back = True
        elif self._is_linked and _is_first_prompt(self._root, prompt):
            self._go_back_before(text_at(self._root, "uuid"))

    def _go_back_before(self, id: str) -> None:
        if id in self._numbers:
            self._go_back_to(self._numbers[id] - 1)
        else:
            self.reaches_back = True

    def _go_back_to(self, number: int) -> None:
        if self._is_shared:
            return
        # No client offers a prompt that was taken back. So if its branch goes on, it was never left.
        if self._branches and self._branches[-1].points[0].record <= number < self._branches[-1].end:
            self._branches.pop()
            self._is_shared = True
            return
        later = bisect_right(self._live, number, key=lambda point: point.record)
        # A parent that skips only notices is no rewind: the user goes back to something that they typed.
        first = next((place for place in range(later, len(self._live)) if self._live[place].is_typed), None)
        if first is not None:
            self._cut(first)

    def _drop_prompts(self, count: object) -> None:
        if not isinstance(count, int) or count < 1:
            return
        place = len(self._live)
        while place and count:
            place -= 1
            count -= self._live[place].is_typed
        self.reaches_back |= count > 0
        if self._live:
            self._cut(place)

    def _cut(self, place: int) -> None:
        self._branches.append(_Branch(self._live[place:], self._number))
        del self._live[place:]


def _is_first_prompt(root: Any, prompt: Any) -> bool:
    """Return whether a prompt without a parent replaces a root. A compaction and another session have one too."""
    is_prompt = root.get("type") == "user" and not root.get("isCompactSummary")
    return is_prompt and root.get("sessionId") == prompt.get("sessionId")
