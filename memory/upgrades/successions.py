"""Make a memory current again until its replacement begins. Releases before 0.4.0 ended it at once."""

from __future__ import annotations

from typing import Any, Final

from ..call import Call
from ..model.changing import Edit

_IDS: Final = "UNWIND $nodes AS node MATCH (m) WHERE id(m) = node RETURN m.id"


def upgrade(call: Call, nodes: list[int]) -> None:
    """Derive the validity of these memories again."""
    rows: list[Any] = call.rows(_IDS, nodes=nodes)
    with Edit(call) as edit:
        edit.unsettle(successions=[id for (id,) in rows])
