"""Record the order of a note's items, since a later import stores a new item after all the others."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from ..call import Call
from ..model.headings import is_note

_NUMBER: Final = """\
UNWIND $rows AS row MATCH (m:Memory {key: row[0]})
WHERE coalesce(m.space, '') = row[1] AND coalesce(m.position, -1) <> row[3]
  AND row[2] IN [(m)-[:IN_SESSION]->(s) | s.id]
SET m.position = row[3]"""


def number_items(call: Call, documents: Sequence[Any]) -> None:
    """Set ``position`` in the stored items of notes, also in corrected and forgotten ones. Their versions stay."""
    positions: dict[tuple[str, str, str], int] = {}
    for document in documents:
        for position, item in enumerate(document["items"]):
            if is_note(item.get("session")):
                positions.setdefault((item["key"], item.get("space") or "", item["session"]), position)
    if positions:
        call.rows(_NUMBER, rows=[[*item, position] for item, position in positions.items()])
