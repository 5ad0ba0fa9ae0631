"""Threads: how a conversation with an assistant went on one topic, and how it ended.

A new problem resembles the first message of an old thread, but the decision is at its end. So a reply is never given
without what the user said to it.

- ``matching`` scores the turns of ``selecting.turns`` for a text.
- ``reading`` finds the thread around a turn, and ``surroundings`` what an id opens.
- ``recurring`` finds what the user has typed in other sessions too.
- ``remarks`` finds single sentences that the user said in passing.
- ``later_words`` finds what the user said later on the subject of a turn.
- ``quoting`` chooses what is quoted of a thread. ``finding`` puts these together.
"""
