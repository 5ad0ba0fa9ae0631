"""The second phase of a read: rank what was selected. Start with ``searching``, which runs a search.

- ``ranking`` computes the scores. ``search.pipelines`` declares the stages that follow it.
- ``question`` analyses the question, and ``cues`` adds the further words of memories to its postings.
- ``preselection`` chooses what to rank in a large corpus, and ``top`` the best of them. ``hits`` reads the results.
- Score components: ``sessions``, ``times``, ``meaning``, ``identifiers`` and ``citations``.
  ``fading`` lowers old memories. ``why`` explains the scores, and ``profiling`` describes the steps for EXPLAIN.
- ``fit`` tells how much the store knows about a question, against what ``baseline`` measures in it.
- ``turns`` gives each result its turn.
- ``later`` puts the later of two statements first; ``successors`` finds such pairs, by their ``closeness``.
  ``reversals`` tells whether a text may reverse a rule.
- ``listing`` orders memories when there is no question, and ``likeness`` is the simpler ranking of ``similar``.
"""
