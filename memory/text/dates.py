"""Find the days that a text names: "3 June 2023", "in July", "2023-06-03", "next Tuesday", "two weeks ago".

This one parser reads questions, new memories and inputs such as ``since``. It runs for every text that is stored, so it
first looks for a word that a date needs, and it accepts only forms that ordinary prose does not use otherwise.
Weeks begin on Monday. Dates that do not exist are ignored.

A library would be slower, and would take "may" or the name June for a date. Reconsider when whole dates are needed in
other languages than English.

"Next Tuesday" is the first one after today, and "last Tuesday" the last one before. "On Tuesday", and a date without a
year, follow the tense of their sentence. A weekday that ends a name, as in "Sheffield Wednesday", is no date.
"""

from __future__ import annotations

import datetime as dt
import re
import string
from collections.abc import Callable, Iterator
from functools import cache
from typing import Final, NamedTuple, TypeAlias

from .date_words import WEEKDAYS, translated

Days: TypeAlias = tuple[int, int]
"""An inclusive date range, in days since 1970-01-01."""

MONTHS: Final = "january february march april may june july august september october november december".split()
REFERRED_MAX: Final = 4
"""The most dates that are kept with a memory."""
READ_MAX: Final = 2_000
"""Characters of a memory that are searched for dates."""

_MONTH_NUMBERS: Final = {name[:size]: number for number, name in enumerate(MONTHS, 1) for size in (3, 9)} | {"sept": 9}
_UNIT_DAYS: Final = {"day": 1, "week": 7, "fortnight": 14, "month": 30, "year": 365}
_NUMBERS: Final = "one two three four five six seven eight nine ten eleven twelve".split()
_COUNTS: Final = {"a": 1, "a couple of": 2} | {name: number for number, name in enumerate(_NUMBERS, 1)}
_NEAR: Final = {"day before yesterday": -2, "day after tomorrow": 2, "yesterday": -1, "last night": -1, "tomorrow": 1}
_NEAR.update(dict.fromkeys(("today", "tonight", "this morning", "this afternoon", "this evening"), 0))
_SIDES: Final = {"last": -1, "this": 0, "next": 1}
_SIGNS: Final = frozenset(
    (*_MONTH_NUMBERS, *WEEKDAYS, *_UNIT_DAYS, *(f"{unit}s" for unit in _UNIT_DAYS), "weekend")
).union(phrase.split()[-1] for phrase in _NEAR)
"""Every English date has one of these words, or matches ``_ISO_SIGN``."""
_ISO_SIGN: Final = re.compile(r"-(?<=\d{4}-)\d")
_NAME_BEFORE: Final = re.compile(r"(?P<word>\w )?\b[A-Z][a-z]+ $")
_TIME_AFTER: Final = re.compile(r",? (?:(?:at |from )?\d|at noon|morning|afternoon|evening|night)")
_VERB_AFTER: Final = re.compile(r" (?:is|are|was|were|has|have)\b")
_REPEATS_BEFORE: Final = re.compile(r"\b(?:(?:every|each) \w+|(?:never|not|always) \w* ?on a|any) $")
_REPEATS_AFTER: Final = re.compile(
    r"(?:(?:,|,? and| &) \w+day)* (?:(?:morning|afternoon|evening|night)s|of (?:each|every) month)\b"
)
_SPACES: Final = bytes.maketrans(string.punctuation.encode(), b" " * len(string.punctuation))
_EPOCH: Final = dt.date(1970, 1, 1).toordinal()
_FIRST, _LAST = 1 - _EPOCH, dt.date.max.toordinal() - _EPOCH


class Mention(NamedTuple):
    """An expression that names days."""

    text: str
    """Its words, in lower case."""
    days: Days
    is_relative: bool
    """Whether its words mean other days in a text of another day, as "tomorrow" does."""


