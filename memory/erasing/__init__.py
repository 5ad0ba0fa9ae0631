"""Erase memories with all that came of them. ``db.erase`` does the erasing; this package decides what goes.

- ``past`` reads every version of the memory graph, including deleted nodes.
- ``choosing`` finds the selected nodes and those derived from them.
- ``removing`` erases them, and repairs the nodes that stay.
"""
