"""The one check that keeps a habit from becoming a permission.

Only a model can tell whether a rule lets it push, deploy, delete, send or pay unasked, and it says so in ``permits``.
It must do that for a rule that it derives from prompts, and whenever it rewrites such a rule.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final

from ..call import Call
from ..editing.stored_memory import StoredMemory
from ..model.conversation import Kind, Part
from ..provenance.derivation import slots_of
from ..reminding.actions import is_directive
from ..selecting.messages import Messages

WAITS: Final = "It waits for the user's approval in `memoradb memory review`"

_CITED: Final = "UNWIND $ids AS id MATCH (:Memory {id: id})-[:BASED_ON]->(n:Memory) RETURN id, collect(n.id)"


def why_it_waits(permits: object, *, must_declare: bool) -> str | None:
    """Return the note for a memory that needs the user's approval, or None if it needs none."""
    if permits:
        return f"{WAITS}, since it permits something."
    if must_declare and permits is not False:
        return f"{WAITS}, since `permits` was not given. A tool calls it `permission`."
    return None


def is_derived_rule(call: Call, item: Mapping[str, Any]) -> bool:
    """Return whether the inputs of ``store`` describe a rule that cites a prompt."""
    cited = Messages(call, call.context.view, slots_of(call, item.get("based_on") or ()))
    is_prompt = cited.are(Part.PROMPT)
    if item.get("type") in ("preference", "decision") or is_directive(item["content"]):
        return bool(is_prompt.any())
    # An assistant that answers the hook's request for a rule need not name a type.
    return item.get("type") in (None, "observation") and bool((is_prompt & cited.are_in(Kind.CODING)).any())


def rewrites_rule(call: Call, ids: Iterable[str], content: str | None) -> bool:
    """Return whether a model puts a new text in the place of some memories, of which one is a derived rule."""
    if not call.is_by_model or content is None or "BASED_ON" not in call.context.view.relationship_types():
        return False
    for id, cited in call.guarded.rows(_CITED, ids=list(ids)):
        memory = StoredMemory(call, str(id))
        old = {"content": memory.values["content"], "type": memory.type, "based_on": cited}
        if old["content"] != content and is_derived_rule(call, old):
            return True
    return False
