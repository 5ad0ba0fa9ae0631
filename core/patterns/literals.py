"""Find the texts that every match of a parsed pattern contains, so that a plain search can rule out most subjects."""

from __future__ import annotations

from itertools import groupby
from typing import Any, Final

from ..concurrency.pieces import paced

_SEARCHES_MAX: Final = 6
"""Number of searches in bytes that take less time than decoding and matching a short string."""


def required_texts(tree: Any) -> list[list[str]]:
    """Return lists of texts, longest first. A match has one text of each, once its ASCII letters are in lower case."""
    found: list[list[str]] = []
    for is_literal, items in groupby(paced(tree.data), lambda item: bool(_character(item))):
        if is_literal:
            found.append(["".join(map(_character, items))])
            continue
        for opcode, argument in items:
            if opcode.name == "SUBPATTERN" or (opcode.name.endswith("_REPEAT") and argument[0] > 0):
                found += required_texts(argument[-1])
            elif opcode.name == "BRANCH":
                branches = list(map(required_texts, argument[1]))
                if all(branches):
                    found.append([text for branch in branches for text in branch[0]])
    kept: list[list[str]] = []
    for texts in sorted(found, key=lambda texts: -min(map(len, texts))):
        if sum(map(len, kept)) + len(texts) <= _SEARCHES_MAX:
            kept.append(texts)
    return kept


def _character(item: Any) -> str:
    """Return the one character that an item matches, ignoring the case of ASCII, or else nothing."""
    members = item[1] if item[0].name == "IN" else [item]
    if len(members) > 2 or any(kind.name != "LITERAL" for kind, _ in members):
        return ""
    characters = [chr(code).lower() if code < 0x80 else chr(code) for _, code in members]
    return characters[0] if characters[0] == characters[-1] else ""
