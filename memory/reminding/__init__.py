"""What an assistant is given without asking: a briefing when a session starts, and reminders with its prompts.

It is offered the memories that were stored on purpose, and the ``threads`` of other sessions. A captured message is
never offered alone, because a model may obey an old order, or follow a plan that the user refused.

- ``prompts`` finds a prompt's prose and pasted errors.
- ``stored`` and ``earlier`` decide which memories and threads fit a prompt, and ``actions`` a tool call's rules.
- ``commits`` finds the commits that concern a prompt.
- ``standing`` selects what holds whatever the task is, ``repeats`` counts it once, and ``briefing`` shares the budget.
- ``asking`` asks the assistant to store rules.
- ``corrections`` tells a session what has changed of what it was given.
- ``offer`` assembles the text, in the form of ``search.lines``. ``reminders`` puts these together.
"""

from ..schema import CAPTURED as CAPTURED
