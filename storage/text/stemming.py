"""Reduce the forms of a word to one term.

Snowball's stemmers only remove suffixes, and keep those that might belong to the word. So they separate *kaufen* from
*gekauft*, and *ciudad* from *ciudades*. For four languages, ``ROOTS`` has bolder rules that join such forms. A root is
indexed beside the stem, so that a match of both still ranks first.
"""

# ruff: noqa: RUF001 (Cyrillic letters are meant)

from __future__ import annotations

import re
import threading
from collections.abc import Callable
from functools import cache
from typing import Final

import Stemmer

from .tokens import fold

WORD_MAX: Final = 64
"""Characters above which a token has no root."""


class _Stemmers(threading.local):
    """Per-thread stemmers, because Snowball stemmers are stateful."""

    def __init__(self) -> None:
        self.by_language: dict[str, Callable[[str], str]] = {}


_stemmers: Final = _Stemmers()


def snowball(language: str, word: str) -> str:
    """Return the Snowball stem of a word in lower case."""
    known = _stemmers.by_language
    if language not in known:
        known[language] = Stemmer.Stemmer(language, 0).stemWord  # no cache: analyzers have their own
    return known[language](word) or word


def snowball_version() -> str:
    """Return the version of the stemmers."""
    return Stemmer.version()


def _irregular(groups: str) -> dict[str, str]:
    """Map the forms in each comma-separated group to its first."""
    return {form: base for base, *forms in map(str.split, groups.split(",")) for form in forms}


ENGLISH_FORMS: Final = _irregular(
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
)


def light_english(word: str) -> str:
    """Remove an English suffix: plural, -ing, -ed, -ly, -ment, -ness or -ful.

    Snowball gains half a point of recall on conversations and loses as much on chats with assistants.

    >>> [light_english(word) for word in ("parties", "hiking", "planned", "lives", "bus", "bought")]
    ['parti', 'hik', 'plan', 'liv', 'bus', 'buy']
    """
    word = ENGLISH_FORMS.get(word, word)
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
_compiled: Final = cache(re.compile)


def _rewritten(word: str, *rules: tuple[str, str]) -> str:
    """Apply each (pattern, replacement) once, in order. Look-behinds keep a root from getting too short."""
    for pattern, replacement in rules:
        word = _compiled(pattern).sub(replacement, word, count=1)
    return word


_GERMAN: Final = _irregular(
    "geh ging gang, komm kam, seh sah sieh, geb gab gib, nehm nahm nimm nomm, find fand fund, fahr fuhr, les las lies, "
    "sprech sprach sprich sproch, schreib schrieb, bleib blieb, trink trank trunk, ess ass iss gess, lauf lief, "
    "trag trug, schlaf schlief, treff traf triff troff, helf half hilf holf, flieg flog, sing sang sung, zieh zog, "
    "schwimm schwamm schwomm, winn wann wonn, verlier verlor, beginn begann begonn, vergess vergass vergiss, ruf rief, "
    "werf warf wirf worf, fall fiel, fang fing, steig stieg, schliess schloss, sitz sass sess, lieg lag, steh stand, "
    "wasch wusch, schneid schni, sterb starb stirb storb, stehl stohl stiehl, spring sprang sprung, leih lieh, "
    "brech brich broch, bring brach, empfehl empfahl empfiehl empfohl, bekomm bekam, versteh verstand, giess goss, "
    "entscheid entschied, streich strich, lad lud, wachs wuchs, schlag schlug, schieb schob, reiss riss, beiss biss, "
    "bus buss, ei eie, see seen, frier fror, strei stri, greif griff, bind bund, lug log, bieg bog, schein schien, "
    "treib trieb"
)


def _german(word: str) -> str:
    """Remove the *ge* and *zu* of verbs and all endings, then look up strong verbs."""
    root = _rewritten(
        fold(word),
        ("^(ab|an|auf|aus|ein|mit|nach|vor|weg|um|zu|zuruck|fest|teil)(?:ge|zu)(?=.{3,}(?:t|en))", r"\1"),
        ("^ge(?=[^aeiou]*[aeiou].{2})(?![hlmnr][^aeiou])", ""),
        ("(?<=..in)nen$|(?<=nis)se[ns]?$|(?<=..[ei])ums?$|(?<=...)(?:ie|ee)n?$", ""),
        ("(?<=...)(?:e[mnrs]?|t|(?<=[lr])n|(?<![sieu])s|(?<=[^e]i)s|[ao])+$", ""),
        ("(?<=...)el$", "l"),
        ("(?<=^[aeiou].)(?:e[mnrs]?|t)$|(?<=^.[ae]u)r$", ""),
    )
    return _GERMAN.get(root, root)


