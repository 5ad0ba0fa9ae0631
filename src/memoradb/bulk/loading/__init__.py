"""Commit nodes and relationships. Everything is written by ``loader``.

``graph_import`` loads a source with its ids, bad rows and progress. ``single_table`` loads one table or data frame.
"""
