"""Find the notes that fit a prompt, or that say where the work stopped, and show one passage of each.

A note is a captured message with a ``branch``. It is scored by BM25 over its whole turn, question and answer,
among the notes of its project. The score falls towards a half with the time since the project's latest note, so a
project that has rested is found as it was left.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

import numpy as np

from memoradb.core.arrays import distinct
from memoradb.core.columns import FloatArray, IntArray
from memoradb.core.temporal import DateTime
from memoradb.storage.text.corpus import K1, B
from memoradb.storage.text.links import newest_neighbours
from memoradb.storage.view import Direction, Element

from ..call import Call
from ..recall.filters import have_lapsed
from ..recall.kept import Kept
from ..recall.ranking import Hit
from ..recall.sessions import sessions_of
from ..recall.space import Passage, Space
from ..recall.times import Calendar
from ..search.hits import Found, shown
from ..selection import session_in
from ..text.dates import Days
from .offer import Situation

HALF_LIFE_DAYS: Final = 7
RECENT_DAYS: Final = 14
"""The briefing reaches this far back from the project's latest note."""
OTHER_NOTES: Final = 20
"""Imaginary further notes, since no word is rare among a few."""
CANDIDATES_MAX: Final = 30
PASSAGE_CHARACTERS: Final = 350
PASSAGE_MIN: Final = 100
ANSWER_MAX: Final = 50_000
"""Characters that are read of an answer."""
FILES_MAX: Final = 4

_FENCED: Final = re.compile(r"```.*?(?:```|\Z)", re.DOTALL)
_DAY_NS: Final = 86_400 * 10**9


class Notes:
    """The current notes of a project, or those of no project, from other sessions."""

    def __init__(self, call: Call, space: Space, situation: Situation) -> None:
        self._call, self._space, self._branch = call, space, situation.branch
        rows = space.corpus.rows() if "branch" in space.view.property_keys() else np.zeros(0, np.int64)
        if len(rows):
            rows = rows.compress(space.of_all_rows("branch").take(rows).astype(np.bool_))
            rows = rows.compress(space.in_projects(rows, situation.projects or [None]))
            rows = rows.compress(~have_lapsed(space, call, rows))
            names = [session_in(situation.session, one) for one in ("", *situation.spaces)] if situation.session else []
            for (own,) in call.rows("MATCH (s:Session) WHERE s.id IN $ids RETURN id(s)", ids=names):
                rows = rows.compress(sessions_of(space, rows) != space.view.slot_of_id(Element.NODE, own))
        self._rows, self._slots = rows, distinct(space.version.slots.take(rows))
        self._age_days = np.zeros(0)
        if len(rows):
            times = space.kept.setdefault("note times", Kept(("at",))).get(space.view, self._slots, self._read_times)
            self._age_days = (min(times.max(), call.context.now_ns / _DAY_NS) - times).clip(0)

    def _read_times(self, slots: IntArray) -> FloatArray:
        times = self._space.view.property(Element.NODE, slots, "at").values()
        return np.array([at.utc_ns() / _DAY_NS if isinstance(at, DateTime) else 0.0 for at in times])

    def latest(self) -> Iterator[Found]:
        """Yield the recent notes of the branch, newest first."""
        recent = (self._age_days < RECENT_DAYS).nonzero()[0]
        slots = self._slots.take(recent.take(np.lexsort((-recent, self._age_days.take(recent)))))
        branches = self._space.view.property(Element.NODE, slots, "branch").values()
        slots = slots.compress([branch == self._branch for branch in branches])[:CANDIDATES_MAX]
        return self._shown(slots, {}, with_end=slots.item(0) if len(slots) else -1)

    def within(self, calendar: Calendar, dates: Sequence[Days]) -> Iterator[Found]:
        """Yield the notes of some dates, newest first."""
        rows = np.intersect1d(self._rows, calendar.within(dates))
        return self._shown(distinct(self._space.version.slots.take(rows))[::-1][:CANDIDATES_MAX], {})

    def fitting(self, text: str, score_min: float) -> Iterator[Found]:
        """Yield the notes whose score for a text exceeds ``score_min``, best first."""
        slots, rarities = self._ranked(text, score_min)
        return self._shown(slots, rarities)

    def with_turns(self, text: str) -> Iterator[tuple[Found, str]]:
        """Yield the best notes for a text, each with all that was said in its turn."""
        slots, rarities = self._ranked(text, 0.0)
        for slot, question in zip(slots.tolist(), self._questions(slots).tolist(), strict=True):
            said = (self._space.view.item(Element.NODE, one, "content") for one in (question, slot) if one >= 0)
            turn = "\n".join(map(str, said))
            yield from ((note, turn) for note in self._shown([slot], rarities))

    def _questions(self, slots: IntArray) -> IntArray:
        return newest_neighbours(self._space.view, slots, "ANSWERS", Direction.OUT)

    def _ranked(self, text: str, score_min: float) -> tuple[IntArray, dict[str, float]]:
        space, version, count = self._space, self._space.version, len(self._slots)
        if not count:
            return self._slots, {}
        note_of_slot = np.full(int(version.slots.max()) + 2, -1)
        note_of_slot[self._questions(self._slots).clip(-1, len(note_of_slot) - 1)] = np.arange(count)
        note_of_slot[-1] = -1
        rows = space.corpus.rows(version.columns["start"] == 0)  # of a long question, only its beginning
        note_of_row = np.full(version.count, -1)
        note_of_row[rows] = note_of_slot.take(version.slots.take(rows))
        note_of_row[self._rows] = self._slots.searchsorted(version.slots.take(self._rows))
        lengths = np.bincount(note_of_row + 1, version.lengths[0][: version.count], count + 1)[1:]
        damping = K1 * (1 - B + B * lengths / max(1.0, lengths.mean()))

        scores, rarities = np.zeros(count), dict[str, float]()
        for postings in space.corpus.postings(list(dict.fromkeys(space.reader.settings.analyze(text)))):
            counts = np.bincount(note_of_row.take(postings.rows) + 1, postings.values, count + 1)[1:]
            rarities[postings.name] = rarity = _rarity(int(np.count_nonzero(counts)), count)
            scores += rarity * (K1 + 1) * counts / (counts + damping)
        scores *= (0.5 + 0.5 ** (1 + self._age_days / HALF_LIFE_DAYS)) / max(1.0, sum(rarities.values())) ** 0.5
        best = (-scores).argsort(kind="stable")[:CANDIDATES_MAX]
        return self._slots.take(best.compress(scores.take(best) > score_min)), rarities

    def _shown(self, slots: Iterable[Any], rarities: Mapping[str, float], with_end: int = -1) -> Iterator[Found]:
        """Yield each note as its best passage and the files that its turn changed, and one also with its end."""
        analyze, item = self._space.reader.settings.analyze, self._space.view.item
        for slot in map(int, slots):
            id, content, changed = (item(Element.NODE, slot, key) for key in ("id", "content", "changed"))
            if isinstance(id, str) and isinstance(content, str) and (pieces := passages(content)):
                text = max(pieces, key=lambda piece: sum(rarities.get(term, 0) for term in {*analyze(piece)}))
                if slot == with_end and (end := _end_of(content)) not in text:  # it says what is left to do
                    text += f" ... {end}"
                if isinstance(changed, list) and changed:
                    text += f" (changed: {', '.join(_short_names(changed[:FILES_MAX]))})"
                (note,) = shown(self._call, 1.0, [Hit(slot, -1, Passage(id, text, []), 0.0, {}, "")])
                note.speaker = None  # always the assistant
                yield note


