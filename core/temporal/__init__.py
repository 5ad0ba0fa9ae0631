"""Dates, times, durations and time zones. Start with ``datetimes`` and ``duration``, the value types.

- ``calendar`` computes with days and zones as integers.
- Single values: ``parse`` reads text, ``build`` constructs from maps, ``truncate`` and ``between`` compute, ``parts``
  names the components, and ``python`` makes them behave like Python's own.
- Whole columns: ``columns`` and ``duration_columns`` hold them, ``zones`` encodes their zones, ``texts`` parses them,
  and ``arrays`` and ``components`` compute with them.
"""