_FRENCH: Final = _irregular(
    "oeil yeux, ciel cieux, vieil vieux, bel beau beaux, boir bu boit bois buv boiv, lir lu lit lis, voir vu voit voy, "
    "prend pris pren, apprend appris appren, comprend compris compren, met mis, ecrir ecrit ecris ecriv, "
    "ven vien vient, "
    "ten tien tient, recev recu recoit recoiv recevoir, ouv ouvert, of offert, decouv decouvert, viv vecu vit, "
    "peind peint peign, eteind eteint eteign, dorm dort, con connait connais, ecrir ecr, douc doux"
)


def _french(word: str) -> str:
    """Undo irregular plurals and feminines, remove an ending, and unify the letters that it changes."""
    word = fold(word)
    root = _FRENCH.get(word) or _rewritten(
        word,
        ("(?<=..[^e])(?:aux|ails?)$", "al"),
        ("eaux?$", "el"),
        ("(?<=..)euses?$", "eux"),
        ("(?<=..t)rices?$", "eur"),
        ("(?<=ui)(?:re|te?s?)$", "s"),
        ("(?<=...)(?:(?<![aou])r|[ei]r|iss|e)?(?:aient|ai[st]?|i?ons?|i?ez|ont|ent|ant|[iu]?e*|ite?|a)[sx]?$", ""),
        ("(?<=...)(?:[ei]r|(?<![aeiou])r|it|onn?|[ae]nt)$", ""),  # other forms lose this as an ending
        ("(?<=..)(?:ch|qu)$", "c"),
        ("(?<=..)[iy]$|(?<=...)a[iy]?$", ""),
        (r"(.)\1$", r"\1"),
        ("(?<=[iu])f$", "v"),
    )
    return _FRENCH.get(root, root)


_SPANISH: Final = _irregular(
    "hac hic hech hag, dec dic dig dich, pon pus pong post, ten tuv teng, ven veng, quer quis, pod pud, jug jog, "
    "ped pid, segu sig, dorm durm, mor mort, escrib escrit, abr abert, romp rot, volv volt, serv sirv, repet repit, "
    "eleg elig, tra traj traig, sal salg saldr, conduc conduj, traduc traduj, produc produj, leo ley lei leer, "
    "ment mint, sent sint, prefer prefir, ten tendr, pon pondr, ven vendr, pod podr, sab sup sabr, consegu consig"
)


def _spanish(word: str) -> str:
    """Remove an ending, then undo changes of spelling (*luz*, *luces*) and diphthongs (*pensar*, *piensa*)."""
    root = _rewritten(
        fold(word),
        (
            "(?<=...)(?:(?:[aei]r|and|[iy]end|[ai]d|ab|[iy]er|[ai]st|dr(?=ia))?[iy]?(?:[aeo](?:mos|is|[ns])?|imos)?)(?:es)?$",
            "",
        ),
        ("(?<=...)(?:[aei]r|[ai]d|[ae]nd?|[ai]st)$", ""),  # other forms lose this as an ending
        ("(?<=^..)[aeo]s?$", "o"),
        ("qu$|zc?$", "c"),
        ("gu$|(?<=[eio])j$", "g"),
        ("ie(?=[^aeiou]+$)", "e"),
        ("(?<!q)ue(?=[^aeiou]+$)", "o"),
    )
    return _SPANISH.get(root, root)


_RUSSIAN: Final = _irregular(
    "человк люд, ребенк дет, друг друз, сын сынов, ден дня дне дни дню дней дням днях, лев льв, пес пса псу псом псы, "
    "сон сна сне сны, лед льд, мат матр, доч дочр, цветк цве, пис пиш, иск ищу ищет ищут, врем времн, имя имн, "
    "жда жде жду ждут, пет поет пою поют пел, пит пьет пью пьют пил, спа спи спят, жит жив жил, плак плач, сказ скаж"
)


def _russian(word: str) -> str:
    """Remove reflexive, case and verb endings, and the letters that only some forms have (*кошек*, *куплю*)."""
    word = fold(word)
    root = _RUSSIAN.get(word) or _rewritten(
        word,
        ("(?<=...)(?:ся|сь)$", ""),
        ("(?<=...)(?:[аяыиь]ми|[ое]го|[ое]му|[аяыи]х|[аяоеыи]м|[ое]в|[еи]шь)$", ""),
        ("(?<=...)(?:(?:[ое]ва|[аеиуыяю]+)[лт])?[аеиоуыяюйь]*$", ""),
        ("(?<=...)(?:[аяоеыи]м|[аяыи]х)$", ""),  # other forms lose this as an ending
        ("(?<=..)[оеь](?=[вгкцнлрм]$)", ""),
        ("(?<=.[бпвм])л$|(?<=...)а?в$", ""),
        ("(?<=^..[аеи])[лт]$", ""),
    )
    return _RUSSIAN.get(root, root)


ROOTS: Final[dict[str, Callable[[str], str]]] = {
    "german": _german,
    "french": _french,
    "spanish": _spanish,
    "russian": _russian,
}
