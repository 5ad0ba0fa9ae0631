"""Let a language model turn finished sessions into facts, rewrite summaries and judge contradictions.

- ``settings`` holds the choice of model and its usage, and ``models`` asks it, or raises one of the ``failures``.
- ``commands`` runs a program. ``launchers`` tells if it is an assistant, whose tools ``assistants`` and ``codex`` take.
- ``prompts`` words the requests, and ``answers`` keeps only what cites and quotes a message.
- ``jobs`` lists what waits. ``sessions`` and ``reviewing`` prepare the requests and store the answers.
- ``rules`` makes batches of the user's prompts, also for an assistant, and ``learning`` stores the rules of both.
- ``worker`` runs them in the background. The model is never asked inside a transaction.

Each answer is a *run*: a ``Distillation`` node, committed together with the memories that name it in ``distilled``.
"""
