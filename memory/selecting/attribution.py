"""Say in a result whose words it has, where its stored speaker would mislead the reader.

Every captured prompt has the speaker ``user``, whoever typed it, and a text that a person has corrected keeps the
speaker of its first wording.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np
from msgspec import Struct
from msgspec.structs import astuple

from memoradb.storage.view import Element

from ..call import Call
from ..model.conversation import USERS, speaker_for
from ..outputs import Found
from ..provenance.derivation import read, slots_of


def attribute(call: Call, results: Sequence[Any], slots: Sequence[int]) -> None:
    """Set ``author``, ``speaker`` and ``first_speaker`` in the results for some slots, as far as they have them."""
    view = call.context.view
    if "revision" in view.property_keys():
        for result, slot in zip(results, slots, strict=True):
            if _may_be_rewritten(result) and view.item(Element.NODE, slot, "revision") is not None:
                result.first_speaker = result.speaker
                result.speaker = None
    if not call.may_have_others():
        return
    for result, author in zip(results, call.authors.of(view, np.array(slots, np.int64)).tolist(), strict=True):
        result.author = author
        if getattr(result, "speaker", None):
            result.speaker = speaker_for(result.speaker, author)


def _may_be_rewritten(result: Any) -> bool:
    """Return whether a person answers for a text that has another speaker."""
    speaker = getattr(result, "speaker", None)
    return bool(speaker) and getattr(result, "source", None) == "human_curation" and speaker.casefold() not in USERS


def attribute_all(call: Call, results: Sequence[Any]) -> None:
    """Attribute the memories in the results of any operation, at any depth. A ``Found`` is so when it is loaded."""
    memories = list(_find_memories(results))
    if not call.authors.may_occur:
        memories = list(filter(_may_be_rewritten, memories))
    ids = [memory.id for memory in memories if memory.id]
    if not ids:
        return
    slots = {id: slot for slot, id in read(call, slots_of(call, ids), "id")}
    present = [memory for memory in memories if memory.id in slots]
    attribute(call, present, [slots[memory.id] for memory in present])


def _find_memories(results: Sequence[Any]) -> Iterator[Any]:
    for result in results:
        if isinstance(result, list):
            yield from _find_memories(result)
        elif isinstance(result, Struct) and not isinstance(result, Found):
            if hasattr(result, "author") and hasattr(result, "id"):
                yield result
            else:
                yield from _find_memories(astuple(result))
