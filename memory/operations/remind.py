"""``briefing`` and ``remind``: the procedures behind the assistants' hooks. See ``memory.reminding``."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict, Unpack

import msgspec

from ..activity.conversations import Conversation
from ..call import Call
from ..graph.projects import present_names
from ..graph.spaces import Further, Searched
from ..operation import Range, operation
from ..reminding import CAPTURED
from ..reminding.offer import Offer, Situation
from ..schema import CURRENT
from ..selection import spaces_of

if TYPE_CHECKING:
    from ..recall.space import Space

FIT_MIN: Final = 0.55
"""The fit that about one in ten unrelated prompts reaches."""
BRIEFING_BYTES: Final = 4_000


class Setting(TypedDict, total=False):
    """Where the model works."""

    current_project: Annotated[list[str] | str | None, "The project being worked in, or its several names."]
    branch: Annotated[str | None, "The git branch, or outside a repository the folder."]
    session: Annotated[str | None, "The client's id of the conversation. With it, a memory is given once."]
    space: Searched
    spaces: Further


class Briefing(msgspec.Struct):
    """The result of ``briefing``."""

    text: Annotated[str, "The text for the model; empty if there is nothing to say."]
    ids: Annotated[list[str], "Ids of the included memories."]


@operation()
def briefing(
    call: Call,
    *,
    budget: Annotated[int, "Maximum length in bytes. With 0, the next prompt gets it.", Range(0)] = BRIEFING_BYTES,
    compacted: Annotated[bool, "Whether the model has lost what the session was given so far."] = False,
    **setting: Unpack[Setting],
) -> Briefing:
    """Show what a model is told when a session starts.

    That is the pinned memories, the user's preferences, what was stored for the project, and where the last sessions on
    the branch stopped.
    """
    conversation = call.conversation(setting.get("session"))
    if compacted:
        conversation.compact()
        call.given = []  # a later holder reads the compaction from the record
    if conversation.is_briefed or not budget:
        return Briefing("", [])
    offer = Offer(call, conversation)
    _brief(call, *_located(call, setting), offer, budget)
    return Briefing(*_handed_over(offer, conversation, is_briefed=True))


class Reminder(Briefing):
    """The result of ``remind``."""

    fit: Annotated[float, "How well the best memory fits the prompt, from 0 to 1."]


@operation()
def remind(
    call: Call,
    prompt: Annotated[str, "What the user wrote."],
    *,
    turn: Annotated[str | None, "The client's id of the prompt."] = None,
    min_fit: Annotated[float, "Return no stored memory if `fit` is below this.", Range(0, 1)] = FIT_MIN,
    brief: Annotated[bool, "Begin with the briefing, unless the session has had it."] = False,
    **setting: Unpack[Setting],
) -> Reminder:
    """Return the memories that fit a user's prompt, or nothing."""
    from ..reminding.reminders import add_reminders  # loads NumPy

    conversation = call.conversation(setting.get("session"))
    if not conversation.is_new(hash((setting.get("space"), prompt)), turn, call.context.now_ns):
        return Reminder("", [], 0.0)
    offer, (space, situation) = Offer(call, conversation), _located(call, setting)
    if brief and not conversation.is_briefed:
        _brief(call, space, situation, offer, BRIEFING_BYTES)
    fit = add_reminders(call, space, situation, offer, prompt, min_fit, is_first=not conversation.prompts)
    conversation.prompts += 1
    return Reminder(*_handed_over(offer, conversation, is_briefed=brief), round(fit, 3))


def _brief(call: Call, space: Space, situation: Situation, offer: Offer, budget_bytes: int) -> None:
    from ..reminding.briefing import brief  # loads NumPy

    brief(call, space, situation, offer, budget_bytes)


def _located(call: Call, setting: Any) -> tuple[Space, Situation]:
    from ..recall.space import Space  # loads NumPy

    spaces = spaces_of(call, setting)
    projects, session = present_names(call, setting["current_project"], spaces), setting["session"]
    situation = Situation(spaces, projects, setting["branch"], session and f"{CAPTURED}:{session}")
    return Space(call, spaces, CURRENT), situation


def _handed_over(offer: Offer, conversation: Conversation, is_briefed: bool) -> tuple[str, list[str]]:
    handed = offer.hand_over()
    conversation.is_briefed |= is_briefed
    return handed
