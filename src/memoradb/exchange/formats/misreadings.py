"""Match a note's items with those that earlier releases misread from it, so that what a person did to them holds."""

from __future__ import annotations

import re
from collections import defaultdict
from typing import Any
from unicodedata import normalize

from memoradb.memory.operations.transfer import Document
from memoradb.memory.text.secrets import stored_forms


def replacing(document: Document, earlier: Document) -> Document:
    """Name the items of ``earlier`` as ``former`` ones. An item succeeds those with which it shares a line."""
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
    lengths = defaultdict[str, list[int]](list)  # all that a store keeps of an erased text
    for item in old_items:
        for key in successors.get(item["key"], ()):
            lengths[key] += map(len, stored_forms(item["content"]))
    document["former_lengths"] = dict(lengths)
    for oldest, keys in earlier.get("former", {}).items():
        successors[oldest].update(*(successors.get(key, {key}) for key in keys))
    document["former"] = {key: sorted(keys) for key, keys in successors.items()}
    return document


def _lines(item: Any) -> list[str]:
    """Return the letters and digits of each line below the heading path, or else of the last heading."""
    path, _, text = normalize("NFKC", item["content"]).partition("\n")
    lines = (text or path.rpartition(" > ")[2]).split("\n")
    return list(filter(None, (re.sub(r"\[x\]|[\W_]", "", line) for line in lines)))