@cache
def _patterns() -> tuple[re.Pattern[str], re.Pattern[str], re.Pattern[str]]:
    """Compile the patterns of a date, of the past tense and of the future tense."""
    month, weekday, unit = ("|".join(names) for names in (_MONTH_NUMBERS, WEEKDAYS, _UNIT_DAYS))
    count, nth = rf"\d{{1,3}}|{'|'.join(_COUNTS)}", "(?:st|nd|rd|th)?"
    forms = (
        r"(?<![-/.])(?P<iso>\d{4})-(?P<iso_month>\d\d?)(?:-(?P<iso_day>\d\d?)(?:t\d\d)?)?(?![-/]|\.\w)",
        rf"(?:(?:{weekday}),? (?:the )?)?(?:(?P<lead>in|during|since|until|last|this|next|early|late|mid)[ -])?"
        rf"(?:(?<![.:])(?P<before>\d\d?){nth}\.? (?:of )?)?(?P<month>{month})\b"
        rf"(?(before)|(?:\.? (?:the )?(?P<after>\d\d?){nth}\b(?![.:]\d))?)(?:,? (?:of )?(?P<year>[12]\d{{3}}))?",
        rf"(?P<near>{'|'.join(_NEAR)})",
        rf"(?P<ago>{count}) (?P<ago_unit>{unit})s? ago",
        rf"in (?P<ahead>{count}) (?P<ahead_unit>{unit})s?",
        rf"(?P<later>{count}) (?P<later_unit>{unit})s? from (?:now|today)",
        rf"(?:(?P<week>last|this|next) week,? (?:on )?|(?P<which>last|this|next|every|each|on|by|until) )?"
        rf"(?P<weekday>{weekday})(?: (?:of )?(?P<its_week>last|this|next) week)?"
        rf"(?!,? (?:the )?(?:\d+{nth} )?(?:{month})\b)",
        rf"(?P<the>the )?(?P<side>last|past|this|next|coming) (?:(?P<span>{count}|few) )?"
        rf"(?P<unit>weekend|{unit})s?(?! of\b)",
    )
    past = r"was|were|did|had|went|met|saw|got|came|took|made|said|told|ate|ran|bought|left|began|won|lost|paid|gave"
    past += "|built|wrote|spent|sold|sent|found|felt|fell|flew|drove|broke|brought|heard|spoke|slept|been"
    planned = r"(?!(?:schedul|plann|book|mov|postpon|reschedul|expect|clos|invit)ed\b)"
    return (
        re.compile(rf"\b(?:{'|'.join(forms)})\b"),
        re.compile(rf"\b(?:{past}|since|born|{planned}\w{{2,}}[^e\W]ed)\b"),
        re.compile(r"\b(?:will|shall|going to|due|until)\b|['\u2019]ll\b"),
    )


def mentions(
    text: str, today: int, years: Callable[[], range] | None = None, *, is_past: bool | None = None
) -> Iterator[Mention]:
    """Yield the expressions of a text that name days.

    Args:
        text: English, or any language for ISO dates and the words in ``date_words``.
        today: the day on which it was said, in days since 1970-01-01.
        years: returns the years that a month without one may be in. By default, the tense chooses one.
        is_past: whether "on Friday" looks back. By default, the tense of its sentence decides.
    """
    lowered = text.lower().replace("\u2019", "'")
    words = set(lowered.encode(errors="replace").translate(_SPACES).decode().replace("¿", " ").split())
    if not _SIGNS.isdisjoint(words) or _ISO_SIGN.search(lowered):
        for match in _patterns()[0].finditer(lowered):
            if (match["month"] and not _is_month(match, text)) or _ends_name(match, text):
                continue
            try:
                found = list(_days(match, today, years, _looks_back(match) if is_past is None else is_past))
            except (ValueError, OverflowError):
                continue
            is_relative = not (match["iso"] or match["month"] or match["weekday"])
            yield from (Mention(match[0], days, is_relative) for days in found if _FIRST <= days[0] <= days[1] <= _LAST)
    for phrase, english in translated(lowered, words):
        yield from (Mention(phrase, one.days, True) for one in mentions(english, today))


def referred(text: str, today: int) -> list[str] | None:
    """Return the first days that a memory refers to, as ISO dates and intervals, or None.

    >>> referred("Dentist next Tuesday, and a trip next month", day_of("2026-12-23"))
    ['2026-12-29', '2027-01-01/2027-01-31']
    """
    found = list(dict.fromkeys(one.days for one in mentions(text[:READ_MAX], today)))[:REFERRED_MAX]
    return ["/".join(str(date_of(day)) for day in dict.fromkeys(days)) for days in found] or None


def day_of(iso: str) -> int:
    """Convert an ISO date to days since 1970-01-01, or raise ``ValueError``."""
    return dt.date.fromisoformat(iso).toordinal() - _EPOCH


def date_of(day: int) -> dt.date:
    """Convert days since 1970-01-01 to a date."""
    return dt.date.fromordinal(day + _EPOCH)


def _is_month(match: re.Match[str], text: str) -> bool:
    """Tell a month from a name such as June, and from the verbs "may" and "march"."""
    name, has_day = match["month"], match["before"] or match["after"]
    if name in ("may", "march", "mar") and not match["year"] and match["lead"] not in ("in", "since", "until"):
        return bool(has_day or match["lead"]) and (name.title() in text or match[0] == match.string)
    return bool(has_day or match["year"] or (match["lead"] and name in MONTHS))


def _ends_name(match: re.Match[str], text: str) -> bool:
    """Tell "supports Sheffield Wednesday" from "Dentist Wednesday" and from "sees Bo Wednesday at 5"."""
    if match[0] != match["weekday"] or len(text) != len(match.string):  # lower case can be longer
        return False
    start, end = match.span()
    name = _NAME_BEFORE.search(text, max(0, start - 40), start)
    if not name or not text[start].isupper() or _TIME_AFTER.match(match.string, end):
        return False
    return bool(name["word"] or _VERB_AFTER.match(match.string, end))  # any first word has a capital


def _repeats(match: re.Match[str]) -> bool:
    """Return whether a weekday stands for many days, as in "on Monday nights" and "every other Friday"."""
    text, (start, end) = match.string, match.span("weekday")
    return bool(_REPEATS_BEFORE.search(text, max(0, start - 20), start) or _REPEATS_AFTER.match(text, end))


