"""Cues: further words by which a memory is found. They are stored as one short text, with commas between them.

Cues belong to the text that they were written for. A new text has only those that are given with it.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from ..schema import STALE_VECTORS
from ..text.normalising import is_same
from ..text.secrets import MARK

if TYPE_CHECKING:
    from memoradb.storage.view import GraphView

    from ..call import Call

CUES_MAX: Final = 300
"""Characters of a memory's cues. With many more, it would match nearly every question."""
CUE_INDEX: Final = "memory_cues"
CUE_OPTIONS: Final = {"analyzer": "conversation", "partition": "space"}
"""The options that recall needs, as ``_CREATE`` sets them."""
EMBEDDED: Final = ("content", "cues")
"""The properties from which a memory's vector is computed."""
OF_CUES: Final = frozenset(("cues", "cued"))
"""The properties that belong to a memory's present text: its cues, and the run that was asked for them."""

_CREATE: Final = f"""\
CREATE FULLTEXT INDEX {CUE_INDEX} IF NOT EXISTS FOR (m:Memory) ON EACH [m.cues] OPTIONS {{indexConfig: {{
  `fulltext.analyzer`: 'conversation', `fulltext.partition`: 'space'}}}}"""
_CUT: Final = f"Only the first {CUES_MAX} characters of `cues` were kept; about ten words are enough."
_SEPARATOR: Final = re.compile("[,;\n\uff0c\uff1b\u3001]")


def each_cue(cues: object) -> list[str]:
    """Split cues. Plain MemQL may have written something else than a text, which has none."""
    parts = _SEPARATOR.split(cues) if isinstance(cues, str) else ()
    return [cue for part in parts if (cue := " ".join(part.split()))]


def tidied(*given: object) -> tuple[str | None, str | None]:
    """Join cues, without repeats and those that held a secret. Also return a note if they had to be cut.

    >>> tidied("nuts;  tree nuts,", None, "Nuts, key [secret], dessert")
    ('nuts, tree nuts, dessert', None)
    """
    distinct: dict[str, str] = {}
    for cues in given:
        for cue in each_cue(cues):
            if MARK not in cue:
                distinct.setdefault(cue.casefold(), cue)
    text = ", ".join(distinct.values())
    if len(text) <= CUES_MAX:
        return text or None, None
    whole_words = text[: CUES_MAX + 1].rpartition(" ")[0].rstrip(",")
    return whole_words or text[:CUES_MAX], _CUT


def with_cues(text: str, cues: object) -> str:
    """Return what is embedded for a memory. The cues come first, since a model reads only the start of a long text."""
    return f"{cues[:CUES_MAX]}\n{text}" if cues and isinstance(cues, str) else text


def is_reworded(memory: Mapping[str, Any], changes: Mapping[str, Any]) -> bool:
    """Return whether changes give a memory a text that differs in more than case, spacing and punctuation."""
    return "content" in changes and not is_same(str(memory.get("content")), str(changes["content"]))


def without_old_cues(memory: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    """Return changes that also remove the cues of a text that they replace, so that a distilling model writes new ones.

    >>> without_old_cues({"content": "No sesame", "cues": "tahini"}, {"content": "No cashews"})
    {'cues': None, 'content': 'No cashews'}
    """
    if not is_reworded(memory, changes):
        return dict(changes)
    # A ``cued`` that is false stays: that memory is to have no cues.
    return {name: None for name in OF_CUES if memory.get(name)} | dict(changes)


def inherited_cues(memory: Mapping[str, Any], content: str) -> dict[str, Any]:
    """Return the cues for a new memory that is made from another, as an input of ``store``."""
    is_inherited = memory.get("cues") and not is_reworded(memory, {"content": content})
    return {"cues": memory["cues"]} if is_inherited else {}


def with_stale_vectors(changes: Mapping[str, Any]) -> dict[str, Any]:
    """Return changes to a memory's properties, with the mark to embed it again if they call for that."""
    return {**changes, **(STALE_VECTORS if changes.keys() & EMBEDDED else {})}


def has_cues(view: GraphView) -> bool:
    """Return whether any memory may have cues."""
    return "cues" in view.property_keys()


def make_cue_index(call: Call) -> None:
    """Create the index of cues once there are some. Called after a write."""
    view = call.context.view
    if has_cues(view) and all(index.name != CUE_INDEX for index in view.indexes()):
        call.rows(_CREATE)
