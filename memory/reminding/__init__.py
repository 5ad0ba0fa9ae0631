"""What an assistant is given without asking: a briefing when a session starts, and reminders with its prompts.

Two kinds of memory are offered: those that were stored on purpose, and *notes*, the captured final answers of earlier
turns. Other captured messages never are, because a model may obey an old order.

- ``prompts`` finds a prompt's prose and pasted errors.
- ``stored`` and ``notes`` decide which memories fit a prompt, and ``briefing`` which ones start a session.
- ``offer`` assembles the text within a budget. ``reminders`` puts these together.
"""

from typing import Final

CAPTURED: Final = "captured"
"""The concept of captured messages, and the prefix of their sessions."""
