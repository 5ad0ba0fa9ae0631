"""Erase memories with all that came of them. ``db.erase`` does the erasing; this package decides what goes.

- ``past`` reads every version of the memory graph, including deleted nodes.
- ``selecting`` applies the conditions, and ``choosing`` adds the nodes derived from the selected ones.
- ``leftovers`` finds what stays although it has the name or the text.
- ``removing`` erases them, and repairs the nodes that stay.
"""
