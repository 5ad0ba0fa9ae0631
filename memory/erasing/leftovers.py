"""Find what an erasure leaves although it has the name or the text, so that the answer can say so."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import Any, Final

from pyroaring import BitMap64

from memoradb.core.concurrency.pieces import checked

from ..call import Call
from ..schema import REQUIRED
from ..text.whole_words import Words
from .choosing import Choice
from .past import Node

_PART_MIN: Final = 2
"""The fewest characters of a part of a name that is searched alone."""
_IS_OWN: Final = " OR ".join(f"(n:{label} AND n.`{keys[-1]}` IS NOT NULL)" for label, keys in REQUIRED.items())
_FOREIGN: Final = f"""\
MATCH (n) WHERE (NOT ({_IS_OWN}) OR (n:Memory AND n.key IS NULL))
  AND ($space IS NULL OR coalesce(n.space, '') IN [$space, ''])
UNWIND keys(n) AS key
UNWIND CASE WHEN n[key] IS :: LIST<STRING> THEN n[key] ELSE [n[key]] END AS value
WITH n, toStringOrNull(value) AS found WHERE any(text IN $texts WHERE toLower(found) CONTAINS text)
RETURN id(n), coalesce(labels(n)[0], 'no label'), found"""


def mentioning(choice: Choice, names: set[str], space: str | None) -> dict[Node, str]:
    """Return the memories that stay and have had one of the names, and then those with a part of one."""
    whole = Words(*names)
    any_part = Words(*names, *(part for name in names for part in name.split() if len(part) >= _PART_MIN))
    certain: dict[Node, str] = {}
    possible: dict[Node, str] = {}
    past, left = choice.past, choice.staying("Memory", spaces=None if space is None else {space})
    found = past.search(left, any_part.are_in)
    for named in past.nodes(past.search(past.ids(), any_part.are_in, "name")):
        found |= left & BitMap64(named.end_ids("ABOUT", outgoing=False))
    past.read_links(found)
    for node in checked(past.in_order(found)):
        linked = (str(end.last("name")) for end in node.ends("ABOUT", outgoing=True))
        said = " | ".join((*node.texts(), *linked))
        if whole.are_in(said):
            certain[node] = "mentions the name"
        elif any_part.are_in(said):
            possible[node] = "has a part of the name"
    return certain | possible


def of_other_programs(call: Call, choice: Choice, names: Iterable[str], space: str | None) -> list[str]:
    """Return a note that counts the present nodes outside the memory layer that stay with the text, or else a name."""
    texts = [choice.text] if choice.text else list(names)
    has_it = choice.is_in if choice.text else Words(*texts).are_in
    going = {node.id for node in choice.going}
    rows: list[Any] = call.rows(_FOREIGN, texts=[text.strip().lower() for text in texts], space=space)
    labels = {id: label for id, label, found in checked(rows) if id not in going and has_it(found)}
    counts = ", ".join(f"{label} ({count:,})" for label, count in sorted(Counter(labels.values()).items()))
    return [f"Nodes of other programs contain it too, and stay: {counts}. `db.erase` erases those."] if labels else []
