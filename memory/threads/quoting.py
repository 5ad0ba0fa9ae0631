"""Choose what is quoted of a thread, and format it as a dated record.

::

    - 2026-03-01, branch "main", about "The export rounds wrongly." [0abc trust=4]
      | user: "No. The ledger rounds half down."
      | assistant: "Changed to half down. (changed: export.py)"

Nothing of a reply is quoted without the user's next words, unless those are routine.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from itertools import pairwise
from typing import Final, NamedTuple

from ..model.typed import PASTED
from ..search.hits import Found
from ..search.lines import Quotation, quoted
from ..text.secrets import without_secrets
from .excerpts import PASSAGE_CHARACTERS, asks, last_words, passages, shortened, statements, title
from .matching import Matcher, is_informative
from .reading import Turn, messages_of

TOPIC_CHARACTERS: Final = 160
"""The length up to which a thread's first prompt is its topic. A longer one is cut to half of that."""
SHORT_ANSWER: Final = 80
"""The length below which the user's words need the question that they answer."""
ENDING_CHARACTERS: Final = 800
"""The length up to which the last reply is quoted whole."""
FILES_MAX: Final = 4
NAME_BONUS, NAMES_MAX = 0.25, 4
"""What a passage gains, as a share of its match, for each of a few new names of code. A status report has none."""
_NAME: Final = re.compile(r"\b[A-Za-z]{0,40}[a-z](?:[A-Z]|_[a-z])\w+")
INDENT: Final = "  | "
"""Begins the lines of a thread's messages."""
GAP: Final = f"{INDENT}..."
"""Stands between two messages of which the second might be taken for the answer to the first."""


class _Part(NamedTuple):
    """What is quoted or left out together. Parts with a lower ``rank`` are left out first."""

    said: list[tuple[str, Found, str]]
    """The speaker, the message and its quoted text."""
    rank: tuple[int, int]


