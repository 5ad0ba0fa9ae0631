"""Pair the paragraphs that a source has lost with those that it has gained.

Paragraphs with equal texts are paired first, which also shows which notes were renamed. The others are compared by
likeness: within a note, and then, more strictly, across notes. Each paragraph is compared with a bounded number of
others, so the work grows as the text does.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import pairwise
from typing import Final, NamedTuple

from memoradb.memory.model.paragraphs import below_title, is_statement, wording, words_of

ALIKE_MIN: Final = 0.5
"""The likeness from which a new paragraph of a note replaces a lost one. It is git's threshold for a renamed file."""
ALIKE_ELSEWHERE_MIN: Final = 0.75
"""The same for paragraphs of two notes. Sentences of one pattern often share half their words."""
ELSEWHERE_WORDS_MIN: Final = 8
"""A shorter paragraph is that alike with any other of its pattern, so only a hidden one is sought in other notes."""
HOLDERS_MAX: Final = 32
"""The most lost paragraphs that may share a word. A more common word is not used to find candidates."""
CANDIDATES_MAX: Final = 8
"""The lost paragraphs with which a new one is compared."""


class Paragraph:
    """A lost or a new paragraph. ``bodies`` has its text, and then any that a person has corrected it to."""

    is_returning = False
    """Of a new one: whether an ended paragraph has its key."""

    def __init__(self, key: str, note: str, heading: str, bodies: Sequence[str]) -> None:
        self.key = key
        self.note = note
        self.heading = heading
        self.wordings = list(dict.fromkeys(map(wording, bodies)))

    @cached_property
    def _terms(self) -> list[str]:
        return words_of(self.wordings[0])

    @cached_property
    def words(self) -> frozenset[str]:
        return frozenset(self._terms)

    @cached_property
    def phrases(self) -> frozenset[tuple[str, str]]:
        """Its pairs of neighbouring words."""
        return frozenset(pairwise(self._terms))

    def share_in(self, other: Paragraph) -> float:
        """Return how much of it another one has."""
        if len(self.phrases) > 1:
            return len(self.phrases & other.phrases) / len(self.phrases)
        return float(other.wordings[0].startswith(f"{self.wordings[0]} "))  # one or two words may stand anywhere


class Lost(Paragraph):
    """A stored paragraph whose key the source no longer has."""

    is_recent = True
    """Whether the last import still had it. Any other only returns with an equal body, unless it is hidden."""
    project: str | None = None
    is_hidden = False
    is_touched = False
    """Whether its state in the store differs from that of a new paragraph."""


class Pairs(NamedTuple):
    """What has become of the lost paragraphs."""

    moved: dict[str, Lost]
    """By a new key, the paragraph with an equal body."""
    replaced: dict[str, list[Lost]]
    """By a new key, the paragraphs of which it is a changed text, a part or a merger."""


class _Edge(NamedTuple):
    score: float
    old: Lost
    new: Paragraph


def renamed_notes(
    lost: Sequence[Lost], new: Sequence[Paragraph], stayed: Counter[tuple[str, str]], sizes: Mapping[str, int]
) -> dict[str, str]:
    """Map each note to another of whose paragraphs it has at least half.

    ``stayed`` counts the keys that a note shares with each earlier one, and ``sizes`` the keys of the earlier ones.
    A template's paragraphs, which many notes have, tell nothing, and count for neither side.
    """
    holders = defaultdict[str, set[str]](set)
    recent = [paragraph for paragraph in lost if paragraph.is_recent]
    for paragraph in recent:
        holders[paragraph.wordings[0]].add(paragraph.note)
    common = Counter(paragraph.note for paragraph in recent if len(holders[paragraph.wordings[0]]) > 1)
    votes = stayed.copy()
    for paragraph in new:
        if len(notes := holders.get(paragraph.wordings[0], ())) == 1:
            votes[paragraph.note, min(notes)] += 1
    found: dict[str, str] = {}
    taken: set[str] = set()
    for (note, earlier), count in sorted(votes.items(), key=lambda vote: (-vote[1], vote[0][0] != vote[0][1])):
        if note not in found and earlier not in taken and 2 * count >= sizes[earlier] - common[earlier]:
            found[note] = earlier
            taken.add(earlier)
    return {note: earlier for note, earlier in found.items() if note != earlier}


