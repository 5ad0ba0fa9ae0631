"""The benchmarks, with one folder for each subject. ``python -m bench`` lists them.

A subject starts in its ``run.py``. ``report`` times and publishes, ``parts`` runs work in other processes, and
``saved`` writes ``results/``, the figures that the docs quote.
"""
