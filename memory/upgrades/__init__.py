"""Bring up to date what earlier releases stored. ``upgrading`` lists the upgrades, and decides when one is needed.

An upgrade is a module with a function ``upgrade(call, nodes)``, which may be given the same memory again. It is
nobody's edit: it raises no version, ignores locks and holds, and leaves alone what ``graph.said`` counts as said. So
sync has nothing to send, and each machine upgrades its own copy.

- ``running`` takes a whole store through the upgrades that it has not had.
- ``days`` works out ``refers_to`` again.
- ``successions`` brings back what was ended by a replacement that has not begun.
"""
