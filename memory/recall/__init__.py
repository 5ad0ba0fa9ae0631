"""Ranking of memories on the engine's full-text and vector indexes. Start with ``searching`` and ``ranking``.

- ``corpus`` gives the passages that may be searched; ``temporary_index`` indexes them if the database has no index.
- Query analysis: ``question`` and ``speakers``, with the dates of ``text.dates``.
- ``cues`` adds the further words of memories to the postings of a question.
- ``preselection`` chooses what to rank in a large corpus, within the ``filters``, and ``top`` the best of them.
- Score components: ``sessions``, ``times``, ``meaning``, ``identifiers``, ``patterns`` and ``citations``.
  ``fading`` lowers old memories. ``why`` explains the scores, and ``stages`` describes the steps for EXPLAIN.
- ``fit`` tells how much the store knows about a question, against what ``baseline`` measures in it.
- ``messages`` reads turns and authors. ``turns`` gives each result its turn.
- ``corrections`` finds what must follow a text that repeats old ``claims``.
- ``own_session`` leaves out the asker's session.
- ``later`` puts the later of two statements first; ``successors`` finds such pairs, by their ``closeness``.
  ``reversals`` tells whether a text may reverse a rule.
- ``listing`` orders memories when there is no question.
- ``likeness`` is the simpler ranking of ``similar``.
- ``everyday`` lists the words that say little about a topic.
"""