def pair(lost: Sequence[Lost], new: Sequence[Paragraph], renamed: dict[str, str]) -> Pairs:
    """Pair paragraphs, given the earlier name of each note that was ``renamed``."""
    pairs = Pairs({}, {})

    def note_of(paragraph: Paragraph) -> str:
        return paragraph.note if isinstance(paragraph, Lost) else renamed.get(paragraph.note, paragraph.note)

    def section_of(paragraph: Paragraph) -> tuple[str, str]:
        return note_of(paragraph), below_title(paragraph.heading)

    recent = [paragraph for paragraph in lost if paragraph.is_recent]
    earlier = [paragraph for paragraph in lost if not paragraph.is_recent]
    # A paragraph that is in use comes first, then an ended one with the same key, and then one with the same body.
    for some, takers in ((recent, new), (earlier, [paragraph for paragraph in new if not paragraph.is_returning])):
        some = _move(some, takers, pairs, section_of)
        some = _move(some, takers, pairs, note_of)
        # "Likes tea" may be wrong in one note and right in another.
        some = [paragraph for paragraph in some if not paragraph.is_touched or is_statement(paragraph.wordings[0])]
        _move(some, takers, pairs, lambda _: None)

    moved = {paragraph.key for paragraph in pairs.moved.values()}
    lost = [paragraph for paragraph in recent if paragraph.key not in moved]
    # A text that returns replaces the one that had replaced it.
    new = [one for one in new if one.key not in pairs.moved or not pairs.moved[one.key].is_recent]
    taken: set[str] = set()
    for place_of in (section_of, note_of):
        places = defaultdict[Hashable, tuple[list[Lost], list[Paragraph]]](lambda: ([], []))
        for paragraph in lost:
            places[place_of(paragraph)][0].append(paragraph)
        for paragraph in new:
            places[place_of(paragraph)][1].append(paragraph)
        edges = [edge for own in places.values() for edge in _alike(*own, ALIKE_MIN)]
        _replace(edges, pairs, taken, joins=place_of is note_of)

    lost = [one for one in lost if one.key not in taken and (one.is_hidden or len(one.words) >= ELSEWHERE_WORDS_MIN)]
    lost += [one for one in earlier if one.is_hidden and one.key not in moved]  # it may return with other words
    new = [paragraph for paragraph in new if paragraph.key not in pairs.replaced]
    _replace(_alike(lost, new, ALIKE_ELSEWHERE_MIN), pairs, taken, joins=True)
    return pairs


def _move(
    lost: Sequence[Lost], new: Sequence[Paragraph], pairs: Pairs, place_of: Callable[[Paragraph], Hashable]
) -> list[Lost]:
    """Pair the paragraphs with equal bodies and places, in their order. Return the lost ones that are left."""
    waiting = defaultdict[tuple[str, Hashable], deque[Lost]](deque)
    for paragraph in lost:
        for words in paragraph.wordings:
            waiting[words, place_of(paragraph)].append(paragraph)
    taken: set[str] = set()
    for paragraph in new if lost else ():
        same = waiting.get((paragraph.wordings[0], place_of(paragraph)))
        while same and paragraph.key not in pairs.moved:
            if (first := same.popleft()).key not in taken:
                pairs.moved[paragraph.key] = first
                taken.add(first.key)
    return [paragraph for paragraph in lost if paragraph.key not in taken]


def _replace(edges: Iterable[_Edge], pairs: Pairs, taken: set[str], joins: bool) -> None:
    """Pair the most alike first, one to one. If it ``joins``, the rest may then be parts of splits and mergers."""
    ordered = sorted(edges, key=lambda edge: -edge.score)
    for _, old, paragraph in ordered:
        if old.key not in taken and paragraph.key not in pairs.replaced:
            pairs.replaced[paragraph.key] = [old]
            taken.add(old.key)
    for _, old, paragraph in ordered if joins else ():
        is_part = paragraph.key not in pairs.replaced and paragraph.share_in(old) >= ALIKE_ELSEWHERE_MIN
        if is_part or (old.key not in taken and old.share_in(paragraph) >= ALIKE_ELSEWHERE_MIN):
            pairs.replaced.setdefault(paragraph.key, []).append(old)
            taken.add(old.key)


def _alike(lost: Sequence[Lost], new: Sequence[Paragraph], least: float) -> Iterator[_Edge]:
    """Yield the pairs that share enough of their words, or of which one has enough of the other, with a score."""
    holders = defaultdict[str, list[int]](list)
    for number, old in enumerate(lost if new else ()):
        for word in old.words:
            holders[word].append(number)
    for paragraph in new if lost else ():
        shared = Counter[int]()
        for word in sorted(paragraph.words):
            if len(numbers := holders.get(word, ())) <= HOLDERS_MAX:
                shared.update(numbers)
        for number, _ in shared.most_common(CANDIDATES_MAX):
            old = lost[number]
            common = 2 * len(old.words & paragraph.words) / (len(old.words) + len(paragraph.words))
            contained = max(old.share_in(paragraph), paragraph.share_in(old))
            if max(common, contained) >= least:
                yield _Edge(common + contained, old, paragraph)


def likeness(earlier: Sequence[Paragraph], now: Sequence[Paragraph], is_whole: bool) -> float:
    """Return the share of words and phrases that two sources have in common. Of the second, only a part may be read."""
    theirs, ours = ({term for one in some for term in (*one.words, *one.phrases)} for some in (earlier, now))
    return len(theirs & ours) / max(len(ours), len(theirs) if is_whole else 0, 1)
