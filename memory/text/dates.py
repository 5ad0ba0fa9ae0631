"""Find the days that a text names: "3 June 2023", "in July", "2023-06-03", "next Tuesday", "two weeks ago".

This one parser reads questions, new memories and inputs such as ``since``. It runs for every text that is stored, so it
first looks for a word that a date needs, and it accepts only forms that ordinary prose does not use otherwise.
Weeks begin on Monday. Dates that do not exist are ignored.

A library would be slower, and would take "may" or the name June for a date. Reconsider when whole dates are needed in
other languages than English.

"Next Tuesday" is the first one after today, and "last Tuesday" the last one before. A date without a year is the
nearest such day, and the tense decides only if both are far. "On Tuesday" and "this weekend" follow the tense. Where
that leaves two readings, a question searches for both, and a memory keeps neither: a model would believe a wrong one.
In a question, "since", "after", "before" and "until" make a date the limit of a range.
A weekday that ends a name, as in "Sheffield Wednesday", is no date.
"""

from __future__ import annotations

import datetime as dt
import re
import string
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from itertools import pairwise
from typing import Final, NamedTuple, TypeAlias

from memoradb.core.text.lazy_patterns import lazy_pattern

from .date_tense import Tense, sentence_around, tense_at
from .date_words import WEEKDAYS, translated

Days: TypeAlias = tuple[int, int]
"""An inclusive date range, in days since 1970-01-01."""

MONTHS: Final = "january february march april may june july august september october november december".split()
REFERRED_MAX: Final = 4
"""The most dates that are kept with a memory."""
READ_MAX: Final = 2_000
"""Characters of a memory that are searched for dates."""

COMING_DAYS: Final = 730
"""How far a question about the future reaches, if it names no end."""

_NEAR_DAYS: Final = 100
"""Up to this distance the nearest day wins. In BEAM's chats, the past tense put 176 such days into the year before."""
_CLOSE_DAYS: Final = 30
"""Up to this distance no tense casts doubt on it, as in "I will send the notes of 3 June"."""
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
_ISO_SIGN: Final = lazy_pattern(r"-(?<=\d{4}-)\d")
_NAME_BEFORE: Final = lazy_pattern(r"(?P<word>\w )?\b[A-Z][a-z]+ $")
_TIME_AFTER: Final = lazy_pattern(r",? (?:(?:at |from )?\d|at noon|morning|afternoon|evening|night)")
_VERB_AFTER: Final = lazy_pattern(r" (?:is|are|was|were|has|have)\b")
_REPEATS_BEFORE: Final = lazy_pattern(r"\b(?:(?:every|each) \w+|(?:never|not|always) \w* ?on a|any) $")
_REPEATS_AFTER: Final = lazy_pattern(
    r"(?:(?:,|,? and| &) \w+day)* (?:(?:morning|afternoon|evening|night)s|of (?:each|every) month)\b"
)
_BACK_BEFORE: Final = lazy_pattern(r"\b(?:since|past) (?:the )?$")
_LIMIT: Final = lazy_pattern(r"\b(?P<word>since|after|before|until) (?:the )?")
_RANGE_START: Final = lazy_pattern(r"\b(?:from|between) (?:the )?$")
_RANGE_END: Final = lazy_pattern(r" (?:and|to|until|through) (?:the )?")
_LENGTH: Final = lazy_pattern(r"\bhow (?:long|much time|many (?:day|week|month|year)s)\b")
_COUNTED_FROM: Final = lazy_pattern(r"(?:day|night|evening|morning|week|weekend|month|year|just|right|shortly)s? $")
_PART_OF_DAY: Final = lazy_pattern(r"'s\b|morning|afternoon|evening|night|\b(?:at |noon)")
_CLOCK: Final = lazy_pattern(r"\b(?:at (?:\d|noon)|\d\d?(?::\d\d| ?[ap]\.?m\b))")
_RANGE_BETWEEN: Final = lazy_pattern(r" ?[-\u2013\u2014] ?| (?:(?:to|until|through) (?:the )?)?")
_YEAR_BETWEEN: Final = lazy_pattern(r",? (?:(?:of|on|in) )?(?:the )?")
_MOMENTS_AWAY: Final = lazy_pattern(r"\b(?:(?:moment|minute|hour)s? (?:ago|from now)|just now)\b")
_SPACES: Final = bytes.maketrans(string.punctuation.encode(), b" " * len(string.punctuation))
_EPOCH: Final = dt.date(1970, 1, 1).toordinal()
_FIRST, _LAST = 1 - _EPOCH, dt.date.max.toordinal() - _EPOCH
_EARLIEST: Final = dt.date(1000, 1, 1).toordinal() - _EPOCH


