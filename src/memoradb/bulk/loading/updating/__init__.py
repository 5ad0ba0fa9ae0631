"""Make the graph follow its source.

``update`` is the sink that compares the rows with the graph, through ``nodes`` and ``relationships``. They collect a
``difference``, which is committed once the guards allow it. Nothing is written before the whole source is read.
"""