def _looks_back(match: re.Match[str]) -> bool:
    """Return whether the sentence of a match is in the past tense."""
    if not (match["month"] or match["weekday"] or match["ahead"] or match["near"]):
        return False
    _, past, future = _patterns()
    before, after = match.string[max(0, match.start() - 200) : match.end()], match.string[match.end() :][:200]
    sentence = re.split(r"[.!?;]\s|\n", before)[-1] + re.split(r"[.!?;,\n]", after)[0]
    return past.search(sentence) is not None and future.search(sentence) is None


def _days(match: re.Match[str], today: int, years: Callable[[], range] | None, is_past: bool) -> Iterator[Days]:
    if match["iso"]:
        if match["iso_day"] or years:  # in a statement, 2010-11 may be a season
            yield _period(int(match["iso"]), int(match["iso_month"]), match["iso_day"])
    elif match["month"]:
        yield from _named(match, today, years, is_past)
    elif match["near"]:
        day = today + _NEAR[match["near"]]
        if day != today or years or not is_past or match[0] == match.string:  # "I ran today" is not coming up
            yield day, day
    elif match["weekday"]:
        if match["which"] not in ("every", "each") and (years or not _repeats(match)):
            day = _weekday(match, today, is_past)
            yield day, day
    elif match["unit"]:
        yield from _span(match, today)
    elif not (match["ahead"] and is_past):  # "built it in two weeks" is a duration
        name = next(name for name in ("ago", "ahead", "later") if match[name])
        count, unit = _count(match[name]) * (-1 if name == "ago" else 1), match[f"{name}_unit"]
        day = today + count * _UNIT_DAYS[unit]
        if unit in ("month", "year"):
            first, last = _month(today, count * (12 if unit == "year" else 1))
            day = min(last, first + date_of(today).day - 1)
        margin = _UNIT_DAYS[unit] // 2 if years else 0  # a question remembers only roughly
        yield day - margin, day + margin


def _count(word: str) -> int:
    return 3 if word == "few" else _COUNTS.get(word) or int(word)


def _period(year: int, month: int, day: str | None) -> Days:
    """Return the range of a day or a whole month, or raise ``ValueError``."""
    first = dt.date(year, month, int(day or 1)).toordinal() - _EPOCH
    return first, first if day else first + 30 - date_of(first + 31).day + 1


def _month(today: int, shift: int) -> Days:
    year, month = divmod(date_of(today).year * 12 + date_of(today).month - 1 + shift, 12)
    return _period(year, month + 1, None)


def _named(match: re.Match[str], today: int, years: Callable[[], range] | None, is_past: bool) -> list[Days]:
    """Return the ranges that a month's name, with any day and year, may mean."""
    year, lead, found = date_of(today).year, match["lead"], list[Days]()
    is_open = years is not None and lead not in _SIDES
    possible = {year - 1, year, year + 1}.union(years() if years and is_open and not match["year"] else ())
    for one in [int(match["year"])] if match["year"] else [year] if lead == "this" else sorted(possible):
        try:
            found.append(_period(one, _MONTH_NUMBERS[match["month"]], match["before"] or match["after"]))
        except ValueError:
            continue
    if is_open or len(found) < 2:
        return found
    if lead == "last" or (is_past and lead != "next"):
        return [days for days in found if days[lead == "last"] <= today - (lead == "last")][-1:]
    # Without a tense, a day of the last month is likelier than the same day in eleven months.
    return [days for days in found if (days[0] > today if lead == "next" else days[1] >= today - 30)][:1]


def _weekday(match: re.Match[str], today: int, is_past: bool) -> int:
    ahead = WEEKDAYS.index(match["weekday"]) - (today + 3) % 7  # day 0 was a Thursday
    if week := match["week"] or match["its_week"]:
        return today + ahead + 7 * _SIDES[week]
    if match["which"] == "next":
        return today + (ahead % 7 or 7)
    return today - (-ahead % 7 or 7) if is_past or match["which"] == "last" else today + ahead % 7


def _span(match: re.Match[str], today: int) -> Iterator[Days]:
    """Yield the calendar period of "last week", or the days up to or from today of "the last two weeks"."""
    side, unit, monday = match["side"], match["unit"], today - (today + 3) % 7
    shift = _SIDES.get(side, -1 if side == "past" else 1)
    if unit == "weekend":
        saturday = monday + 5 + 7 * (0 if side == "coming" else shift)
        yield saturday, saturday + 1
    elif match["span"] or side in ("past", "coming") or (match["the"] and side == "last" and unit != "day"):
        other = today + shift * _UNIT_DAYS[unit] * _count(match["span"] or "a")
        yield min(today, other), max(today, other)
    elif match["the"]:  # "the next week" counts from a day of the story
        return
    elif unit == "week":
        yield monday + 7 * shift, monday + 7 * shift + 6
    elif unit == "month":
        yield _month(today, shift)
    elif unit == "year":
        year = date_of(today).year + shift
        yield _period(year, 1, None)[0], _period(year, 12, None)[1]
