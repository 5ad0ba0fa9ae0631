"""The sources of what an assistant is given without asking. The ``recipes`` put them together.

It is offered the memories that were stored on purpose, and the ``threads`` of other sessions. Of captured work, only
a remark is offered without its thread, because a model may obey an old order, or follow a plan that the user refused.

- ``prompts`` finds a prompt's prose and pasted errors.
- ``stored`` and ``earlier`` decide which memories and threads fit a prompt, and ``actions`` a tool call's rules.
- ``later`` adds what the user said later about either.
- ``commits`` finds the commits that concern a prompt.
- ``standing`` selects what holds whatever the task is, and ``repeats`` counts it once.
- ``asking`` asks the assistant to store rules.
- ``changes`` tells a session what has changed of what it was given.
"""

from ..schema import CAPTURED as CAPTURED
