"""Judge by their values whether two columns of a table are the endpoints of relationships."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from ..mapping.header import Role
from ..values.ids import Key
from ..values.names import is_key_name, singulars, words_of
from ..values.spellings import MONTH_NAME
from ..values.type_guesses import NULLS
from .endpoint_names import Pair, named_pairs, names_edges
from .references import (
    Sample,
    Table,
    fill_nearly_all_rows,
    holders_of,
    holds_nearly_all,
)

_CLOCK: Final = (
    r"(?:\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?(?:\s?[ap]m)?|\d\d?\s?[ap]m)(?: ?[a-z]{1,4})?(?: ?[+-][\d:]+)?(?:\[.+\])?"
)
_WEEKDAY: Final = r"(?:mon|tues?|wed(?:nes)?|thu(?:rs)?|fri|sat(?:ur)?|sun)(?:day)?"
_DAYS: Final = (
    r"[12]\d{3}[-/.年] ?\d\d?(?:[-/.月] ?\d\d?[.日]?)",
    r"[12]\d{3}(?:[-/]|[- ]?[QW])\d\d?",
    r"\d\d?[-/.] ?\d\d?[-/.] ?(?:\d\d){0,2}",
    r"(?:\d\d?/|Q\d[ -])(?:\d\d?|[12]\d{3})",
    rf"(?:\d\d?(?:st|nd|rd|th|\.)?[ /-]?)?{MONTH_NAME}(?:,?[ /-]?\d{{1,4}}(?:st|nd|rd|th)?){{0,2}}",
    r"\d\d?\.?[ -][^\W\d]{3,10}\.?[ -][12]\d{3}",
)
_TIME: Final = re.compile(
    rf"(?:{_WEEKDAY},? )?(?:(?:{'|'.join(_DAYS)})(?:(?:T|,? (?:at )?){_CLOCK})?|{_CLOCK})|{_WEEKDAY}", re.IGNORECASE
)
"""Dates and times, including those that ``guessing`` leaves as text because they can be read in several ways."""
_TIME_AS_NUMBER: Final = re.compile(r"(?:1[89]|20)\d\d(?:[01]\d(?:[0-3]\d)?)?|4\d{4}|1\d{9}(?:\d{3})?")
"""A year, a date such as 20240131, a spreadsheet's day, or Unix time."""
_TYPOS_MAX: Final = 0.1
"""The share of periods that may end before they begin. Ids that only look like years do so more often."""
_NUMBER: Final = re.compile(r"\W*\d+(?:[.,]\d+)?\W*")
_FRACTION: Final = re.compile(r"-?\d+[.,]0*[1-9]\d*")


def candidates(table: Table) -> list[Pair]:
    """Return the pairs of columns that could be endpoints: those with such names, or else the first and one like it."""
    stored = [place for place, field in enumerate(table.header.fields) if field.role is Role.PROPERTY]
    pairs: list[Pair] = []
    for pair in named_pairs(table.names):
        if names_edges(table.label) and min(pair.places) in stored[:2]:
            pair = replace(pair, is_explicit=True, allows_numbers=True, may_be_range=False)
        if {*pair.places} <= {*stored} and (pair.is_explicit or min(pair.places) in stored[:2]):
            pairs.append(pair)
    if pairs or len(stored) < 2:
        return sorted(pairs, key=lambda pair: not pair.allows_numbers)
    first, *later = stored
    ending = words_of(table.names[first])[-1:]
    alike = (place for place in later if words_of(table.names[place])[-1:] == ending)
    return [Pair((first, next(alike, later[0])), is_named=False)]


