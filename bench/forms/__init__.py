"""Compares common ways to write a statement with the fastest other statement that returns the same rows.

    make bench-forms
    PYTHONPATH=bench python -m forms --only elements --scale 0.1

``pair`` defines a comparison, ``graph`` builds the shared graph, and ``run`` measures. Every other module is a
topic, whose function ``pairs(people)`` lists its comparisons for a graph with that many people.
"""
