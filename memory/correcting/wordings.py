"""Tell whether a text reveals what a memory says, and find the hidden memories that a new text may reveal.

Hiding a memory and storing a message use the same tests, so it does not matter which came first.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Final, NamedTuple

from memoradb.core.concurrency.pieces import checked
from memoradb.storage.text.tokens import fold, tokens

from ..call import Call
from ..model.former import former_in
from ..model.typed import SENTENCE_END
from ..model.withdrawals import REPEATS
from ..text.everyday import COMMON_TERMS
from ..text.normalising import is_same
from ..text.secrets import without_marks
from .claims import Claim, ClaimIndex, Rarity, Terms, claim_of, numbers_in, terms_in

_STATEMENT_WORDS_MIN: Final = 3
"""Fewer words, such as "the cache", only name a topic."""
_HIDDEN: Final = f"""\
MATCH (m:Memory) WHERE m.retracted_text >= '' AND m.hidden = true AND coalesce(m.space, '') = $space
RETURN m.id, m.content, m.former,
  [(m)<-[:{REPEATS}]-(old) WHERE old.hidden IS NULL AND old.message IS NULL | [old.content, old.former]]"""
"""Each hidden memory, with those that it had replaced. A message that is only withheld with one lacks the hash."""


class Wording(NamedTuple):
    """A present or former text of a memory."""

    text: str
    claim: Claim | None
    """None if its words tell nothing, so that only the very text counts."""
    corrected: Claim | None
    """What a correction took out of it."""

    def is_revealed_by(self, message: str, asked: Terms, rarity: Rarity, *, by_number: bool) -> bool:
        """Return whether a message tells it, given that its session knew the memory."""
        if self.claim is None:
            return is_same(message, self.text) or (self.text in message and _is_statement(self.text))
        corrected = self.corrected
        if corrected and (by_number or not any(map(str.isdigit, corrected.value))):
            if corrected.is_stated_in(message, asked, rarity):
                return True
        return self.claim.is_revealed_by(message, asked, rarity, by_number=by_number)

    def is_quoted_in(self, message: str) -> bool:
        """Return whether a message has each of its sentences, or its main one, perhaps with more words.

        That counts in any session.
        """
        terms = terms_in(self.text)
        if self.claim is None or terms <= COMMON_TERMS:
            return False
        quoted = self._main_sentence() or self.text
        if not terms_in(quoted) <= terms_in(message):
            return False
        # With one telling term, as in "The user has asthma", the other words are needed too.
        read = terms_in if len(terms - COMMON_TERMS) > 1 else _words_in
        sentences = list(map(read, _sentences(message)))
        return all(any(own <= said for said in sentences) for own in map(read, _sentences(quoted)))

    def _main_sentence(self) -> str | None:
        """Return a statement that has most of the telling terms. The rest may be an aside, such as "I'm so tired"."""
        total = len(terms_in(self.text) - COMMON_TERMS)
        for sentence in _sentences(self.text):
            count = len(terms_in(sentence) - COMMON_TERMS)
            if count >= _STATEMENT_WORDS_MIN and 2 * count > total:
                return sentence
        return None


def wordings_of(content: str, former: Any) -> list[Wording]:
    """Return the wordings of a memory, given these two properties."""
    wordings: list[Wording] = []
    for text in (content, *former_in(former).texts):
        claim = claim_of(text, "")
        if claim and len(claim.terms) == 1 and not numbers_in(claim.terms):
            if claim.terms <= COMMON_TERMS or not _is_statement(text):
                claim = None  # it would match every message on its topic
        wordings.append(Wording(text, claim, claim_of(text, content) if claim and text != content else None))
    return wordings


def _is_statement(text: str) -> bool:
    return len(tokens(without_marks(text))) >= _STATEMENT_WORDS_MIN


def _words_in(text: str) -> Terms:
    return frozenset(tokens(fold(without_marks(text))))


def _sentences(text: str) -> Iterator[str]:
    for line in checked(text.splitlines()):
        yield from SENTENCE_END.split(line)


class HiddenTexts:
    """The wordings of a space's hidden memories. A sentence is compared with a few, however many there are."""

    def __init__(self, rows: Sequence[Any]) -> None:
        self.rows = rows
        self._indexed: list[tuple[str, Wording]] = []
        self._literal: list[tuple[str, Wording]] = []
        for id, *own, replaced in checked(sorted(rows, key=lambda row: str(row[0]))):
            for content, former in (own, *replaced):
                for wording in wordings_of(str(content), former):
                    (self._indexed if wording.claim else self._literal).append((id, wording))
        self._index = ClaimIndex([wording.claim for _, wording in self._indexed if wording.claim])

    def candidates(self, text: str) -> list[tuple[str, Wording]]:
        """Return the wordings that a text may reveal, each with the id of its hidden memory."""
        numbers = self._best(text)
        for sentence in _sentences(text) if numbers else ():
            numbers |= self._best(sentence)
        literal = [(id, wording) for id, wording in self._literal if wording.text in text]
        return [self._indexed[number] for number in sorted(numbers)] + literal

    def _best(self, text: str) -> set[int]:
        return set(self._index.candidates(terms_in(text), lambda number: True))


class _BySpace(dict[str, HiddenTexts]):
    """The last result for each space that has hidden memories."""


def hidden_texts(call: Call, space: str) -> HiddenTexts | None:
    """Return the hidden texts of a space, if it has any."""
    rows = call.rows(_HIDDEN, space=space)
    if not rows:
        return None
    known = call.state.cache(_BySpace)
    texts = known.get(space)
    if texts is None or texts.rows != rows:
        texts = known[space] = HiddenTexts(rows)
    return texts