class Bounded(NamedTuple):
    """The ``Days`` of "since Monday" or "before June". Unlike a remembered date, its limit is meant exactly."""

    first: int
    last: int


class Mention(NamedTuple):
    """An expression that names days."""

    text: str
    """Its words, in lower case."""
    days: Days
    is_relative: bool
    """Whether its words mean other days in a text of another day, as "tomorrow" does."""


_ANY_MONTH, _ANY_WEEKDAY, _ANY_UNIT = ("|".join(names) for names in (_MONTH_NUMBERS, WEEKDAYS, _UNIT_DAYS))
_ANY_COUNT, _NTH = rf"\d{{1,3}}|{'|'.join(_COUNTS)}", "(?:st|nd|rd|th)?"
_FORMS: Final = (
    r"(?<![-/.])(?P<iso>\d{4})-(?P<iso_month>\d\d?)(?:-(?P<iso_day>\d\d?)(?:t\d\d)?)?(?![-/]|\.\w)",
    rf"(?:(?:{_ANY_WEEKDAY}),? (?:the )?)?(?:(?P<lead>in|during|since|until|last|this|next|early|late|mid)[ -])?"
    rf"(?:(?<![.:])(?P<before>\d\d?){_NTH}\.? (?:of )?)?(?P<month>{_ANY_MONTH})\b"
    rf"(?(before)|(?:\.? (?:the )?(?P<after>\d\d?){_NTH}\b(?![.:]\d))?)"
    rf"(?:(?: ?[-\u2013] ?\d\d?{_NTH})?,? (?:of )?(?P<year>[12]\d{{3}}))?",
    rf"(?P<near>{'|'.join(_NEAR)})",
    rf"(?P<ago>{_ANY_COUNT}) (?P<ago_unit>{_ANY_UNIT})s? ago",
    rf"in (?P<ahead>{_ANY_COUNT}) (?P<ahead_unit>{_ANY_UNIT})s?",
    rf"(?P<later>{_ANY_COUNT}) (?P<later_unit>{_ANY_UNIT})s? from (?:now|today)",
    rf"(?:(?P<week>last|this|next) week,? (?:on )?|(?P<which>last|this|next|every|each|on|by|until) )?"
    rf"(?P<weekday>{_ANY_WEEKDAY})(?: (?:of )?(?P<its_week>last|this|next) week)?"
    rf"(?!,? (?:the )?(?:\d+{_NTH} )?(?:{_ANY_MONTH})\b)",
    rf"(?P<the>the )?(?P<side>last|past|this|next|coming) (?:(?P<span>{_ANY_COUNT}|few) )?"
    rf"(?P<unit>weekend|{_ANY_UNIT})s?(?! of\b)",
)
_OPENINGS: Final = (
    *(name[:3] for name in (*MONTHS, *WEEKDAYS)),
    *_NEAR,
    *(f"{word} " for word in (*_COUNTS, "every", "each", "on", "by", "past", "coming")),
    *"in during since until last this next early late mid".split(),
    "the [lptnc]",
)
"""Each of ``_FORMS`` begins with a digit or with one of these. Testing that first makes the search much faster."""
_DATE: Final = lazy_pattern(rf"\b(?=\d|(?=[a-z])(?:{'|'.join(_OPENINGS)}))(?:{'|'.join(_FORMS)})\b")
_YEAR_APART: Final = lazy_pattern(
    rf"\b(?:(?<!the )(?P<side>last|this|next) year(?!')|(?P<ago>{_ANY_COUNT}) years? ago|in (?P<year>[12]\d{{3}}))\b"
)


