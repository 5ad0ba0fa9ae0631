"""A simulated member as it runs in production: a voter and an engine on one disk, which fail independently.

Start with ``host``, which drives the voter and connects it to its ``engine`` by two of ``pipe``. ``faults`` strike one
of the processes or their disk, ``ledger`` holds their invariants, and ``operator`` gives them management commands.
"""