def _short_names(paths: list[Any]) -> list[str]:
    """Return the files' names, with their folder where two are equal."""
    parts = [re.split(r"[/\\]", str(path)) for path in paths]
    names = [one[-1] for one in parts]
    return ["/".join(one[-2:]) if names.count(one[-1]) > 1 else one[-1] for one in parts]


def _end_of(answer: str) -> str:
    """Return an answer's last passage, with the one before if it is short."""
    *others, last = _pieces(answer[-ANSWER_MAX:])
    end = f"{others[-1]} {last}" if len(others) > 1 and len(last) < PASSAGE_MIN else last
    return end if len(end) <= PASSAGE_CHARACTERS else end[-PASSAGE_CHARACTERS:].partition(" ")[2] or end[-100:]


def _rarity(notes_with_term: int, notes: int) -> float:
    """Return a term's inverse document frequency as a share of that of a term in one note."""
    size = notes + OTHER_NOTES
    return float(np.log(size / (max(1, notes_with_term) + 0.5)) / np.log(size / 1.5))


def passages(answer: str) -> list[str]:
    r"""Split an answer into passages, leaving out code and the lines in which the assistant asks or offers something.

    >>> passages("## Cause\nThe **cache** was stale.\n```\nrm -r cache\n```\nShall I push?")
    ['Cause The cache was stale.']
    """
    pieces = filter(None, _pieces(answer[:ANSWER_MAX]))
    found = [piece if len(piece) <= 450 else f"{piece[:450].rsplit(' ', 1)[0]} ..." for piece in pieces]
    return [piece for piece in found if len(piece) >= PASSAGE_MIN] or found


def _pieces(answer: str) -> list[str]:
    found = [""]
    for line in _FENCED.sub("", answer).replace("**", "").splitlines():
        if line.rstrip().endswith(("?", "\uff1f")):
            line = "".join(re.split(r"(?<=[.!] )|(?<=[\u3002\uff01])", line)[:-1])
        if re.search(r"\w", line):
            if len(found[-1]) + len(line) > PASSAGE_CHARACTERS or (line[0] == "#" and len(found[-1]) > 175):
                found.append("")
            found[-1] = " ".join([*found[-1].split(), *line.lstrip("# ").split()])
    return found
