"""Bring up to date what earlier releases stored. ``upgrading`` lists the upgrades, and decides when one is needed.

An upgrade is a module with a function ``upgrade(call, nodes)``, which may be given the same memory again. It is
nobody's edit: it raises no version, ignores locks and holds, and leaves alone what ``graph.said`` counts as said. So
sync has nothing to send, and each machine upgrades its own copy. Only the result of ``former_texts`` is synced.

- ``running`` takes a whole store through the upgrades that it has not had.
- ``conversations`` gives messages their parts and prompts, and ``private_turns`` finds those that are off the record.
- ``folders`` finds where a session without a project was captured.
- ``kinds`` tells notes from clippings, and finds what was distilled from pasted text.
- ``spaces`` separates what all spaces shared. ``graph.separating`` decides when.
- ``misreadings``, ``misread_chats`` and ``noted_chats`` need the files, so they run when those are imported again.
- ``former_texts`` recovers from the history what corrected memories used to say.
- ``rewritten`` attributes to the assistant the messages that a model has rewritten.
- ``days`` works out ``refers_to`` again.
- ``successions`` brings back what was ended by a replacement that has not begun.
"""