def mentions(
    text: str, today: int, years: Callable[[], range] | None = None, *, is_input: bool = False
) -> Iterator[Mention]:
    """Yield the expressions of a text that name days.

    Args:
        text: English, or any language for ISO dates and the words in ``date_words``.
        today: the day on which it was said, in days since 1970-01-01.
        years: for a question, returns the years that a month without one may be in. Each reading is then yielded.
        is_input: whether the text is a date without a sentence, such as ``since``. Each reading is then yielded.
    """
    lowered, words = _lowered(text)
    matches = _matches(text, lowered, words, is_question=years is not None)
    readings = [_days(match, today, years, is_input) for match in matches]
    if years is None and len(matches) > 1:
        _align_ranges(matches, readings, today)
    elif years and len(matches) == 2 and all(readings) and (span := _between(matches, readings, today, years)):
        yield span
        return
    for match, found in zip(matches, readings, strict=True):
        is_relative = not (match["iso"] or match["month"] or match["weekday"])
        if years and found and (bounded := _bounded(match, found, today, years)):
            yield Mention(*bounded, is_relative)
        elif len(found) == 1 or years or is_input:
            yield from (Mention(match[0], days, is_relative) for days in found if _FIRST <= days[0] <= days[1] <= _LAST)
    for phrase, english in translated(lowered, words):
        yield from (Mention(phrase, one.days, True) for one in mentions(english, today))


def referred(text: str, today: int) -> list[str] | None:
    """Return the first days that a memory refers to, as ISO dates and intervals, or None.

    >>> referred("Dentist next Tuesday, and a trip next month", day_of("2026-12-23"))
    ['2026-12-29', '2027-01-01/2027-01-31']
    """
    found = list(dict.fromkeys(one.days for one in mentions(text[:READ_MAX], today)))[:REFERRED_MAX]
    return [_written(days) for days in found] or None


def days_meant(text: str, today: int) -> list[str]:
    """Return the days that a text means only because of when it was said. Equal texts differ if these do.

    Unlike ``referred``, this has the day of "I ran today" and both readings of an unsure weekday, but no full date.

    >>> days_meant("I ran today, as on 3 May 1969", 10), days_meant("I run every Monday", 10)
    (['1970-01-11'], [])
    """
    text = text[:READ_MAX]
    lowered, words = _lowered(text)
    if not text.isascii():  # a curly quote or an ellipsis may touch the word
        words.update(re.findall(r"[a-z]+", lowered))
    found: list[Days] = []
    for match in _matches(text, lowered, words):
        if match["iso"] or match["year"]:
            continue
        is_relative = match["near"] or (match["ahead"] and _tense(match) is not Tense.PAST)
        readings = _days(match, today, None, is_input=bool(is_relative))
        if match["month"]:  # a birthday stays the same while the tense is unsure of its year
            readings = sorted(readings, key=lambda days: _distance(days, today))[:1]
        found += readings
    for _, english in translated(lowered, words):
        found += (mention.days for mention in mentions(english, today))
    if not words.isdisjoint(("ago", "now")) and _MOMENTS_AWAY.search(lowered):
        found.append((today, today))
    return [_written(days) for days in sorted(set(found)) if _FIRST <= days[0] <= days[1] <= _LAST]


def referred_after_edit(old: str, periods: list[str], first_day: int, new: str, today: int) -> list[str] | None:
    """Return ``referred`` for an edited text. Words that it had keep their ``periods``, and new ones count from today.

    >>> referred_after_edit("Fly tomorrow", ["1970-01-02"], 0, "Fly tomorrow, and pay today", 10)
    ['1970-01-02', '1970-01-11']
    >>> referred_after_edit("We fly on May 2", ["1970-05-02"], 100, "We fly on May 3", 2_000)
    ['1970-05-03']
    """
    known = {mention.text: _written(mention.days) for mention in mentions(old[:READ_MAX], first_day)}
    if len(known) == len(periods):  # an earlier edit may have added some
        known = dict(zip(known, periods, strict=True))
    months = _MONTH_NUMBERS.keys() & re.findall(r"\w+", old[:READ_MAX].lower())
    for mention in mentions(new[:READ_MAX], first_day) if months else ():
        if not months.isdisjoint(mention.text.split()):  # another day of the same month keeps its year
            known.setdefault(mention.text, _written(mention.days))
    found = (known.get(mention.text) or _written(mention.days) for mention in mentions(new[:READ_MAX], today))
    return list(dict.fromkeys(found))[:REFERRED_MAX] or None


