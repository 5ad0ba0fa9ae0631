"""The write-ahead log, from which all other state can be rebuilt.

Start with ``record`` (the format), then ``writer`` and ``reader``. Several consensus groups can share one stream of
records: a *sequence number* counts records in the stream, and an *index* counts entries in one group's log.

- Format: ``segment`` (log files), ``groups`` (per-group state and audit chain), ``place`` (resumable positions).
- Committing: ``durability`` defines the modes, ``group_commit`` shares syncs, ``open_segment`` is the active file.
  The sync itself is in ``writer``.
- ``entries`` finds entries by index, and ``boundaries`` the places at which a copy can end.
- ``rewrite`` replaces payloads in full segments.
- Background work: ``maintenance`` schedules it, ``supply`` preallocates segments, ``archive`` compresses and removes
  them.
- Recovery: ``superblock`` and ``torn_tail`` distinguish a torn tail from corruption; ``resume`` reopens for writing.
"""
