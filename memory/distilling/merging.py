"""A merge is a learned rule that supersedes several. Retracting it, as ``undo_run`` does, brings those back."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from memoradb.core.temporal.datetimes import DateTime
from memoradb.storage.text.analyzer import analyzer

from ..call import Call
from ..model.cues import tidied
from ..text.everyday import COMMON_TERMS, FILLER_TERMS
from ..text.secrets import without_marks
from .jobs import key_of
from .permissions import WAITS
from .prompts import MERGED_MAX
from .sessions import given_rows

_EVIDENCE: Final = """\
UNWIND $ids AS id MATCH (:Memory {id: id})-[:BASED_ON]->(m:Memory) WHERE $given RETURN DISTINCT m.id"""


def inherited(call: Call, rule: Any, parts: Sequence[Any]) -> dict[str, Any]:
    """Return the inputs of ``store`` by which a rule keeps the evidence and the cues of those that it merges."""
    ids = sorted(part["id"] for part in parts)
    evidence = [id for (id,) in given_rows(call, _EVIDENCE, ids=ids)]
    times = [one["at"] for one in (rule, *parts) if isinstance(one["at"], DateTime)]
    return {
        "key": key_of(rule["content"], *ids),  # it may have the text and the time of a part
        "at": max(times, key=DateTime.utc_ns, default=call.now),
        "based_on": list(dict.fromkeys([*rule["based_on"], *evidence])),
        "cues": tidied(rule["cues"], *(part["cues"] for part in parts))[0],
        "personal": any(one["personal"] for one in (rule, *parts)),
    }


def why_merge_waits(content: str, parts: Sequence[Any]) -> str | None:
    """Return the note for a merge that probably loses rules, or None."""
    if len(parts) > MERGED_MAX:
        return f"{WAITS}, since it merges more than {MERGED_MAX} rules."
    kept = terms_of(content)
    for part in parts:
        terms = terms_of(str(part["content"]))
        if part["locked"] or part["held"]:
            return f"{WAITS}, since the user has protected `{part['id']}`."
        if len(kept & terms) < 2 and kept.isdisjoint(terms - COMMON_TERMS or terms):
            return f"{WAITS}, since it keeps nothing of `{part['id']}`."
    return None


def terms_of(text: str) -> set[str]:
    """Return the terms by which rules are compared."""
    return set(analyzer("conversation").phrase(without_marks(text))) - FILLER_TERMS
