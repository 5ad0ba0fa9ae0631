"""Read dates and times as phones and spreadsheets write them. The whole file decides the order of day and month."""

from __future__ import annotations

import re
from collections.abc import Sequence
from contextlib import suppress
from datetime import date, datetime, timedelta, timezone
from itertools import pairwise
from typing import Final

from memoradb.core.errors import ArgumentError

from ..advice import Advice, NeedsChoice, Step
from .documents import Reading

ORDERS: Final = {"day-first": (2, 1, 0), "month-first": (2, 0, 1), "year-first": (0, 1, 2)}
"""The places of year, month and day."""
DATE: Final = r"(?P<date>\d{1,4}[./-] ?\d\d?[./-] ?\d{1,4})(?:\.| ?[^\W\d]\.)?"
_WORDS: Final = r"[^\W\d_](?:[^\W\d_]|[. ]){0,17}?"
CLOCK: Final = rf"(?P<before>{_WORDS})? ?(?P<clock>\d\d?[:.]\d\d(?:[:.]\d\d)?) ?(?P<after>{_WORDS})?"

_PERIODS: Final = {
    0: "am|vorm|morgens|vormittags|inthemorning|damanhã|damadrugada|fm|ap|öö|πμ|sa|pg|ص|上午|凌晨|清晨|早上|午前|오전",
    12: "pm|nachm|nachmittags|abends|intheafternoon|intheevening|datarde|em|ip|ös|μμ|ch|ptg|م|下午|傍晚|午後|오후",
    10: "mittags|noon|meiodia|中午",
    18: "nachts|atnight|danoite|晚上|midnight",
}
"""Words for a part of the day, by the first of the twelve hours that they can mean."""
_FIRST_HOURS: Final = {word: hour for hour, words in _PERIODS.items() for word in words.split("|")}
_FILLERS: Final = ("", "klo", "kl", "à", "às", "um", "uhr", "h", "at", "t", "alle", "น", "ч")
_MONTH_STARTS: Final = (
    "jan|ene|gen", "f[eé][bv]", "m[aä]r|mrt|maa", "a[pbv]r", "ma[yigj]|mei", "jun|juin|giu", "jul|juil|lug",
    "aug|ag[ou]|aoû", "se[pt]", "o[ckut]t", "nov", "d[eéi]c|de[zs]",
)  # fmt: skip
"""How the months' names start in the Germanic and Romance languages."""
_NAMED_DATES: Final = (
    re.compile(r"\b(?P<day>\d\d?)\.?[ -](?:de )?(?P<month>[^\W\d]{3,10})\.?,?[ -](?:de )?(?P<year>\d{4}|\d\d)\b(?!:)"),
    re.compile(r"\b(?P<month>[^\W\d]{3,10})\.? (?P<day>\d\d?), (?P<year>\d{4})\b"),
)
_ZONES: Final = {
    -10: "HST", -9: "AKST", -8: "PST AKDT", -7: "PDT MST", -6: "MDT", -5: "EST CDT COT", -4: "EDT", -3: "BRT ART ADT",
    0: "UTC GMT WET", 1: "CET MEZ SEČ BST WEST WAT", 2: "CEST MESZ SELČ EET SAST", 3: "EEST MSK TRT EAT", 5: "PKT",
    7: "WIB ICT", 8: "SGT HKT AWST", 9: "JST KST", 10: "AEST", 11: "AEDT", 12: "NZST", 13: "NZDT",
}  # fmt: skip
"""Abbreviations by their hours ahead of UTC."""
_BUDDHIST_YEARS: Final = 543
"""Thai phones count this many years more."""