def conceivable(text: str, today: int) -> set[str]:
    """Return all that ``referred`` could make of a memory's words, whatever their tense and surroundings."""
    text = text[:READ_MAX]
    found = {mention.days for mention in mentions(text, today, is_input=True)}
    for match in _DATE.finditer(_lowered(text)[0]):
        if match["month"]:
            found.update(_in_years(match, _around(today)))
        elif match["weekday"]:
            found.update(_weekday(match, today))
    return {_written(days) for days in found if _FIRST <= days[0] <= days[1] <= _LAST}


def _written(days: Days) -> str:
    return "/".join(str(date_of(day)) for day in dict.fromkeys(days))


def day_of(iso: str) -> int:
    """Convert an ISO date to days since 1970-01-01, or raise ``ValueError``."""
    return dt.date.fromisoformat(iso).toordinal() - _EPOCH


def date_of(day: int) -> dt.date:
    """Convert days since 1970-01-01 to a date."""
    return dt.date.fromordinal(day + _EPOCH)


def _lowered(text: str) -> tuple[str, set[str]]:
    """Return a text in lower case, and its words."""
    lowered = text.lower().replace("\u2019", "'")
    return lowered, set(lowered.encode(errors="replace").translate(_SPACES).decode().replace("¿", " ").split())


def _matches(text: str, lowered: str, words: set[str], *, is_question: bool = False) -> list[re.Match[str]]:
    if _SIGNS.isdisjoint(words) and not _ISO_SIGN.search(lowered):
        return []
    return [
        match
        for match in _DATE.finditer(lowered)
        if (_is_month(match, text, is_question) if match["month"] else not _ends_name(match, text))
    ]


def _is_month(match: re.Match[str], text: str, is_question: bool) -> bool:
    """Tell a month from a name such as June, and from the verbs "may" and "march"."""
    name, has_day = match["month"], match["before"] or match["after"]
    if is_question and name in MONTHS and match.string.endswith(("before ", "after "), 0, match.start()):
        return True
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


def _days(match: re.Match[str], today: int, years: Callable[[], range] | None, is_input: bool) -> list[Days]:
    """Return the readings of a match, in ascending order. There are none if it names no day that exists."""
    try:
        if match["iso"]:
            is_date = match["iso_day"] or years  # in a statement, 2010-11 may be a season
            return [_period(int(match["iso"]), int(match["iso_month"]), match["iso_day"])] if is_date else []
        if match["month"]:
            return _named(match, today, years, is_input)
        if match["weekday"]:
            if match["which"] in ("every", "each") or (not years and _repeats(match)):
                return []
            return _weekday(match, today) if is_input else _by_tense(match, _weekday(match, today), today)
        if match["unit"]:
            return _span(match, today) if is_input else _by_tense(match, _with_last_weekend(match, today), today)
        if match["near"]:
            day = today + _NEAR[match["near"]]
            is_over = day == today and not (years or is_input) and _may_look_back(match)  # "I ran today"
            return [] if is_over else [(day, day)]
        if match["ahead"] and not is_input and _may_look_back(match):  # "built it in two weeks" is a duration
            return []
        return [_counted(match, today, is_rough=years is not None)]
    except ValueError, OverflowError:
        return []


def _tense(match: re.Match[str]) -> Tense:
    return tense_at(match.string, *match.span())


def _may_look_back(match: re.Match[str]) -> bool:
    return _tense(match) in (Tense.PAST, Tense.UNCLEAR)


def _says_back(match: re.Match[str]) -> bool:
    """Return whether the words of a date put it into the past, as "since Friday" and "this past May" do."""
    start = match.start()
    return match["lead"] == "since" or _BACK_BEFORE.search(match.string, max(0, start - 12), start) is not None


