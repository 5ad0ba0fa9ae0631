"""Checkpoints: the graph at one log position, stored as immutable files that are mapped on open.

Start with ``checkpointer``, which schedules and writes checkpoints while transactions continue.

- ``contents`` converts a store to sections and back; ``opener`` opens a checkpoint as a store.
- ``indexes`` has the sections of range, composite, text and point indexes, and of the orders and hashes of strings.
- ``container`` is the file format of a section; ``packed`` is its compressed form for older checkpoints.
- ``manifest`` lists a checkpoint's files, and verifies and garbage-collects them; ``files`` writes and maps them.
- ``retention`` decides how much history is kept, and ``thinning`` which checkpoints; ``inventory`` removes the rest.
- ``outgrown`` takes the indexes of deleted data out of old checkpoints.
- ``expiry`` asks for the checkpoints and log segments by which a duration ends on time.
- ``beginning`` finds the checkpoint at which history begins; ``readers`` keeps it for those who read from there.
- ``remains`` makes a store of a checkpoint that has lost files, for a salvage.
"""
