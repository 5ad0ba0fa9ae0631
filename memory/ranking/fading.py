"""A memory's strength, which fades with time. It is computed when read, and hides and changes nothing.

Strength is 1 for ``FRESH_DAYS`` after a memory was last said, repeated, edited or kept, then halves with every
half-life. Being recalled does not renew it: reads never write, and a first hit would keep itself first.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import FloatArray
from memoradb.core.temporal.datetimes import DAY_NS
from memoradb.storage.view import Direction, Element

from ..call import Call
from ..documents.reader import Documents, DocValues
from ..ids import first_id_at
from ..schema import RESTS_ON

FRESH_DAYS: Final = 30
FADED: Final = 0.1
"""The strength below which a memory may be proposed for the archive."""
UNUSED_DAYS: Final = 180
"""How long it must have been in the store, so that an import of old conversations proposes nothing."""

_NODE: Final = Element.NODE
_PASSING: Final = """\
MATCH (m:Memory) WHERE m.id < $stored_before AND m:Observation|Experience|Context|Emotion AND m.status = 'active'
  AND m.content IS NOT NULL AND m.valid_to IS NULL AND NOT coalesce(m.locked, false)
RETURN collect(id(m))"""


def strengths(values: DocValues, today: int) -> FloatArray:
    """Return the strength of each memory, from 0 to 1, on a day counted from 1970."""
    return np.exp2(np.fmin(0, values["fading_since"] - (today - FRESH_DAYS)) / values["half_life"])


def unused(call: Call) -> Iterator[str]:
    """Yield the ids of faded memories of passing types that no client was given and nothing rests on, weakest first."""
    view = call.context.view
    before = first_id_at(max(0, call.context.now_ns - UNUSED_DAYS * DAY_NS))
    ((nodes,),) = call.rows(_PASSING, stored_before=before)
    if not nodes or not call.state.question_log.is_on:
        return
    slots, given = view.slots_of_ids(_NODE, np.array(nodes, np.int64)), call.state.question_log.given().to_anyone
    strength = strengths(Documents(view).doc_values(slots), call.now.days)
    is_idle = (strength < FADED) & (view.degrees(slots, RESTS_ON, Direction.IN) == 0)
    for slot in slots[is_idle].take(strength[is_idle].argsort(kind="stable")):
        if (id := str(view.item(_NODE, int(slot), "id"))) not in given:
            yield id
