"""The sample graph, built from Python's standard library because every installation has one.

Start with ``python_library``, which documents the schema and loads the graph. ``python_source`` parses source files,
``python_compiled`` inspects compiled modules, and ``python_names`` resolves names across them.

``people`` is a second, tiny sample, ``memories`` a made-up story for the window, and ``items`` is for the simple API.
"""
