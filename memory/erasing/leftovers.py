"""Find what an erasure leaves although it has the name or the text, so that the answer can say so."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any, Final

from memoradb.core.pieces import checked

from ..call import Call
from ..schema import REQUIRED
from .choosing import Choice, plain
from .past import Node

_PART_MIN: Final = 2
"""The fewest characters of a part of a name that is searched alone."""
_LETTER: Final = r"[0-9a-z\u00df-\u052f]"
"""Of the scripts in which a name is a word of its own."""
_IS_OWN: Final = " OR ".join(f"(n:{label} AND n.`{keys[-1]}` IS NOT NULL)" for label, keys in REQUIRED.items())
_FOREIGN: Final = f"""\
MATCH (n) WHERE (NOT ({_IS_OWN}) OR (n:Memory AND n.key IS NULL))
  AND ($space IS NULL OR coalesce(n.space, '') IN [$space, ''])
WITH n WHERE any(key IN keys(n) WHERE any(
  value IN CASE WHEN n[key] IS :: LIST<STRING> THEN n[key] ELSE [n[key]] END
  WHERE any(text IN $texts WHERE toLower(toStringOrNull(value)) CONTAINS text)))
RETURN coalesce(labels(n)[0], 'no label') AS label, count(*) ORDER BY label"""


def mentioning(choice: Choice, names: set[str], space: str | None) -> dict[Node, str]:
    """Return the memories that stay and have had one of the names, and then those with a part of one."""
    whole = set(map(plain, names))
    parts = {part for name in whole for part in name.split() if len(part) >= _PART_MIN}
    whole_pattern, any_pattern = _as_words(whole), _as_words(whole | parts)
    certain: dict[Node, str] = {}
    possible: dict[Node, str] = {}
    past, left = choice.past, choice.staying("Memory", spaces=None if space is None else {space})
    found = past.search(left, lambda text: any_pattern.search(plain(text)))
    for named in past.nodes(past.search(past.ids(), lambda name: any_pattern.search(plain(name)), "name")):
        found.update(left.intersection(named.end_ids("ABOUT", outgoing=False)))
    for node in checked(past.in_order(found)):
        linked = (str(end.last("name")) for end in node.ends("ABOUT", outgoing=True))
        said = plain(" | ".join((*node.texts(), *linked)))
        if whole_pattern.search(said):
            certain[node] = "mentions the name"
        elif any_pattern.search(said):
            possible[node] = "has a part of the name"
    return certain | possible


def in_other_spaces(choice: Choice, names: set[str], space: str | None) -> list[str]:
    """Return a note that counts the memories with one of the names in the caller's other spaces, if there are any."""
    pattern = _as_words(map(plain, names))
    others = choice.staying("Memory") - choice.past.ids("Memory", spaces={space} if space is not None else ())
    count = len(choice.past.search(others, lambda text: pattern.search(plain(text))))
    if not count:
        return []
    return [f"Memories in other spaces have the name too, and stay ({count:,}). Give their `space`, or erase by text."]


def spaces_left_out(choice: Choice, searched: str) -> list[str]:
    """Return a note that counts the caller's other spaces with memories, if there are any."""
    latest = choice.past.latest("space")
    others = {str(latest.get(id) or "") for id in choice.past.ids("Memory")} - {searched}
    if not others:
        return []
    name = f"the space `{searched}`" if searched else "the default space"
    return [f"Only {name} was searched. To search one of the others ({len(others):,}), give its `space`."]


def _as_words(names: Iterable[str]) -> re.Pattern[str]:
    return re.compile(f"(?<!{_LETTER})(?:{'|'.join(map(re.escape, names))})(?!{_LETTER})")


def of_other_programs(call: Call, texts: Iterable[str], space: str | None) -> list[str]:
    """Return a note that counts the present nodes outside the memory layer with one of the texts, if there are any."""
    rows: list[Any] = call.rows(_FOREIGN, texts=[text.strip().lower() for text in texts], space=space)
    counts = ", ".join(f"{label} ({count:,})" for label, count in rows)
    return [f"Nodes of other programs contain it too, and stay: {counts}. `db.erase` erases those."] if rows else []
