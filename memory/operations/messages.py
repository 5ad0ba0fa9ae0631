"""``add``: remember the messages of a chat."""

from __future__ import annotations

from typing import Annotated, Any

from ..call import Call
from ..graph.spaces import written
from ..operation import operation
from ..outputs import Added


def _plain(messages: Any) -> list[dict[str, Any]]:
    """Reduce messages to what is stored. An SDK's objects cannot be parameters, and images need not be sent."""
    from ..text.chat_messages import read_messages

    return [{"role": role, "name": name, "at": at, "content": text} for role, name, at, text in read_messages(messages)]


@operation(writes=True, rearranges=True, prepare={"messages": _plain})
def add(
    call: Call,
    messages: Annotated[Any, "Messages with `content` or `parts`, or one of them. A plain text is the user's."],
    *,
    space: Annotated[str | None, "A namespace, such as a user. Searches must name it to find the messages."] = None,
    session: Annotated[str, "A name for the conversation, within its space."] = "chat",
    project: Annotated[str | None, "Their project. Without one, the hook does not send them in a repository."] = None,
    metadata: Annotated[dict[str, Any] | None, "Your own fields for each new message."] = None,
) -> Added:
    """Store what a user and an assistant said, each message once.

    Pass the whole history, its latest part, or only the new messages. System prompts, tool calls, reasoning, images
    and secrets are left out, and so is a whole turn that has `<private>` text or hides a memory.
    """
    from ..storing.chats import add_messages
    from ..text.chat_messages import read_messages

    shared = {
        "space": written(call, space) if space or call.context.caller.spaces else None,
        "project": project,
        "metadata": metadata,
    }
    return add_messages(call, read_messages(messages), session, shared)
