"""Rule-based rewriting of logical plans, one rule per file.

Start with ``rule``, which explains how to write a rule. ``driver`` lists the rules in order and applies them.
``switches`` names every optimisation that can be disabled. ``expressions``, ``substitution`` and ``identity`` are
helpers shared by the rules; every other module is a rule.
"""
