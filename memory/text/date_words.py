"""The words for near days in other languages than English, each with the English expression that it stands for."""

from __future__ import annotations

import re
from collections.abc import Iterator, Set
from typing import Final

WEEKDAYS: Final = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")

_NEAR: Final = {
    "today": "heute,aujourd'hui,hoy,oggi,hoje,vandaag,сегодня,今天,今日,오늘",
    "yesterday": "gestern,hier,ayer,anoche,ieri,ontem,gisteren,вчера,昨天,昨日,어제",
    "tomorrow": "morgen,demain,mañana,domani,amanhã,завтра,明天,明日,내일",
    "2 days ago": "vorgestern,avant-hier,anteayer,anteontem,eergisteren,позавчера,一昨日",
    "in 2 days": "übermorgen,après-demain,pasado mañana,dopodomani,overmorgen,послезавтра,后天,明後日",
    "next week": "nächste woche,semaine prochaine,próxima semana,semana que viene,prossima settimana,"
    "settimana prossima,volgende week,следующей неделе,下周,来週,다음 주",
    "last week": "letzte woche,semaine dernière,semana pasada,settimana scorsa,scorsa settimana,semana passada,"
    "vorige week,прошлой неделе,上周,先週,지난주",
}
_WEEKS: Final = (
    ("nächsten {}", "letzten {}", "montag dienstag mittwoch donnerstag freitag samstag sonntag"),
    ("{} prochain", "{} dernier", "lundi mardi mercredi jeudi vendredi samedi dimanche"),
    ("próximo {}", "{} pasado", "lunes martes miércoles jueves viernes sábado domingo"),
    ("{} prossimo", "{} scorso", "lunedì martedì mercoledì giovedì venerdì sabato"),
)
_ENGLISH: Final = {phrase: english for english, phrases in _NEAR.items() for phrase in phrases.split(",")} | {
    form.format(name): f"{side} {weekday}"
    for *forms, names in _WEEKS
    for side, form in zip(("next", "last"), forms, strict=True)
    for name, weekday in zip(names.split(), WEEKDAYS, strict=False)
}
_UNSPACED: Final = [phrase for phrase in _ENGLISH if phrase >= "\u3000"]
_LONGEST_WORD: Final = {phrase: max(re.findall(r"\w+", phrase), key=len) for phrase in _ENGLISH}
_SIGNS: Final = frozenset(_LONGEST_WORD.values())
_FRENCH: Final = frozenset("le les nous avons ai suis est était fait une et qu que soir matin avant".split())
"""Without one of these, "hier" is German or Dutch for "here"."""
_MORNING: Final = r"(?<!guten )(?<!heute )(?<!gestern )(?<!am )(?<!jeden )(?<!la )(?<!esta )(?<!cada )"
"""Before "morgen" and "mañana", these make it the morning."""


def translated(lowered: str, words: Set[str]) -> Iterator[tuple[str, str]]:
    """Yield the phrases of a lower-case text that name days, each with its English. ``words`` are those of the text."""
    found = [] if lowered.isascii() else [phrase for phrase in _UNSPACED if phrase in lowered]
    if not _SIGNS.isdisjoint(words):
        found += [phrase for phrase, word in _LONGEST_WORD.items() if word in words]
    for phrase in sorted(found, key=len, reverse=True):
        if phrase == "hier" and len(words) > 1 and _FRENCH.isdisjoint(words):
            continue
        pattern = phrase if phrase in _UNSPACED else rf"{_MORNING * (phrase in ('morgen', 'mañana'))}\b{phrase}\b"
        lowered, count = re.subn(pattern, " ", lowered)
        if count:
            yield phrase, _ENGLISH[phrase]