def _bounded(
    match: re.Match[str], readings: list[Days], today: int, years: Callable[[], range]
) -> tuple[str, Bounded] | None:
    """Return the words and the days of a question's "since Monday", if a date is the limit of a range.

    A range before a coming day begins today, and one after a past day ends today.
    """
    text, (start, end) = match.string, match.span()
    limit = _LIMIT.search(text, max(0, start - 12), start + len("until "))
    if not limit or limit.end() < start or _VERB_AFTER.match(text, end):  # "since Monday is a holiday"
        return None
    word = limit["word"]
    if word != "since" and _COUNTED_FROM.search(text, max(0, limit.start() - 12), limit.start()):
        return None  # "the week before 9 June" is near that day
    tense = tense_at(text, limit.start(), limit.start())  # "until" itself would count as a sign of the future
    if match["weekday"] and (word == "since" or tense is Tense.PAST):
        readings = _weekday(match, today)[:1]
    chosen = _last_begun(readings, today, years)
    if word != "since" and not (chosen and tense is Tense.PAST):
        chosen += [days for days in readings if days[0] > today][:1]
    if not chosen:
        return None
    first, last = min(chosen, key=lambda days: _distance(days, today))
    if _PART_OF_DAY.search(text, start, end + len(" afternoon")):  # "after Monday's meeting" includes Monday
        word = {"after": "since", "before": "until"}.get(word, word)
    if word in ("since", "after"):
        first = first if word == "since" else last + 1
        days = Bounded(first, today if first <= today else first + COMING_DAYS)
    else:
        last = last if word == "until" else first - 1
        days = Bounded(_EARLIEST if last <= today else today, last)
    return (text[limit.start() : end], days) if _FIRST <= days.first <= days.last <= _LAST else None


def _between(
    matches: list[re.Match[str]], readings: list[list[Days]], today: int, years: Callable[[], range]
) -> Mention | None:
    """Return the range of a question's "from Monday until Thursday". A question for its length is about its ends."""
    (start, end), text = matches, matches[0].string
    connector = text[start.end() : end.start()] + "until " * end[0].startswith("until")
    opening = _RANGE_START.search(text, max(0, start.start() - 12), start.start())
    if not opening or not _RANGE_END.fullmatch(connector) or _LENGTH.search(text, 0, start.start()):
        return None
    first = (_last_begun(readings[0], today, years) or readings[0])[0][0]
    ends = _weekday(end, today) if end["weekday"] else readings[1]
    last = min((days[1] for days in ends if days[1] >= first), default=None)
    return None if last is None else Mention(text[opening.start() : end.end()], Bounded(first, last), True)


def _last_begun(readings: list[Days], today: int, years: Callable[[], range]) -> list[Days]:
    """Return the latest reading that has begun, if any. A store that has rested is asked about its own years."""
    begun = [days for days in readings if days[0] <= today]
    return ([days for days in begun if len(begun) > 1 and date_of(days[0]).year < years().stop] or begun)[-1:]


def joined_limits(dates: list[Days]) -> list[Days]:
    """Make one range of "after Monday and before Friday"."""
    bounded = [days for days in dates if isinstance(days, Bounded)]
    if len(bounded) == 2 and (both := Bounded(max(bounded)[0], min(last for _, last in bounded))).first <= both.last:
        return [both, *(days for days in dates if days not in bounded)]
    return dates


def is_mere_today(text: str) -> bool:
    """Return whether a text names no time but "today", and announces nothing for it.

    >>> is_mere_today("How are you today?"), is_mere_today("Dentist today at 5"), is_mere_today("I will call today")
    (True, False, False)
    """
    lowered, words = _lowered(text[:READ_MAX])
    for match in _matches(text, lowered, words):
        first, last = sentence_around(lowered, *match.span())
        is_announced = _tense(match) is Tense.FUTURE or _CLOCK.search(lowered, first, last)
        if match["near"] != "today" or (is_announced and "?" not in lowered[match.end() : last + 1]):
            return False
    return "today" in words


def _distance(days: Days, today: int) -> int:
    return max(days[0] - today, today - days[1], 0)


def _by_tense(match: re.Match[str], readings: list[Days], today: int) -> list[Days]:
    """Choose between the last and the coming weekday or weekend. Both are near, so the distance says little."""
    if len(readings) < 2:
        return readings
    last, coming = readings
    tense = _tense(match)
    if tense is Tense.PAST or _says_back(match):
        return [last]
    if tense is Tense.UNCLEAR and _distance(last, today) < _distance(coming, today):
        return readings
    return [coming]


