"""Give the observations and relations in basic-memory's notes their meaning.

Its notes are Markdown with a ``permalink``. ``- [category] text`` is an observation, and ``- requires [[Grinder]]`` a
relation from the note to another.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any, Final

from memoradb.memory.schema import MemoryType

SETTINGS: Final = re.compile(r"^(?:permalink:.*|type: *note *)$", re.MULTILINE)
"""The lines of front matter that say nothing about a note's subject."""

_OBSERVATION: Final = re.compile(r"(?:[-*+] +)?\[(?![xX]\]|[\d\W]+?\])(\w[^\[\]()\n]{0,60})\] +\S")
"""A ticked box, a footnote's number or a time is no category."""
_TARGET: Final = re.compile(r"(?<=\[\[)[^\[\]|#\n]+")
_RELATION: Final = re.compile(
    r"""(?:[-*+] +)?(?:\*{0,2}(?P<word>[^\W\d][\w-]{0,99})[*:]{0,3}|["'](?P<words>\w[^"'\n]{0,99})["'])"""
    r" +\[\[(?P<target>[^\w\[\]|#\n]{0,9}\w[^\[\]|#\n]{0,190})(?:[|#][^\[\]\n]*)?\]\]"
    r"(?: +\((?:[^()\n]|\([^()\n]*\))*\))?"
)
_TYPES: Final = frozenset(MemoryType.NAMES) - {"summary"}
"""A summary of ours stands for other memories, which theirs does not."""


def is_its_note(front_matter: str) -> bool:
    """Return whether basic-memory wrote a note. Blogs have a ``permalink`` too, but no ``type``."""
    return all(re.search(f"^{name}:", front_matter, re.MULTILINE) for name in ("permalink", "type"))


class Names:
    """The notes of an import, which a link can name by title, path or permalink."""

    def __init__(self, names: Iterable[str]) -> None:
        self._by_slug = {_slug(name): name for name in sorted(names)}

    def resolve_links(self, text: str) -> str:
        """Replace the target of each link by the name of its note, if there is one.

        >>> Names(["Green Tea"]).resolve_links("[[drinks/green-tea]] [[CI/CD]]")
        '[[Green Tea]] [[CI/CD]]'
        """
        return _TARGET.sub(self._name, text)

    def _name(self, target: re.Match[str]) -> str:
        path = target[0].removesuffix(".md")
        return self._by_slug.get(_slug(path)) or self._by_slug.get(_slug(path.rpartition("/")[2]), target[0])


def _slug(name: str) -> str:
    return re.sub(r"""[-\s_/:,()'"?*<>]+""", "-", name.casefold()).strip("-")


def meaning_of(title: str, text: str, concepts: list[str]) -> dict[str, Any]:
    """Return the inputs of ``store`` for an item of a note that has these tags.

    >>> meaning_of("Coffee", "- [preference] Light roasts", [])
    {'type': 'preference', 'concepts': []}
    >>> meaning_of("Coffee", "- requires [[Grinder]] (burr)", [])
    {'subject': 'Coffee', 'predicate': 'requires', 'object': 'Grinder', 'concepts': []}
    """
    if observation := _OBSERVATION.match(text):
        category = observation[1].strip()
        if category.lower() in _TYPES:
            return {"type": category.lower(), "concepts": concepts}
        return {"concepts": [*concepts, category]}
    if relation := _RELATION.fullmatch(text.strip()):
        predicate = relation["word"] or relation["words"]
        return {"subject": title, "predicate": predicate, "object": relation["target"].strip(), "concepts": concepts}
    return {"concepts": concepts}