def own_id(table: Table, pair: Pair, others: Sequence[Table] = ()) -> str | None:
    """Return the column that identifies the rows themselves, if there is one. It refers to none of the ``others``."""
    is_endpoint = pair.is_named and table.key in pair.places  # such as `id_1`
    if table.has_given_key or (table.has_named_key and not is_endpoint):
        return table.names[table.key]
    paired = {place for found in (pair, *named_pairs(table.names)) for place in found.places}
    for place, name in enumerate(table.names):
        if place in paired or any(other.naming(name, False) for other in others):
            continue
        is_likely_key = place == table.key and (is_key_name(name) or table.naming(name, False))
        if (is_likely_key or words_of(name)[-1:] in (["id"], ["ref"])) and table.seems_unique(place):
            return name
    return None


def may_link(table: Table, pair: Pair, others: Sequence[Table]) -> bool:
    """Return whether a pair would be the table's endpoints if it held keys of the other tables."""
    if own_id(table, pair, others) or holds_measures(table, pair):
        return False
    if names_edges(table.label):
        return True
    if not pair.is_explicit and table.key not in pair.places:
        return False
    return pair.allows_numbers or not holds_numbers(table, pair) or bool(_named_by(table, pair, others))


def endpoint_tables(table: Table, pair: Pair, others: Sequence[Table]) -> dict[int, Sequence[Table]]:
    """Return for both columns the table whose keys it holds, or nothing if that is in doubt."""
    is_clear = pair.is_explicit or names_edges(table.label)
    # A table with the same columns holds more edges, and not their nodes.
    others = _named_by(table, pair, others) or [other for other in others if other.names != table.names]
    found: dict[int, Sequence[Table]] = {}
    for place in pair.places:
        keys = table.sample(place)
        holders = holders_of(keys, others)
        if len(holders) != 1 or not (pair.is_explicit or holds_nearly_all(holders[0], keys)):
            return {}
        found[place] = holders
    starts, ends = found.values()
    return found if is_clear or starts == ends else {}


def _named_by(table: Table, pair: Pair, others: Sequence[Table]) -> list[Table]:
    """Return the tables whose name has a word of both columns, as ``london_stations`` has of ``station1``."""
    start, end = ({*words_of(table.names[place])} for place in pair.places)
    return [other for other in others if any(start & end & singulars(word) for word in words_of(other.label))]


def holds_measures(table: Table, pair: Pair) -> bool:
    """Return whether a pair holds dates, times or measurements, which identify no nodes."""
    patterns = [_TIME]
    if pair.may_be_range:
        patterns.append(_FRACTION)
        rows = list(zip(*(table.preview(place) for place in pair.places), strict=False))
        backwards = sum(isinstance(start, int) and isinstance(end, int) and start > end for start, end in rows)
        if backwards <= _TYPOS_MAX * len(rows):
            patterns.append(_TIME_AS_NUMBER)
    return _mostly(table, pair.places, *patterns)


def holds_numbers(table: Table, pair: Pair) -> bool:
    """Return whether either column holds numbers. Any two such columns share some by chance."""
    return any(_mostly(table, [place], _NUMBER) for place in pair.places)


def _mostly(table: Table, places: Sequence[int], *patterns: re.Pattern[str]) -> bool:
    texts: Sample = Counter(str(key).strip() for place in places for key in table.preview(place) if _is_value(key))
    others = [text for text in texts if not any(pattern.fullmatch(str(text)) for pattern in patterns)]
    return 2 * len(others) < len(texts) and not fill_nearly_all_rows(others, texts)


def share_values(table: Table, pair: Pair) -> bool:
    """Return whether some value occurs in both columns. Only explicit names justify reading beyond the first rows."""
    starts, ends = ({*table.preview(place)} for place in pair.places)
    if any(map(_is_value, starts & ends)):
        return True
    for start_keys, end_keys in table.key_pairs(pair.places) if pair.is_explicit else ():
        starts.update(start_keys.listed())
        ends.update(end_keys.listed())
        if any(map(_is_value, starts & ends)):
            return True
    return False


def _is_value(key: Key | None) -> bool:
    return key is not None and key not in NULLS and bool(str(key).strip(" \t-?"))