def _counted(match: re.Match[str], today: int, is_rough: bool) -> Days:
    """Return the day of "two weeks ago" or "in a month". A question remembers it only roughly."""
    name = next(name for name in ("ago", "ahead", "later") if match[name])
    count, unit = _count(match[name]) * (-1 if name == "ago" else 1), match[f"{name}_unit"]
    day = today + count * _UNIT_DAYS[unit]
    if unit in ("month", "year"):
        first, last = _month(today, count * (12 if unit == "year" else 1))
        day = min(last, first + date_of(today).day - 1)
    margin = _UNIT_DAYS[unit] // 2 if is_rough else 0
    return day - margin, day + margin


def _count(word: str) -> int:
    return 3 if word == "few" else _COUNTS.get(word) or int(word)


def _period(year: int, month: int, day: str | None) -> Days:
    """Return the range of a day or a whole month, or raise ``ValueError``."""
    first = dt.date(year, month, int(day or 1)).toordinal() - _EPOCH
    return first, first if day else first + 30 - date_of(first + 31).day + 1


def _month(today: int, shift: int) -> Days:
    year, month = divmod(date_of(today).year * 12 + date_of(today).month - 1 + shift, 12)
    return _period(year, month + 1, None)


def _around(day: int) -> range:
    """Return the year of a day, with the one before and the one after it."""
    year = date_of(min(max(day, _FIRST), _LAST)).year
    return range(year - 1, year + 2)


def _in_years(match: re.Match[str], years: Iterable[int]) -> list[Days]:
    """Return the day or month of a match in each of the years that have it."""
    found: list[Days] = []
    for year in years:
        with suppress(ValueError):  # as for 29 February
            found.append(_period(year, _MONTH_NUMBERS[match["month"]], match["before"] or match["after"]))
    return found


def _named(match: re.Match[str], today: int, years: Callable[[], range] | None, is_input: bool) -> list[Days]:
    """Return the ranges that a month's name, with any day and year, may mean."""
    if match["year"]:
        return _in_years(match, [int(match["year"])])
    lead, this_year = match["lead"], date_of(today).year
    other_year, is_adjacent = _year_nearby(match, this_year)
    if other_year and is_adjacent:
        return _in_years(match, [other_year])
    if years and lead not in _SIDES:
        return _in_years(match, sorted({*_around(today), *years()}))
    found = _in_years(match, _around(today))
    if lead == "last":
        return [days for days in found if days[1] < today][-1:]
    if lead == "next":
        return [days for days in found if days[0] > today][:1]

    begun = [days for days in found if days[0] <= today][-1:]
    coming = [days for days in found if days[0] > today][:1]
    if _says_back(match) or not found:
        return begun
    nearest = min(found, key=lambda days: _distance(days, today))
    if lead == "this":  # it may reach over the turn of the year
        reaches = _distance(nearest, today) <= _NEAR_DAYS and not is_input
        is_meant = reaches and (nearest in coming) != (_tense(match) is Tense.PAST)
        return [nearest] if is_meant else _in_years(match, [this_year])
    if is_input:
        return begun if nearest in begun and _distance(nearest, today) <= _CLOSE_DAYS else begun + coming
    chosen = _likelier(match, nearest, begun, coming, today)
    if other_year and any(date_of(first).year != other_year for first, _ in chosen):
        return []  # "last year we met on 3 June" and "last year I lost, and the next race is on 3 June" look alike
    return chosen


def _likelier(match: re.Match[str], nearest: Days, begun: list[Days], coming: list[Days], today: int) -> list[Days]:
    """Choose between the last and the next occurrence of a date without a year. Return both if it is unsure."""
    distance, is_ahead = _distance(nearest, today), nearest in coming
    if distance <= _CLOSE_DAYS:
        return [nearest]
    tense = _tense(match)
    if distance <= _NEAR_DAYS:
        # People tell of coming days in the past tense, as in "I booked it for 3 June", but hardly of whole months.
        is_month = nearest[0] < nearest[1]
        is_doubted = (tense is Tense.PAST and is_month) if is_ahead else tense is Tense.FUTURE
        return begun + coming if is_doubted else [nearest]
    if tense is Tense.PAST:
        return begun
    if tense is Tense.FUTURE or (tense is Tense.PRESENT and is_ahead):
        return coming
    return begun + coming if begun and coming else []