def order_of(dates: Sequence[str], reading: Reading, is_chat: bool = False) -> str:
    """Return the order that fits the most dates. Those of a chat should also ascend.

    Raises:
        NeedsChoice: two orders fit equally and give different days, and the reading does not choose.
    """
    each = {order: [_day(text, order) for text in dates] for order in ORDERS}
    valid = {order: [day for day in days if day] for order, days in each.items()}
    spans = {order: (max(days) - min(days)).days if days else 0 for order, days in valid.items()}
    # Few countries start with a short year, so that counts only if the other orders scatter the days over years.
    if reading.dates != "year-first" and len(valid["year-first"]) <= len(valid["day-first"]):
        if not is_chat or 30 * spans["year-first"] >= spans["day-first"]:
            del valid["year-first"]
    elif reading.dates != "year-first" and len(valid["year-first"]) <= len(valid["month-first"]):
        del valid["year-first"]
    best = [order for order, days in valid.items() if len(days) == max(map(len, valid.values()))]
    if reading.dates in best:
        return reading.dates or ""
    if "day-first" in best and all("." in text for text in dates):  # no country writes month.day.year
        best = [order for order in best if order != "month-first"]
    differing = (text for text, *days in zip(dates, *map(each.get, best), strict=True) if len(set(days)) > 1)  # pyright: ignore
    if (example := next(differing, None)) is None:
        return best[0]
    ascending = [order for order in best if all((b - a).days >= -1 for a, b in pairwise(valid[order]))]
    if is_chat and len(ascending) == 1:
        reading.report.warnings.add(f"dates read {ascending[0]}, as only that keeps them in order", reading.place)
        return ascending[0]
    raise NeedsChoice(f"{example} can be read in two ways", Advice(Step.CHOOSE_DATES, tuple(best)))


def _day(text: str, order: str) -> date | None:
    parts = re.findall(r"\d+", text)
    year, month, day = (int(parts[place]) for place in ORDERS[order])
    if len(parts[ORDERS[order][0]]) in (2, 4):
        with suppress(ValueError):
            year += (2000 if year < 69 else 1900) if year < 100 else -_BUDDHIST_YEARS if year > 2400 else 0
            return date(year, month, day)
    return None


def time_of(found: re.Match[str], order: str) -> datetime:
    """Convert a match of ``DATE`` and perhaps ``CLOCK`` to a time without a zone, or raise ``ArgumentError``."""
    hour, minute, second, *_ = map(int, [*re.findall(r"\d+", found["clock"] or "0:0"), 0])
    words = {re.sub(r"\W", "", found[side] or "").casefold() for side in ("before", "after")}.difference(_FILLERS)
    with suppress(ValueError, KeyError):
        for first in [_FIRST_HOURS[word] for word in words] if hour <= 12 else ():
            hour = (first + (hour - first) % 12) % 24
        if day := _day(found["date"], order):
            return datetime(day.year, day.month, day.day, hour, minute, second)
    raise ArgumentError(f"{found[0].strip()!r} is not a time with its date {order}")


def with_numeric_date(text: str) -> str:
    """Rewrite a date with a named month so that ``DATE`` matches it, and make all spaces plain.

    >>> with_numeric_date("10 de mai. de 2026, 03:46"), with_numeric_date("25-Mar-21 07:29 PM")
    ('2026-5-10, 03:46', '2021-3-25 07:29 PM')
    """
    text = re.sub(r"(\d{4})[年년] ?(\d\d?)[月월] ?(\d\d?)[日일]", r"\1-\2-\3", " ".join(text.split()))
    for form in _NAMED_DATES:
        if found := form.search(text):
            for number, starts in enumerate(_MONTH_STARTS, 1):
                if re.match(starts, found["month"], re.IGNORECASE):
                    year = found["year"] if len(found["year"]) == 4 else f"20{found['year']}"
                    return f"{text[: found.start()]}{year}-{number}-{found['day']}{text[found.end() :]}"
    return text


def zone_of(name: str) -> timezone | None:
    """Convert "GMT+05:30" or an abbreviation. Return None for one with several meanings, such as IST and CST."""
    if found := re.fullmatch(r"(?:GMT|UTC)([+-])([01]?\d):?([0-5]\d)?", name):
        offset = timedelta(hours=int(found[2]), minutes=int(found[3] or 0))
        return timezone(-offset if found[1] == "-" else offset)
    return next((timezone(timedelta(hours=hours)) for hours, names in _ZONES.items() if name in names.split()), None)
