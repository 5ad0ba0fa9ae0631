"""Match a note's items with those that earlier releases misread from it, so that what a person did to them holds."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from typing import Any
from unicodedata import normalize

from ..text.secrets import stored_forms


def name_former(document: Any, earlier: Any) -> None:
    """Name the items of ``earlier`` as ``former`` ones. An item succeeds those with which it shares a line.

    Failing that, it succeeds one in its place that lacked some of its text, such as an equation.
    """
    items: list[Any] = document["items"]
    old_items: list[Any] = earlier["items"]
    unchanged = {item["key"] for item in items} & {item["key"] for item in old_items}
    by_line = defaultdict[str, set[str]](set)
    for item in items:
        for line in () if item["key"] in unchanged else _lines(item):
            by_line[line].add(item["key"])
    is_aligned = list(map(_lines, items)) == list(map(_lines, old_items))
    successors = defaultdict[str, set[str]](set)
    for place, item in enumerate(old_items):
        if item["key"] in unchanged:
            continue
        if is_aligned:
            successors[item["key"]].add(items[place]["key"])
        else:
            successors[item["key"]].update(*(by_line[line] for line in _lines(item)))
    for old_key, key in _completed(old_items, items, unchanged):
        successors[old_key] = successors[old_key] or {key}
    lengths = defaultdict[str, list[int]](list)  # all that a store keeps of an erased text
    for item in old_items:
        for key in successors.get(item["key"], ()):
            lengths[key] += map(len, stored_forms(item["content"]))
    for old_key, oldest_lengths in earlier.get("former_lengths", {}).items():
        for key in successors.get(old_key, {old_key}):
            lengths[key] += oldest_lengths
    document["former_lengths"] = dict(lengths)
    for oldest, keys in earlier.get("former", {}).items():
        successors[oldest].update(*(successors.get(key, {key}) for key in keys))
    document["former"] = {key: sorted(keys) for key, keys in successors.items()}


def _completed(old_items: list[Any], items: list[Any], unchanged: set[str]) -> Iterator[tuple[str, str]]:
    """Pair the keys of changed items between the same unchanged ones, if the new has all letters of the old."""
    changed = _by_place(items, unchanged)
    for place, old_ones in _by_place(old_items, unchanged).items():
        start, candidates = 0, changed.get(place, [])
        for old_key, old_letters in old_ones:
            for number in range(start, len(candidates)):
                key, letters = candidates[number]
                remaining = iter(letters)
                if all(letter in remaining for letter in old_letters):
                    yield old_key, key
                    start = number + 1
                    break


def _by_place(items: list[Any], unchanged: set[str]) -> dict[str, list[tuple[str, str]]]:
    """Return the keys and letters of the changed items, by the key of the last unchanged one before them."""
    changed, place = defaultdict[str, list[tuple[str, str]]](list), ""
    for item in items:
        if item["key"] in unchanged:
            place = item["key"]
        else:
            changed[place].append((item["key"], "".join(_lines(item))))
    return changed


def _lines(item: Any) -> list[str]:
    """Return the letters and digits of each line below the heading path, or else of the last heading."""
    path, _, text = normalize("NFKC", item["content"]).partition("\n")
    lines = (text or path.rpartition(" > ")[2]).split("\n")
    return list(filter(None, (re.sub(r"\[x\]|[\W_]", "", line) for line in lines)))