class Thread:
    """A thread, as it is quoted for a text whose terms have ``weights``, in the project with the names ``here``.

    ``met`` is the number of a turn in which an error was met. Its reply counts even if a routine order led to it.
    """

    def __init__(
        self, turns: list[Turn], matcher: Matcher, weights: Mapping[str, float], here: Collection[str], met: int = -1
    ) -> None:
        self.numbers = [turn.number for turn in turns]
        self._matcher, self._weights, self._here, self._met = matcher, weights, here, met
        self._before = {turn.number: earlier for earlier, turn in pairwise(turns)}
        self._neighbours = set(pairwise(message.id for message in messages_of(turns)))
        self._turns = [turn for turn in turns if turn.number == met or self._matters(turn)]
        self.messages = list(messages_of(self._turns))
        self._replied = [turn for turn in self._turns if turn.reply and passages(turn.reply.content)]

    def whole(self, bytes_max: int) -> Quotation:
        """Quote the user's words, and the passages of the replies that matter."""
        parts = self._parts()
        heading = self._heading("", self._topic())
        room = bytes_max - len(heading.encode())
        sizes = {part.rank: sum(len(text.encode()) + 20 for *_, text in part.said) for part in parts}
        for rank in sorted(sizes)[:-2]:
            if sum(sizes.values()) > room:
                del sizes[rank]
        said = [entry for part in parts if part.rank in sizes for entry in part.said]
        lines: list[str] = []
        for place, (speaker, message, text) in enumerate(said):
            if place and self._seems_answered(said[place - 1], message):
                lines.append(GAP)
            lines.append(f"{INDENT}{speaker}: {_safe(text)}")
        if len(sizes) < len(parts):
            lines.insert(0, f'{INDENT}note: "Some messages are left out; the id opens them."')
        return Quotation([heading, *lines], [self.messages[0], *(message for _, message, _ in said)])

    def brief(self, mark: str = "", *, with_end: bool = False) -> Quotation:
        """Say in one line what the thread was about, and how it ended. ``with_end`` adds what was left to do."""
        last = self._turns[-1]
        said: list[tuple[str, Found, str]] = []
        finding = self._finding(last) if last in self._replied else None
        if finding is not last and finding and finding.reply and finding.changed:
            said.append(("assistant", finding.reply, self._best_passage(finding.reply.content) + self._changed()))
            answer = self._turns[self._turns.index(finding) + 1]
            if answer.prompt and self._is_quoted(answer):
                said.append(("user", answer.prompt, shortened(answer.words, TOPIC_CHARACTERS)))
        else:
            is_told = last.reply is not None and last in self._replied and len(last.reply.content) >= SHORT_ANSWER
            if last.prompt and last is not self._turns[0] and (last.objects or not is_told):
                said.append(("user", last.prompt, shortened(last.words, PASSAGE_CHARACTERS)))
            if last.reply and last in self._replied:
                text, end = self._best_passage(last.reply.content), passages(last.reply.content)[-1]
                if with_end and not text.endswith(end):
                    text += f" ... {_end_of(end)}"
                said.append(("assistant", last.reply, text + self._changed()))
        ending = "".join(f"; {speaker}: {_safe(text)}" for speaker, _, text in said)
        line = self._heading(mark, shortened(self._topic(), TOPIC_CHARACTERS * 2 // 3), ending)
        return Quotation([line], [self.messages[0], *(message for _, message, _ in said)])

    def gist(self) -> str:
        """Return the user's words and the last reply, the latest first."""
        ending = [turn.reply.content[:ENDING_CHARACTERS] for turn in self._replied[-1:] if turn.reply]
        return "\n".join([*ending, *(turn.words for turn in reversed(self._turns))])

    def _seems_answered(self, said: tuple[str, Found, str], following: Found) -> bool:
        """Return whether a message would be read as the answer to a reply or a question, although it is not."""
        speaker, message, text = said
        if speaker == "user" and not asks(text):
            return False
        return (message.id, following.id) not in self._neighbours

    def _matters(self, turn: Turn) -> bool:
        """Return whether a turn is more than a routine order and its acknowledgement."""
        before = self._before.get(turn.number)
        is_first_reply = before is not None and before.reply is None and turn.reply is not None
        is_work = bool(turn.changed) and not turn.is_order
        return self._is_quoted(turn) or is_work or is_first_reply or not (turn.prompt or before)

    def _is_quoted(self, turn: Turn) -> bool:
        """Return whether the user's words are quoted."""
        if not turn.words.replace(PASTED, "").strip():
            return False
        before = self._before.get(turn.number)
        if not turn.is_routine or (turn.objects and before is not None):
            return True
        if turn.is_order or not (before and before.reply and asks(before.reply.content)):
            return False
        return sum(map(is_informative, self._matcher.terms(last_words(before.reply.content)))) > 1

    def _parts(self) -> list[_Part]:
        ending = self._replied[-1] if self._replied else None
        finding = self._finding(ending)
        parts, seen = list[_Part](), {self._topic()}
        for place, turn in enumerate(self._turns):
            is_needed = turn in (ending, finding) or self._before.get(turn.number, turn) in (ending, finding)
            is_new = turn.words not in seen or turn.is_routine
            if turn.prompt and is_new and self._is_quoted(turn) and (is_needed or self._states(turn)):
                seen.add(turn.words)
                said = [("user", turn.prompt, turn.words)]
                before = self._before.get(turn.number)
                if before and before.reply and len(turn.words) < SHORT_ANSWER and self._needs_question(turn, before):
                    said.insert(0, ("assistant", before.reply, last_words(before.reply.content)))
                is_decisive = turn.objects or (ending is not None and turn.number >= ending.number)
                parts.append(_Part(said, (0 if not place else 3 if is_decisive else 2, 2 * place)))
            if turn.reply and turn in (ending, finding):
                text = self._passage(turn.reply.content, ENDING_CHARACTERS if turn is ending else PASSAGE_CHARACTERS)
                said = [("assistant", turn.reply, text + self._changed() if turn is ending else text)]
                parts.append(_Part(said, (3 if turn is ending else 1, 2 * place + 1)))
        return parts

    def _states(self, turn: Turn) -> bool:
        """Return whether the user's words tell something without their reply, which mere questions do not."""
        before = self._before.get(turn.number)
        is_answer = before is not None and before.reply is not None and asks(before.reply.content)
        return turn.objects or is_answer or bool(statements(turn.words.replace(PASTED, "")).strip().rstrip(":"))

    def _needs_question(self, turn: Turn, before: Turn) -> bool:
        if before.reply is None or before in self._replied[-1:]:
            return False
        if turn.objects and (before.prompt is not self.messages[0] or before.number == self._met):
            return True  # the topic does not tell what it refuses
        return asks(before.reply.content) or sum(map(is_informative, self._matcher.terms(turn.words))) < 3

    def _finding(self, ending: Turn | None) -> Turn | None:
        """Return the earlier turn whose reply matches better than the last one, unless the user objected to it."""
        refused = {self._before[turn.number].number for turn in self._turns[1:] if turn.objects}
        best, best_weight = None, 0.0
        for turn in reversed(self._replied):
            if turn.reply and (turn is ending or turn.number not in refused):
                weight = max(map(self._weight, passages(turn.reply.content)))
                if best is None or weight > 1.5 * best_weight:
                    best, best_weight = turn, weight
        return best

    def _passage(self, reply: str, length: int) -> str:
        """Return a short reply whole, or else its best passage, with the next one if that has a command."""
        found = passages(reply)
        if len(whole := " ".join(found)) <= length:
            return whole
        place = max(range(len(found)), key=lambda at: self._weight(found[at]))
        text = shortened(found[place], ENDING_CHARACTERS)
        following = found[place + 1] if place + 1 < len(found) else ""
        return f"{text} {following}" if ": `" in following and len(text) + len(following) <= ENDING_CHARACTERS else text

    def _best_passage(self, reply: str) -> str:
        return shortened(max(passages(reply), key=self._weight), PASSAGE_CHARACTERS)

    def _weight(self, passage: str) -> float:
        """Return how much a passage matches, and how much it adds by naming things that the text does not."""
        matched = sum(self._weights.get(term, 0.0) for term in self._matcher.terms(passage))
        names = {name.lower() for name in _NAME.findall(passage)} - self._weights.keys()
        return matched * (1 + NAME_BONUS * min(len(names), NAMES_MAX))

    def _topic(self) -> str:
        titles = (title(turn.prompt.content) for turn in self._turns if turn.prompt and not turn.is_routine)
        topic = next(filter(None, titles), "")
        return topic if len(topic) <= TOPIC_CHARACTERS else shortened(topic, TOPIC_CHARACTERS // 2)

    def _changed(self) -> str:
        """Name the files that the thread changed, first those that were not asked about, with a folder if needed."""
        paths = (path for turn in reversed(self._turns) for path in turn.changed)
        parts = [*dict.fromkeys(tuple(re.split(r"[/\\]", path)[-2:]) for path in paths)]
        parts.sort(key=lambda part: self._weights.keys() >= {*self._matcher.terms(part[-1])})
        parts = parts[:FILES_MAX]
        names = [part[-1] for part in parts]
        shown = ["/".join(part[-2:]) if names.count(part[-1]) > 1 else part[-1] for part in parts]
        is_of_several = sum(bool(turn.changed) for turn in self._turns) > 1
        return f" ({'thread ' * is_of_several}changed: {', '.join(shown)})" if shown else ""

    def _heading(self, mark: str, topic: str, ending: str = "") -> str:
        first, last = self.messages[0], self.messages[-1]
        branch = next((turn.branch for turn in reversed(self._turns) if turn.branch), "HEAD")
        is_branch = first.project is not None and branch != "HEAD"
        project = f"project {quoted(first.project)}" if first.project and first.project not in self._here else ""
        where = [mark, str(last.at or "")[:10], project, f"branch {quoted(branch)}" if is_branch else ""]
        marks = quoted(f"{first.id} trust={first.trust}")[1:-1]
        about = f"about {_safe(topic)}" if topic else ""
        return f"- {', '.join(filter(None, [*where, about]))}{ending} [{marks}]"


def _end_of(passage: str) -> str:
    if len(passage) <= PASSAGE_CHARACTERS:
        return passage
    return passage[-PASSAGE_CHARACTERS:].partition(" ")[2] or passage[-PASSAGE_CHARACTERS:]


def _safe(text: str) -> str:
    return quoted(without_secrets(text)[0])
