"""The campaign that looks for slow plans: a statement's cost should not depend on its spelling or on an optimisation.

``forum`` makes the graph, ``questions`` and ``loads`` the statements with their spellings, ``stopwatch`` measures them,
and ``campaign`` compares the times and reports cliffs. ``history`` makes graphs of several sizes with their reads, and
``growth`` tells whose cost grows too fast.
"""
