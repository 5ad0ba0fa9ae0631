"""Turn text into index terms: tokenise, fold and stem.

A token is a run of letters and digits. Case, Latin accents and Unicode compatibility forms are ignored, and English
suffixes are removed. Scripts without spaces (such as Chinese, Japanese and Thai) or with attached particles (Korean)
are indexed as character unigrams and bigrams, so that parts of a sentence match. Identifiers are indexed whole and by
their parts: *parse date* finds ``parseDate``.
"""

from __future__ import annotations

import itertools
import re
import unicodedata
from typing import Final

from memoradb.core.pieces import ITEMS, paced
from memoradb.core.strings import at_word_breaks

UNSPACED: Final = re.compile(
    "["
    "\u0e00-\u0eff\u1000-\u109f\u1780-\u17ff"  # Thai, Lao, Burmese, Khmer
    "\u3005-\u3007\u3040-\u30ff\u3400-\u4dbf\u4e00-\u9fff\uf900-\ufaff\U00020000-\U0003ffff"  # Japanese, Chinese
    "\u1100-\u11ff\uac00-\ud7af"  # Korean
    "]+"
)
_TOKEN: Final = re.compile(r"[^\W_]+")
# ``re`` does not treat the combining marks of Indic and Arabic scripts as letters, and would split words at them.
_MARKED_TOKEN: Final = re.compile(
    "(?:[^\\W_]|[\u0300-\u036f\u0591-\u05c7\u0610-\u061a\u064b-\u065f\u0900-\u0963\u0966-\u0dff\u0e00-\u0eff"
    "\u1000-\u109f\u1780-\u17d3])+"
)
_PARTS: Final = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|\d+")
_PART_LENGTH_MIN: Final = 3
_CACHED_MAX: Final = 200_000
"""Maximum entries in the token cache; about 40 MB."""

STOP: Final = frozenset(
    "a an and are as at be been being but by can could did do does doing done for from had has have having he her "
    "hers him his how i if in into is it its just me my of on or our ours she should so than that the their theirs "
    "them then there these they this those to too up us was we were what when where which while who whom whose why "
    "will with would you your yours about after also am any because before both during each few more most no nor not "
    "only other own same some such very s t ve re ll d m don didn doesn isn wasn aren couldn won".split()
)
"""English stop words."""


def tokens(text: str) -> list[str]:
    """Split text into runs of letters and digits, preserving case."""
    if len(text) > ITEMS:
        return [token for piece in at_word_breaks(text) for token in tokens(piece)]
    if text.isascii():
        return _TOKEN.findall(text)
    return _MARKED_TOKEN.findall(unicodedata.normalize("NFKC", text))


_IRREGULAR: Final = {
    form: forms.split()[0]
    for forms in (
        "go went gone, buy bought, see saw seen, get got gotten, take took taken, make made, give gave given, find "
        "found, think thought, tell told, say said, meet met, write wrote written, run ran, begin began begun, feel "
        "felt, leave left, keep kept, bring brought, teach taught, catch caught, lose lost, win won, send sent, spend "
        "spent, build built, speak spoke spoken, break broke broken, choose chose chosen, drive drove driven, eat ate "
        "eaten, fall fell fallen, fly flew flown, forget forgot forgotten, grow grew grown, hear heard, hold held, "
        "know knew known, learn learnt, pay paid, ride rode ridden, sell sold, sing sang sung, sleep slept, swim swam "
        "swum, wear wore worn, come came, become became, draw drew drawn, drink drank drunk, stand stood, understand "
        "understood, fight fought, hide hid hidden, steal stole stolen, wake woke woken, throw threw thrown, child "
        "children, man men, woman women, person people, foot feet, tooth teeth, mouse mice, wife wives, "
        "good better best, bad worse worst"
    ).split(", ")
    for form in forms.split()[1:]
}


