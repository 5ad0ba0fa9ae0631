"""Terms for scripts without spaces (such as Chinese, Japanese and Thai) or with attached particles (Korean).

No dictionary is needed: the index holds every character and every pair of adjacent characters. A query leaves out
those that only express grammar, since they would outnumber the few that name its topic.
"""

from __future__ import annotations

import re
import unicodedata
from operator import add
from typing import Final

from memoradb.core.text.lazy_patterns import lazy_pattern

UNSPACED: Final = lazy_pattern(
    "["
    "\u0e00-\u0eff\u1000-\u109f\u1780-\u17ff"  # Thai, Lao, Burmese, Khmer
    "\u3005-\u3007\u3040-\u30ff\u3400-\u4dbf\u4e00-\u9fff\uf900-\ufaff\U00020000-\U0003ffff"  # Japanese, Chinese
    "\u1100-\u11ff\uac00-\ud7af"  # Korean
    "]+"
)

# The patterns below are compiled on first use, by the cache of ``re``.
_CHARACTER: Final = r".\W*"
"""A letter with its combining marks."""
_ASKING: Final = (
    "[为為]?什[么麼](?:[时時]候)?|怎[么麼][样樣]?|哪[里裡儿兒个個些]?|多少|你?(?:知道|[记記]得)|提到[过過]?|[关關][于於]|[谁誰吗嗎呢]"
    "|について|(?:[てで]い|あり|し)?(?:ました|ません|ます)か?|(?:でした|でしょう|です)か?|ください"
    "|[はがをにでの]?(?:どこ|どんな|どうして|どちら|どの|どれ|いつ|なぜ|だれ|何)(?:で(?!す|し)|[はがをにのへ])?|[ただる]?の[はがか]|を"
)
"""Question words and polite endings of Chinese and Japanese."""
_GRAMMAR: Final = (
    "[ぁ-ー的了是在]|[ぁ-ん][^ぁ-んー]|[^ぁ-ん][はがにでのへとも]|[っしいれ][たて]|[てで]い|[いすあ]る|から|ない"
)
"""Single kana, particles, and pairs that span the boundary of a Japanese word or belong to its ending."""
_KOREAN_ASKING: Final = "(?:누구|누가|무엇|무슨|어디|언제|어떤|어느|어떻|어땠|얼마|대해|있).*|왜|뭐|뭘|몇"
_KOREAN_PARTICLE: Final = (
    "(?<=.)들?(?:(?:에서|에게|한테|으로|부터|까지|처럼|보다|이랑|[에로와과랑])[는도의]?|[은는이가을를의도만들])$"
)
_KOREAN_ENDING: Final = (
    "(?<=.)(?:[았었였했겠하해합한할인입]|이었|은)?"
    "(?:습?니[다까]|[어아나가까세예네지]?요|는[다데지]|으?려고|으?면서?|[어아]?서|지만|[다고기던게지니어아는은을한할해])$"
)
_CONTRACTED: Final = str.maketrans("\u1167\u116f\u116a\u1173", "\u1175\u116e\u1169\u1165", "\u11bb\u11ab\u11af\u11b8")
"""Undoes what endings do to a Korean verb's last syllable: they merge with its vowel and add a final consonant."""


def grams(run: str) -> list[str]:
    """Return characters and their pairs, interleaved so that the terms of any substring form a phrase.

    >>> grams("東京へ")
    ['東', '東京', '京', '京へ', 'へ']
    """
    characters = re.findall(_CHARACTER, run)
    found = [""] * (2 * len(characters) - 1)
    found[::2], found[1::2] = characters, map(add, characters, characters[1:])
    return found


def topic_grams(run: str) -> list[str]:
    """Return the ``grams`` that a query searches for.

    >>> topic_grams("猫はどこですか"), topic_grams("도서관에서")
    (['猫'], ['도', '도서', '서관'])
    """
    if not _is_korean(run):
        found = [gram for part in re.split(_ASKING, run) for gram in grams(part)]
        return [gram for gram in found if gram == run or not re.fullmatch(_GRAMMAR, gram)]
    if re.fullmatch(_KOREAN_ASKING, run):
        return []
    return [run[0], *grams(run[: max(2, len(_korean_stem(run)))])[1::2]]


def korean_stems(run: str) -> list[str]:
    """Return the possible stems of a Korean word. A hyphen tells them from ``grams``.

    >>> korean_stems("책이"), korean_stems("마셨어요")
    (['책-'], ['마셨-', '마시-'])
    """
    if not _is_korean(run):
        return []
    stem = re.sub("(?<=..)[웠워운]$", "", _korean_stem(run))
    last = unicodedata.normalize("NFC", unicodedata.normalize("NFD", stem[-1]).translate(_CONTRACTED))
    is_whole = last == stem[-1] or run.startswith(tuple("았었였했은을이가의에과으들"), len(stem))
    return [f"{stem}-"] if is_whole else [f"{stem}-", f"{stem[:-1]}{last}-"]


def _korean_stem(word: str) -> str:
    return min((re.sub(suffix, "", word) for suffix in (_KOREAN_PARTICLE, _KOREAN_ENDING)), key=len)


def _is_korean(run: str) -> bool:
    return "\uac00" <= run[0] <= "\ud7af"
