"""Choose the prompts of unfinished turns that an erasure takes. They would otherwise be captured after it."""

from __future__ import annotations

from ..activity.waiting_prompts import WaitingPrompt, waiting_prompts
from ..call import Call
from ..schema import CAPTURED
from ..selection import session_in
from .choosing import Choice
from .selecting import Conditions


def chosen_prompts(call: Call, choice: Choice, conditions: Conditions, source: str | None) -> list[WaitingPrompt]:
    """Return the prompts that satisfy the conditions, quote an erased memory, or continue an erased session."""
    storage, rights = call.state.engine.storage, call.context.caller.spaces
    if storage.path is None:
        return []
    spaces = None if conditions.space is None else [conditions.space]
    if rights is not None:
        spaces = [space for space in spaces or {rights.home, *rights.write.names} if space in rights.write]
    # A prompt is no memory yet, so it has only a text, a session and a space.
    is_selectable = not (conditions.ids or conditions.about or conditions.project or conditions.until or source)
    sessions = {node.last("id") for node in choice.going if node.kind == "Session"}
    touched = {conditions.space or "", *(node.space for node in choice.going)}
    quotes = choice.quotes()
    chosen: list[WaitingPrompt] = []
    for prompt in waiting_prompts(storage.vfs, storage.vfs.resolve(storage.path), spaces):
        names = {session_in(f"{CAPTURED}:{prompt.session}", space) for space in ("", *touched)}
        has_text = not choice.has_text or choice.matches([prompt.text])
        is_selected = is_selectable and has_text and conditions.session in (None, *names)
        is_quoting = any(quotes.are_in([prompt.text], space) for space in touched)
        if is_selected or is_quoting or not names.isdisjoint(sessions):
            chosen.append(prompt)
    return chosen