def stem(word: str) -> str:
    """Remove an English suffix: plural, -ing, -ed, -ly, -ment, -ness or -ful.

    Snowball gains half a point of recall on conversations and loses as much on chats with assistants. In Python it is
    thirty times slower, which costs a second per 10,000 memories.

    >>> [stem(word) for word in ("parties", "hiking", "planned", "lives", "bus", "bought")]
    ['parti', 'hik', 'plan', 'liv', 'bus', 'buy']
    """
    word = _IRREGULAR.get(word, word)
    if len(word) <= 3:
        return word
    if word.endswith("ies") and len(word) > 4:
        word = word[:-3] + "y"
    elif word.endswith(("sses", "shes", "ches", "xes", "zes")):
        word = word[:-2]
    elif word.endswith("s") and not word.endswith(("ss", "us", "is")):
        word = word[:-1]
    for ending, rest in _ENDINGS:
        if word.endswith(ending) and len(word) - len(ending) >= rest and _VOWEL.search(word[: -len(ending)]):
            word = word[: -len(ending)]
            if word[-1] == word[-2] and word[-1] not in "lsz":
                word = word[:-1]
            break
    if word.endswith("e") and len(word) > 3:
        word = word[:-1]
    if word.endswith("y") and len(word) > 3 and word[-2] not in "aeiou":
        word = word[:-1] + "i"
    return word


_ENDINGS: Final = (("ing", 3), ("edly", 3), ("ed", 3), ("ly", 4), ("ment", 4), ("ness", 4), ("ful", 4))
_VOWEL: Final = re.compile("[aeiouy]")


def fold(token: str) -> str:
    """Fold a token's case and strip the accents from Latin letters.

    >>> fold("Café"), fold("Straße"), fold("ЁЛКА")
    ('cafe', 'strasse', 'ёлка')
    """
    if token.isascii():
        return token.lower()
    folded = token.casefold()
    if not any("\u00c0" <= letter <= "\u024f" or "\u1e00" <= letter <= "\u1eff" for letter in folded):
        return folded
    return "".join(c for c in unicodedata.normalize("NFD", folded) if not "\u0300" <= c <= "\u036f")


def _words_of(token: str) -> tuple[str, ...]:
    if not token.isascii() and UNSPACED.search(token):
        return tuple(_characters(token))
    whole = fold(token)
    words = () if whole in STOP else (stem(whole),)
    if not token[0].islower() or token.islower():  # a name such as GitHub is one word
        return words
    parts = [part.lower() for part in _PARTS.findall(token) if len(part) >= _PART_LENGTH_MIN]
    if len(parts) < 2:
        return words
    return (*words, *(stem(part) for part in parts if part not in STOP))


def _characters(token: str) -> list[str]:
    """Return the unigrams and bigrams of runs in unspaced scripts, plus the terms between those runs."""
    found: list[str] = []
    end = 0
    for run in UNSPACED.finditer(token):
        found += _table[token[end : run.start()]] if run.start() > end else ()
        found += run[0]
        found += map("".join, itertools.pairwise(run[0]))
        end = run.end()
    return [*found, *_table[token[end:]]] if end < len(token) else found


class _Table(dict[str, tuple[str, ...]]):
    """Caches the terms of each token, so that analysing a text is mostly dictionary lookups."""

    def __missing__(self, token: str) -> tuple[str, ...]:
        found = _words_of(token)
        if len(token) <= 30 and len(found) < 8:
            if len(self) >= _CACHED_MAX:
                self.clear()
            self[token] = found
        return found


_table: Final = _Table()


def words_of(found: list[str]) -> list[str]:
    """Return the index terms of tokens, in order.

    >>> words_of(tokens("She plans Ann's party")), words_of(tokens("parseDate")), words_of(tokens("東京へ"))
    (['plan', 'ann', 'parti'], ['parsedat', 'pars', 'dat'], ['東', '京', 'へ', '東京', '京へ'])
    """
    return list(itertools.chain.from_iterable(map(_table.__getitem__, found if len(found) <= ITEMS else paced(found))))