def _year_nearby(match: re.Match[str], this_year: int) -> tuple[int | None, bool]:
    """Return a year that the sentence of a date names apart from it, and whether that stands right beside the date."""
    text, (start, end) = match.string, match.span()
    year = None
    for other in _YEAR_APART.finditer(text, *sentence_around(text, start, end)):
        if other["side"]:
            year = this_year + _SIDES[other["side"]]
        else:
            year = int(other["year"]) if other["year"] else this_year - _count(other["ago"])
        if _YEAR_BETWEEN.fullmatch(text, end, other.start()) or _YEAR_BETWEEN.fullmatch(text, other.end(), start):
            return year, True
    return year, False


def _align_ranges(matches: list[re.Match[str]], readings: list[list[Days]], today: int) -> None:
    """Let the ends of each range agree, as those of "28 December to 3 January" and of "Monday to Friday"."""
    for place, (start, end) in enumerate(pairwise(matches)):
        between = _RANGE_BETWEEN.fullmatch(start.string, start.end(), end.start())
        if not between or (between[0] == " " and not end[0].startswith("until")):
            continue
        starts, ends = readings[place : place + 2]
        if start["month"] and end["month"]:
            readings[place : place + 2] = _range_of_dates(start, end, starts, ends)
        elif start["weekday"] and end["weekday"] and len(starts) == 1 and ends and len(_weekday(end, today)) > 1:
            first = starts[0][0]
            last = first + ((ends[0][0] - first) % 7 or 7)
            if first < today < last and len(_weekday(start, today)) > 1 and not _says_back(start):
                first, last = first - 7, last - 7  # the tense has put it into the past, so it is over
            readings[place : place + 2] = [(first, first)], [(last, last)]


def _range_of_dates(
    start: re.Match[str], end: re.Match[str], starts: list[Days], ends: list[Days]
) -> tuple[list[Days], list[Days]]:
    """Return the readings of both ends. A year that is stated decides, or else the start."""
    if (start["year"] and end["year"]) or end["lead"] in _SIDES:
        return starts, ends
    if len(ends) == 1 and (end["year"] or len(starts) > 1):
        day = ends[0][0]
        return [days for days in _in_years(start, _around(day)) if days[0] <= day][-1:], ends
    if len(starts) == 1:
        day = starts[0][0]
        return starts, [days for days in _in_years(end, _around(day)) if days[1] >= day][:1]
    return starts, ends


def _weekday(match: re.Match[str], today: int) -> list[Days]:
    """Return the day of "next Friday", or the last and the coming one for "on Friday"."""
    ahead = WEEKDAYS.index(match["weekday"]) - (today + 3) % 7  # day 0 was a Thursday
    last = -(-ahead % 7 or 7)
    if week := match["week"] or match["its_week"]:
        shifts = [ahead + 7 * _SIDES[week]]
    elif match["which"] == "next":
        shifts = [ahead % 7 or 7]
    elif match["which"] == "last":
        shifts = [last]
    else:
        shifts = [last, ahead % 7]
    return [(today + shift, today + shift) for shift in shifts]


def _with_last_weekend(match: re.Match[str], today: int) -> list[Days]:
    """Like ``_span``, but during the week "this weekend" may also be the one that is over."""
    found = _span(match, today)
    if (match["side"], match["unit"]) == ("this", "weekend") and found[0][0] > today:
        return [(found[0][0] - 7, found[0][1] - 7), *found]
    return found


def _span(match: re.Match[str], today: int) -> list[Days]:
    """Return the calendar period of "last week", or the days up to or from today of "the last two weeks"."""
    side, unit, monday = match["side"], match["unit"], today - (today + 3) % 7
    shift = _SIDES.get(side, -1 if side == "past" else 1)
    if unit == "weekend":
        saturday = monday + 5 + 7 * (0 if side == "coming" else shift)
        return [(saturday, saturday + 1)]
    if match["span"] or side in ("past", "coming") or (match["the"] and side == "last" and unit != "day"):
        other = today + shift * _UNIT_DAYS[unit] * _count(match["span"] or "a")
        return [(min(today, other), max(today, other))]
    if match["the"]:  # "the next week" counts from a day of the story
        return []
    if unit == "week":
        return [(monday + 7 * shift, monday + 7 * shift + 6)]
    if unit == "month":
        return [_month(today, shift)]
    if unit == "year":
        year = date_of(today).year + shift
        return [(_period(year, 1, None)[0], _period(year, 12, None)[1])]
    return []
